"""How `site.yml` grows with the fleet: `python -m tests.bench.bootstrap`, as root, six minutes.

All hosts share this machine's processors, which real ones do not. So it also tells the processor
time of the control node, which they do share, and that of each host. Writes its figures down.
"""

import os
import sys
import time
from dataclasses import dataclass

from tests.bench import figures, hosts


@dataclass(frozen=True, slots=True, kw_only=True)
class Run:
    """Seconds of one `site.yml`: on the clock, and of processor time."""

    seconds: float
    control_node: float
    each_host: float


def main() -> int:
    hosts.use()
    hosts.playbook("bundle.yml")
    try:
        hosts.fleet("down")
        three = site(3)
        site(5)
        again = [site(5).seconds for _ in range(3)]
        hosts.fleet("down")
        ten = site(10)
    finally:
        hosts.fleet("down")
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
    """On so many hosts; those that are not there yet are bare."""
    names = (*hosts.OF_WARREN, *(f"w{number}" for number in range(1, count - 2)))
    hosts.up(names)
    hosts.write_inventory(names)
    before = _clocks()
    hosts.playbook("site.yml")
    seconds, own, busy = (now - then for now, then in zip(_clocks(), before, strict=True))
    hosts.say(f"site.yml on {count} hosts: {seconds:.1f} s")
    return Run(seconds=seconds, control_node=own, each_host=(busy - own) / count)


def _clocks() -> tuple[float, float, float]:
    """The time, processor time of what this process has run, and that of the whole machine."""
    spent = os.times()
    return time.perf_counter(), spent.children_user + spent.children_system, hosts.busy_seconds()


if __name__ == "__main__":
    sys.exit(main())
