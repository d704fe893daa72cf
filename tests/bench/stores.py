"""Compares the storage engines side by side: `make bench-store`.

Three managers and three etcd members run as processes on loopback, with mutual TLS and one shared
disk. etcd does not run while Raft is measured. `WARREN_TEST_ETCD` selects the version of etcd.
"""

import argparse
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, nullcontext
from dataclasses import dataclass
from pathlib import Path

from warren.client import Client
from warren.model.stores import StoreEngine

from tests.bench import api_writes, figures, raft_store, write_pauses
from tests.bench.scale import processes
from tests.contract.support import etcd_programs
from tests.contract.support.etcd_servers import ROLE_LEASE_SECONDS, EtcdCluster
from tests.contract.support.manager_clusters import EVERYONE, leader_of, three_managers
from tests.contract.support.manager_processes import Host, members, wait_until

CLIENTS = 16
IDLE_SECONDS = 5.0
TIMEOUT = 30.0


@dataclass(frozen=True, slots=True)
class Row:
    """A measurement. `limit` applies to its worst value, and `factor` to etcd's ratio to Raft."""

    title: str
    unit: str
    limit: float | None = None
    factor: float | None = None


ROWS = {
    "api_p50": Row("Write through the API, p50", "ms", factor=2),
    "api_p99": Row("Write through the API, p99", "ms", factor=2),
    "log_p50": Row("Write to the log, p50", "ms", factor=2),
    "log_p99": Row("Write to the log, p99", "ms", factor=2),
    "barrier": Row("Read barrier of the log, p50", "ms"),
    "api_rate": Row(f"Writes through the API, {CLIENTS} clients", "/s"),
    "log_rate": Row("Writes to the log, 64 in flight", "/s"),
    "killed": Row("Next write: leader killed", "s", limit=3),
    "frozen": Row("Next write: leader frozen", "s", limit=3),
    "both_killed": Row("Next write: leader and etcd's leader killed", "s", limit=3),
    "both_frozen": Row("Next write: leader and etcd's leader frozen", "s", limit=3),
    "move": Row("Write pause of a move to this engine", "s", limit=5),
    "idle_managers": Row("Idle CPU of three managers", "%"),
    "idle_etcd": Row("Idle CPU of three etcd members", "%"),
}
Samples = Iterator[tuple[str, float]]
Results = dict[StoreEngine, dict[str, list[float]]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--writes", type=int, default=1000, help="sequential writes (1000)")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each fault and move (3)")
    parser.add_argument(
        "--lease", type=int, default=ROLE_LEASE_SECONDS, help="lease in seconds (%(default)s)"
    )
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    version = etcd_programs.selected().version()
    print(f"{figures.this_machine()}, etcd {version} with a lease of {options.lease} s", flush=True)
    results: Results = {engine: {name: [] for name in ROWS} for engine in StoreEngine}
    for engine in StoreEngine:
        print(f"Measuring {engine.value}", flush=True)
        with tempfile.TemporaryDirectory(prefix="stores-") as name:
            _measure(engine, Path(name), options, results)
    print(render(results[StoreEngine.RAFT], results[StoreEngine.ETCD]))


def render(raft: Mapping[str, Sequence[float]], etcd: Mapping[str, Sequence[float]]) -> str:
    """Returns the table. A repeated measurement shows its median and its worst value."""
    lines = [f"{'Measurement':45}{'Raft':>21}{'etcd':>21}  Target"]
    for name, row in ROWS.items():
        cells = "".join(f"{_cell(values[name], row.unit):>21}" for values in (raft, etcd))
        lines.append(f"{row.title:45}{cells}  {_verdict(row, raft[name], etcd[name])}".rstrip())
    return "\n".join(lines)


def _measure(
    engine: StoreEngine, directory: Path, options: argparse.Namespace, results: Results
) -> None:
    def record(samples: Samples) -> None:
        for name, value in samples:
            results[engine][name].append(value)

    with EtcdCluster(directory / "etcd") if engine is StoreEngine.ETCD else nullcontext() as etcd:
        record(_log_writes(directory / "log", etcd, options.writes))
        with three_managers(directory, etcd, lease_seconds=options.lease) as managers:
            record(_idle_cpu(managers, etcd))
            record(_api_writes(managers, options.writes))
            for _ in range(options.rounds):
                record(_failovers(managers, etcd))
            for target in (StoreEngine.RAFT, StoreEngine.ETCD) * options.rounds if etcd else ():
                results[target]["move"].append(_move_pause(managers, target))


