"""Reads declarations from files and directories, for the CLI and the Ansible modules."""

import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from warren.model import builds, declarations, manifest_text
from warren.model.errors import InvalidInput

_SUFFIXES = (".yml", ".yaml")


def sections_of(paths: Sequence[str], *, allow_empty: bool = False) -> dict[str, list[Any]]:
    """Returns the manifests in `paths`, grouped by section.

    A directory contributes the YAML files directly inside it, and `-` means stdin. A relative `src`
    or `build` is resolved against the directory of its manifest file.
    """
    found: dict[str, list[Any]] = {}
    for path in (each for given in paths for each in _files(given, allow_empty)):
        directory = Path() if path == "-" else Path(path).parent
        for section, manifests in _sections(path, allow_empty).items():
            found.setdefault(section, []).extend(
                _resolve_sources(each, directory) for each in manifests
            )
    return found


def read(path: str) -> bytes:
    """Reads a file, or stdin for `-`. Raises InvalidInput if that fails."""
    try:
        return sys.stdin.buffer.read() if path == "-" else Path(path).read_bytes()
    except OSError as error:
        raise InvalidInput(f"cannot read: {error.strerror}", path=path) from None


def _sections(path: str, allow_empty: bool) -> dict[str, list[Any]]:
    found = manifest_text.sections_in(read(path), path)
    if not allow_empty and not any(found.values()):
        raise InvalidInput("contains no manifest", path=path)
    return found


def _files(path: str, allow_empty: bool) -> Iterator[str]:
    if path == "-" or not Path(path).is_dir():
        yield path
        return
    files = sorted(
        each
        for each in Path(path).iterdir()
        if each.suffix in _SUFFIXES and not each.name.startswith(".") and each.is_file()
    )
    if not files and not allow_empty:
        raise InvalidInput("contains no .yml or .yaml file", path=path)
    yield from map(str, files)


def _resolve_sources(manifest: Any, directory: Path) -> Any:
    if not isinstance(manifest, dict):
        return manifest
    sources = {
        key: str(directory / value)
        for key, value in manifest.items()
        if key in declarations.SOURCES and isinstance(value, str)
    }
    return builds.relative_to(manifest, str(directory)) | sources
