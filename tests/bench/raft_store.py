"""Measures the store against its targets: `python -m tests.bench.raft_store [--kills 20]`.

Three members run as processes on loopback, with the real state machine and one shared disk.
Failover is measured from outside, and everything else at the leader's `Store`.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from tests.bench import figures
from tests.bench.store_member import apply_cost
from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.log_engines import new_log

PORT = 21745
OBJECTS = 100_000


class Process:
    """A member process."""

    def __init__(self, directory: Path, number: int, *, entries: int = 5000) -> None:
        self.directory, self.number, self.entries = directory, number, entries
        self.started: dict[str, Any] = {}
        self._process: subprocess.Popen[str] | None = None

    def start(self) -> None:
        """Starts the member and waits until it has restored its state."""
        arguments = [str(self.directory), str(self.number), str(PORT), str(self.entries)]
        self._process = subprocess.Popen(
            [sys.executable, "-m", "tests.bench.store_member", *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            bufsize=1,
        )
        self.started = self._answer()

    def ask(self, do: str, **parameters: Any) -> dict[str, Any]:
        assert self._process is not None
        assert self._process.stdin is not None
        self._process.stdin.write(json.dumps({"do": do, **parameters}) + "\n")
        return self._answer()

    def kill(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.communicate()
            self._process = None

    def _answer(self) -> dict[str, Any]:
        assert self._process is not None
        assert self._process.stdout is not None
        answer: dict[str, Any] = json.loads(self._process.stdout.readline())
        return answer


class Cluster:
    """A cluster that starts with one member and adds the others."""

    def __init__(
        self,
        directory: Path,
        *,
        entries: int = 5000,
        members: int = 3,
        etcd: EtcdCluster | None = None,
    ) -> None:
        new_log(directory, etcd, PORT)
        numbers = range(1, members + 1)
        self.members = [Process(directory, number, entries=entries) for number in numbers]
        for member in self.members:
            member.start()
        first = self.leader()
        first.ask("found")
        for number in numbers[1:]:
            first.ask("add", number=number)

    def leader(self) -> Process:
        """Waits for the leader of the highest term and returns it."""
        end = time.monotonic() + 30
        while time.monotonic() < end:
            answers = [(m.ask("status"), m) for m in self.members if m._process is not None]
            leaders = [(a["term"], m.number, m) for a, m in answers if a["leads"]]
            if leaders:
                return max(leaders)[2]
            time.sleep(0.005)
        raise TimeoutError("no leader was elected")

    def close(self) -> None:
        for member in self.members:
            member.kill()


def main() -> None:
    """Runs all measurements and prints them next to their targets."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--objects", type=int, default=OBJECTS)
    parser.add_argument("--only-size", action="store_true", help="measure only a large state")
    options = parser.parse_args()
    print(f"{'':44}{'measured':>20}  target")
    if not options.only_size:
        measure_three(options.kills)
    measure_size(options.objects)


def measure_three(kills: int) -> None:
    with tempfile.TemporaryDirectory() as name:
        cluster = Cluster(Path(name))
        try:
            measure_traffic(cluster)
            measure_failover(cluster, kills)
        finally:
            cluster.close()


def measure_traffic(cluster: Cluster) -> None:
    leader = cluster.leader()
    leader.ask("write", count=500)
    one = leader.ask("write", count=2000)
    show("one write, p50", f"{one['p50_ms']:.2f} ms", "1.5 ms")
    show("one write, p99", f"{one['p99_ms']:.2f} ms", "3 ms")
    read = leader.ask("read", count=2000)
    show("linearizable read, p50", f"{read['p50_ms']:.2f} ms", "1 ms")
    show("linearizable read, p99", f"{read['p99_ms']:.2f} ms", "")
    many = leader.ask("flood", in_flight=64, seconds=5)
    show("64 writes in flight", f"{many['per_second']:.0f} /s", "8000 /s")
    figures.offer("one durable write to the log, p50, p99", one["p50_ms"], one["p99_ms"])
    figures.offer("linearizable read, p50", read["p50_ms"])
    figures.offer("64 writes in flight to the log", many["per_second"])
    metrics = leader.ask("metrics")
    show("journal sync, p50", f"{metrics['sync_p50_ms']:.2f} ms", "")
    show("journal sync, p99", f"{metrics['sync_p99_ms']:.2f} ms", "")
    transfers = []
    for _ in range(10):
        began = time.perf_counter()
        cluster.leader().ask("transfer")
        cluster.leader()
        transfers.append(time.perf_counter() - began)
    show("leadership transfer, worst of 10", f"{max(transfers) * 1e3:.0f} ms", "100 ms")


def measure_failover(cluster: Cluster, kills: int) -> None:
    gaps = []
    for _ in range(kills):
        time.sleep(1.0)
        victim = cluster.leader()
        others = [member for member in cluster.members if member is not victim]
        began = time.perf_counter()
        victim.kill()
        while not any(member.ask("first_write")["done"] for member in others):
            pass
        gaps.append(time.perf_counter() - began)
        victim.start()
        time.sleep(0.5)
    gaps.sort()
    show(f"leader killed, median of {kills}", f"{gaps[len(gaps) // 2]:.2f} s", "0.6 s")
    show(f"leader killed, worst of {kills}", f"{gaps[-1]:.2f} s", "1.0 s")


def measure_size(objects: int) -> None:
    costs = apply_cost(1000), apply_cost(objects)
    show("decode a command", f"{costs[1]['decode']:.0f} us", "")
    show("apply it, 1,000 objects", f"{costs[0]['apply']:.0f} us", "20 us")
    show(f"apply it, {objects:,} objects", f"{costs[1]['apply']:.0f} us", "20 us")
    with tempfile.TemporaryDirectory() as name:
        cluster = Cluster(Path(name), entries=5000, members=1)
        try:
            member = cluster.members[0]
            filled = member.ask("fill", objects=objects)
            show(f"{objects:,} objects created in", f"{filled['seconds']:.0f} s", "")
            show("memory with them", f"{filled['memory_mib']:.0f} MiB", "400 MiB")
            paused = member.ask("pause", seconds=20)
            count = paused["snapshots"]
            show(f"longest pause in {count} snapshots", _longest(paused["during"]), "50 ms")
            show("longest pause without one", _longest(paused["otherwise"]), "")
            member.kill()
            began = time.perf_counter()
            member.start()
            cluster.leader()
            restart = time.perf_counter() - began
            show("restart with them", f"{restart:.1f} s", "10 s")
            show("memory after it", f"{member.started['memory_mib']:.0f} MiB", "400 MiB")
        finally:
            cluster.close()
    pause, memory = paused["during"]["max_ms"], (filled["memory_mib"], member.started["memory_mib"])
    figures.offer("one command applied to 100,000 objects", costs[1]["apply"])
    figures.offer("longest pause of writes while snapshots of them are written", pause)
    figures.offer("restart with 100,000 objects", restart)
    figures.offer("memory with 100,000 objects; after a restart", *memory)


def _longest(times: dict[str, float]) -> str:
    return f"{times['max_ms']:.0f} ms, p99 {times['p99_ms']:.1f} ms"


def show(what: str, measured: str, target: str) -> None:
    print(f"{what:44}{measured:>20}  {target}", flush=True)


if __name__ == "__main__":
    main()
