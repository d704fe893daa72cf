#!/usr/bin/env python3
"""Benchmarks Warren and then Docker Swarm on dedicated hosts, and records the results.

    make bench               runs everything, and writes docs/reference/benchmarks.json and
    docs/reference/benchmarks.md make bench-quick         prints the main results in three minutes,
    and leaves the hosts running tools/bench.py --update  deploys changed sources to existing hosts
    first tools/bench.py --compare [GROUP ...]
                             runs and records only the comparison with Swarm, or parts of it, and
                             keeps the hosts, powered off

Each cluster has three hosts, which are powered off while the other cluster is measured.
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
from tests.harness.fleet import fleets  # noqa: E402

READY = fleets.STATE / hosts.FLEET / "ready"
"""Marks that both clusters are set up. The file is removed with the fleet."""

BUSY = 0.2
"""The CPU share of other processes above which results are marked as taken on a busy machine."""


def main() -> int:
    options = _options()
    hosts.use()
    rounds = compared.QUICK if options.quick else compared.Rounds()
    keep = options.quick or options.keep or options.compare is not None
    found: list[tuple[str, Measured]] = []
    taken: list[float] = []
    try:
        for who, measured in run(options, rounds, taken):
            found.append((who, measured))
            say(f"{who}: {measured[0]}: {_runs(measured[1])}")
    finally:
        if not (keep and READY.exists()):
            hosts.CLUSTER.remove()
        elif options.compare is not None:
            hosts.off((*OF_WARREN, *OF_SWARM))
    if not (options.quick or options.print_only):
        for who, (name, runs) in found:
            figures.record(name, who, figures.summary(runs), busy=max(taken) > BUSY)
    print(figures.table(rows(found)))
    if max(taken) > BUSY:
        say(f"other processes used {max(taken):.0%} of the CPU; repeat the run on an idle machine")
    return 0


def run(
    options: argparse.Namespace, rounds: compared.Rounds, taken: list[float]
) -> Iterator[tuple[str, Measured]]:
    """Yields Warren's results and then Swarm's, and appends the background CPU load to `taken`."""
    if not READY.exists():
        yield from ((figures.WARREN, each) for each in set_up())
    hosts.off(OF_SWARM)
    hosts.CLUSTER.boot(*OF_WARREN)
    hosts.CLUSTER.fleet("registry up")
    if options.update:
        say("deploying changed sources")
        hosts.CLUSTER.build_bundle()
        hosts.CLUSTER.play("site.yml")
    groups = options.compare or compared.GROUPS
    taken.append(settled(Warren()))
    yield from ((figures.WARREN, each) for each in compared.measure(Warren(), rounds, groups))
    is_complete = not options.quick and options.compare is None
    if is_complete:
        yield from ((figures.WARREN, each) for each in own.measure(10))
    hosts.off(OF_WARREN)
    if is_complete:
        yield from ((figures.WARREN, each) for each in own.without_cluster())
    hosts.CLUSTER.boot(*OF_SWARM)
    taken.append(settled(Swarm()))
    yield from ((figures.SWARM, each) for each in compared.measure(Swarm(), rounds, groups))


def settled(cluster: compared.Cluster) -> float:
    """Waits until the cluster is idle, and returns the CPU share of other processes."""
    cluster.wait_whole()
    cluster.clear()
    time.sleep(3.0)
    return hosts.background_load()


def set_up() -> Iterator[Measured]:
    """Creates both clusters from scratch."""
    say("bundle")
    hosts.CLUSTER.build_bundle()
    say("hosts")
    hosts.CLUSTER.remove()
    hosts.CLUSTER.boot(*OF_SWARM)
    hosts.CLUSTER.fleet("registry up")
    hosts.CLUSTER.push_example_image()
    say("Swarm: docker.io")
    swarm_hosts.install()
    Swarm().found()
    hosts.off(OF_SWARM)
    hosts.CLUSTER.boot(*OF_WARREN)
    hosts.CLUSTER.write_inventory()
    yield from own.bootstrap()
    READY.touch()


def rows(found: Iterable[tuple[str, Measured]]) -> Iterator[figures.Figure]:
    """Returns the rows of the results file, with only the values of this run."""
    values: dict[str, dict[str, tuple[float, ...]]] = {}
    for who, (name, runs) in found:
        values.setdefault(name, {})[who] = tuple(map(figures.short, figures.summary(runs)))
    known = figures.read()
    return (replace(known.named(name), values=each) for name, each in values.items())


def _runs(runs: Iterable[float]) -> str:
    return " ".join(f"{figures.short(each)}" for each in list(runs)[:20])


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument(
        "--quick", action="store_true", help="run only the main benchmarks, and record nothing"
    )
    parser.add_argument(
        "--compare",
        nargs="*",
        choices=list(compared.GROUPS),
        metavar="GROUP",
        help=f"run only the comparison with Swarm, or these groups: {', '.join(compared.GROUPS)}",
    )
    parser.add_argument("--print-only", action="store_true", help="record nothing")
    parser.add_argument("--keep", action="store_true", help="leave the hosts running")
    parser.add_argument("--update", action="store_true", help="deploy changed sources first")
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
