"""The model of a Compose project, after its files have been loaded, interpolated and merged."""

import posixpath
from collections.abc import Callable, Iterator, Mapping
from dataclasses import field
from typing import Any

from warren.model.image_settings import ImageSettings
from warren.model.records import dataclass

TRIGGERS = "x-warren-triggers"
"""The key that marks a top-level job among the services, and holds its triggers."""
ImageLookup = Callable[[str], ImageSettings | None]
"""Returns the settings of the image with this name, or None if they are unknown."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceLocation:
    """A location in a Compose file."""

    file: str
    line: int

    def __str__(self) -> str:
        return f"{self.file}:{self.line}"


def path_and_ancestors(path: str) -> Iterator[str]:
    """Yields a path such as `services.web.ports[0]` and then its ancestors, nearest first."""
    while path:
        yield path
        path = path[: max(path.rfind("."), path.rfind("["), 0)]


def clean_path(path: str) -> str:
    """Normalizes a path as Docker does. `posixpath.normpath` keeps two leading slashes."""
    found = posixpath.normpath(path)
    return found[1:] if found.startswith("//") else found


def job_path(path: str, is_job: Callable[[str], bool]) -> str:
    """Returns the path of a key as the file has it, for a job that was moved to the services."""
    own = path.removeprefix("services.")
    return f"jobs.{own}" if own != path and any(map(is_job, path_and_ancestors(own))) else path


def network_owner(service: Mapping[str, Any]) -> str:
    """Returns the key of the service whose network this one joins, or "" if it has its own."""
    mode = str(service.get("network_mode") or "")
    return mode.removeprefix("service:") if mode.startswith("service:") else ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Note:
    """A message for the user about one key."""

    path: str
    """The path of the key, such as `services.web.ports[0]`."""
    text: str
    location: SourceLocation | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Project:
    """A project in Compose's long syntax, as `docker compose config --format json` prints it."""

    name: str
    directory: str
    """The directory against which relative paths were resolved. All paths here are absolute."""
    services: Mapping[str, Mapping[str, Any]]
    networks: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    volumes: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    configs: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    secrets: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    extension: Mapping[str, Any] = field(default_factory=dict)
    """The value of the top-level `x-warren` key."""
    file_variables: Mapping[str, Mapping[str, str]] = field(
        default_factory=dict, compare=False, repr=False
    )
    """The variables that `env_file` defines, by the path of the service, such as `services.web`."""
    disabled: tuple[str, ...] = field(default=(), compare=False)
    """The services whose profiles are not enabled."""
    notes: tuple[Note, ...] = ()
    locations: Mapping[str, SourceLocation] = field(default_factory=dict)
    """The source location of each path, down to the keys of services."""
    written: Mapping[str, str] = field(default_factory=dict, compare=False)
    """The original spelling of relative and `~` paths, keyed by absolute path."""
    images: ImageLookup = field(default=lambda _name: None, compare=False, repr=False)
