"""The files of a project, each parsed once, and what they are read with."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import yaml

from warren.compose.project import Note
from warren.compose.reading import documents, finding
from warren.compose.reading.documents import Document


@dataclass(frozen=True, slots=True, kw_only=True)
class Setting:
    """What files are read with."""

    start: Path
    """Names of files are shown from here on."""
    directory: Path
    """Relative paths count from here."""
    variables: Mapping[str, str]
    notes: dict[tuple[str, str], Note] = field(default_factory=dict)
    """By variable that is not set, and path of the value that wants it."""
    parsed: dict[Path, tuple[yaml.Node, ...]] = field(default_factory=dict)
    """By file: its name is looked for before the variables are known."""
    written: dict[str, str] = field(default_factory=dict)
    """See `Project.written`."""

    def whole(self, path: str, directory: Path | None = None) -> str:
        """The path, from the directory on."""
        found = finding.whole(path, directory or self.directory, self.variables)
        if found != path:
            self.written[found] = min(path, self.written.get(found, path))
        return found

    def file(self, path: str) -> Path:
        """The file, however its path is written."""
        return finding.place(self.whole(path), self.directory)

    def shown(self, file: str | Path) -> str:
        """The name of a file for messages."""
        return finding.shown(Path(file), self.start)


def documents_in(file: Path, setting: Setting) -> list[Document]:
    """The documents of a file, with their variables."""
    read = partial(
        documents.document,
        file=setting.shown(file),
        variables=setting.variables,
        notes=setting.notes,
    )
    return [read(each) for each in _nodes(file, setting)]


def name_in(files: Sequence[Path], setting: Setting) -> str:
    """What the last file that has a `name` calls the project, before variables are filled in."""
    names = [documents.name_in(_nodes(file, setting)) for file in files]
    return next(filter(None, reversed(names)), "")


def _nodes(file: Path, setting: Setting) -> tuple[yaml.Node, ...]:
    if file not in setting.parsed:
        text = finding.text(file, setting.start)
        setting.parsed[file] = documents.nodes_of(text, setting.shown(file))
    return setting.parsed[file]
