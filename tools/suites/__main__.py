"""Selects and runs test suites. The Makefile's test targets call it.

gate    runs the gate, or the named suites, whatever the record says
quick   runs the suites of the gate that the changes affect directly
full    runs the suites that have no pass for their current inputs
status  lists the suites, and fails if one has no such pass

The exit code is 1 if a suite fails or lacks a pass, and 3 if the time budget leaves some to run.
"""

import argparse
import os
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from tools.suites import record, table
from tools.suites.inputs import Checkout
from tools.suites.running import Run
from tools.suites.table import Suite, SuiteError

PASSED, FAILED = "passed", "FAILED"


def main(arguments: Sequence[str], root: Path) -> int:
    options = _options(arguments)
    everything = table.load(root)
    suites = table.named(everything, options.suites) if options.suites else everything
    suites = [suite for suite in suites if not (options.without_hosts and suite.hosts)]
    checkout = Checkout(root, everything)
    states = _states(checkout, suites)
    unproven = [suite for suite in suites if states[suite.name] != PASSED]
    if options.verb == "status":
        return _print_status(states)
    if options.verb == "gate":
        chosen = [suite for suite in suites if options.suites or suite.tier != "full"]
    elif options.verb == "quick":
        chosen = _affected(checkout, unproven, options.base)
    else:
        print(f"{len(suites) - len(unproven)} of {len(suites)} suites have a current pass.")
        # Known failures go last. Otherwise, they would use up the budget of every run.
        chosen = sorted(unproven, key=lambda suite: states[suite.name] == FAILED)
    return _run(Run(root, everything, minutes=options.minutes), chosen)


def _states(checkout: Checkout, suites: Sequence[Suite]) -> dict[str, str]:
    results, states = record.read(checkout.root), {}
    for suite in suites:
        result = results.get(suite.name)
        if result is None:
            states[suite.name] = "no result"
        elif result.key != checkout.key(suite):
            states[suite.name] = f"inputs changed since the run of {result.date}"
        else:
            states[suite.name] = PASSED if result.passed else FAILED
    return states


def _print_status(states: dict[str, str]) -> int:
    print(*(f"{name:<24} {state}" for name, state in states.items()), sep="\n")
    lacking = sum(state != PASSED for state in states.values())
    if lacking:
        print(f"{lacking} of {len(states)} suites lack a current pass. Run `make test-full`.")
    return 1 if lacking else 0


def _affected(checkout: Checkout, unproven: Sequence[Suite], base: str) -> list[Suite]:
    changed = checkout.changed_since(base)
    if unclaimed := checkout.unclaimed(changed):
        print(f"No suite claims {min(unclaimed)}, so the change affects all of them.")
    affected = [suite for suite in unproven if checkout.is_affected(suite, changed)]
    if slow := " ".join(suite.name for suite in affected if suite.tier == "full"):
        print(f'The change also affects slow suites: make test-full SUITES="{slow}"')
    chosen = [suite for suite in affected if suite.tier != "full"]
    print(f"{len(changed)} changed files select {len(chosen)} suites that lack a current pass.")
    return chosen


def _run(run: Run, suites: Sequence[Suite]) -> int:
    started, busy = time.monotonic(), _busy_seconds()
    run.carry_out(suites)
    wall, cpu = time.monotonic() - started, _busy_seconds() - busy
    print(f"\nRan for {wall:.0f} s; the processors were busy for {cpu:.0f} s.")
    left = [suite for suite in suites if suite not in (*run.passed, *run.failed)]
    if any(suite.tier == "static" for suite in run.failed):
        print(f"A static check failed, so {len(left)} suites did not run.")
    elif left:
        minutes = [run.expected_seconds(suite) // 60 + 1 for suite in left]
        print(
            f"{len(left)} suites remain, of {min(minutes)} to {max(minutes)} minutes each: "
            f"{' '.join(suite.name for suite in left)}\nRun the same command to continue."
        )
    for suite in run.failed:
        print(f"Failed: {suite.name}", *run.errors(suite), sep="\n  ")
    print(f"suites: {len(run.passed)} passed, {len(run.failed)} failed")
    return 1 if run.failed else 3 if left else 0


def _busy_seconds() -> float:
    """Returns the CPU time of the whole machine, because test hosts are not child processes."""
    ticks = Path("/proc/stat").read_text().split()[1:8]
    user, nice, system, _, _, interrupts, soft_interrupts = map(int, ticks)
    return (user + nice + system + interrupts + soft_interrupts) / os.sysconf("SC_CLK_TCK")


def _options(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m tools.suites",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("verb", choices=("gate", "quick", "full", "status"))
    parser.add_argument("suites", nargs="*", metavar="SUITE", help="consider only these suites")
    parser.add_argument("--minutes", type=float, help="start no suite that would end later")
    parser.add_argument("--base", default="", help="the branch to compare with (the upstream one)")
    parser.add_argument("--without-hosts", action="store_true", help="omit suites that boot hosts")
    return parser.parse_intermixed_args(arguments)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:], Path.cwd()))
    except SuiteError as error:
        print(f"suites: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        print("suites: interrupted; the results so far are recorded", file=sys.stderr)
        sys.exit(130)
