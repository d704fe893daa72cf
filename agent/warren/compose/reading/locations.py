"""Tracks the source location of each key across a project's files."""

from collections.abc import Mapping
from typing import Any

from warren.compose.project import SourceLocation, job_path, path_and_ancestors
from warren.model.errors import InvalidInput

_LENGTH_MAX = 300


class SourceMap:
    """Maps key paths, such as `services.web.ports[0]`, to source locations."""

    def __init__(self, found: Mapping[str, SourceLocation] | None = None) -> None:
        self._found = dict(found or {})
        self._fallbacks: dict[str, tuple[SourceMap, str]] = {}

    def overlay(self, other: "SourceMap") -> "SourceMap":
        """Merges two maps. The locations in `other` win, as its values do.

        A list that both files define keeps a single location, because merging moves its entries.
        """
        shared = {
            path[: -len("[0]")]
            for path in other._found
            if path.endswith("[0]") and path in self._found
        }
        both = {**self._found, **other._found}
        if shared:
            both = {path: at for path, at in both.items() if path.partition("[")[0] not in shared}
            both |= {path: other._found[path] for path in shared if path in other._found}
        found = SourceMap()
        found._found = both
        found._fallbacks = {**self._fallbacks, **other._fallbacks}
        return found

    def add_fallback(self, to: str, fallback: "SourceMap", path: str) -> None:
        """Makes keys below `to` fall back to the locations below `path` in another map."""
        self._fallbacks[to] = (fallback, path)

    def of(self, path: str) -> SourceLocation | None:
        """Returns the location of the path, or of its nearest ancestor that has one."""
        return next(filter(None, map(self._exact, path_and_ancestors(path))), None)

    def error(self, path: str, message: str) -> InvalidInput:
        """Returns an error that names the file, line and key."""
        written = job_path(path, lambda name: f"jobs.{name}" in self._found)
        whole = ": ".join(filter(None, (str(self.of(path) or ""), written)))
        return InvalidInput(one_line(message), path=whole)

    def for_sections(self, sections: Mapping[str, Any]) -> dict[str, SourceLocation]:
        """Returns the locations of the sections, their members and the members' keys."""
        paths = [
            path
            for section, members in sections.items()
            for path in (section, *_below(section, members))
        ]
        return {path: location for path in paths if (location := self._exact(path))}

    def _exact(self, path: str) -> SourceLocation | None:
        if path in self._found:
            return self._found[path]
        holder = ".".join(path.split(".", 2)[:2])
        if holder not in self._fallbacks:
            return None
        fallback, fallback_path = self._fallbacks[holder]
        return fallback._exact(fallback_path + path[len(holder) :])


def one_line(message: str) -> str:
    """Reduces a message to one line of limited length, because it may quote a long value."""
    lines = " ".join(message.split()) if "\n" in message else message
    return lines if len(lines) <= _LENGTH_MAX else f"{lines[:_LENGTH_MAX]}…"


def _below(section: str, members: Mapping[str, Any]) -> list[str]:
    return [
        path
        for name, member in members.items()
        for path in (f"{section}.{name}", *(f"{section}.{name}.{key}" for key in member or ()))
    ]
