"""Tests that corrupt bundle files are reported, and that a host gets the files of its release."""

import json
import platform
import tarfile
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import (
    bundle_files,
    bundle_images,
    bundle_parts,
    bundle_wheels,
)
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_sections import Section
from ansible_collections.warren.core.plugins.modules import warren_bundle

WHEEL = "wheels/trixie/a-1-py3-none-any.whl"
DEB = "debs/bookworm/b_1_all.deb"


@pytest.fixture
def bundle(tmp_path: Path) -> Path:
    """Creates a bundle with one file for each of two releases."""
    files: dict[str, Any] = {}
    for name in (WHEEL, DEB):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_bytes(name.encode())
        files[name] = {"sha256": bundle_files.sha256(tmp_path / name), "size": len(name)}
        files[name]["section"] = name
    manifest = {
        "format": 1,
        "architecture": "amd64",
        "releases": {"bookworm": {}, "trixie": {}},
        "sections": {},
        "files": files,
    }
    bundle_files.save_manifest(tmp_path, manifest)
    return tmp_path


def test_a_host_is_sent_files_with_names_of_any_length(tmp_path: Path) -> None:
    name = f"wheels/trixie/{'a' * 150}-1-py3-none-any.whl"
    (tmp_path / name).parent.mkdir(parents=True)
    (tmp_path / name).write_bytes(b"wheel")

    with (tmp_path / "part.tar").open("wb") as part:
        bundle_parts.pack(tmp_path, [name], part)

    with tarfile.open(tmp_path / "part.tar") as sent:
        assert sent.getnames() == [name]


def test_an_intact_bundle_is_verified(bundle: Path) -> None:
    size = len(WHEEL) + len(DEB)

    assert warren_bundle.verify(bundle, ["trixie"]) == {"changed": False, "files": 2, "size": size}


def test_a_flipped_byte_is_reported_with_both_digests(bundle: Path) -> None:
    expected = bundle_files.sha256(bundle / WHEEL)
    content = bytearray((bundle / WHEEL).read_bytes())
    content[3] ^= 1
    (bundle / WHEEL).write_bytes(content)

    with pytest.raises(BundleError) as refusal:
        warren_bundle.verify(bundle, [])

    actual = bundle_files.sha256(bundle / WHEEL)
    assert str(refusal.value) == (
        f"bundle: {WHEEL} is corrupted: SHA-256 {actual}, expected {expected}"
    )


def test_all_missing_and_truncated_files_are_reported_together(bundle: Path) -> None:
    (bundle / DEB).unlink()
    (bundle / WHEEL).write_bytes(b"half")

    with pytest.raises(BundleError) as refusal:
        warren_bundle.verify(bundle, [])

    assert str(refusal.value).splitlines() == [
        f"bundle: {DEB} is missing",
        f"bundle: {WHEEL} is corrupted: 4 bytes, expected {len(WHEEL)}",
    ]


def test_a_release_missing_from_the_bundle_is_reported(bundle: Path) -> None:
    with pytest.raises(BundleError) as refusal:
        warren_bundle.verify(bundle, ["forky"])

    assert "built for bookworm, trixie, but not for forky" in str(refusal.value)


def test_a_directory_without_a_manifest_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(BundleError, match=r"manifest\.json is missing: build the bundle"):
        warren_bundle.verify(tmp_path, [])


def test_a_host_gets_the_files_of_its_release_only(bundle: Path) -> None:
    part = bundle_files.part(bundle_files.load_manifest(bundle), "trixie")

    assert list(part["files"]) == [WHEEL]


def test_a_host_gets_the_files_of_its_architecture_under_the_usual_names(bundle: Path) -> None:
    manifest = bundle_files.load_manifest(bundle) | {"architectures": ["amd64", "arm64"]}
    manifest["files"][f"arm64/{WHEEL}"] = {"sha256": "other", "size": 1}

    part = bundle_files.part(manifest, "trixie", "arm64")

    assert (part["prefix"], part["files"]) == ("arm64/", {WHEEL: {"sha256": "other", "size": 1}})
    assert bundle_files.part(manifest, "trixie")["files"] == {WHEEL: manifest["files"][WHEEL]}


def test_an_architecture_missing_from_the_bundle_is_reported(bundle: Path) -> None:
    with pytest.raises(BundleError, match="add arm64 to warren_bundle_architectures"):
        bundle_files.part(bundle_files.load_manifest(bundle), "trixie", "arm64")


