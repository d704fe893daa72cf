"""Reads task logs for users: the last lines, then new lines as they arrive, merged by time.

Memory use is bounded. Files are read in blocks, each chunk is sent before more is read, and a slow
client only slows down its own read. New lines are detected by polling.
"""

import asyncio
import heapq
from collections.abc import AsyncIterator, Iterator, Sequence
from dataclasses import replace
from datetime import UTC
from pathlib import Path

from warren.api import warren_pb2
from warren.worker.logs import log_times, task_logs
from warren.worker.logs.log_times import ALWAYS, Period
from warren.worker.logs.task_logs import LogRecord

FOLLOW_INTERVAL = 0.2
"""The interval in seconds between polls of followed files."""
_PARTIAL_LINE_POLLS = 5
"""The number of polls after which a partial line is treated as having ended without a newline."""
_LINES_PER_CHUNK = 200
_BLOCK = 64 * 1024

Lines = list[warren_pb2.LogLine]


class LogFileReader:
    """Reads the logs in the worker's `log_dir`."""

    def __init__(self, log_dir: Path) -> None:
        self._log_dir = log_dir

    async def read(
        self,
        task_ids: Sequence[str],
        *,
        tail: int,
        follow: bool,
        period: Period = ALWAYS,
        container: str = "",
    ) -> AsyncIterator[Lines]:
        """Yields chunks of lines in the period. A `tail` of 0 means all. Cancel to stop
        following.
        """
        cursors = [
            LogCursor(self._log_dir, task_id, tail, period, container) for task_id in task_ids
        ]
        while True:
            new = heapq.merge(*(cursor.new_lines(last=not follow) for cursor in cursors), key=_time)
            for lines in _chunks(new):
                yield lines
                await asyncio.sleep(0)
            if not follow:
                return
            await asyncio.sleep(FOLLOW_INTERVAL)


class LogCursor:
    """The read position in one task's log files. Files are tracked by inode, across renames."""

    def __init__(
        self, log_dir: Path, task_id: str, tail: int, period: Period, container: str = ""
    ) -> None:
        self._log_dir = log_dir
        self._task_id = task_id
        self._key = task_logs.key_of(task_id, container)
        self._attempt = -1
        self._partial: dict[bool, LogRecord] = {}
        """The partial line of each stream, keyed by whether the stream is stderr."""
        self._polls = 0
        """The number of polls since the last partial record arrived."""
        self._period = period
        self._past_end = False
        """True once a line after the end of the period has been read."""
        self._file, self._offset = self._begin(tail)

    def _begin(self, tail: int) -> tuple[int, int]:
        """Returns the inode and offset of the first requested line."""
        paths = self._segments()
        if not paths:
            return 0, 0
        path, offset = log_times.find_start(paths, tail, self._period)
        return _file_number(path), offset

    def new_lines(self, *, last: bool) -> Iterator[warren_pb2.LogLine]:
        """Yields the lines after the cursor and advances it.

        A partial line is held back briefly, except in the `last` poll, because the task may have
        exited without writing a newline.
        """
        until = self._period.until
        for line in () if self._past_end else self._unread_lines(last=last):
            if until is not None and line.time.ToDatetime(tzinfo=UTC) > until:
                self._past_end = True
                return
            yield line

    def _unread_lines(self, *, last: bool) -> Iterator[warren_pb2.LogLine]:
        paths = self._segments()
        known = [number for number, path in enumerate(paths) if _file_number(path) == self._file]
        for path in paths[known[0] if known else 0 :]:
            file = _file_number(path)
            if file != self._file:
                self._file, self._offset = file, 0
            if task_logs.attempt_of(path) != self._attempt:
                yield from self._flush_partial()
                self._attempt = task_logs.attempt_of(path)
            yield from self._read_file(path)
        self._polls += 1
        if last or self._polls > _PARTIAL_LINE_POLLS:
            yield from self._flush_partial()

    def _flush_partial(self) -> Iterator[warren_pb2.LogLine]:
        """Yields the partial lines as if they were complete."""
        partial, self._partial = self._partial, {}
        yield from map(self._message, sorted(partial.values(), key=lambda record: record.time))

    def _segments(self) -> tuple[Path, ...]:
        return task_logs.segments(self._log_dir, self._key)

    def _read_file(self, path: Path) -> Iterator[warren_pb2.LogLine]:
        try:
            file = path.open("rb")
        except OSError:
            return
        with file:
            file.seek(self._offset)
            rest = b""
            while block := file.read(_BLOCK):
                *lines, rest = (rest + block).split(b"\n")
                for line in lines:
                    self._offset += len(line) + 1
                    message = self._line(line)
                    if message is not None:
                        yield message
                if len(rest) > task_logs.LINE_LENGTH_MAX:
                    self._offset += len(rest)
                    rest = b""

    def _line(self, line: bytes) -> warren_pb2.LogLine | None:
        record = task_logs.parse(line)
        if record is None:
            return None
        before = self._partial.pop(record.stderr, None)
        if before is not None:
            record = replace(record, text=before.text + record.text)
        if not record.complete and len(record.text) < task_logs.LINE_LENGTH_MAX:
            self._partial[record.stderr], self._polls = record, 0
            return None
        return self._message(record)

    def _message(self, record: LogRecord) -> warren_pb2.LogLine:
        message = warren_pb2.LogLine(task_id=self._task_id, stderr=record.stderr, line=record.text)
        message.time.FromDatetime(record.time)
        return message


def _file_number(path: Path) -> int:
    try:
        return path.stat().st_ino
    except OSError:
        return 0


def _time(line: warren_pb2.LogLine) -> tuple[int, int]:
    return line.time.seconds, line.time.nanos


def _chunks(lines: Iterator[warren_pb2.LogLine]) -> Iterator[Lines]:
    chunk: Lines = []
    for line in lines:
        chunk.append(line)
        if len(chunk) == _LINES_PER_CHUNK:
            yield chunk
            chunk = []
    if chunk:
        yield chunk
