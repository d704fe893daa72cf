"""Measures managers at three sites: elections without a fault, write latency and failover.

    python -m tests.bench.sites --round-trip 80 --minutes 30

The calm minutes have one write a second, in turn through each manager. A failover lasts from the
power cut of the leader until a client at another site has a write acknowledged.
"""

import argparse
import itertools
import os
import statistics
import time
from collections.abc import Sequence
from contextlib import ExitStack

from warren.model.errors import WarrenError

from tests.harness.cluster import use_test_contexts
from tests.harness.fleet import wan
from tests.hosts.support import three_sites as sites
from tests.hosts.support.three_sites import CLUSTER

PINGS = 1000
REST_SECONDS = 10
"""The time in which the cluster settles after a site has left or returned."""
COUNTED_LINES = {"reconnections": "connected to", "CPU stalls": "host is overloaded"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--round-trip", type=float, default=80, help="in milliseconds")
    parser.add_argument("--loss", type=float, default=1, help="percent in each direction")
    parser.add_argument("--minutes", type=float, default=30, help="duration without a fault")
    parser.add_argument("--cuts", type=int, default=10, help="power cuts of the leader")
    parser.add_argument(
        "--degraded", type=float, default=10, help="calm minutes with one site down"
    )
    options = parser.parse_args()
    use_test_contexts()
    with CLUSTER.installed():
        sites.prioritize()
        CLUSTER.set_link(wan.Link(round_trip_ms=options.round_trip, loss_percent=options.loss))
        for pair, pings in sites.pings(PINGS).items():
            show(f"Round trip, {pair}", str(pings))
        if options.minutes:
            sites.wait_whole()
            stay_calm(options.minutes, CLUSTER.hosts)
        if options.degraded:
            sites.wait_whole()
            down = sites.others(sites.leader())[0]
            with sites.power_cut(down):
                time.sleep(REST_SECONDS)
                stay_calm(options.degraded, sites.others(down))
        if options.cuts:
            gaps = [fail_over() for _ in range(options.cuts)]
            show(f"Failover, {len(gaps)} power cuts", summary(gaps))


def stay_calm(minutes: float, running: Sequence[str]) -> None:
    leader, term, lines = sites.leader(), sites.term(), count_lines(running)
    seconds: dict[str, list[float]] = {site: [] for site in running}
    failed, loads = 0, []
    with ExitStack() as stack:
        clients = {site: stack.enter_context(sites.client_at(site)) for site in running}
        turns, end = itertools.cycle(clients.items()), time.monotonic() + 60 * minutes
        while (began := time.monotonic()) < end:
            site, client = next(turns)
            try:
                seconds[site].append(sites.write(client, "calm", str(began).encode()))
            except WarrenError:
                failed += 1
            loads.append(os.getloadavg()[0])
            time.sleep(max(0.0, began + 1 - time.monotonic()))
    show(f"Elections in {minutes:g} minutes, {len(running)} sites", str(sites.term() - term))
    for name, count in count_lines(running).items():
        show(f"  {name} in the logs", str(count - lines[name]))
    show("  load average", f"median {statistics.median(loads):.1f}, highest {max(loads):.1f}")
    show("  failed writes", str(failed))
    show("Write at the leader's site", summary(seconds.pop(leader)))
    show("Write at another site", summary(list(itertools.chain(*seconds.values()))))


def count_lines(running: Sequence[str]) -> dict[str, int]:
    command = "journalctl -u warren-manager -o cat"
    logs = "\n".join(CLUSTER.ssh(site, command) for site in running)
    # A manager sums up repeated lines later, so such a line may be about an earlier power cut.
    lines = [line for line in logs.splitlines() if not line.endswith(" more)")]
    return {name: sum(text in line for line in lines) for name, text in COUNTED_LINES.items()}


def fail_over() -> float:
    sites.wait_whole()
    time.sleep(REST_SECONDS)
    leader = sites.leader()
    with sites.client_at(*sites.others(leader)) as client:
        sites.write(client, "cut", str(time.monotonic()).encode())
        began = time.monotonic()
        with sites.power_cut(leader):
            sites.write(client, "cut", str(began).encode())
            return time.monotonic() - began


def summary(seconds: Sequence[float]) -> str:
    ordered = sorted(seconds)
    tail = f", 99th percentile {ordered[len(ordered) * 99 // 100]:.2f} s" * (len(ordered) > 100)
    return f"median {statistics.median(ordered):.2f} s{tail}, worst {ordered[-1]:.2f} s"


def show(what: str, measured: str) -> None:
    print(f"{what:36}{measured}", flush=True)


if __name__ == "__main__":
    main()
