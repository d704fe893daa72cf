"""Renders the rules that count a proxy's calls, and parses the counters. This module is pure.

HAProxy's own statistics have the calls, the open connections and the state of each server. A stick
table adds the latency histogram, and variables add the other totals of HTTP backends.
"""

import csv
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping

from warren.drivers.haproxy.syntax import section
from warren.drivers.proxy.servers import MEMBER
from warren.model.proxies import INBOUND_PORT, OUTBOUND_PORTS
from warren.model.proxy_stats import LATENCY_BOUNDS_MS, CallCounts, OutboundStats, ProxyStats

_TABLE = "calls"
_BUCKETS = len(LATENCY_BOUNDS_MS) + 1
_TOTALS = ("failures", "retries", "microseconds")
"""The variables of a backend. failures.lua sets the first two."""
_Row = Mapping[str, str]


def table() -> str:
    """Returns the section of the stick table, which has an entry for each outbound backend."""
    size = len(OUTBOUND_PORTS)
    line = f"stick-table type string len 128 size {size} store gpc({_BUCKETS})"
    return section(f"backend {_TABLE}", (line,))


def variable(backend: str, name: str) -> str:
    """Returns the name of a backend's process-wide variable."""
    return f"proc.{name}.{backend.replace('-', '_')}"


def rules(backend: str) -> Iterator[str]:
    """Measures the latency in an outbound HTTP backend. These must be its last response rules."""
    total = variable(backend, "microseconds")
    yield f"http-request track-sc0 be_name table {_TABLE}"
    yield "http-request set-var(txn.began) date(0,us)"
    yield "http-after-response set-var(txn.took) date(0,us),sub(txn.began)"
    yield f"http-after-response set-var({total}) var({total},0),add(txn.took)"
    # HAProxy 2.6 has no action that counts here, but this fetch increments as a side effect.
    tests = (f"{{ var(txn.took) -m int le {bound * 1000} }} " for bound in LATENCY_BOUNDS_MS)
    for index, test in enumerate((*tests, "")):
        yield f"http-after-response allow if {test}{{ sc_inc_gpc({index},0) -m found }}"


def command(backends: Iterable[str]) -> str:
    """Returns the runtime API command whose output `parse` reads, for these outbound backends."""
    totals = (f"get var {variable(each, name)}" for each in backends for name in _TOTALS)
    return "; ".join(("show stat", f"show table {_TABLE}", *totals))


def parse(output: str, callees: Mapping[str, tuple[str, int]]) -> ProxyStats:
    """Parses the output of `command`. `callees` has each outbound backend's service and port."""
    stat, _, rest = output.partition("\n\n")
    rows: defaultdict[str, dict[str, _Row]] = defaultdict(dict)
    for row in csv.DictReader(stat.removeprefix("# ").splitlines()):
        rows[row["pxname"]][row["svname"]] = row
    buckets = {
        key: [int(count) for count in re.findall(r"gpc\d+=(\d+)", line)]
        for key, line in re.findall(r" key=(\S+) (.*)", rest)
    }
    totals = {name: int(value) for name, value in re.findall(r"(proc\.\S+): .*<(-?\d+)>", rest)}
    frontends = [each["FRONTEND"] for each in rows.values() if "FRONTEND" in each]
    return ProxyStats(
        outbound=tuple(
            _outbound(callee, port, rows[name], _counts(rows[name], buckets.get(name), totals))
            for name, (callee, port) in callees.items()
            if name in rows
        ),
        refused=sum(map(_refused, frontends)),
        overflows=sum(int(each["dcon"] or 0) for each in frontends),
    )


def _counts(
    rows: Mapping[str, _Row], buckets: list[int] | None, totals: Mapping[str, int]
) -> CallCounts:
    backend = rows["BACKEND"]
    if backend["mode"] == "tcp":
        return CallCounts(
            calls=int(backend["stot"]),
            failures=int(backend["econ"]),
            retries=int(backend["wretr"]) + int(backend["wredis"]),
        )
    failures, retries, microseconds = (
        totals.get(variable(backend["pxname"], name), 0) for name in _TOTALS
    )
    return CallCounts(
        calls=int(backend["stot"]),
        failures=failures,
        retries=retries,
        latency_buckets=tuple(buckets or [0] * _BUCKETS),
        latency_sum_ms=microseconds // 1000,
    )


def _outbound(
    callee: str, port: int, rows: Mapping[str, _Row], counts: CallCounts
) -> OutboundStats:
    slots = (row for name, row in rows.items() if row["type"] == "2" and name != MEMBER)
    servers = [row for row in slots if row["status"] != "MAINT"]
    proxied = sum(row["addr"].endswith(f":{INBOUND_PORT}") for row in servers)
    ejected = (row["addr"].rpartition(":")[0] for row in servers if row["status"] == "DOWN")
    return OutboundStats(
        callee=callee,
        port=port,
        counts=counts,
        active=int(rows["BACKEND"]["scur"]),
        mtls_endpoints=proxied,
        plaintext_endpoints=len(servers) - proxied,
        ejected=tuple(sorted(ejected)),
    )


def _refused(frontend: _Row) -> int:
    columns = ("ssl_failed_handshake", "dses", "dreq")
    return sum(int(frontend.get(column) or 0) for column in columns)
