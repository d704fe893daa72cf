"""The state that the conversion rules share, and helpers for building manifests."""

import posixpath
from collections.abc import Callable, Mapping
from dataclasses import field
from datetime import timedelta
from typing import Any

from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.converting.files import PathReader
from warren.compose.converting.folders import Folder, is_near
from warren.compose.project import Project, network_owner
from warren.model.records import dataclass

Manifest = dict[str, Any]
"""A service, config, secret or volume manifest, as `warren apply` accepts it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProjectScope:
    """The conversion state of one project. Its mutable fields grow as services are converted."""

    project: Project
    read_path: PathReader
    diagnostics: Diagnostics
    folders: Mapping[str, Folder]
    """The host paths that services mount, by normalized absolute path."""
    awaited: frozenset[str] = frozenset()
    """The services whose completion other services wait for."""
    from_swarm: bool = False
    """True if the project was imported from Swarm.

    Swarm restarts a task that never becomes healthy, and resolves a service's own name to its
    virtual IP. Compose does neither.
    """
    configs: dict[str, Manifest] = field(default_factory=dict)
    """The declared configs and those created from mounted files, keyed by cluster name."""
    secrets: dict[str, Manifest] = field(default_factory=dict)
    """The declared secrets and those created from mounted files, keyed by cluster name."""
    volumes: dict[str, Manifest] = field(default_factory=dict)
    """The volumes created for anonymous volumes and host folders, keyed by cluster name."""
    fills: dict[str, str] = field(default_factory=dict)
    """The local folders from which new volumes are populated, keyed by volume name."""
    wait_timeouts: list[timedelta] = field(default_factory=list)
    """The timeout for each service that has a health check."""

    def is_near(self, path: str) -> bool:
        """Returns True for a path in or next to the project's directory, such as `../config`.

        Such paths are project files. All others are host paths.
        """
        return is_near(self.project, path)

    def display_path(self, path: str) -> str:
        """Returns the path as a user would write it in the file."""
        if not self.is_near(path):
            return path
        relative = posixpath.relpath(path, self.project.directory)
        return relative if relative.startswith("../") else f"./{relative}"


@dataclass(frozen=True, slots=True, kw_only=True)
class ComposeService:
    """The Compose service that is being converted."""

    key: str
    """The service's name in the file."""
    name: str
    """The service's name in the cluster."""
    compose: Mapping[str, Any]
    scope: ProjectScope

    @property
    def network_owner(self) -> str:
        """Returns the key of the service whose network this one uses, which may be its own."""
        return network_owner(self.compose) or self.key

    @property
    def diagnostics(self) -> Diagnostics:
        """Returns the project's diagnostics."""
        return self.scope.diagnostics


Rule = Callable[[Any, str, ComposeService], Manifest]
"""A function that converts a key's value, given its path and service, to Warren service fields."""


def merged(one: Mapping[str, Any], other: Mapping[str, Any]) -> Manifest:
    """Merges two manifests recursively. Lists are joined without duplicates."""
    found = dict(one)
    for key, value in other.items():
        before = found.get(key)
        if isinstance(before, Mapping) and isinstance(value, Mapping):
            value = merged(before, value)
        elif isinstance(before, list) and isinstance(value, list):
            value = [*before, *(each for each in value if each not in before)]
        found[key] = value
    return found


def all_mounts(service: Mapping[str, Any]) -> list[Manifest]:
    """Returns the mounts of a service's manifest, including those of its sidecars."""
    sidecars = service.get("sidecars")
    containers = (service, *(sidecars if isinstance(sidecars, list) else ()))
    return [m for each in containers if isinstance(each, Mapping) for m in each.get("mounts") or ()]


def nest(field_path: str, value: Any) -> Manifest:
    """Nests a value under a dotted path: `security.init` gives `{"security": {"init": value}}`."""
    first, _, rest = field_path.partition(".")
    return {first: nest(rest, value) if rest else value}
