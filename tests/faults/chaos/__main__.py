"""Runs a chaos test, and exits with code 1 if a check fails.

make chaos MINUTES=5      inject faults for five minutes, on a new fleet
make chaos PLAN=counted   inject the fault counts in docs/internals/testing.md; about 25 minutes
make chaos STORE=etcd     keep the log in etcd; adds faults in etcd, and moves between the engines
make calm MINUTES=60      expect no elections with busy CPUs and no faults
tools/chaos.py --reuse NAME …    use and keep an existing fleet with a cluster
"""

import argparse
import contextlib
import json
import random
import signal
import sys
import time
from dataclasses import asdict
from pathlib import Path

from warren.client.connection import Connection, ConnectionOptions, resolve
from warren.model.stores import StoreEngine, StoreView

from tests.bench.figures import offer
from tests.faults.chaos import calm, cluster, figures, plan
from tests.faults.chaos.cluster import say
from tests.faults.chaos.figures import Report
from tests.faults.chaos.health import wait_healthy
from tests.faults.chaos.hosts import Hosts
from tests.faults.chaos.plan import Kind
from tests.faults.chaos.run import Run
from tests.harness import ROOT
from tests.harness.cluster import FLEETS, use_test_contexts

COUNTED = {
    "leader_kills": (100, (Kind.LEADER_KILLED,)),
    "all_kills": (10, (Kind.ALL_KILLED,)),
    "cuts": (30, plan.CUTS),
    "stops": (20, (Kind.STOPPED,)),
    "full_disks": (4, plan.FULL_DISKS),
    "torn_tails": (4, (Kind.TORN,)),
    "etcd_faults": (52, plan.ETCD_FAULTS),
    "moves": (10, plan.MOVES),
}
"""The count in the counted plan and the kinds of fault, for each option."""
EVIDENCE = ROOT / "dist" / "chaos"


def main() -> int:
    options = _options()
    counts = _counts(options)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    name = options.reuse or ("calm" if options.calm else "chaos")
    if not options.reuse or (FLEETS / name).exists():  # The demo's context is among the user's.
        use_test_contexts()
    hosts_are = (
        contextlib.nullcontext()
        if options.reuse
        else cluster.own(name, options.store, keep=options.keep)
    )
    with hosts_are:
        hosts, connection = Hosts(name), resolve(ConnectionOptions(context=name))
        store = wait_healthy(connection).store or StoreView()
        if store.engine is not options.store:
            sys.exit(f"chaos: the cluster uses {store.engine.value}; pass that as --store")
        if options.calm:
            return _calm(hosts, connection, options.calm, options.share)
        return _inject_faults(hosts, connection, options, counts)


def _calm(hosts: Hosts, connection: Connection, minutes: float, share: float) -> int:
    say(f"{minutes:g} minutes without faults")
    seen = calm.watch(hosts, connection, minutes, share)
    print(calm.render(seen), flush=True)
    if not seen.passed:
        keep_evidence(hosts, EVIDENCE / f"calm-{time.time():.0f}", {"calm": asdict(seen)})
    return 0 if seen.passed else 1


def _inject_faults(
    hosts: Hosts, connection: Connection, options: argparse.Namespace, counts: dict[Kind, int]
) -> int:
    chance = random.Random(f"plan {options.seed}")
    run = Run(hosts, connection, options.seed, options.store)
    fillable = hosts.have_small_disks()
    if sum(counts.values()):
        kinds = plan.counted(counts, chance)
        if not fillable and set(kinds) & set(plan.FULL_DISKS):
            sys.exit("chaos: these hosts have no small disks to fill: --full-disks 0")
        bound = plan.seconds_max(kinds)
        say(f"{len(kinds)} faults, seed {options.seed}, at most {bound / 60:.0f} min")
        report = run.carry_out(kinds, total=len(kinds), seconds=bound)
    else:
        kinds = plan.kinds_for(options.store)
        possible = tuple(kind for kind in kinds if fillable or kind not in plan.FULL_DISKS)
        say(f"{options.minutes:g} minutes of faults, seed {options.seed}")
        faults = plan.endless(possible, chance)
        report = run.carry_out(faults, total=None, seconds=options.minutes * 60)
    print(figures.render(report), flush=True)
    if options.plan and report.store is StoreEngine.RAFT and not report.failures:
        for name, values in figures.benchmark_rows(report.outcomes).items():
            offer(name, *values)
    if report.failures or figures.slow(report.outcomes, report.store):
        keep_evidence(hosts, EVIDENCE / f"seed-{report.seed}-{time.time():.0f}", evidence(report))
    return 1 if report.failures else 0


def _counts(options: argparse.Namespace) -> dict[Kind, int]:
    """Returns the number of faults of each kind. A timed plan has no counts."""
    counts: dict[Kind, int] = {}
    for name, (default, kinds) in COUNTED.items():
        count, applies = getattr(options, name), kinds[0] in plan.kinds_for(options.store)
        if count and not applies:
            sys.exit(f"chaos: --{name.replace('_', '-')} does not apply to {options.store.value}")
        if count is None:
            count = default if applies and options.plan == "counted" else 0
        counts |= plan.of_group(kinds, count)
    return counts


def evidence(report: Report) -> dict[str, object]:
    """Returns everything recorded about a run, as JSON data."""
    return {
        "seed": report.seed,
        "failures": report.failures,
        "outcomes": [{**asdict(outcome), "kind": outcome.kind.name} for outcome in report.outcomes],
        "history": [
            {**asdict(operation), "kind": operation.kind.name} for operation in report.history
        ],
    }


def keep_evidence(hosts: Hosts, directory: Path, known: dict[str, object]) -> None:
    """Saves the data needed to debug a failure, before the hosts are removed."""
    directory.mkdir(parents=True)
    (directory / "run.json").write_text(json.dumps(known))
    for host, text in hosts.run_all(
        "journalctl -u 'warren-*' --no-pager -o short-precise", check=False
    ).items():
        (directory / f"{host}.log").write_text(text)
    say(f"saved the history and logs in {directory}")


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="chaos",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--minutes", type=float, default=5.0, help="duration (default 5)")
    parser.add_argument(
        "--store", type=StoreEngine, default="raft", metavar="raft|etcd", help="the storage engine"
    )
    parser.add_argument("--plan", choices=["counted"], help=f"counted: {_described()}")
    for name in COUNTED:
        parser.add_argument(f"--{name.replace('_', '-')}", type=int, metavar="N")
    parser.add_argument("--calm", type=float, metavar="MINUTES", help="no faults, busy CPUs")
    parser.add_argument(
        "--share",
        type=float,
        default=calm.SHARE,
        help="fraction of each CPU that --calm uses (0.5); 0 if other jobs provide the load",
    )
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument(
        "--reuse", metavar="FLEET", help="use and keep this fleet's existing cluster"
    )
    parser.add_argument("--keep", action="store_true", help="leave the hosts up")
    return parser.parse_args()


def _described() -> str:
    return ", ".join(f"{count} {name.replace('_', ' ')}" for name, (count, _) in COUNTED.items())


if __name__ == "__main__":
    sys.exit(main())
