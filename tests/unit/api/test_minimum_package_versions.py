"""Tests that minimum package versions match the generated code, and that older ones are
reported.
"""

import re
import sys
import tomllib
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_wheels
from packaging.requirements import Requirement
from warren.api import packages

ROOT = Path(__file__).resolve().parents[3]
AGENT = ROOT / "agent"
BOTH = ["48.0.1", "49.0.0"]


def newest(mark: str, files: str) -> str:
    """Returns the highest version that follows `mark` in the generated files."""
    texts = [path.read_text() for path in AGENT.glob(f"warren/**/{files}")]
    found = [re.search(rf"{mark}\D*([\d.]+)", text) for text in texts]
    assert found
    assert None not in found
    return max((match[1] for match in found if match), key=packages._release)


def test_the_minimum_versions_match_the_generated_code() -> None:
    generated = {
        "grpcio": newest("GRPC_GENERATED_VERSION", "*_pb2_grpc.py"),
        "protobuf": newest("Protobuf Python Version", "*_pb2.py"),
    }
    project = tomllib.loads((AGENT / "pyproject.toml").read_text())["project"]
    floors = dict(re.findall(r"(\w+)>=([\d.]+)", " ".join(project["dependencies"])))

    assert generated == packages.MINIMUM_VERSIONS
    assert {name: floors[name] for name in generated} == generated


def test_an_execution_environment_gets_what_the_agent_needs() -> None:
    project = tomllib.loads((AGENT / "pyproject.toml").read_text())["project"]

    listed = (ROOT / "meta/ee-requirements.txt").read_text().split()

    assert sorted(listed) == sorted(each for each in project["dependencies"] if ";" not in each)


@pytest.mark.parametrize(
    ("system", "machine", "allowed"),
    [("darwin", "x86_64", ["48.0.1"]), ("darwin", "arm64", BOTH), ("linux", "x86_64", BOTH)],
)
def test_only_an_intel_mac_keeps_the_last_cryptography_that_has_a_wheel_for_it(
    system: str, machine: str, allowed: list[str]
) -> None:
    project = tomllib.loads((AGENT / "pyproject.toml").read_text())["project"]
    platform = {"sys_platform": system, "platform_machine": machine}

    limits = [
        each.specifier
        for each in map(Requirement, project["dependencies"])
        if each.name == "cryptography" and (not each.marker or each.marker.evaluate(platform))
    ]

    assert [each for each in BOTH if all(each in limit for limit in limits)] == allowed


def test_the_wheels_for_hosts_do_not_depend_on_the_control_node() -> None:
    assert [each for each in bundle_wheels.requirements(AGENT) if ";" in each] == []


def test_an_outdated_package_is_reported_with_the_upgrade_command() -> None:
    with pytest.raises(ImportError) as refusal:
        packages.require({"grpcio": "1.74.0", "protobuf": "7.36.0rc1"})

    assert str(refusal.value) == (
        "Warren needs newer Python packages than grpcio 1.74.0; "
        f"run {sys.executable} -m pip install 'grpcio>={packages.MINIMUM_VERSIONS['grpcio']}'"
    )
