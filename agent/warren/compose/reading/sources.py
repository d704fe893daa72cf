"""Parses each of a project's files once, and holds the context for loading them."""

from collections.abc import Mapping, Sequence
from dataclasses import field
from functools import partial
from pathlib import Path

import yaml

from warren.compose.project import Note
from warren.compose.reading import discovery, documents
from warren.compose.reading.documents import Document
from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class LoadContext:
    """The directories, variables and caches with which files are loaded."""

    start: Path
    """The directory that file names in messages are relative to."""
    directory: Path
    """The directory against which relative paths are resolved."""
    variables: Mapping[str, str]
    notes: dict[tuple[str, str], Note] = field(default_factory=dict)
    """The notes on unset variables, keyed by variable and by the path of the value that uses it."""
    parsed: dict[Path, tuple[yaml.Node, ...]] = field(default_factory=dict)
    """The parsed YAML of each file. It is read for the project name before interpolation."""
    written: dict[str, str] = field(default_factory=dict)
    """The original spelling of each path. See `Project.written`."""

    def absolute_path(self, path: str, directory: Path | None = None) -> str:
        """Makes a path absolute, and records how it was written."""
        found = discovery.absolute_path(path, directory or self.directory, self.variables)
        if found != path:
            self.written[found] = min(path, self.written.get(found, path))
        return found

    def file(self, path: str) -> Path:
        """Returns the normalized absolute path of a file."""
        return discovery.normalized_path(self.absolute_path(path), self.directory)

    def display_path(self, file: str | Path) -> str:
        """Returns a file's name for use in messages."""
        return discovery.display_path(Path(file), self.start)


def documents_in(file: Path, load_context: LoadContext) -> list[Document]:
    """Returns a file's documents, with variables interpolated."""
    read = partial(
        documents.document,
        file=load_context.display_path(file),
        variables=load_context.variables,
        notes=load_context.notes,
    )
    return [read(each) for each in _nodes(file, load_context)]


def name_in(files: Sequence[Path], load_context: LoadContext) -> str:
    """Returns the project name from the last file that has one, before interpolation."""
    names = [documents.name_in(_nodes(file, load_context)) for file in files]
    return next(filter(None, reversed(names)), "")


def _nodes(file: Path, load_context: LoadContext) -> tuple[yaml.Node, ...]:
    if file not in load_context.parsed:
        text = discovery.text(file, load_context.start)
        load_context.parsed[file] = documents.parse_nodes(text, load_context.display_path(file))
    return load_context.parsed[file]
