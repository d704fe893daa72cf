"""Reads and manages task logs: `<task id>/<attempt>.log`, written by the runtime in CRI format.

The logs of a sidecar are in `<task id>/sidecars/<name>/`.

A full file is renamed to `<attempt>.log.1`, and the runtime opens a new one. The previous one
becomes `<attempt>.log.2`, and older ones are deleted.

A record has the form `<time> stdout|stderr F|P <text>`. P marks a partial line that continues in
the next record of the same stream, possibly in the attempt's next file. Nothing follows a P if the
process exited without a newline. Files are read in blocks, so logs of any size can be read.
"""

import logging
import os
import shutil
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import BinaryIO

from warren.daemon_log import about_task

log = logging.getLogger(__name__)

LAST_LINE_LENGTH = 500
LINE_LENGTH_MAX = 256 * 1024
"""The length at which a long line is split."""
ATTEMPTS_KEPT = 5
"""The number of attempts whose logs are kept. Older logs are removed when an attempt ends."""
_BLOCK = 64 * 1024

LogPosition = tuple[Path, int]
"""A file and an offset in it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LogRecord:
    """A record of a log file. `complete` is False for a partial line."""

    time: datetime
    stderr: bool
    complete: bool
    text: bytes


def key_of(task_id: str, container: str) -> str:
    """Returns the name of a container's log directory. The functions below take it as `task_id`."""
    return f"{task_id}/sidecars/{container}" if container else task_id


def path_of(log_dir: Path, task_id: str, attempt: int) -> Path:
    """Returns the path to which the runtime writes the log of an attempt."""
    return log_dir / task_id / f"{attempt}.log"


def attempt_of(path: Path) -> int:
    """Returns the attempt that a log file belongs to."""
    return int(path.name.partition(".")[0])


def attempts(log_dir: Path, task_id: str) -> tuple[int, ...]:
    """Returns the attempts that have a log, oldest first."""
    names = (path.stem for path in (log_dir / task_id).glob("*.log"))
    return tuple(sorted(int(name) for name in names if name.isdecimal()))


def segments(log_dir: Path, task_id: str) -> tuple[Path, ...]:
    """Returns all log files of a task, oldest first."""
    found = []
    for attempt in attempts(log_dir, task_id):
        path = path_of(log_dir, task_id, attempt)
        found += [*reversed([older for older in _older(path) if older.exists()]), path]
    return tuple(found)


def rotate(path: Path) -> None:
    """Shifts the file and its predecessor by one. The runtime must then reopen the log."""
    first, second = _older(path)
    if first.exists():
        first.rename(second)
    path.rename(first)


def unrotate(path: Path) -> None:
    """Restores the file's name if the runtime did not open a new file."""
    first, _ = _older(path)
    if not path.exists():
        first.rename(path)


def _older(path: Path) -> tuple[Path, Path]:
    return path.with_name(f"{path.name}.1"), path.with_name(f"{path.name}.2")


def task_ids(log_dir: Path) -> frozenset[str]:
    """Returns the IDs of the tasks that have logs on this host."""
    try:
        return frozenset(entry.name for entry in os.scandir(log_dir) if entry.is_dir())
    except FileNotFoundError:
        return frozenset()


def remove(log_dir: Path, task_id: str) -> None:
    """Removes a task's logs. The ID may come from a label, so it is checked for path traversal."""
    directory = log_dir / task_id
    if directory.parent != log_dir or task_id in ("", ".", ".."):
        log.warning("not removing the logs of %r: invalid task ID", task_id)
        return
    try:
        shutil.rmtree(directory)
    except FileNotFoundError:
        return
    except OSError as error:
        log.warning(
            "cannot remove the logs of task %s: %s", task_id, error, extra=about_task(task_id)
        )


