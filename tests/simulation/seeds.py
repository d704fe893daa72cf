"""Runs seeds on every core, for the simulations that have their own command.

Prints its progress periodically. At the end, it prints the seeds per second, the hours of virtual
time, and each seed that violated an invariant with the command that replays it.
"""

import argparse
import os
import sys
import time
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field

_SHOWN_EVERY = 10.0
"""The number of seconds between progress lines."""
_BATCH = 4
"""The number of seeds that a process takes at a time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SeedResult:
    """The result of running one seed."""

    seed: int
    broken: str = ""
    """The violated invariant and its location, or "" if there is none."""
    hours: float = 0.0
    counts: "Counter[str]" = field(default_factory=Counter)


SeedRunner = Callable[[int], SeedResult]
"""A function that runs one seed. It must be module-level, to run in a worker process."""


@dataclass(slots=True)
class Tally:
    """Accumulates the results so far."""

    replay: str
    """The command that replays a seed, without the seed number."""
    wanted: int
    began: float = field(default_factory=time.monotonic)
    done: int = 0
    bad: list[int] = field(default_factory=list)
    hours: float = 0.0
    counts: "Counter[str]" = field(default_factory=Counter)

    def add(self, life: SeedResult) -> None:
        """Adds a result, and prints it immediately if it is a failure."""
        self.done += 1
        self.hours += life.hours
        self.counts.update(life.counts)
        if life.broken:
            self.bad.append(life.seed)
            print(f"seed {life.seed}: {life.broken}\n  {self.replay} {life.seed}", flush=True)

    @property
    def seconds(self) -> float:
        """The real time since the start, in seconds."""
        return time.monotonic() - self.began

    @property
    def rate(self) -> float:
        """The number of seeds per second."""
        return self.done / max(self.seconds, 0.001)

    def show_progress(self) -> None:
        """Prints a progress line."""
        print(
            f"{self.done} of {self.wanted} seeds, {len(self.bad)} bad, {self.rate:.1f} seeds/s, "
            f"{self.hours:.2f} simulated hours",
            file=sys.stderr,
            flush=True,
        )

    def show_all(self) -> None:
        """Prints the final summary."""
        print(
            f"{self.done} seeds, {len(self.bad)} bad, {self.hours:.2f} simulated hours in "
            f"{self.seconds:.0f} s, {self.rate:.1f} seeds/s"
        )
        deaths = sum(n for name, n in self.counts.items() if name.startswith("died at"))
        shown = {n: c for n, c in sorted(self.counts.items()) if not n.startswith("died at")}
        if deaths:
            shown["died at a failpoint"] = deaths
        print(", ".join(f"{name} {number}" for name, number in shown.items()))
        for seed in sorted(self.bad):
            print(f"bad: {self.replay} {seed}")


def run(
    program: str,
    about: str,
    live: SeedRunner,
    arguments: list[str] | None,
    replay: str = "--seeds 1 --start",
) -> int:
    """Implements the command `python -m <program>`, which runs seeds and reports the results.

    `replay` has the options that precede a failing seed in the command that examines it.
    """
    parser = argparse.ArgumentParser(prog=f"python -m {program}", description=about)
    parser.add_argument("--seeds", type=int, default=500, help="number of seeds to run (500)")
    parser.add_argument("--start", type=int, default=1, help="the first seed (1)")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="processes (one per core)")
    parser.add_argument("--seconds", type=float, default=0.0, help="stop after this long (never)")
    parser.add_argument("--stop", action="store_true", help="stop at the first bad seed")
    options = parser.parse_args(arguments)
    tally = Tally(f"python -m {program} {replay}", options.seeds)
    shown = tally.began
    seeds = range(options.start, options.start + options.seeds)
    with _run_seeds(live, seeds, options.jobs) as lives:
        for life in lives:
            tally.add(life)
            if time.monotonic() - shown > _SHOWN_EVERY:
                shown = time.monotonic()
                tally.show_progress()
            if tally.bad and options.stop:
                break
            if options.seconds and tally.seconds > options.seconds:
                break
    tally.show_all()
    return 1 if tally.bad else 0


def failed_result(error: Exception, seed: int) -> SeedResult:
    """Returns the result of a seed that ended with this error."""
    where = traceback.extract_tb(error.__traceback__)[-1]
    broken = f"{type(error).__name__}: {error} ({where.name}:{where.lineno})"
    return SeedResult(seed=seed, broken=broken)


@contextmanager
def _run_seeds(live: SeedRunner, seeds: range, jobs: int) -> Iterator[Iterator[SeedResult]]:
    if jobs == 1 or len(seeds) == 1:
        yield map(live, seeds)
        return
    pool = ProcessPoolExecutor(jobs)
    try:
        yield pool.map(live, seeds, chunksize=_BATCH)
    finally:
        pool.shutdown(cancel_futures=True)
