"""Computes the mesh's peers and MTU on the leader, and coordinates key rotation.

`assignment.py` calls it to build assignments, and `reconcile.py` to advance a key rotation. A
rotation has these invariants:

  - a node switches only when every ready node knows its next key, so no peer rejects it;
  - no node switches while another node generates a key, because that node would react late;
  - nodes switch one at a time with a pause in between, so a failure affects only one node.

All progress is stored in the state, so a new leader continues the rotation.
"""

import heapq
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta

from warren.core.base.decisions import Decision
from warren.model.assignments import Peer
from warren.model.clusters import ClusterSpec
from warren.model.conditions import ConditionState, Subsystem, subsystems_in
from warren.model.nodes import Node, NodeState
from warren.state.cluster import ClusterState
from warren.state.commands import AllowKeySwitch

KEY_SWITCH_INTERVAL = timedelta(seconds=2)
"""The pause between two key switches. A node that has switched waits for the first packet from each
peer under the new key. If a peer switched before sending it, both would wait, and packets would be
lost.
"""
MTU_MIN, MTU_MAX = 1280, 1420
"""The minimum MTU that IPv6 requires, and the MTU of a tunnel over Ethernet."""


def mtu(spec: ClusterSpec, nodes: Iterable[Node]) -> int:
    """Returns the MTU of the mesh, or 0 if it is not configured and no node has reported one.

    The smallest MTU applies, even if its node is down. Oversized packets would be dropped silently,
    and only between some nodes.
    """
    if spec.mesh_mtu:
        return spec.mesh_mtu
    known = [node.description.mtu for node in nodes if node.description.mtu]
    return max(MTU_MIN, min(MTU_MAX, *known)) if known else 0


def peer(node: Node, networks: tuple[str, ...] = ()) -> Peer:
    """Returns the node as a mesh peer of the other nodes. `networks` are its links' blocks."""
    mesh = node.mesh
    host, _, port = mesh.endpoint.rpartition(":")
    seen, public = mesh.seen_address, node.description.public_address
    return Peer(
        node_id=node.id,
        name=node.spec.name,
        public_key=mesh.public_key,
        endpoint=mesh.endpoint,
        address=mesh.address,
        subnet=mesh.subnet,
        next_public_key=mesh.next_public_key,
        switching=mesh.switching,
        seen_endpoint=f"{seen}:{port}" if seen and seen != host else "",
        networks=networks,
        public_endpoint=f"{public}:{port}" if public else "",
    )


def decide(state: ClusterState, now: datetime, applied: Mapping[str, int]) -> Decision:
    """Allows the next node to switch to its new key, if that is safe.

    `applied` is the log index that each node has applied, by node ID.
    """
    if not state.offers_mesh_key():
        return Decision()
    nodes = sorted(state.nodes.values(), key=lambda node: node.spec.name)
    if any(node.mesh.switching and node.status.state is not NodeState.DOWN for node in nodes):
        return Decision()
    if any(map(_is_generating_key, nodes)):
        return Decision()
    offered = frozenset(n.mesh.offered_index for n in nodes if n.mesh.next_public_key)
    switched = [node.mesh.key_since for node in nodes if node.mesh.key_since is not None]
    next_switch_at = max(switched) + KEY_SWITCH_INTERVAL if switched else now
    # A node does not wait for itself, so the two nodes that are furthest behind decide for all.
    ready = (node for node in nodes if node.status.state is NodeState.READY)
    slowest = heapq.nsmallest(2, ready, key=lambda node: applied.get(node.id, 0))
    for node in nodes:
        if _may_switch(node, slowest, applied):
            if now < next_switch_at:
                return Decision(wake_at=next_switch_at)
            command = AllowKeySwitch(node_id=node.id, public_key=node.mesh.next_public_key)
            return Decision(commands=(command,))
    return Decision(awaits=offered)


def needs_rotation(node: Node, older_than: timedelta, now: datetime) -> bool:
    """Returns whether a rotation requested at `now` includes the node, or it is already
    rotating.
    """
    since = node.mesh.key_since or node.joined_at
    return node.mesh.rotating or now - since >= older_than


def _is_generating_key(node: Node) -> bool:
    """Returns whether the node will offer a key soon. A node that cannot must not block the
    others.
    """
    if not node.mesh.rotating or node.mesh.next_public_key:
        return False
    failing = subsystems_in(ConditionState.FAILING, node.conditions)
    return node.status.state is NodeState.READY and Subsystem.MESH not in failing


def _may_switch(node: Node, ready: Iterable[Node], applied: Mapping[str, int]) -> bool:
    """Returns whether all other ready nodes know the node's next key.

    A node that is down gets the key with its first assignment after it returns.
    """
    mesh = node.mesh
    if not mesh.next_public_key or mesh.switching or node.status.state is not NodeState.READY:
        return False
    return all(
        applied.get(other.id, 0) >= mesh.offered_index for other in ready if other.id != node.id
    )
