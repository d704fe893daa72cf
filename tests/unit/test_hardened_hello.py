"""Checks the files of examples/hardened-hello. The tests in tests/hosts/example run it on hosts."""

import re
import tomllib
from pathlib import Path

import pytest
import yaml
from warren.model import manifest

from tests.hosts.example import cluster

EXAMPLE = Path(__file__).parents[2] / "examples/hardened-hello"


def test_the_manifest_parses_and_has_the_image_that_the_makefile_replaces() -> None:
    document = yaml.safe_load((EXAMPLE / "hello.yml").read_text())

    spec, _ = manifest.parse_service(document["service"])

    assert f"s|image: {spec.image}|" in (EXAMPLE / "Makefile").read_text()
    assert [port.published for port in spec.ports] == [0]


@pytest.mark.parametrize("name", [".github/workflows/pipeline.yml", ".gitlab-ci.yml"])
def test_a_ci_file_calls_targets_of_the_makefile(name: str) -> None:
    targets = set(re.findall(r"^([a-z]+):.*## ", (EXAMPLE / "Makefile").read_text(), re.MULTILINE))

    calls = re.findall(r"(?:-|run:) make (.*)", (EXAMPLE / name).read_text())

    assert set(" ".join(calls).split()) == {"audit", "test", "build", "plan", "release"} <= targets


def test_all_crates_come_from_crates_io() -> None:
    packages = tomllib.loads((EXAMPLE / "Cargo.lock").read_text())["package"]

    sources = {package["source"] for package in packages if package["name"] != "hello"}

    assert sources == {"registry+https://github.com/rust-lang/crates.io-index"}


def test_make_example_writes_and_removes_no_tracked_inventory() -> None:
    tracked = cluster.attempt("git", "ls-files", cluster.INVENTORY).stdout

    assert tracked == ""
