"""Writes the audit trail on a manager's disk. The files are byte-identical on all managers.

The engine's thread writes lines in log order as it applies entries (`store.py`). Files are rotated
at fixed line numbers, never by time or size, so all managers rotate at the same line. After a
restart, the log is replayed from its snapshot, and existing lines are not written again.
"""

import errno
import json
import logging
import os
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

from warren.model.audit import AuditLine, AuditQuestion

logger = logging.getLogger(__name__)

LINES_PER_FILE = 10_000
"""The number of lines per file."""
FILES_KEPT = 100
_SUFFIX = ".jsonl"


class AuditFile:
    """Writes a manager's audit files. No method raises, as a full disk must not stop the
    cluster.
    """

    def __init__(
        self, directory: Path, *, lines_per_file: int = LINES_PER_FILE, files_kept: int = FILES_KEPT
    ) -> None:
        self._directory = directory
        self._lines_per_file = lines_per_file
        self._files_kept = files_kept
        self._newest: int | None = None
        """The number of the last line on disk, or None until the files have been read."""
        self._cached_file: tuple[Path, dict[int, str]] | None = None
        """A cache of the file that a replayed line was last compared with."""
        self._failing = False

    def put(self, line: AuditLine) -> None:
        """Writes the line, unless it is a replay of one that is already on disk."""
        try:
            self._put(line)
        except OSError as error:
            if not self._failing:
                logger.error(
                    "cannot write the audit trail: %s (%s); other managers have the missing "
                    "lines, starting at line %d",
                    error.strerror,
                    self._directory,
                    line.number,
                )
            self._failing = True
        else:
            self._failing = False

    def sync(self) -> None:
        """Flushes the files before a snapshot, because older lines are never replayed."""
        try:
            for path in files(self._directory)[-2:]:
                handle = os.open(path, os.O_RDONLY)
                try:
                    os.fsync(handle)
                finally:
                    os.close(handle)
        except OSError as error:
            logger.warning("cannot sync the audit trail: %s", error)

    def _put(self, line: AuditLine) -> None:
        if self._newest is None:
            self._newest = _repair_tail(self._directory)
        if line.number <= self._newest:
            if self._stored_line(line.number) in (None, line.line):
                return
            self._archive_from(line.number)
        elif self._newest and line.number > self._newest + 1:
            logger.warning(
                "lines %d to %d of the audit trail are missing on this manager; other managers "
                "have them",
                self._newest + 1,
                line.number - 1,
            )
        self._append(line)
        self._newest = line.number
        self._cached_file = None

    def _append(self, line: AuditLine) -> None:
        path, flags = self._path(line.number), os.O_WRONLY | os.O_APPEND | os.O_CLOEXEC
        try:
            handle, is_new = os.open(path, flags), False
        except FileNotFoundError:  # Someone may also have removed the whole directory.
            self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            handle, is_new = os.open(path, flags | os.O_CREAT, 0o600), True
        try:
            size = os.fstat(handle).st_size
            data = f"{line.line}\n".encode()
            if os.write(handle, data) != len(data):
                os.ftruncate(handle, size)
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        finally:
            os.close(handle)
        if is_new:
            for old in files(self._directory)[: -self._files_kept]:
                old.unlink(missing_ok=True)

    def _path(self, number: int) -> Path:
        first = number - (number - 1) % self._lines_per_file
        return self._directory / f"{first:010}{_SUFFIX}"

    def _stored_line(self, number: int) -> str | None:
        """Returns the line with this number, or None if it is missing or its file is gone."""
        path = self._path(number)
        if self._cached_file is None or self._cached_file[0] != path:
            known = {_number(line): line for line in _lines(path)} if path.exists() else {}
            self._cached_file = (path, known)
        return self._cached_file[1].get(number)

    def _archive_from(self, number: int) -> None:
        """Renames the files from this line on, and continues the trail at this line.

        The history diverges when the cluster was restored from a backup or the host joined another
        cluster.
        """
        path = self._path(number)
        before = [line for line in _lines(path) if _number(line) < number]
        for old in files(self._directory):
            if old >= path:
                old.rename(_unused_path(old))
        if before:
            path.write_text("".join(f"{line}\n" for line in before))
            path.chmod(0o600)
        logger.warning(
            "the cluster's history differs from this host's: the audit trail restarts at line "
            "%d, and the previous lines are kept in %s/*.replaced*",
            number,
            self._directory,
        )


def files(directory: Path) -> list[Path]:
    """Returns the files of the audit trail, oldest first."""
    return sorted(directory.glob(f"*{_SUFFIX}"))


def read(directory: Path, query: AuditQuestion) -> Iterator[str]:
    """Yields the lines that match the query, oldest first."""
    paths = files(directory)
    if query.since is not None:
        is_later = AuditQuestion(since=query.since).fits
        begun = [path for path, after in pairwise(paths) if not is_later(_first(after))]
        paths = paths[len(begun) :]
    is_all = query == AuditQuestion()
    for path in paths:
        for line in _lines(path):
            if is_all or query.fits(json.loads(line)):
                yield line


def _first(path: Path) -> dict[str, object]:
    found: dict[str, object] = json.loads(next(_lines(path)))
    return found


def _lines(path: Path) -> Iterator[str]:
    """Yields the complete lines. The last line may still be in the middle of a write."""
    with path.open(encoding="ascii") as file:
        for line in file:
            if line.endswith("\n"):
                yield line[:-1]


def _number(line: str) -> int:
    """Returns the line's number, which is always its first JSON field."""
    return int(line[len('{"number":') : line.index(",")])


def _repair_tail(directory: Path) -> int:
    """Truncates a line left incomplete by a crash. Returns the last line's number, or 0."""
    for path in reversed(files(directory)):
        data = path.read_bytes()
        complete = data[: data.rfind(b"\n") + 1]
        if len(complete) < len(data):
            os.truncate(path, len(complete))
        if complete:
            return _number(complete.splitlines()[-1].decode())
        path.unlink()
    return 0


def _unused_path(path: Path) -> Path:
    """Returns an unused name next to the file."""
    count = len(list(path.parent.glob(f"{path.name}.replaced*")))
    return path.with_name(f"{path.name}.replaced{count or ''}")
