"""Orders the services of one declaration by when their tasks get room.

Each service is planned on the state in which the previous plan ends, so no two plans count on the
same room. The real rollouts of a declaration overlap, so their tasks may get other nodes.
"""

from collections.abc import Sequence

from warren.core.placement import dependencies, scheduler
from warren.state import mounts
from warren.state.cluster import ClusterState
from warren.state.commands import PutService, StartRollout


def planning_order(after: ClusterState, changes: Sequence[PutService | StartRollout]) -> list[str]:
    """Returns the names of the changed services. `after` includes all of the changes.

    Services that scale down come first, and those that wait for others last. New tasks follow the
    scheduler's order, ahead of rollouts.
    """
    ranks = scheduler.service_ranks(after, [change.spec.name for change in changes])

    def turn(change: PutService | StartRollout) -> tuple[bool, bool, bool, tuple[int, int], bool]:
        spec = change.spec
        is_rollout = isinstance(change, StartRollout)
        has_surplus = not spec.is_global and any(
            task.wanted and task.slot > spec.replicas for task in after.tasks_of(spec.name)
        )
        return (
            is_rollout or not has_surplus,
            dependencies.is_waiting(after, after.services[spec.name]),
            is_rollout,
            ranks[spec.name],
            not mounts.bindings(after, spec),
        )

    return [each.spec.name for each in sorted(changes, key=lambda c: (turn(c), c.spec.name))]
