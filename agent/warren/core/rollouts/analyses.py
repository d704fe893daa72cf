"""Decides which rollout analyses are due, and records their results.

The leader's loop in `manager/leader/analysis.py` runs the analyses and proposes the results. A
smoke check must succeed once, and a canary analysis must succeed in every step. `retries`
consecutive failures fail the rollout (`failures.py`).
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import datetime

from warren.core.base.decisions import earliest, is_in_future
from warren.core.rollouts import contexts, failures
from warren.core.rollouts.contexts import RolloutContext
from warren.model.rollouts import Analysis, AnalysisRecord, Rollout, RolloutPhase, RolloutState
from warren.model.services import Protocol, Service
from warren.model.tasks import Task
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class DueAnalysis:
    """An analysis that is due to run."""

    service: str
    rollout_id: str
    name: str
    analysis: Analysis
    task: Task
    """The ready task of the new revision to check. Tasks are chosen round-robin."""
    port: int
    """The port to use if the analysis specifies port 0."""
    before: AnalysisRecord | None

    @property
    def key(self) -> tuple[str, str]:
        """Returns the key of this analysis. At most one analysis runs per key at a time."""
        return self.rollout_id, self.name


def due(
    state: ClusterState, now: datetime, among: Iterable[Service] | None = None
) -> tuple[tuple[DueAnalysis, ...], datetime | None]:
    """Returns the due analyses and the time of the next one, for `among` or for all services."""
    checks: list[DueAnalysis] = []
    wake_ups: list[datetime] = []
    for service in state.rolling().values() if among is None else among:
        live = service.live_rollout
        if live is None or service.removing or not _is_analyzed(live):
            continue
        wanted = failures.active_analyses(live)
        if not wanted:
            continue
        context = contexts.build(state, service, state.tasks_of(service.spec.name), now)
        tasks = _ready_tasks(context)
        for name, analysis in wanted if tasks else ():
            record = next((each for each in live.analyses if each.name == name), None)
            moment = record.checked_at + analysis.interval if record is not None else now
            if moment > now and not is_in_future(moment - analysis.interval, now):
                wake_ups.append(moment)
                continue
            turn = record.good + record.bad if record is not None else 0
            check = DueAnalysis(
                service=service.spec.name,
                rollout_id=live.id,
                name=name,
                analysis=analysis,
                task=tasks[turn % len(tasks)],
                port=_first_port(service),
                before=record,
            )
            checks.append(check)
    return tuple(checks), earliest(wake_ups)


def _is_analyzed(live: Rollout) -> bool:
    """Returns whether analyses run now. They do not while paused or after a passed smoke check."""
    if live.state is RolloutState.RUNNING:
        return live.phase in (RolloutPhase.TRIAL, RolloutPhase.STEP)
    return live.state is RolloutState.WAITING and live.phase is RolloutPhase.STEP


def _ready_tasks(context: RolloutContext) -> list[Task]:
    new = (task for slot in context.slots for task in slot.of(context.new))
    return [
        task for task in new if task.ready and task.status.address and not context.is_silent(task)
    ]


def _first_port(service: Service) -> int:
    tcp = (p.target for p in service.spec.ports if p.protocol is Protocol.TCP)
    return next(tcp, 0)


def record_result(
    before: AnalysisRecord, *, good: bool, output: str, now: datetime
) -> AnalysisRecord:
    """Returns the record with one more result."""
    if good:
        return replace(before, checked_at=now, good=before.good + 1, bad=0, output="")
    return replace(before, checked_at=now, bad=before.bad + 1, output=output)


def names_of(policy_analyses: Iterable[Analysis]) -> list[str]:
    """Returns the display names of the analyses, so that validation can detect duplicates."""
    return [name for name, _ in failures.with_names(policy_analyses)]
