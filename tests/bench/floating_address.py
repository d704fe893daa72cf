"""Measures how long a floating address is unreachable after each kind of event, on three hosts."""

import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from threading import Event

from tests.harness.cluster import Cluster, use_test_contexts
from tests.harness.waiting import wait_until
from tests.hosts.support import floating_addresses as floating

CLUSTER = Cluster(name="address-gap", tuned=False, variables={"warren_ingress": True})
ADDRESS = floating.address_of(CLUSTER)
TARGET_SECONDS = 3
RUNS = 3
WATCHED_SECONDS = 10


def main() -> None:
    use_test_contexts()
    with CLUSTER.installed():
        CLUSTER.play("site.yml", warren_ingress_addresses=[ADDRESS])
        CLUSTER.deploy(floating.web(CLUSTER))
        print(f"Longest gap in seconds, median and maximum of {RUNS}; target {TARGET_SECONDS} s")
        for label, run in EVENTS.items():
            address, route = zip(*(run(settled_holder()) for _ in range(RUNS)), strict=True)
            print(f"{label}: address {summary(address)}, route {summary(route)}", flush=True)


def summary(gaps: tuple[float, ...]) -> str:
    return f"{statistics.median(gaps):.2f} / {max(gaps):.2f}"


def settled_holder() -> str:
    floating.wait_settled(CLUSTER)
    (holder,) = floating.holders(CLUSTER, ADDRESS)
    return holder


def power_cut_of_leader(_holder: str) -> tuple[float, ...]:
    """Moves the address to the leader first."""
    leader = CLUSTER.warren_json("cluster", "info")["leader"]
    for availability in ("drain", "active"):
        for host in set(CLUSTER.hosts) - {leader}:
            CLUSTER.warren("node", "update", host, "--availability", availability)
        wait_until(lambda: floating.holders(CLUSTER, ADDRESS) == [leader], seconds=60)
    return power_cut(settled_holder())


def power_cut(holder: str, *, has_quorum: bool = True) -> tuple[float, ...]:
    others = [host for host in CLUSTER.hosts if host != holder]
    for host in () if has_quorum else others:
        CLUSTER.ssh(host, "systemctl stop warren-manager")
    gaps = gaps_after(lambda: CLUSTER.fleet("kill", holder))
    CLUSTER.fleet("start", holder)
    for host in others:
        CLUSTER.ssh(host, "systemctl start warren-manager")
    return gaps


def drain(holder: str) -> tuple[float, ...]:
    gaps = gaps_after(lambda: CLUSTER.warren("node", "drain", holder))
    CLUSTER.warren("node", "update", holder, "--availability", "active")
    return gaps


def gaps_after(event: Callable[[], object]) -> tuple[float, ...]:
    """Returns the longest gap between responses of the ingress itself, and of a task behind it."""
    done, requests = Event(), (("none.example", 404), (floating.HOST_NAME, 200))
    with ThreadPoolExecutor() as pool:
        probes = [pool.submit(longest_gap, host, status, done) for host, status in requests]
        try:
            event()
            time.sleep(WATCHED_SECONDS)
            wait_until(lambda: floating.status(ADDRESS) == 200, seconds=60)
        finally:
            done.set()
    return tuple(probe.result() for probe in probes)


def longest_gap(host: str, status: int, done: Event) -> float:
    last, longest = time.monotonic(), 0.0
    while not done.wait(0.02):
        longest = max(longest, time.monotonic() - last)
        if floating.status(ADDRESS, host, timeout=0.2) == status:
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
    return longest


EVENTS: dict[str, Callable[[str], tuple[float, ...]]] = {
    "Power cut of the holder, which leads": power_cut_of_leader,
    "Power cut without a quorum": partial(power_cut, has_quorum=False),
    "Drain": drain,
}

if __name__ == "__main__":
    main()
