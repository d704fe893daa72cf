"""What a Compose project comes to, after its files were read, filled in and merged."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True, kw_only=True)
class Place:
    """Where something was written."""

    file: str
    line: int

    def __str__(self) -> str:
        return f"{self.file}:{self.line}"


def holders(path: str) -> Iterator[str]:
    """The path, such as `services.web.ports[0]`, and each that holds it, the nearest first."""
    while path:
        yield path
        path = path[: max(path.rfind("."), path.rfind("["), 0)]


@dataclass(frozen=True, slots=True, kw_only=True)
class Note:
    """What a person should know of one key."""

    path: str
    """Such as `services.web.ports[0]`."""
    text: str
    place: Place | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Project:
    """Sections in Compose's long form, as `docker compose config --format json` prints them."""

    name: str
    directory: str
    """Relative paths of the files were resolved against it; paths here are whole."""
    services: Mapping[str, Mapping[str, Any]]
    networks: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    volumes: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    configs: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    secrets: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    notes: tuple[Note, ...] = ()
    places: Mapping[str, Place] = field(default_factory=dict)
    """By path, down to keys of services."""
    written: Mapping[str, str] = field(default_factory=dict, compare=False)
    """Paths that the files write as relative or with `~`, by the absolute path."""
