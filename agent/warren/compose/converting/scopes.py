"""What the rules for a service's keys share: the project around it, and what they add to that."""

import posixpath
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from warren.compose.converting.files import Look
from warren.compose.converting.folders import Folder, is_near
from warren.compose.converting.remarks import Remarks
from warren.compose.project import Project

Manifest = dict[str, Any]
"""Of a service, config, secret or volume, as `warren apply` takes it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Scope:
    """That of one project. What is mutable grows while its services are converted."""

    project: Project
    look: Look
    remarks: Remarks
    folders: Mapping[str, Folder]
    """The host paths that services mount, by normalized absolute path."""
    awaited: frozenset[str] = frozenset()
    """Services that others wait for to end."""
    from_swarm: bool = False
    """Swarm restarts a task that never becomes healthy, and resolves a service's own name to its
    virtual address. Compose does neither."""
    configs: dict[str, Manifest] = field(default_factory=dict)
    """Those of the project, and made of files that services mount; by name in the cluster."""
    secrets: dict[str, Manifest] = field(default_factory=dict)
    """The same of secrets."""
    volumes: dict[str, Manifest] = field(default_factory=dict)
    """Of services that mount a directory without a name, by name in the cluster."""
    fills: dict[str, str] = field(default_factory=dict)
    """See `Converted.fills`."""
    wait_timeouts: list[timedelta] = field(default_factory=list)
    """How long to wait for each service that has a health check."""

    def is_near(self, path: str) -> bool:
        """It is in the project's directory or beside it, as `../config` is, so it is one of its
        files; others are of the host."""
        return is_near(self.project, path)

    def shown(self, path: str) -> str:
        """As a person would write it in the file."""
        if not self.is_near(path):
            return path
        relative = posixpath.relpath(path, self.project.directory)
        return relative if relative.startswith("../") else f"./{relative}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Subject:
    """A service that is converted."""

    key: str
    """Its name in the file."""
    name: str
    """Its name in the cluster."""
    compose: Mapping[str, Any]
    scope: Scope

    @property
    def remarks(self) -> Remarks:
        """Of the whole project."""
        return self.scope.remarks


Rule = Callable[[Any, str, Subject], Manifest]
"""From a key's value, its path and its service to the fields of Warren's service."""


def merged(one: Mapping[str, Any], other: Mapping[str, Any]) -> Manifest:
    """Both; where both have a mapping or a list, all that is in them."""
    found = dict(one)
    for key, value in other.items():
        before = found.get(key)
        if isinstance(before, Mapping) and isinstance(value, Mapping):
            value = merged(before, value)
        elif isinstance(before, list) and isinstance(value, list):
            value = [*before, *(each for each in value if each not in before)]
        found[key] = value
    return found


def at(field_path: str, value: Any) -> Manifest:
    """`security.init` and a value as `{"security": {"init": value}}`."""
    first, _, rest = field_path.partition(".")
    return {first: at(rest, value) if rest else value}