def _log_writes(directory: Path, etcd: EtcdCluster | None, count: int) -> Samples:
    with closing(raft_store.Cluster(directory, etcd=etcd)) as cluster:
        leader = cluster.leader()
        leader.ask("write", count=100)
        latency = leader.ask("write", count=count)
        yield "log_p50", latency["p50_ms"]
        yield "log_p99", latency["p99_ms"]
        yield "barrier", leader.ask("read", count=count)["p50_ms"]
        yield "log_rate", leader.ask("flood", in_flight=64, seconds=3)["per_second"]


def _idle_cpu(managers: list[Host], etcd: EtcdCluster | None) -> Samples:
    _settled_leader(managers)
    groups = {"idle_managers": [processes.pid_of(host) for host in managers]}
    if etcd is not None:
        groups["idle_etcd"] = [process.pid for process in etcd.processes.values()]
    before = {name: sum(map(processes.cpu_seconds, pids)) for name, pids in groups.items()}
    time.sleep(IDLE_SECONDS)
    for name, pids in groups.items():
        yield name, 100 * (sum(map(processes.cpu_seconds, pids)) - before[name]) / IDLE_SECONDS


def _api_writes(managers: list[Host], count: int) -> Samples:
    leader = _settled_leader(managers)
    connection = api_writes.operator_connection(leader, [leader])
    yield from zip(("api_p50", "api_p99"), api_writes.latency_ms(connection, count), strict=True)
    yield "api_rate", api_writes.throughput(connection, CLIENTS, max(1, count // CLIENTS))


def _failovers(managers: list[Host], etcd: EtcdCluster | None) -> Samples:
    """A frozen process closes no connections, and so stands for a host that has failed."""
    yield "killed", _next_write(managers, signal.SIGKILL)
    yield "frozen", _next_write(managers, signal.SIGSTOP)
    if etcd is not None:
        yield "both_killed", _next_write(managers, signal.SIGKILL, lambda: etcd.kill(etcd.leader()))
        etcd.heal()
        seconds = _next_write(managers, signal.SIGSTOP, lambda: etcd.freeze(etcd.leader()))
        yield "both_frozen", seconds
        etcd.heal()


def _next_write(
    managers: list[Host], fault: signal.Signals, other_fault: Callable[[], None] = lambda: None
) -> float:
    """Returns the seconds from the leader's fault until a follower has acknowledged a write."""
    leader = _settled_leader(managers)
    assert leader.process is not None
    follower = next(host for host in managers if host is not leader)
    with Client(api_writes.operator_connection(leader, [follower]), timeout=TIMEOUT) as client:
        api_writes.write(client, "register", 0)
        other_fault()
        began = time.monotonic()
        leader.process.send_signal(fault)
        api_writes.write(client, "register", 1)
        seconds = time.monotonic() - began
    if fault is signal.SIGSTOP:
        leader.process.send_signal(signal.SIGCONT)
    else:
        leader.kill()
        leader.start()
    return seconds


def _move_pause(managers: list[Host], target: StoreEngine) -> float:
    leader = _settled_leader(managers)
    follower = next(host for host in managers if host is not leader)
    with (
        Client(api_writes.operator_connection(leader, [follower]), timeout=TIMEOUT) as writer,
        leader.client() as client,
        write_pauses.measured(writer) as pauses,
    ):
        client.move_store(target)
    return max(pauses)


def _settled_leader(managers: list[Host]) -> Host:
    wait_until(
        lambda: all(members(host.cluster()) == EVERYONE for host in managers), "all managers serve"
    )
    time.sleep(0.5)  # Reconnections after the previous fault must not count toward the next one.
    return leader_of(managers)


def _cell(values: Sequence[float], unit: str) -> str:
    if not values:
        return "n/a"
    digits = {"/s": 0, "%": 1}.get(unit, 2)
    worst = f" (worst {max(values):.{digits}f})" if len(values) > 1 else ""
    return f"{statistics.median(values):,.{digits}f} {unit}{worst}"


def _verdict(row: Row, raft: Sequence[float], etcd: Sequence[float]) -> str:
    if row.factor is not None:
        ratio = statistics.median(etcd) / statistics.median(raft)
        return f"{row.factor:g} x Raft: {'met' if ratio <= row.factor else 'missed'} ({ratio:.2f})"
    if row.limit is not None and (values := [*raft, *etcd]):
        return f"{row.limit:g} {row.unit}: {'met' if max(values) <= row.limit else 'missed'}"
    return ""


if __name__ == "__main__":
    main()
