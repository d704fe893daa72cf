"""Collects and formats the diagnostics of a conversion."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from warren.compose.converting.keys import Support
from warren.compose.project import Note, SourceLocation, path_and_ancestors
from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class Diagnostic(Note):
    """A note that records whether a key was converted, ignored or rejected."""

    support: Support

    def __str__(self) -> str:
        return format_note(self)


def format_note(note: Note) -> str:
    """Formats a note, as in `compose.yaml:7: services.web.logging: is ignored: …`."""
    location = f"{note.location}: " if note.location is not None else ""
    return f"{location}{note.path}: {note.text}"


def format_notes(notes: Iterable[Note]) -> tuple[str, ...]:
    """Formats notes, one line per location and text, so that a YAML anchor is reported once."""
    found: dict[object, list[Note]] = {}
    for note in notes:
        key = (note.location, note.text) if note.location is not None else note
        found.setdefault(key, []).append(note)
    return tuple(_line(*same) for same in found.values())


def _line(first: Note, *others: Note) -> str:
    if not others:
        return format_note(first)
    return format_note(replace(first, path=f"{first.path} (and {len(others)} more)"))


class Diagnostics:
    """Collects diagnostics in order, without duplicates."""

    def __init__(self, locations: Mapping[str, SourceLocation]) -> None:
        self._locations = locations
        self._diagnostics: dict[Diagnostic, None] = {}

    def __iter__(self) -> Iterator[Diagnostic]:
        return iter(self._diagnostics)

    def converted(self, path: str, text: str) -> None:
        """Records that a key was converted in a way that changes its behavior."""
        self._add(path, text, Support.CONVERTED)

    def ignored(self, path: str, reason: str) -> None:
        """Records that a key was ignored. The application works the same without it."""
        self._add(path, f"is ignored: {reason}", Support.IGNORED)

    def rejected(self, path: str, text: str) -> None:
        """Records an error. Nothing is applied until the user has changed the file."""
        self._add(path, text, Support.REJECTED)

    def _add(self, path: str, text: str, support: Support) -> None:
        self._diagnostics[
            Diagnostic(path=path, text=text, location=self._location(path), support=support)
        ] = None

    def _location(self, path: str) -> SourceLocation | None:
        """Returns the location of the key, or of its nearest ancestor that has one."""
        return next(
            (self._locations[each] for each in path_and_ancestors(path) if each in self._locations),
            None,
        )