def test_an_image_is_reproducible_and_contains_its_name(tmp_path: Path) -> None:
    (tmp_path / "program").write_bytes(b"\x7fELF")
    archives = [tmp_path / "one.tar", tmp_path / "two.tar"]

    for archive in archives:
        bundle_images.write_single_program(
            archive,
            name="warren.local/pause:1",
            program=tmp_path / "program",
            arguments=["-P"],
            architecture="amd64",
        )

    assert archives[0].read_bytes() == archives[1].read_bytes()
    with tarfile.open(archives[0]) as tar:
        content = tar.extractfile("index.json")
        assert content is not None
        (entry,) = json.load(content)["manifests"]
    assert entry["annotations"]["io.containerd.image.name"] == "warren.local/pause:1"


def test_platforms_are_those_that_the_release_can_load() -> None:
    tags = bundle_wheels.platforms("x86_64", 36)

    assert tags[0] == "manylinux_2_36_x86_64"
    assert {"manylinux2014_x86_64", "manylinux1_x86_64", "linux_x86_64"} <= set(tags)
    assert "manylinux_2_37_x86_64" not in tags


@pytest.mark.parametrize(
    ("there", "option"),
    [
        ({"setuptools", "wheel"}, "--no-build-isolation"),
        ({"setuptools", "setuptools.command.bdist_wheel"}, "--no-build-isolation"),
        ({"setuptools"}, "--use-pep517"),  # This is a Debian 12 virtual environment.
        (set(), "--use-pep517"),
    ],
)
def test_build_tools_are_downloaded_only_if_they_are_missing(
    there: set[str], option: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ran: list[list[str]] = []
    monkeypatch.setattr(
        bundle_wheels.importlib.util, "find_spec", lambda name: name if name in there else None
    )
    monkeypatch.setattr(bundle_wheels, "run", lambda argv, **_: ran.append(argv))

    bundle_wheels.build_agent(tmp_path, tmp_path / "work", tmp_path / "wheels")

    isolation = {"--no-build-isolation", "--use-pep517"}
    assert [isolation & set(argv) for argv in ran] == [{option}]


@pytest.mark.parametrize("manifest", [None, "", '{"name": "a web application"}', "[]"])
def test_a_directory_with_other_files_is_not_replaced(tmp_path: Path, manifest: str | None) -> None:
    directory = tmp_path / "srv"
    directory.mkdir()
    (directory / "thesis.txt").write_text("the only copy")
    if manifest is not None:
        (directory / "manifest.json").write_text(manifest)

    with pytest.raises(BundleError, match=r"thesis\.txt is not part of a bundle"):
        build_empty_bundle(directory, tmp_path / "cache")

    assert (directory / "thesis.txt").exists()


def test_a_bundle_is_replaced_only_if_its_manifest_lists_every_file(
    bundle: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    cache, added = tmp_path_factory.mktemp("cache"), bundle / "debs/own.deb"
    added.write_text("the only copy")

    with pytest.raises(BundleError, match=r"own\.deb is not part of a bundle"):
        build_empty_bundle(bundle, cache)
    added.unlink()
    build_empty_bundle(bundle, cache)
    (bundle / "manifest.json").write_text("corrupt")
    build_empty_bundle(bundle, cache)

    assert bundle_files.load_manifest(bundle)["files"] == {}


def build_empty_bundle(directory: Path, cache: Path) -> None:
    section = Section("empty", "key", lambda _: {}, "")
    params = {"path": str(directory), "cache": str(cache), "images": [], "state": "built"}
    params |= {
        "refresh": True,
        "releases": ["etcd"],
        "architecture": "amd64",
        "architectures": None,
    }
    builder = SimpleNamespace(sections=lambda _: [section])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(warren_bundle, "_builders", lambda *_: [builder])
        warren_bundle.build(params, check_mode=False)


def test_a_host_deletes_only_the_files_that_it_was_sent(
    bundle: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    host, archive = tmp_path_factory.mktemp("host"), bundle / "part.tar"
    (host / "theirs").write_text("the only copy")
    own = architectures.normalized(platform.machine())

    def send(release: str, *names: str) -> None:
        part = bundle_files.part(bundle_files.load_manifest(bundle), release)
        with archive.open("wb") as file:
            bundle_parts.pack(bundle, list(names), file)
        bundle_parts.receive(host, {**part, "architecture": own}, archive)

    (bundle / DEB).write_text("damaged on the way")
    with pytest.raises(BundleError):
        send("bookworm", DEB)
    interrupted = bundle_parts.local_state(host)
    send("trixie", WHEEL)

    assert (interrupted["digest"], any(interrupted["files"].values())) == ("", False)
    left = sorted(str(each.relative_to(host)) for each in host.rglob("*") if each.is_file())
    assert left == ["manifest.json", "theirs", WHEEL]
