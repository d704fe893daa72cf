"""Finds the volumes that no task can use, and the moves that are in progress or have failed."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.plans import volumes
from warren.core.problems.problem import RECENT, Kind, Problem, Severity, Subject
from warren.model.volume_moves import MovePhase, VolumeMove
from warren.state import leases
from warren.state.cluster import ClusterState


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of all volumes."""
    if not state.volumes:  # The views cost time for each node, even without volumes.
        return
    maintained = leases.in_maintenance(state, now)
    for view in volumes.views(state, {}):
        volume = view.volume
        subject = Subject(Kind.VOLUME, volume.spec.name)
        if volume.move is not None:
            yield from _move(subject, volume.move, now)
        if volume.hold is not None and not view.data_missing:
            yield subject.unfinished(view.trouble, volume.hold.since, now)
        elif view.trouble and not (volume.move is not None and volume.move.blocks_tasks):
            severity = Severity.CRITICAL if view.services or view.data_missing else Severity.WARNING
            is_expected = volume.node_id in maintained and not view.data_missing
            yield subject.problem(severity, view.trouble).expected_if(is_expected)


def _move(subject: Subject, move: VolumeMove, now: datetime) -> Iterator[Problem]:
    if move.phase is MovePhase.COPYING:  # A large volume takes long, while its tasks run.
        yield subject.info(move.summary, move.started_at)
    elif move.live:
        yield subject.unfinished(move.summary, move.stopped_at or move.started_at, now)
    elif move.phase is MovePhase.FAILED and now - (move.ended_at or move.started_at) < RECENT:
        yield subject.warning(move.summary, move.ended_at)
