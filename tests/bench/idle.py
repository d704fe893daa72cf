"""Measures what idle hosts use: `python -m tests.bench.idle [--seconds 60] [--fleet NAME]`.

Three hosts, each a manager and a worker, run ten tasks each. A host's total covers Warren's units,
containerd, its shims and the sandboxes. It leaves out wireguard-go, which runs only where the
kernel has no WireGuard. A busy machine raises the results, because it evicts the CPU's caches.
"""

import argparse
import time
from collections import defaultdict
from collections.abc import Mapping
from contextlib import nullcontext, suppress
from datetime import timedelta
from pathlib import Path
from typing import NamedTuple

from warren.client import waits
from warren.model.services import ServiceSpec

from tests.bench import figures, hosts
from tests.bench.hosts import HostProcess
from tests.bench.warren_cluster import Warren
from tests.harness.cluster import Cluster, use_test_contexts

SERVICE = "idle"
TASKS_PER_HOST = 10
SETTLE_SECONDS = 20.0
"""The time that the sandbox pool needs to fill, and the worker to slow down its polls."""
WIREGUARD_GO = "warren-wireguard"


class Used(NamedTuple):
    """The resource usage of some processes."""

    seconds: float
    wakes: int
    """The number of times that their threads have blocked."""
    written_bytes: int


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument(
        "--seconds", type=float, default=60.0, help="a multiple of 30, the period of a shim's work"
    )
    parser.add_argument("--fleet", help="use this running cluster of the tests, with m1 to m3")
    options = parser.parse_args()
    use_test_contexts()
    cluster = Cluster(name=options.fleet or "idle", tuned=False, debian_only=True)
    with nullcontext() if options.fleet else cluster.installed(), cluster.client() as client:
        replicas = TASKS_PER_HOST * len(cluster.hosts)
        spec = ServiceSpec(name=SERVICE, image=f"{cluster.registry}/hello:1", replicas=replicas)
        client.apply_service(spec, ("image", "replicas"))
        waits.wait_service(client, SERVICE, timeout=timedelta(minutes=5))
        leader, placed = client.get_cluster().leader, client.get_service(SERVICE).node_names
        if any(placed.count(host) != TASKS_PER_HOST for host in cluster.hosts):
            raise SystemExit(f"idle: the tasks are not spread evenly: {' '.join(sorted(placed))}")
        time.sleep(SETTLE_SECONDS)
        totals = []
        for host, used in _measure(cluster, options.seconds).items():
            role = "leader" if host == leader else "follower"
            title = f"{host}, {role}, {placed.count(host)} tasks"
            totals.append(_report(title, used, options.seconds))
    figures.offer("idle CPU usage of a host, without wireguard-go", *figures.summary(totals))


def _measure(cluster: Cluster, seconds: float) -> dict[str, dict[str, Used]]:
    """Returns what each component of each host uses in this time."""
    found = {host: hosts.overhead(host, Warren.units, cluster.name) for host in cluster.hosts}
    before = {host: _used(each) for host, each in found.items()}
    time.sleep(seconds)
    return {host: _growth(before[host], _used(each)) for host, each in found.items()}


def _used(processes: tuple[HostProcess, ...]) -> dict[HostProcess, Used]:
    found = {}
    for process in processes:
        directory = Path(f"/proc/{process.pid}")
        with suppress(OSError):  # It was a short-lived child, which its parent accounts for.
            threads = directory.glob("task/*/status")
            found[process] = Used(
                seconds=process.seconds_with_children,
                wakes=sum(_named(thread, "voluntary_ctxt_switches") for thread in threads),
                written_bytes=_named(directory / "io", "write_bytes"),
            )
    return found


def _named(path: Path, name: str) -> int:
    """Returns a number from a file in /proc, or 0 if its thread has ended."""
    with suppress(FileNotFoundError, ProcessLookupError):
        lines = (line.split(":") for line in path.read_text().splitlines())
        return next(int(value) for key, value, *_ in lines if key == name)
    return 0


def _growth(
    before: Mapping[HostProcess, Used], after: Mapping[HostProcess, Used]
) -> dict[str, Used]:
    rows = defaultdict(list)
    for process in before.keys() & after.keys():
        pairs = zip(before[process], after[process], strict=True)
        rows[process.component].append([last - first for first, last in pairs])
    return {name: Used(*map(sum, zip(*each, strict=True))) for name, each in rows.items()}


def _report(title: str, used: Mapping[str, Used], seconds: float) -> float:
    """Prints a host's usage, and returns its total in percent of a core."""
    total = sum(each.seconds for name, each in used.items() if name != WIREGUARD_GO) / seconds * 100
    print(f"{title}: {total:.2f} % CPU without wireguard-go")
    for name, each in sorted(used.items(), key=lambda item: -item[1].seconds):
        share, wakes = each.seconds / seconds * 100, each.wakes / seconds
        print(
            f"  {name:18} {share:5.2f} % {wakes:5.0f} wake-ups/s {each.written_bytes:9} B written"
        )
    return total


if __name__ == "__main__":
    main()
