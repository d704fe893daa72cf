"""Checks the invariants of job runs: none is duplicated, skipped silently, or changed afterward."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from datetime import datetime

from warren.core.jobs import schedules
from warren.core.jobs.schedules import Schedule
from warren.model.jobs import Calendar, LostAction, RunState
from warren.model.services import Run, Service
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.state import maps
from warren.state.cluster import ClusterState

from tests.simulation.leader.cluster import Change, Cluster, Observer

_JobKey = tuple[str, datetime]
"""A job's name and creation time, which distinguish it from a later job of the same name."""


class RunObserver(Observer):
    """Checks `RunInvariants` in a cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._invariants = RunInvariants(cluster.counts)

    def on_change(self, change: Change) -> None:
        self._cluster.check(self._invariants.run_history(change.before, change.after))

    def on_job_status(self, task: Task, status: TaskStatus) -> None:
        job = self._cluster.state.services.get(task.service)
        if job is None or task.id not in self._cluster.state.tasks:
            return
        if status.state is TaskState.COMPLETE:
            self._invariants.completed[(task.service, job.created_at), task.run].add(task.slot)
        self._cluster.check(self._invariants.started_twice(job, task, status))


class RunInvariants:
    """Checks the invariants of job runs from state to state, across leader changes."""

    def __init__(self, counts: Counter[str]) -> None:
        self.counts = counts
        self.completed: defaultdict[tuple[_JobKey, int], set[int]] = defaultdict(set)
        """The slots in which a process really completed its work, by run."""
        self._unfinished: dict[tuple[_JobKey, int, int], str] = {}
        """The task whose process has started and not exited on its own, by run and slot."""
        self._ended: dict[tuple[_JobKey, int], Run] = {}
        self._scheduled: dict[tuple[_JobKey, datetime], int] = {}
        self._of_rollouts: dict[tuple[_JobKey, str], int] = {}

    def run_history(self, before: ClusterState, after: ClusterState) -> Iterator[str]:
        """Yields the violations in the transition from one state to the next."""
        for _, old, new in maps.changes(before.services, after.services):
            if new is None or not new.spec.is_job:
                continue
            yield from self._runs(new)
            if old is not None and old.created_at == new.created_at:
                yield from self._calendar(old, new)

    def started_twice(self, job: Service, task: Task, status: TaskStatus) -> Iterator[str]:
        """Checks that with `on_lost: fail`, a slot restarts only after its process has failed."""
        run = next((run for run in job.runs if run.number == task.run), None)
        if run is None or run.policy.on_lost is not LostAction.FAIL:
            return
        slot = ((job.spec.name, job.created_at), task.run, task.slot)
        if status.state is TaskState.RUNNING:
            if slot in self._unfinished:
                yield f"{task.id} started although {self._unfinished[slot]} may have done the work"
            self._unfinished[slot] = task.id
        elif status.state in (TaskState.RESTARTING, TaskState.FAILED):
            self._unfinished.pop(slot, None)
        elif status.state in (TaskState.STOPPED, TaskState.LOST):
            self.counts["interrupted with on_lost: fail"] += slot in self._unfinished

    def _runs(self, job: Service) -> Iterator[str]:
        known = (job.spec.name, job.created_at)
        for run in job.runs:
            name = f"run {run.number} of {job.spec.name}"
            if run.scheduled_at is not None:
                first = self._scheduled.setdefault((known, run.scheduled_at), run.number)
                if first != run.number:
                    yield f"{name} is for {run.scheduled_at}, and so was run {first}"
            if run.key.startswith("rollout:"):
                first = self._of_rollouts.setdefault((known, run.key), run.number)
                if first != run.number:
                    yield f"{name} is for {run.key}, and so was run {first}"
            ended = self._ended.get((known, run.number))
            if ended is not None and ended != run:
                yield f"{name} had {ended.state.value}, and is {run.state.value}"
            if not run.live and ended is None:
                self._ended[known, run.number] = run
                self.counts[f"runs {run.state.value}"] += 1
                self.counts["runs of rollouts"] += run.key.startswith("rollout:")
                yield from self._result(run, name, self.completed[known, run.number])

    def _result(self, run: Run, name: str, done: set[int]) -> Iterator[str]:
        """Checks that each slot really completed its work, and that failures were bounded. Without
        a leader, each task may reach the failure limit on its own.
        """
        if run.state is RunState.SUCCEEDED and len(done) < run.policy.completions:
            yield f"{name} succeeded with slots {sorted(done)}"
        limit = run.policy.backoff_limit
        most = limit + run.policy.parallelism * (limit + 1)
        if run.failures > most:
            yield f"{name} had {run.failures} failures, not {most}"

    def _calendar(self, old: Service, new: Service) -> Iterator[str]:
        """Checks that each past scheduled time either had a run or was reported as skipped."""
        was, now = old.calendar, new.calendar
        if was is None or now is None or was.since != now.since or was.next_at == now.next_at:
            return
        assert new.spec.job is not None
        schedule = Schedule(line=new.spec.job.schedule)
        first = was.next_at or schedules.next_after(schedule, was.since)
        assert first is not None, "these schedules never end"
        assert now.next_at is not None, "these schedules never end"
        due = _times(schedule, first, now.next_at)
        begun = [run for run in new.runs if run.number > old.last_run and run.scheduled_at]
        left_out = _left_out(was, now)
        self.counts["left out"] += left_out
        if due != len(begun) + left_out:
            name = new.spec.name
            yield f"{name} was due {due} times, had {len(begun)} runs and left out {left_out}"


def _times(schedule: Schedule, first: datetime, end: datetime) -> int:
    count, moment = 0, first
    while moment < end:
        count += 1
        following = schedules.next_after(schedule, moment)
        assert following is not None
        moment = following
    return count


def _left_out(was: Calendar, now: Calendar) -> int:
    return now.skipped.count if now.skipped is not None and now.skipped != was.skipped else 0
