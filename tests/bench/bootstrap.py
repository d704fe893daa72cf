"""Measures how `site.yml` scales with the number of hosts, and records the results.

Run `python -m tests.bench.bootstrap` as root. It takes six minutes. Unlike real hosts, these share
one machine's CPUs, so it also reports the CPU time of the control node and of each host.
"""

import os
import sys
import time
from dataclasses import dataclass, replace

from tests.bench import figures, hosts


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """The wall-clock and CPU seconds of one `site.yml` run."""

    seconds: float
    control_node: float
    each_host: float


def main() -> int:
    hosts.use()
    hosts.CLUSTER.build_bundle()
    try:
        hosts.CLUSTER.remove()
        three = site(3)
        site(5)
        again = [site(5).seconds for _ in range(3)]
        hosts.CLUSTER.remove()
        ten = site(10)
    finally:
        hosts.CLUSTER.remove()
    found = {
        "`site.yml` again on five hosts, unchanged": figures.summary(again),
        "bootstrap of ten hosts, compared with three": (ten.seconds / three.seconds,),
        "… processor time of the control node: three, ten": (three.control_node, ten.control_node),
        "… of each host: three, ten": (three.each_host, ten.each_host),
    }
    for name, values in found.items():
        figures.record(name, figures.WARREN, values)
    print(figures.table(map(figures.read().named, found)))
    return 0


def site(count: int) -> Run:
    """Runs site.yml on `count` hosts. New hosts start bare."""
    cluster = replace(hosts.CLUSTER, workers=tuple(f"w{number}" for number in range(1, count - 2)))
    cluster.boot(*cluster.hosts)
    cluster.write_inventory()
    before = _clocks()
    hosts.CLUSTER.play("site.yml")
    seconds, own, busy = (now - then for now, then in zip(_clocks(), before, strict=True))
    hosts.say(f"site.yml on {count} hosts: {seconds:.1f} s")
    return Run(seconds=seconds, control_node=own, each_host=(busy - own) / count)


def _clocks() -> tuple[float, float, float]:
    """Returns the wall-clock time, the CPU time of child processes, and the machine's CPU time."""
    spent = os.times()
    return time.perf_counter(), spent.children_user + spent.children_system, hosts.busy_seconds()


if __name__ == "__main__":
    sys.exit(main())
