"""Takes tasks off the volumes that are held or missing, and ends the holds of interrupted runs.

A stopped task is replaced as usual, and its replacement stays pending until the volume is
available. No service changes, so there is nothing to undo and nothing that an apply could undo.

A held volume loses all of its tasks, but that of a job ends by itself. A missing volume loses only
the tasks that wait for it on its node, because they would prevent its release or restore.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.base.decisions import Decision, earliest
from warren.core.traffic import drain
from warren.model.jobs import LostAction
from warren.model.tasks import Task, TaskState
from warren.model.volumes import DataState, Volume, VolumeReport
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.commands import Command, HoldVolume, ResumeVolume

RENEWAL = timedelta(minutes=5)
"""The time for which a hold is extended while a node copies its volume."""
_RENEW_BEFORE = timedelta(minutes=3)


def decide(state: ClusterState, now: datetime) -> Decision:
    """Stops the tasks that must leave their volumes."""
    tasks = {task.id: task for volume in _unavailable(state) for task in _leaving(state, volume)}
    stops = (drain.stop(state.services[t.service], t, now) for _, t in sorted(tasks.items()))
    return Decision(commands=tuple(command for each in stops for command in each))


def expire(
    state: ClusterState,
    reports: Mapping[str, VolumeReport],
    unreported: Collection[str],
    now: datetime,
) -> Decision:
    """Renews or ends the holds that have a deadline.

    `unreported` has the IDs of the ready nodes that may be copying a volume without saying so.
    """
    commands: list[Command] = []
    wake_ups = []
    copied = {name for each in reports.values() for name in each.transferring}
    groups = {v.hold.group for v in _unavailable(state) if v.hold and v.spec.name in copied} - {""}
    for volume in _unavailable(state):
        name, hold = volume.spec.name, volume.hold
        if hold is None or hold.until is None:
            continue
        is_copied = name in copied or hold.group in groups
        due = hold.until - _RENEW_BEFORE if is_copied else hold.until
        if due > now:
            wake_ups.append(due)
        elif is_copied:
            renewed = replace(hold, until=now + RENEWAL)
            commands.append(HoldVolume(name=name, hold=renewed, renews=True))
        elif volume.node_id not in unreported:
            commands.append(ResumeVolume(name=name, expired=hold))
    return Decision(commands=tuple(commands), wake_at=earliest(wake_ups))


@dataclass(frozen=True, slots=True)
class _Index:
    """The volumes that are held or missing. It is cached, because there are usually none."""

    volumes: Mapping[str, Volume] | None = None
    unavailable: Sequence[Volume] = ()


def _unavailable(state: ClusterState) -> Sequence[Volume]:
    known = state.cache.newest(_Index)
    if known.volumes is not state.volumes:
        found = [v for v in state.volumes.values() if v.hold or v.data is DataState.MISSING]
        known = state.cache.keep(_Index(state.volumes, found))
    return known.unavailable


def _leaving(state: ClusterState, volume: Volume) -> Iterator[Task]:
    tasks = state.tasks_on(volume.node_id) if volume.is_local else state.tasks.values()
    for task in tasks:
        sources = (mount.source for mount in mounts.volume_mounts(task.template))
        if not task.wanted or not task.node_id or volume.spec.name not in sources:
            continue
        waits = volume.data is DataState.MISSING and task.status.state is not TaskState.RUNNING
        if task.run:
            runs = (r for r in state.services[task.service].live_runs if r.number == task.run)
            if waits and all(run.policy.on_lost is LostAction.RETRY for run in runs):
                yield task
        elif waits or volume.hold is not None:
            yield task
