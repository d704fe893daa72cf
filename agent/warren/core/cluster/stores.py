"""Makes the decisions about storage engines: moves, isolated leaders and warnings about etcd."""

from collections.abc import Iterator, Mapping

from warren.core.cluster.managers import ManagerSet
from warren.model.errors import FailedPrecondition
from warren.model.nodes import NodeState
from warren.model.stores import EtcdView
from warren.model.units import format_bytes_short
from warren.state.cluster import ClusterState

QUOTA_WARNING_PERCENT = 70


def check_managers(state: ClusterState, manager_set: ManagerSet) -> None:
    """Raises FailedPrecondition unless every manager is a reachable voter."""
    present = manager_set.voters & manager_set.reachable
    if absent := sorted(node.spec.name for node in state.managers() if node.id not in present):
        raise FailedPrecondition(
            f"a move needs every manager, but the leader has no contact with {', '.join(absent)}: "
            "start or remove the missing managers"
        )


def common_target(targets: Mapping[str, tuple[int, str]]) -> tuple[int, str]:
    """Returns the etcd cluster ID and prefix that all managers report, given by manager name."""
    (first, expected), *others = sorted(targets.items())
    for name, found in others:
        if found != expected:
            what = "etcd clusters" if found[0] != expected[0] else "etcd prefixes"
            raise FailedPrecondition(
                f"{first} and {name} are configured for different {what}: run etcd.yml"
            )
    return expected


def may_be_isolated(
    state: ClusterState, manager_set: ManagerSet, leader_id: str, silence_seconds: float
) -> bool:
    """Returns whether another manager may be better connected than the leader.

    `silence_seconds` is the time since any other node has sent a heartbeat. With only one other
    node, both sides of a partition are equal, and would pass leadership back and forth.
    """
    if state.cluster is None or not manager_set.reachable - {leader_id}:
        return False
    if silence_seconds < state.cluster.spec.node_down_after.total_seconds() / 2:
        return False
    others = (node for node in state.nodes.values() if node.id != leader_id)
    return sum(node.status.state is NodeState.READY for node in others) > 1


def warnings(etcd: EtcdView) -> Iterator[str]:
    """Yields the problems of an etcd cluster that need an operator."""
    if etcd.quota_bytes and 100 * etcd.size_bytes >= QUOTA_WARNING_PERCENT * etcd.quota_bytes:
        yield (
            f"etcd uses {100 * etcd.size_bytes // etcd.quota_bytes}% of its quota of "
            f"{format_bytes_short(etcd.quota_bytes)}: compact and defragment it"
        )
    for alarm in etcd.alarms:
        yield f"etcd has raised the alarm {alarm}"
    for each in etcd.endpoints:
        if each.error:
            yield f"cannot use etcd at {each.endpoint}: {each.error}"
