"""Parses HAProxy's statistics. This module is pure."""

import csv
from collections import defaultdict
from collections.abc import Mapping

from warren.drivers.edge.protocols import IngressStats, RouteStats

_CLASSES = ("2xx", "3xx", "4xx", "5xx")


def parse(stat: str, old_processes: int, names: Mapping[str, str]) -> IngressStats:
    """Parses the output of `show stat`. `names` maps each site name to its route ID."""
    found: defaultdict[str, list[Mapping[str, str]]] = defaultdict(list)
    for row in csv.DictReader(stat.removeprefix("# ").splitlines()):
        site = row["pxname"].partition(":")[0]
        if row["svname"] == "BACKEND" and site in names:
            found[names[site]].append(row)
    return IngressStats(
        routes={
            route: RouteStats(
                sessions=_sum(rows, "scur"),
                requests=_sum(rows, "stot"),
                responses={each: _sum(rows, f"hrsp_{each}") for each in _CLASSES},
            )
            for route, rows in sorted(found.items())
        },
        old_processes=old_processes,
    )


def _sum(rows: list[Mapping[str, str]], column: str) -> int:
    return sum(int(row.get(column) or 0) for row in rows)
