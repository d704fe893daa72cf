"""Checks whether a node may be promoted, demoted or removed. The API calls this before it acts.

The invariant is that managers change one at a time, and that a quorum of voters is reachable after
each change. An even number of managers is allowed because it is an intermediate step. With etcd,
one voter is a quorum. The engines enforce the same rules, but these checks run before anything
changes and give clearer errors.
"""

from dataclasses import dataclass

from warren.model.errors import FailedPrecondition
from warren.model.nodes import Node, NodeRole, NodeSpec, NodeState
from warren.state.cluster import ClusterState


@dataclass(frozen=True, slots=True, kw_only=True)
class ManagerSet:
    """The node IDs of the voting managers, as the leader sees them."""

    voters: frozenset[str]
    reachable: frozenset[str]
    """The voters that are in contact with the leader, including the leader itself."""
    needs_majority: bool = True
    """False if one voter can commit entries alone."""

    def quorum_of(self, voters: int) -> int:
        """Returns how many out of a number of voters must be reachable."""
        return voters // 2 + 1 if self.needs_majority else 1


def check_roles(state: ClusterState, node: Node, after: NodeSpec, manager_set: ManagerSet) -> None:
    """Raises FailedPrecondition if the node cannot change to the roles in `after` now."""
    before, name = node.spec.roles, node.spec.name
    if NodeRole.MANAGER in after.roles and NodeRole.MANAGER not in before:
        _check_promotion(state, node, manager_set)
    if NodeRole.MANAGER in before and NodeRole.MANAGER not in after.roles:
        check_quorum_without(state, node, manager_set, action="demoting")
    if NodeRole.WORKER in before and NodeRole.WORKER not in after.roles:
        live = [t for t in state.tasks_on(node.id) if not t.status.state.terminal]
        if live:
            count = "1 task" if len(live) == 1 else f"{len(live)} tasks"
            raise FailedPrecondition(
                f"{name} still has {count}: drain it before removing its worker role"
            )


def check_removal(state: ClusterState, node: Node, manager_set: ManagerSet, *, force: bool) -> None:
    """Raises FailedPrecondition if the node cannot be removed now. `force` never risks the
    quorum.
    """
    if NodeRole.MANAGER in node.spec.roles:
        check_quorum_without(state, node, manager_set, action="removing")
    if node.status.state is NodeState.READY and not force:
        name = node.spec.name
        raise FailedPrecondition(f"{name} is ready: stop its daemons first, or use force")


def check_quorum_without(
    state: ClusterState, node: Node, manager_set: ManagerSet, *, action: str
) -> None:
    """Raises FailedPrecondition unless the managers keep their quorum without the node."""
    name = node.spec.name
    if len(state.managers()) == 1:
        raise FailedPrecondition(f"{name} is the only manager")
    if node.id not in manager_set.voters:
        return
    _check_no_pending_promotion(state, node, manager_set)
    remaining = manager_set.voters - {node.id}
    reachable = remaining & manager_set.reachable
    needed = manager_set.quorum_of(len(remaining))
    if len(reachable) < needed:
        raise FailedPrecondition(
            f"{action} {name} would leave {len(reachable)} of {len(remaining)} managers "
            f"reachable, but a quorum requires {needed}"
        )


def _check_promotion(state: ClusterState, node: Node, manager_set: ManagerSet) -> None:
    if node.status.state is not NodeState.READY:
        why = f"{node.spec.name} is {node.status.state.value}"
        raise FailedPrecondition(f"{why}: only a ready node can be promoted to manager")
    _check_no_pending_promotion(state, node, manager_set)


def _check_no_pending_promotion(state: ClusterState, node: Node, manager_set: ManagerSet) -> None:
    for manager in state.managers():
        if manager.id != node.id and manager.id not in manager_set.voters:
            raise FailedPrecondition(
                f"{manager.spec.name} is still being promoted (is its manager daemon running?): "
                "only one manager can change at a time"
            )
