"""`warren logs`: what tasks wrote, those of a service as one text by time."""

import argparse
import json
import os
import sys
from collections.abc import Mapping
from datetime import UTC, datetime
from itertools import cycle
from typing import TYPE_CHECKING, TextIO

from warren.cli import common, log_streams
from warren.cli.common import Nouns, Options
from warren.cli.log_streams import Source
from warren.core import log_sources
from warren.model.errors import InvalidInput, NotFound
from warren.model.units import parse_duration

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.answers import LogLine
    from warren.model.views import ServiceView

COLOURS = (36, 33, 32, 35, 34, 96, 93, 92, 95, 94)
"""Of names of tasks, as terminals number them; red is for what failed."""


def register(verbs: Nouns, shared: argparse.ArgumentParser) -> None:
    """Add the verb."""
    verb = common.add_verb(verbs, shared, "logs", "show what tasks wrote", logs)
    verb.add_argument("service", nargs="+", metavar="SERVICE|TASK")
    add_options(verb)


def add_options(verb: argparse.ArgumentParser) -> None:
    """Which lines, and how they are shown."""
    verb.add_argument("-f", "--follow", action="store_true", help="go on as more is written")
    verb.add_argument("--tail", type=int, default=0, metavar="N", help="last N lines of each task")
    for option, what in (("--since", "from then on"), ("--until", "up to then")):
        verb.add_argument(
            option,
            type=moment,
            metavar="TIME",
            help=f"only lines {what}: 10m ago, as 10m, or 2026-06-01T12:00 (UTC, or with a zone)",
        )
    verb.add_argument("-t", "--timestamps", action="store_true", help="begin lines with the time")


def moment(text: str) -> datetime:
    """Type of an option that is a time, or how long ago that was."""
    try:
        return datetime.now(UTC) - parse_duration(text)
    except (ValueError, OverflowError):
        pass
    try:
        found = datetime.fromisoformat(text)
    except ValueError:
        message = f"{text!r} is neither a duration such as 10m nor a time such as 2026-06-01T12:00"
        raise argparse.ArgumentTypeError(message) from None
    return found.replace(tzinfo=UTC) if found.tzinfo is None else found.astimezone(UTC)


def logs(options: Options) -> int:
    """Print lines as they come; those of several tasks begin with the task's name. With `-o json`
    an object for each."""
    check(options)
    names: dict[str, str] = {}
    sources = []
    is_mixed = False
    with common.client(options) as client:
        for name in options.service:
            view = _service(client, name)
            if view is not None:
                names |= {task.id: task.name for task in view.tasks}
                is_mixed |= len({task.revision for task in log_sources.current(view.tasks)}) > 1
                sources.append(Source(service=name))
            else:
                names[name] = name if "." in name else _task_name(name)
                sources.append(Source(task=name))
        show(options, client, names, *sources, revisions=is_mixed)
    return 0


def check(options: Options) -> None:
    """InvalidInput names what is wrong in `add_options`."""
    if options.tail < 0:
        raise InvalidInput("must not be negative", path="tail")


def _service(client: "Client", name: str) -> "ServiceView | None":
    """The service of that name; None for what may be a task's name or id."""
    try:
        return client.get_service(name)
    except NotFound:
        return None


def show(
    options: Options,
    client: "Client",
    names: Mapping[str, str],
    *sources: Source,
    revisions: bool = False,
) -> None:
    """Print the sources' lines. `names` has the names of the known tasks by ID."""
    printer = _Printer(names, timestamps=options.timestamps, revisions=revisions)
    for line in log_streams.lines(options, client, sources):
        name = names.get(line.task_id) or _task_name(line.task_id)
        if options.output == "table":
            printer.print(line, name)
        else:
            _print_object(line, name)


def _task_name(task_id: str) -> str:
    """`web.3` for `web-3-k3x7q`."""
    service, *slot = task_id.rsplit("-", 2)
    return f"{service}.{slot[0]}" if len(slot) > 1 else task_id


def _print_object(line: "LogLine", task: str) -> None:
    from warren.client import reports

    print(json.dumps(reports.log_line(line, task), ensure_ascii=False), flush=True)


class _Printer:
    """Prints lines for people.

    Lines begin with their task's name once there are several tasks, and also with its revision once
    a service has tasks of several revisions.
    """

    def __init__(self, names: Mapping[str, str], *, timestamps: bool, revisions: bool) -> None:
        self._timestamps = timestamps
        self._shows_revisions = revisions
        self._shows_names = len(names) > 1
        self._width = max(map(len, names.values()), default=0)
        self._colours = dict(zip(dict.fromkeys(names.values()), cycle(COLOURS)))
        self._first_task = ""
        self._first_revisions: dict[str, int] = {}
        """The revision of the first line, by service."""

    def print(self, line: "LogLine", task: str) -> None:
        """Standard error stays that."""
        from warren.client import reports

        stream = sys.stderr if line.stderr else sys.stdout
        self._first_task = self._first_task or line.task_id
        first_revision = self._first_revisions.setdefault(task.partition(".")[0], line.revision)
        self._shows_names |= line.task_id != self._first_task
        self._shows_revisions |= line.revision != first_revision
        before = self._head(task, line.revision, stream) if self._shows_names else ""
        if self._timestamps:
            before += f"{reports.time_text(line.time)} "
        if stream.isatty():
            print(f"{before}{line.line.decode(errors='replace')}", file=stream, flush=True)
        else:
            stream.buffer.write(before.encode() + line.line + b"\n")
            stream.flush()

    def _head(self, task: str, revision: int, stream: TextIO) -> str:
        """In colour on a terminal, unless the user wants none: see https://no-color.org."""
        self._width = max(self._width, len(task))
        suffix = f" r{revision}" if self._shows_revisions and revision else ""
        head = f"{task.ljust(self._width)}{suffix} | "
        if not stream.isatty() or os.environ.get("NO_COLOR"):
            return head
        colour = self._colours.setdefault(task, COLOURS[len(self._colours) % len(COLOURS)])
        return f"\x1b[{colour}m{head}\x1b[0m"
