"""Computes and formats the results of a chaos run, without side effects."""

import itertools
import math
import statistics
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from warren.model.stores import StoreEngine

from tests.faults.chaos import plan
from tests.simulation.linearizability import Operation, OperationKind

BENCHMARK_ROWS = {
    plan.Kind.LEADER_KILLED: "leader killed",
    plan.Kind.CUT: "leader cut off, in both directions",
    plan.Kind.CUT_IN: "… incoming packets only",
    plan.Kind.CUT_OUT: "… outgoing packets only",
    plan.Kind.STOPPED: "leader stopped (SIGSTOP)",
    plan.Kind.TORN: "leader killed and its journal torn",
    plan.Kind.LEADER_DISK_FULL: "the leader's disk full",
    plan.Kind.FOLLOWER_DISK_FULL: "a follower's disk full",
    plan.Kind.ALL_KILLED: "all managers killed",
}
"""The name of each fault's row in docs/reference/benchmarks.json."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """One fault and its effects. Times are on the clients' clock."""

    kind: plan.Kind
    begin: float
    end: float
    """The time shortly after the cluster had recovered."""
    next_write: float
    """The seconds until any manager acknowledged a write that was sent after the fault."""
    without_write: float
    """The longest time before `end` without an acknowledged write, in seconds."""
    slowest_answer: float
    elections: int
    before: str
    """The leader before the fault."""
    after: str

    @property
    def pause(self) -> float:
        """The seconds without a write. The next write can pass before the fault takes effect."""
        return max(self.next_write, self.without_write)


@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """The results of a complete run."""

    seed: int
    seconds: float
    outcomes: tuple[Outcome, ...]
    history: tuple[Operation, ...]
    errors: Mapping[str, int]
    failures: tuple[str, ...]
    store: StoreEngine = StoreEngine.RAFT


def slow(outcomes: Sequence[Outcome], store: StoreEngine = StoreEngine.RAFT) -> tuple[Outcome, ...]:
    """Returns the leader faults whose failover exceeded the worst-case target."""
    alone = (outcome for outcome in outcomes if plan.hurts_leader_alone(outcome.kind))
    return tuple(outcome for outcome in alone if outcome.pause > plan.TARGET_WORST[store])


def benchmark_rows(outcomes: Sequence[Outcome]) -> dict[str, tuple[float, float]]:
    """Returns the median and the worst pause, for each row that has faults."""
    return {
        name: (statistics.median(times), max(times))
        for kind, name in BENCHMARK_ROWS.items()
        if (times := [each.pause for each in outcomes if each.kind is kind])
    }


def longest_gap(begin: float, times: Sequence[float], end: float) -> float:
    """Returns the longest time without an acknowledged write from `begin` to `end`."""
    points = [begin, *(at for at in times if begin <= at <= end), end]
    return max(after - before for before, after in itertools.pairwise(points))


def accepted(answered: Iterable[Operation]) -> tuple[float, ...]:
    """Returns the times at which writes were acknowledged, in order."""
    writes = (operation for operation in answered if operation.kind is OperationKind.WRITE)
    return tuple(sorted(o.returned_at for o in writes if o.returned_at is not None))


def next_write(begin: float, end: float, answered: Iterable[Operation]) -> float:
    """Returns the time from `begin` until a later write was acknowledged, capped at `end`."""
    called_after = (operation for operation in answered if operation.called_at >= begin)
    return min((*accepted(called_after), end)) - begin


def slowest(answered: Iterable[Operation]) -> float:
    """Returns the longest time that a client waited for a response."""
    known = (operation for operation in answered if operation.returned_at is not None)
    return max((o.returned_at - o.called_at for o in known if o.returned_at is not None), default=0)


def progress(number: int, total: int | None, outcome: Outcome) -> str:
    """Formats the progress line for a finished fault."""
    of = f"{number}/{total}" if total else str(number)
    moved = f"{outcome.before} -> {outcome.after}"
    return (
        f"{of:>7}  {outcome.kind.value:<31}{moved:<10}  next write {outcome.next_write:.2f} s, "
        f"at most {outcome.without_write:.2f} s without one, elections: {outcome.elections}"
    )


def render(report: Report) -> str:
    """Formats the counts, the results and the verdict."""
    writes = [operation for operation in report.history if operation.kind is OperationKind.WRITE]
    unknown = sum(operation.returned_at is None for operation in writes)
    kinds = Counter(outcome.kind for outcome in report.outcomes)
    lines = [
        f"seed {report.seed}: {len(report.outcomes)} faults in {report.seconds / 60:.1f} min",
        f"  {'':<36}  {'without a write, s':>24} {'elections':>10} {'slowest':>7}",
        f"  {'fault':<31}{'count':>5}  {'median':>8} {'90 %':>7} {'worst':>7} "
        f"{'per fault':>10} {'answer':>7}  target",
    ]
    lines += [_row(kind, report) for kind in plan.Kind if kinds[kind]]
    lines += [
        f"  {len(writes) - unknown} writes acknowledged, {unknown} with unknown outcome, "
        f"{len(report.history) - len(writes)} reads",
        "  errors returned to clients: " + (_errors(report.errors) or "none"),
    ]
    lines += [f"  FAILED: {failure}" for failure in report.failures]
    if not report.failures:
        lines.append("  linearizable, nothing lost, managers equal")
    return "\n".join(lines)


def _row(kind: plan.Kind, report: Report) -> str:
    outcomes = [outcome for outcome in report.outcomes if outcome.kind is kind]
    times = sorted(outcome.pause for outcome in outcomes)
    ninth = times[math.ceil(len(times) * 0.9) - 1]
    elections = statistics.mean(outcome.elections for outcome in outcomes)
    answer = max(outcome.slowest_answer for outcome in outcomes)
    return (
        f"  {kind.value:<31}{len(times):5}  {statistics.median(times):8.2f} {ninth:7.2f} "
        f"{times[-1]:7.2f} {elections:10.2f} {answer:7.2f}  "
        f"{_verdict(kind, times, report.store)}"
    ).rstrip()


def _verdict(kind: plan.Kind, times: Sequence[float], store: StoreEngine) -> str:
    if not plan.hurts_leader_alone(kind):
        return ""
    median, worst = plan.TARGET_MEDIAN[store], plan.TARGET_WORST[store]
    good = statistics.median(times) <= median and max(times) <= worst
    return "met" if good else "missed"


def _errors(errors: Mapping[str, int]) -> str:
    return ", ".join(f"{count} {what}" for what, count in sorted(errors.items()))