def prune(log_dir: Path, task_id: str, *, keep: int = ATTEMPTS_KEPT) -> None:
    """Removes the logs of all but the latest attempts, so a crash loop cannot fill the disk."""
    for attempt in attempts(log_dir, task_id)[:-keep]:
        path = path_of(log_dir, task_id, attempt)
        try:
            for file in (*_older(path), path):
                file.unlink(missing_ok=True)
        except OSError as error:
            log.warning(
                "cannot remove an old log of task %s: %s", task_id, error, extra=about_task(task_id)
            )


def parse(line: bytes) -> LogRecord | None:
    """Parses a line without its newline. Returns None if it is not a valid record."""
    parts = line.split(b" ", 3)
    if len(parts) < 3 or parts[1] not in (b"stdout", b"stderr"):
        return None
    time = parse_time(parts[0])
    if time is None:
        return None
    return LogRecord(
        time=time,
        stderr=parts[1] == b"stderr",
        complete=not parts[2].startswith(b"P"),
        text=parts[3] if len(parts) == 4 else b"",
    )


def parse_time(text: bytes) -> datetime | None:
    """Parses an RFC 3339 time with nanoseconds, truncated to microseconds."""
    try:
        moment, _, rest = text.decode().partition(".")
        if not rest:
            return datetime.fromisoformat(moment).astimezone(UTC)
        digits = len(rest) - len(rest.lstrip("0123456789"))
        return datetime.fromisoformat(
            f"{moment}.{rest[:digits][:6]:0<6}{rest[digits:]}"
        ).astimezone(UTC)
    except ValueError:
        return None


def last_line(path: Path) -> str:
    """Returns the last non-blank line, truncated to LAST_LINE_LENGTH characters."""
    found: LogRecord | None = None
    for _, record in _records_backwards((path, *_older(path))):
        if found is None:
            found = record if record.text.strip() else None
        elif record.stderr == found.stderr:
            if record.complete:
                break
            found = replace(found, text=(record.text + found.text)[: 4 * LAST_LINE_LENGTH])
    return found.text.decode(errors="replace").strip()[:LAST_LINE_LENGTH] if found else ""


def tail_start(paths: Sequence[Path], count: int, end: LogPosition | None = None) -> LogPosition:
    """Returns the start of the last `count` lines before `end`, or of all lines if there are fewer.

    `paths` are the task's log files, oldest first.
    """
    begin = paths[0], 0
    later: set[tuple[int, bool]] = set()
    before = paths if end is None else paths[: paths.index(end[0]) + 1]
    for position, record in _records_backwards(before[::-1], end):
        stream = attempt_of(position[0]), record.stderr
        if record.complete or stream not in later:
            if not count:
                return begin
            count -= 1
        later.add(stream)
        begin = position
    return paths[0], 0


def _records_backwards(
    paths: Iterable[Path], end: LogPosition | None = None
) -> Iterator[tuple[LogPosition, LogRecord]]:
    """Yields the records of each file in reverse, with positions, starting before `end` if
    given.
    """
    for path in paths:
        behind = end[1] if end is not None and end[0] == path else None
        for offset, line in _lines_backwards(path, behind):
            record = parse(line)
            if record is not None:
                yield (path, offset), record


def _lines_backwards(path: Path, end: int | None) -> Iterator[tuple[int, bytes]]:
    """Yields each complete line before `end` with its offset, last line first."""
    try:
        file = path.open("rb")
    except OSError:
        return
    with file:
        pieces = _pieces_backwards(file, file.seek(0, os.SEEK_END) if end is None else end)
        next(pieces)  # The text after the last newline is not a complete line.
        yield from pieces


def _pieces_backwards(file: BinaryIO, position: int) -> Iterator[tuple[int, bytes]]:
    """Yields the newline-separated pieces with their offsets, backward from `position`."""
    rest = b""
    while position:
        length = min(_BLOCK, position)
        position -= length
        file.seek(position)
        rest, *pieces = (file.read(length) + rest).split(b"\n")
        offset = position + len(rest) + sum(len(piece) + 1 for piece in pieces) + 1
        for piece in reversed(pieces):
            offset -= len(piece) + 1
            yield offset, piece
    yield 0, rest
