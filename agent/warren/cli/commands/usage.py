"""`warren usage`: shows the last hour of CPU, memory, network, requests and errors."""

import argparse
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.units import format_bytes_short

_BARS = "▁▂▃▄▅▆▇█"
_POINTS_PER_BAR = 4
_BOUNDS = ("reserved", "limit", "capacity")
_HEADERS = ("METRIC", "NOW", "AVERAGE", "PEAK", *map(str.upper, _BOUNDS), "LAST HOUR")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `usage` command."""
    summary = "show the last hour of CPU, memory, network, requests and errors"
    parser = common.add_command(subparsers, shared, "usage", summary, usage)
    subject = parser.add_mutually_exclusive_group()
    subject.add_argument(
        "service", nargs="?", metavar="SERVICE", help="service to show (default: the whole cluster)"
    )
    subject.add_argument("--node", help="show a node, including everything that runs on it")
    subject.add_argument("--stack", help="show the services of a stack")
    subject.add_argument("--task", help="show a task, by ID or by a name such as web.1")
    subject.add_argument("--route", help="show a route, by its name in `warren route ls`")


def usage(options: Options) -> int:
    """Prints a row for each metric that was measured, or all points with `-o json`."""
    from warren.reports import usage_history_reports

    kinds = ("node", "stack", "service", "task", "route")
    subject: dict[str, Any] = {kind: getattr(options, kind) or "" for kind in kinds}
    with common.client(options) as client:
        report = usage_history_reports.history(client.get_usage_history(**subject))
    rows = [
        _row(name, text, report["series"][metric], report["bounds"].get(metric, {}))
        for metric, (name, text) in _METRICS.items()
        if any(value is not None for value in report["series"][metric])
    ]
    common.show(options, report, _HEADERS, rows)
    if options.output == "table":
        empty = () if rows else ("Nothing was measured. Nodes take a sample every 30 seconds.",)
        for line in (*empty, report["request_sources"], *report["problems"]):
            common.print_stderr(line)
    return 0


def _row(
    name: str,
    text: Callable[[float], str],
    values: Sequence[float | None],
    bounds: Mapping[str, float | None],
) -> list[str]:
    known = [value for value in values if value is not None]
    numbers = (values[-1], sum(known) / len(known), max(known), *map(bounds.get, _BOUNDS))
    return [name, *("" if each is None else text(each) for each in numbers), _bars(values)]


def _bars(values: Sequence[float | None]) -> str:
    """Returns a bar for the peak of every few points, or a dot if all of them are missing."""
    groups = (values[at : at + _POINTS_PER_BAR] for at in range(0, len(values), _POINTS_PER_BAR))
    peaks = [max((each for each in group if each is not None), default=None) for group in groups]
    top = max(peak or 0 for peak in peaks) or 1
    return "".join("·" if peak is None else _BARS[round(7 * peak / top)] for peak in peaks)


def _cpus(value: float) -> str:
    return f"{round(value, 3):g}"


def _size(value: float) -> str:
    return format_bytes_short(round(value))


def _traffic(value: float) -> str:
    return f"{_size(value)}/s"


def _rate(value: float) -> str:
    return f"{round(value, 2 if value < 100 else 0):.10g}/s"


_METRICS: Mapping[str, tuple[str, Callable[[float], str]]] = {
    "cpus": ("CPUs", _cpus),
    "memory_bytes": ("memory", _size),
    "received_bytes_per_second": ("net in", _traffic),
    "sent_bytes_per_second": ("net out", _traffic),
    "ingress_requests_per_second": ("ingress requests", _rate),
    "ingress_errors_per_second": ("ingress errors", _rate),
    "proxy_requests_per_second": ("mesh requests", _rate),
    "proxy_errors_per_second": ("mesh errors", _rate),
}
