"""Collects the Debian source packages from which the programs of a bundle were built.

The GPL and the LGPL require that whoever publishes a program also offers its exact sources. For a
static program, these include the sources of its `Built-Using` field. Debian keeps those in its
source indexes, marked `Extra-Source-Only`, for as long as a binary package refers to them.
"""

from collections.abc import Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

from ansible_collections.warren.core.plugins.module_utils.bundle import debian_archive
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError

from tools import archives

PART_BYTES_MAX = 1900 * 2**20
"""GitHub accepts less than 2 GiB in one file. The remainder is room for the headers of tar."""


@dataclass(frozen=True, slots=True, order=True)
class Source:
    name: str
    version: str

    def __str__(self) -> str:
        return f"{self.name} {self.version}"


@dataclass(frozen=True, slots=True, kw_only=True)
class File:
    name: str
    url: str
    sha256: str
    size: int


Sources = Mapping[Source, tuple[File, ...]]


def required(packages: Iterable[Mapping[str, Any]]) -> set[Source]:
    """Returns the sources of these entries of packages.json."""
    return {
        Source(name, version)
        for package in packages
        for name, version in (
            (package["source"], package["source_version"]),
            *package["built_using"].items(),
        )
    }


def resolve(archive: debian_archive.Archive, wanted: set[Source]) -> Sources:
    """Finds the files of each source in the signed indexes, and fails if one is missing."""
    found = {}
    for suite in archive.suites:
        for fields in debian_archive.stanzas(archive.index(suite, "main/source/Sources.xz")):
            if (source := Source(fields["Package"], fields["Version"])) in wanted:
                found[source] = _files(suite.mirror, fields)
    if missing := sorted(wanted - found.keys()):
        raise BundleError(
            f"Debian's archive has no source package for {', '.join(map(str, missing))}; if the "
            "archive was updated during the build, build again"
        )
    return dict(sorted(found.items()))


def _files(mirror: str, fields: Mapping[str, str]) -> tuple[File, ...]:
    base = f"{mirror}/{quote(fields['Directory'], safe='/+~')}"
    rows = (line.split() for line in fields["Checksums-Sha256"].splitlines())
    return tuple(
        File(name=name, url=f"{base}/{quote(name, safe='+~')}", sha256=checksum, size=int(size))
        for checksum, size, name in rows
    )


def split(sources: Sources, size_max: int = PART_BYTES_MAX) -> list[Sources]:
    """Divides the sources among as few archives as their order allows. None of them is split."""
    parts: list[dict[Source, tuple[File, ...]]] = [{}]
    for source, files in sources.items():
        if size({source: files}) > size_max:
            raise BundleError(f"the source package {source} exceeds {size_max} bytes")
        if size(parts[-1] | {source: files}) > size_max:
            parts.append({})
        parts[-1][source] = files
    return list(parts)


def size(sources: Sources) -> int:
    return sum(file.size for file in _by_path(sources).values())


def write(archive: debian_archive.Archive, sources: Sources, target: Path, directory: str) -> None:
    """Downloads and verifies the files of the sources, and writes them to a tar archive."""
    files = _by_path(sources)
    with ThreadPoolExecutor(max_workers=4) as pool:
        downloads = {
            path: pool.submit(archive.fetch, file.url, file.sha256) for path, file in files.items()
        }
    errors = [error for each in downloads.values() if (error := each.exception())]
    if errors:
        # The advice after the semicolon is for users of site.yml.
        reasons = "".join(f"\n  {str(error).partition(';')[0]}" for error in errors)
        raise BundleError(f"cannot get {len(errors)} of {len(files)} source files:{reasons}")
    archives.write(target, directory, {path: each.result() for path, each in downloads.items()})


def _by_path(sources: Sources) -> dict[str, File]:
    """Returns the files as in Debian's pool, where a source's versions share upstream archives."""
    return {
        f"{source.name}/{file.name}": file for source, files in sources.items() for file in files
    }
