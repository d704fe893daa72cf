"""Configures daemon logging: one line per event on standard error, timestamped by journald.

An identical line is written at most once a minute, with the number of repeats, so a recurring error
cannot flood the journal.
"""

import json
import logging
import re
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TextIO

DEDUP_WINDOW_SECONDS = 60.0
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]")


def configure(level: str, source: str = "", *, log_format: str = "text") -> None:
    """Sends this process's logs to standard error. `source` is like `node w1` or `manager m1`."""
    handler = DeduplicatingHandler(sys.stderr)
    text = SingleLineFormatter(f"%(levelname)s{source and f' {source}:'} %(message)s")
    handler.setFormatter(JsonFormatter(source) if log_format == "json" else text)
    logging.basicConfig(level=level.upper(), handlers=[handler])
    logging.getLogger("grpc._cython.cygrpc").addFilter(_is_actionable)


def is_lost_caller(error: BaseException | None) -> bool:
    """Returns True for gRPC's error if a caller disconnects while its response is sent."""
    return type(error).__name__ == "ExecuteBatchError"


def _is_actionable(record: logging.LogRecord) -> bool:
    return not (record.exc_info and is_lost_caller(record.exc_info[1]))


class SingleLineFormatter(logging.Formatter):
    """Escapes control characters in messages, but keeps the lines of a traceback.

    Messages quote text from users and programs, in which a line break could forge a journal line.
    """

    def formatMessage(self, record: logging.LogRecord) -> str:  # noqa: N802 - the base's name
        """Returns the escaped message, without any traceback."""
        text = super().formatMessage(record)
        return _CONTROL.sub(lambda found: found[0].encode("unicode_escape").decode(), text)


OPTIONAL_FIELDS = ("service", "task", "caller", "origin", "method")
"""The fields that say what a line concerns, passed in the logger's `extra`."""


def about_task(task_id: str) -> dict[str, str]:
    """Returns the `extra` of a line about a task, also if only its ID is still known.

    Every task ID has the form `<service>-<slot>-<random>`.
    """
    return {"service": task_id.rpartition("-")[0].rpartition("-")[0], "task": task_id}


class JsonFormatter(logging.Formatter):
    """Formats each record as one line of JSON, with any exception as text."""

    def __init__(self, source: str) -> None:
        super().__init__()
        daemon, _, node = source.partition(" ")
        self._source = {"daemon": "worker" if daemon == "node" else daemon, "node": node}

    def format(self, record: logging.LogRecord) -> str:
        """Returns the record as a line of JSON."""
        time = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        line = {
            "time": time.replace("+00:00", "Z"),
            "level": record.levelname.lower(),
            **self._source,
            "message": record.getMessage(),
            **{key: vars(record)[key] for key in OPTIONAL_FIELDS if vars(record).get(key)},
        }
        if record.exc_info:
            line["exception"] = self.formatException(record.exc_info)
        return json.dumps(line)


@dataclass(slots=True)
class _Line:
    written_at: float
    record: logging.LogRecord
    repeated: int = 0
    """The number of repeats since the line was written."""


class DeduplicatingHandler(logging.StreamHandler[TextIO]):
    """Suppresses lines that were already written within the last minute."""

    def __init__(self, stream: TextIO, monotonic: Callable[[], float] = time.monotonic) -> None:
        super().__init__(stream)
        self._monotonic = monotonic
        self._lines: dict[tuple[int, str], _Line] = {}
        """The recent lines by level and text, oldest first."""

    def emit(self, record: logging.LogRecord) -> None:
        """Writes or counts a record. Calls may come from any thread, but are serialized."""
        now = self._monotonic()
        self._expire_lines(now)
        key = (record.levelno, record.getMessage())
        line = self._lines.get(key)
        if line is None:
            self._lines[key] = _Line(now, record)
            super().emit(record)
        else:
            line.repeated += 1

    def close(self) -> None:
        """Writes the pending repeat counts and closes the handler."""
        for line in self._lines.values():
            self._emit_repeats(line)
        self._lines.clear()
        super().close()

    def _expire_lines(self, now: float) -> None:
        """Expires old lines. A repeated one is written with its count and starts a new minute."""
        while self._lines:
            key, line = next(iter(self._lines.items()))
            if line.written_at + DEDUP_WINDOW_SECONDS > now:
                return
            del self._lines[key]
            if self._emit_repeats(line):
                self._lines[key] = _Line(now, line.record)

    def _emit_repeats(self, line: _Line) -> bool:
        """Writes the line with its repeat count, and returns False if it had no repeats."""
        if line.repeated:
            times = "once" if line.repeated == 1 else f"{line.repeated} times"
            text = f"{line.record.getMessage()} ({times} more)"
            overrides = {"msg": text, "args": None, "exc_info": None, "exc_text": None}
            super().emit(logging.makeLogRecord({**vars(line.record), **overrides}))
        return line.repeated > 0
