"""Tests the parts of `make release-bundles` that decide what is published."""

import hashlib
import lzma
import os
import tarfile
import zipfile
from datetime import UTC, datetime
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import debian_archive
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError

from tools import archives, debian_sources, release_bundles, wheel_licenses
from tools.debian_sources import File, Source

RUNC, GO, OLD_GO = Source("runc", "1.1+ds1-2"), Source("go", "1:1.24-2"), Source("go", "1:1.24-1")


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def suite(mirror: Path, name: str, sources: list[Source]) -> debian_archive.Suite:
    """Writes a suite in which each file contains its own name."""
    stanzas = []
    for source in sources:
        (pool := mirror / "pool" / source.name).mkdir(parents=True, exist_ok=True)
        files = (f"{source.name}_{source.version.rpartition(':')[2]}.dsc", f"{source.name}.tar.xz")
        for file in files:
            (pool / file).write_text(file)
        stanzas.append(
            f"Package: {source.name}\nVersion: {source.version}\nDirectory: pool/{source.name}\n"
            + ("Extra-Source-Only: yes\n" if source == OLD_GO else "")
            + "Checksums-Sha256:\n"
            + "".join(f" {sha256(file.encode())} {len(file)} {file}\n" for file in files)
        )
    index, content = "main/source/Sources.xz", lzma.compress("\n".join(stanzas).encode())
    (mirror / "dists" / name / index).parent.mkdir(parents=True)
    (mirror / "dists" / name / index).write_bytes(content)
    date = datetime(2026, 1, 1, tzinfo=UTC)
    return debian_archive.Suite(mirror.as_uri(), name, date, {index: sha256(content)})


@pytest.fixture
def archive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> debian_archive.Archive:
    """Returns an archive with two suites, as it is after their signatures have been verified."""
    monkeypatch.setattr(debian_archive, "ATTEMPTS", 1)
    opened = object.__new__(debian_archive.Archive)
    opened.cache = tmp_path / "cache"
    opened.suites = (
        suite(tmp_path / "main", "trixie", [RUNC, OLD_GO]),
        suite(tmp_path / "security", "trixie-security", [GO]),
    )
    return opened


def test_a_package_requires_its_own_source_and_those_that_it_was_built_using() -> None:
    packages = [
        {"source": "runc", "source_version": RUNC.version, "built_using": {"go": OLD_GO.version}},
        {"source": "go", "source_version": GO.version, "built_using": {}},
    ]

    assert debian_sources.required(packages) == {RUNC, GO, OLD_GO}


def test_the_archive_has_each_exact_version_from_whichever_suite_has_it(archive, tmp_path) -> None:
    sources = debian_sources.resolve(archive, {RUNC, GO, OLD_GO})

    debian_sources.write(archive, sources, tmp_path / "sources.tar", "sources")

    with tarfile.open(tmp_path / "sources.tar") as tar:
        found = {each.name: tar.extractfile(each).read().decode() for each in tar}
    paths = ["go/go.tar.xz", "go/go_1.24-1.dsc", "go/go_1.24-2.dsc"]
    paths += ["runc/runc.tar.xz", "runc/runc_1.1+ds1-2.dsc"]
    assert found == {f"sources/{path}": Path(path).name for path in paths}


def test_another_version_does_not_replace_a_missing_source(archive) -> None:
    with pytest.raises(BundleError, match=r"has no source package for runc 1\.0-1;"):
        debian_sources.resolve(archive, {GO, Source("runc", "1.0-1")})


def test_a_source_that_differs_from_the_index_fails_the_build(archive, tmp_path) -> None:
    sources = debian_sources.resolve(archive, {RUNC})
    (tmp_path / "main/pool/runc/runc.tar.xz").write_text("truncated")

    with pytest.raises(BundleError, match=r"runc\.tar\.xz has SHA-256"):
        debian_sources.write(archive, sources, tmp_path / "sources.tar", "sources")


def sized(**sizes: int) -> debian_sources.Sources:
    return {
        Source(name, "1"): (File(name=name, url="", sha256="", size=size),)
        for name, size in sizes.items()
    }


def test_sources_are_divided_among_archives_of_a_limited_size() -> None:
    parts = debian_sources.split(sized(a=6, b=4, c=1, d=10), size_max=10)

    assert parts == [sized(a=6, b=4), sized(c=1), sized(d=10)]


def test_a_source_that_fits_no_archive_fails_the_build() -> None:
    with pytest.raises(BundleError, match="a 1 exceeds 10 bytes"):
        debian_sources.split(sized(a=11), size_max=10)


def test_an_archive_does_not_depend_on_the_order_times_or_modes_of_its_files(tmp_path) -> None:
    (file := tmp_path / "file").write_text("content")
    archives.write(tmp_path / "first.tar", "top", {"a": file, "b": b"text"})
    file.chmod(0o600)
    os.utime(file, (0, 0))

    archives.write(tmp_path / "second.tar", "top", {"b": b"text", "a": file})

    assert (tmp_path / "first.tar").read_bytes() == (tmp_path / "second.tar").read_bytes()


def test_added_removed_and_updated_packages_are_changes() -> None:
    old = {"crun": {"version": "1"}, "libc6": {"version": "1"}, "libold": {"version": "1"}}
    new = {"crun": {"version": "1"}, "libc6": {"version": "2"}, "libnew": {"version": "1"}}

    assert release_bundles.changes(old, old) == []
    assert release_bundles.changes(old, new) == [
        "libc6 1 -> 2",
        "libnew (absent) -> 1",
        "libold 1 -> (absent)",
    ]


TEXT = "a-1.dist-info/licenses/LICENSE"


@pytest.mark.parametrize(
    ("platform", "metadata", "files", "problem"),
    [
        ("linux", "License-Expression: GPL-2.0-or-later OR Apache-2.0", [TEXT], ""),
        ("linux", "Classifier: License :: OSI Approved :: BSD License", [TEXT], ""),
        ("any", "License: MPL-2.0", [TEXT], ""),
        ("linux", "License: MPL-2.0", [TEXT], "its license (MPL-2.0) may require its sources"),
        ("any", "License-Expression: MIT AND LGPL-3.0-only", [TEXT], "may require its sources"),
        ("any", "License-Expression: (MIT OR ISC) AND GPL-3.0", [TEXT], "may require its sources"),
        ("any", "Name: a", [TEXT], "its license (none) may require its sources"),
        ("any", "License: MIT", [], "lacks the text of its license"),
        ("linux", "License: MIT", [TEXT, "a.libs/libgomp.so"], "which has a license of its own"),
    ],
)
def test_a_wheel_is_published_only_if_its_license_needs_no_other_sources(
    tmp_path: Path, platform: str, metadata: str, files: list[str], problem: str
) -> None:
    with zipfile.ZipFile(wheel := tmp_path / f"a-1-py3-none-{platform}.whl", "w") as content:
        for name in ("a-1.dist-info/METADATA", *files):
            content.writestr(name, metadata)

    found = wheel_licenses.problem(wheel)

    assert found.endswith(problem)
    assert bool(found) == bool(problem)
