"""`warren top`: shows the current resource usage of tasks, services and nodes."""

import argparse
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing
from warren.model.units import format_bytes_short, format_duration

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.usages import NodeUsage

Row = Mapping[str, Any]
Columns = Mapping[str, Callable[[Row], str]]

FIRST_SAMPLE_DELAY = 1.0
"""The seconds between the first two samples. CPU and network rates need two samples."""
INTERVAL = timedelta(seconds=2)
MIN_INTERVAL = timedelta(seconds=0.5)
SORT_KEYS: Mapping[str, Callable[[Row], Any]] = {
    "cpu": lambda row: -(row["cpu_percent"] or 0),
    "memory": lambda row: -(row["memory_bytes"] or 0),
    "network": lambda row: (
        -(row["received_bytes_per_second"] or 0) - (row["sent_bytes_per_second"] or 0)
    ),
    "processes": lambda row: -(row["processes"] or 0),
    "restarts": lambda row: -(row["restarts"] or 0),
    "name": lambda row: row["name"],
}


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `top` command."""
    summary = "show the CPU, memory, network and process usage of tasks"
    parser = common.add_command(subparsers, shared, "top", summary, top)
    parser.add_argument(
        "service", nargs="*", metavar="SERVICE", help="services to show (default: all)"
    )
    what = parser.add_mutually_exclusive_group()
    what.add_argument("--services", action="store_true", help="show totals per service")
    what.add_argument(
        "--nodes", action="store_true", help="show nodes, including everything that runs on them"
    )
    parser.add_argument(
        "--sort", choices=list(SORT_KEYS), default="cpu", help="column to sort by (default: cpu)"
    )
    listing.add_filter(parser)
    times = parser.add_mutually_exclusive_group()
    times.add_argument(
        "-n",
        "--count",
        type=_count,
        metavar="N",
        help="number of samples (default: until Ctrl-C on a terminal, otherwise 1)",
    )
    times.add_argument(
        "--once", action="store_const", const=1, dest="count", help="take one sample; same as -n 1"
    )
    parser.add_argument(
        "--interval",
        type=_interval,
        default=INTERVAL,
        metavar="DURATION",
        help="time between samples (default: 2s)",
    )


def top(options: Options) -> int:
    """Samples usage repeatedly, and prints the rates since the previous sample."""
    with common.client(options) as client:
        before = _measure(options, client)
        time.sleep(FIRST_SAMPLE_DELAY)

        def refresh(options: Options) -> int:
            nonlocal before
            after = _measure(options, client)
            _show(options, before, after)
            before = after
            return 0

        times = options.count or (None if listing.is_interactive(options) else 1)
        if times == 1:
            return refresh(options)
        return listing.repeat(refresh, options, pause=options.interval.total_seconds(), times=times)


def _measure(options: Options, client: "Client") -> Sequence["NodeUsage"]:
    return sorted(client.measure_usage(options.service), key=lambda usage: usage.node)


def _show(options: Options, before: Sequence["NodeUsage"], after: Sequence["NodeUsage"]) -> None:
    from warren.reports import usage_reports

    if options.nodes:
        columns, found = _NODE_COLUMNS, usage_reports.nodes(before, after)
    elif options.services:
        columns, found = (
            _SERVICE_COLUMNS,
            usage_reports.services(usage_reports.tasks(before, after)),
        )
    else:
        columns, found = _TASK_COLUMNS, usage_reports.tasks(before, after)
    found.sort(key=lambda row: (SORT_KEYS[options.sort](row), row["name"]))
    rows = [[text(row) for text in columns.values()] for row in found]
    listing.show(options, found, list(columns), rows)
    for usage in after:
        if usage.trouble:
            common.print_stderr(f"{usage.node}: {usage.trouble}")


def _count(text: str) -> int:
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a positive integer")
    return int(text)


def _interval(text: str) -> timedelta:
    interval: timedelta = common.duration(text)
    if interval < MIN_INTERVAL:
        raise argparse.ArgumentTypeError(f"must be at least {format_duration(MIN_INTERVAL)}")
    return interval


def _text(field: str) -> Callable[[Row], str]:
    return lambda row: "" if row[field] is None else str(row[field])


def _percent(row: Row) -> str:
    return "" if row["cpu_percent"] is None else f"{row['cpu_percent']:.1f} %"


def _size(field: str, unit: str = "") -> Callable[[Row], str]:
    return lambda row: "" if row[field] is None else f"{format_bytes_short(row[field])}{unit}"


_COMMON_COLUMNS: Columns = {
    "NET IN": _size("received_bytes_per_second", "/s"),
    "NET OUT": _size("sent_bytes_per_second", "/s"),
    "PROCESSES": _text("processes"),
    "RESTARTS": _text("restarts"),
}
_TASK_COLUMNS: Columns = {
    "NAME": _text("name"),
    "NODE": _text("node"),
    "CPU": _percent,
    "MEMORY": _size("memory_bytes"),
    "LIMIT": _size("memory_limit_bytes"),
    **_COMMON_COLUMNS,
}
_SERVICE_COLUMNS: Columns = {
    "NAME": _text("name"),
    "TASKS": _text("tasks"),
    "CPU": _percent,
    "MEMORY": _size("memory_bytes"),
    **_COMMON_COLUMNS,
}
_NODE_COLUMNS: Columns = {
    "NAME": _text("name"),
    "TASKS": _text("tasks"),
    "CPU": _percent,
    "CPUS": _text("cpus"),
    "MEMORY": _size("memory_bytes"),
    "TOTAL": _size("memory_total_bytes"),
    **_COMMON_COLUMNS,
}
