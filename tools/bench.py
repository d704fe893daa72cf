#!/usr/bin/env python3
"""Measure Warren, then Docker Swarm, on hosts of its own; print the figures, and write them down.

    make bench               everything, into docs/benchmark.json and docs/benchmark.md
    make bench-quick         what matters most, in three minutes; prints only, and leaves the hosts
    tools/bench.py --update  brings changed sources to hosts that are up, before it measures

Each has three hosts; those of the other are off meanwhile.
"""

import argparse
import sys
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT), str(ROOT / "collections")]
from tests.bench import compared, figures, hosts, own, swarm_hosts  # noqa: E402 - no package
from tests.bench.compared import Measured  # noqa: E402
from tests.bench.hosts import OF_SWARM, OF_WARREN, say  # noqa: E402
from tests.bench.swarm import Swarm  # noqa: E402
from tests.bench.warren_cluster import Warren  # noqa: E402
from tests.fleet import fleets  # noqa: E402

READY = fleets.STATE / hosts.FLEET / "ready"
"""Both clusters are there. It goes with the fleet."""

BUSY = 0.2
"""Share of the processors above which figures are marked as taken on a busy machine."""


def main() -> int:
    options = _options()
    hosts.use()
    rounds = compared.QUICK if options.quick else compared.Rounds()
    keep = options.quick or options.keep
    found: list[tuple[str, Measured]] = []
    taken: list[float] = []
    try:
        for who, measured in run(options, rounds, taken):
            found.append((who, measured))
            say(f"{who}: {measured[0]}: {_runs(measured[1])}")
    finally:
        if not (keep and READY.exists()):
            hosts.fleet("down")
    if not options.quick:
        for who, (name, runs) in found:
            figures.record(name, who, figures.summary(runs), busy=max(taken) > BUSY)
    print(figures.table(rows(found)))
    if max(taken) > BUSY:
        say(f"other jobs took {max(taken):.0%} of the processors: run it again alone")
    return 0


def run(
    options: argparse.Namespace, rounds: compared.Rounds, taken: list[float]
) -> Iterator[tuple[str, Measured]]:
    """Warren's figures, then Swarm's, each with the other's hosts off; notes what others take."""
    if not READY.exists():
        yield from ((figures.WARREN, each) for each in set_up())
    hosts.off(OF_SWARM)
    hosts.up(OF_WARREN)
    hosts.fleet("registry", "up")
    if options.update:
        say("changed sources")
        hosts.playbook("bundle.yml")
        hosts.playbook("site.yml")
    taken.append(settled(Warren()))
    yield from ((figures.WARREN, each) for each in compared.measure(Warren(), rounds))
    if not options.quick:
        yield from ((figures.WARREN, each) for each in own.measure(10))
    hosts.off(OF_WARREN)
    hosts.up(OF_SWARM)
    taken.append(settled(Swarm()))
    yield from ((figures.SWARM, each) for each in compared.measure(Swarm(), rounds))


def settled(cluster: compared.Cluster) -> float:
    """What other jobs take of the machine, once the cluster has nothing to do."""
    cluster.wait_whole()
    cluster.clear()
    time.sleep(3.0)
    return hosts.taken_by_others()


def set_up() -> Iterator[Measured]:
    """Both clusters, from nothing."""
    say("bundle")
    hosts.playbook("bundle.yml")
    say("hosts")
    hosts.fleet("down")
    hosts.up(OF_SWARM)
    hosts.fleet("registry", "up")
    hosts.run("examples/hello/build.sh", hosts.REGISTRY, "1")
    say("Swarm: docker.io")
    swarm_hosts.install()
    Swarm().found()
    hosts.off(OF_SWARM)
    hosts.up(OF_WARREN)
    hosts.write_inventory()
    yield from own.bootstrap()
    READY.touch()


def rows(found: Iterable[tuple[str, Measured]]) -> Iterator[figures.Figure]:
    """Of the file, with the values of this run alone."""
    values: dict[str, dict[str, tuple[float, ...]]] = {}
    for who, (name, runs) in found:
        values.setdefault(name, {})[who] = tuple(map(figures.short, figures.summary(runs)))
    known = figures.read()
    return (replace(known.named(name), values=each) for name, each in values.items())


def _runs(runs: Iterable[float]) -> str:
    return " ".join(f"{figures.short(each)}" for each in list(runs)[:20])


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--quick", action="store_true", help="the most important ones; prints only")
    parser.add_argument("--keep", action="store_true", help="leave the hosts up")
    parser.add_argument("--update", action="store_true", help="bring changed sources first")
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
