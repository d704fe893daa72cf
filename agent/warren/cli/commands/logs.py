"""`warren logs`: shows the logs of tasks, merged by time."""

import argparse
import json
import os
import sys
from collections.abc import Mapping
from datetime import UTC, datetime
from itertools import cycle
from typing import TYPE_CHECKING, TextIO

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import log_streams
from warren.cli.output.log_streams import LogSource
from warren.core.services import log_sources
from warren.model import units
from warren.model.errors import InvalidInput, NotFound
from warren.model.units import parse_duration

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.views import LogLine, ServiceView

COLORS = (36, 33, 32, 35, 34, 96, 93, 92, 95, 94)
"""The ANSI color codes for task names. Red is left out because it indicates failure."""


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `logs` command."""
    parser = common.add_command(
        commands, shared, "logs", "show the logs of services or tasks", logs
    )
    parser.add_argument("service", nargs="+", metavar="SERVICE|TASK")
    add_options(parser)


def add_options(parser: argparse.ArgumentParser, *, has_tail: bool = True) -> None:
    """Adds the options that select and format log lines."""
    parser.add_argument("-f", "--follow", action="store_true", help="stream new log lines")
    if has_tail:
        more = "only show the last N lines of each task"
        parser.add_argument("--tail", type=int, default=0, metavar="N", help=more)
    for option, what in (("--since", "after"), ("--until", "before")):
        parser.add_argument(
            option,
            type=parse_time,
            metavar="TIME",
            help=f"only show lines {what} this time: relative, such as 10m, or absolute, such as "
            "2026-06-01T12:00 (UTC unless a zone is given)",
        )
    parser.add_argument(
        "--container", default="", metavar="NAME", help="show the logs of this sidecar"
    )
    parser.add_argument("-t", "--timestamps", action="store_true", help="show timestamps")
    parser.add_argument("--no-color", action="store_true", help="do not color the task names")
    parser.add_argument("--no-log-prefix", action="store_true", help="do not print the task names")


def parse_time(text: str) -> datetime:
    """Parses a time option for argparse: either a timestamp or a duration before now."""
    try:
        return datetime.now(UTC) - parse_duration(text)
    except (ValueError, OverflowError):
        pass
    try:
        return units.parse_time(text)
    except ValueError:
        message = f"{text!r} is neither a duration such as 10m nor a time such as 2026-06-01T12:00"
        raise argparse.ArgumentTypeError(message) from None


def logs(options: Options) -> int:
    """Prints log lines as they arrive.

    If there are several tasks, each line is prefixed with its task name. With `-o json`, each line
    is a JSON object.
    """
    validate_options(options)
    names: dict[str, str] = {}
    sources = []
    revisions = False
    with common.client(options) as client:
        for name in options.service:
            view = _service(client, name)
            if view is not None:
                names |= {task.id: task.name for task in view.tasks}
                revisions |= is_mixed(view)
                sources.append(LogSource(service=name))
            else:
                names[name] = name if "." in name else _task_name(name)
                sources.append(LogSource(task=name))
        show(options, client, names, *sources, revisions=revisions)
    return 0


def is_mixed(view: "ServiceView") -> bool:
    """Returns whether the lines of the service come from several revisions."""
    return len({task.revision for task in log_sources.current(view.tasks)}) > 1


def validate_options(options: Options) -> None:
    """Validates the options from `add_options`, and raises InvalidInput if one is invalid."""
    if options.tail < 0:
        raise InvalidInput("must not be negative", path="tail")


def _service(client: "Client", name: str) -> "ServiceView | None":
    """Returns the named service, or None if there is none. The name may then refer to a task."""
    try:
        return client.get_service(name)
    except NotFound:
        return None


def show(
    options: Options,
    client: "Client",
    names: Mapping[str, str],
    *sources: LogSource,
    revisions: bool = False,
) -> None:
    """Prints the lines of the sources. `names` maps the IDs of known tasks to their names."""
    printer = _Printer(names, options, revisions=revisions)
    for line in log_streams.lines(options, client, sources):
        name = names.get(line.task_id) or _task_name(line.task_id)
        if options.output == "table":
            printer.print(line, name)
        else:
            _print_object(line, name)


def _task_name(task_id: str) -> str:
    """Derives a task's name from its ID, such as `web.3` from `web-3-k3x7q`."""
    service, *slot = task_id.rsplit("-", 2)
    return f"{service}.{slot[0]}" if len(slot) > 1 else task_id


def _print_object(line: "LogLine", task: str) -> None:
    from warren.reports import service_reports

    print(json.dumps(service_reports.log_line(line, task), ensure_ascii=False), flush=True)


class _Printer:
    """Prints log lines in human-readable form.

    Lines are prefixed with the task name once there are several tasks, and also with the revision
    once a service has tasks of several revisions.
    """

    def __init__(self, names: Mapping[str, str], options: Options, *, revisions: bool) -> None:
        self._options = options
        self._shows_revisions = revisions
        self._shows_names = len(names) > 1
        self._width = max(map(len, names.values()), default=0)
        self._colors = dict(zip(dict.fromkeys(names.values()), cycle(COLORS)))
        self._first_task = ""
        self._first_revisions: dict[str, int] = {}
        """The revision of the first line, by service."""

    def print(self, line: "LogLine", task: str) -> None:
        """Prints a line to stdout, or to stderr if the task wrote it to stderr."""
        from warren.model import units

        stream = sys.stderr if line.stderr else sys.stdout
        self._first_task = self._first_task or line.task_id
        first_revision = self._first_revisions.setdefault(task.partition(".")[0], line.revision)
        self._shows_names |= line.task_id != self._first_task
        self._shows_revisions |= line.revision != first_revision
        has_prefix = self._shows_names and not self._options.no_log_prefix
        before = self._prefix(task, line.revision, stream) if has_prefix else ""
        if self._options.timestamps:
            before += f"{units.format_time(line.time)} "
        if stream.isatty():
            print(f"{before}{line.line.decode(errors='replace')}", file=stream, flush=True)
        else:
            stream.buffer.write(before.encode() + line.line + b"\n")
            stream.flush()

    def _prefix(self, task: str, revision: int, stream: TextIO) -> str:
        """Returns the line prefix, colored on a terminal unless NO_COLOR is set (no-color.org)."""
        self._width = max(self._width, len(task))
        suffix = f" r{revision}" if self._shows_revisions and revision else ""
        head = f"{task.ljust(self._width)}{suffix} | "
        if not stream.isatty() or self._options.no_color or os.environ.get("NO_COLOR"):
            return head
        color = self._colors.setdefault(task, COLORS[len(self._colors) % len(COLORS)])
        return f"\x1b[{color}m{head}\x1b[0m"
