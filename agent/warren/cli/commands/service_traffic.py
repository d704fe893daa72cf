"""`warren service traffic`: shows who calls whom, whether with mutual TLS, and how well."""

import argparse
from collections.abc import Callable, Mapping
from datetime import timedelta
from typing import Any

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.cli.output import listing

Row = Mapping[str, Any]


def register(commands: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `traffic` command."""
    summary = "show the calls between services: mutual TLS, rates, errors and latency"
    parser = common.add_command(commands, shared, "traffic", summary, traffic)
    parser.add_argument(
        "service",
        nargs="*",
        metavar="SERVICE",
        help="show only the calls from and to these services (default: all)",
    )
    parser.add_argument(
        "--window",
        type=common.duration,
        default=timedelta(seconds=2),
        metavar="DURATION",
        help="how long to measure, up to 1m (default: 2s)",
    )
    listing.add_options(parser, key="caller and callee")


def traffic(options: Options) -> int:
    """Measures the calls for one window, and prints a row for each caller, callee and port."""
    from warren.reports import traffic_reports

    with common.client(options) as client:
        graph = client.measure_traffic(options.service, window=options.window)
    pairs = [traffic_reports.pair(each) for each in graph.pairs]
    rows = [[text(pair) for text in _COLUMNS.values()] for pair in pairs]
    listing.show(options, pairs, list(_COLUMNS), rows)
    if not pairs and not listing.needs_data(options):
        common.print_stderr(
            "no calls to show; name the callers of a service in its allow_from, and set "
            "proxy: true on both to measure them"
        )
    for problem in graph.problems:
        common.print_stderr(problem)
    return 0


def _number(field: str, unit: str = "") -> Callable[[Row], str]:
    def text(row: Row) -> str:
        value = row[field]
        if value is None:
            return ""
        digits = 0 if value >= 10 else 1 if value >= 0.1 else 2
        return f"{round(value, digits):.10g}{unit}"

    return text


def _success(row: Row) -> str:
    return "" if row["success_percent"] is None else f"{row['success_percent']:g}%"


def _message(row: Row) -> str:
    ejected = f"ejected: {', '.join(row['ejected'])}" if row["ejected"] else ""
    return "; ".join(filter(None, (ejected, row["message"])))


_COLUMNS: Mapping[str, Callable[[Row], str]] = {
    "CALLER": lambda row: row["caller"],
    "CALLEE": lambda row: row["callee"],
    "PORT": lambda row: f"{row['port']}/{row['protocol']}" if row["port"] else "",
    "SECURITY": lambda row: row["security"],
    "CALLS": _number("calls_per_second", "/s"),
    "SUCCESS": _success,
    "RETRIES": _number("retries_per_second", "/s"),
    "P50": _number("p50_ms", "ms"),
    "P95": _number("p95_ms", "ms"),
    "P99": _number("p99_ms", "ms"),
    "ACTIVE": _number("active"),
    "MESSAGE": _message,
}
