"""Decides which nodes hold a pushed image, and when an image without a name is removed.

`manager/leader/image_keeper.py` performs the steps. A copy is released only after a committed entry
has made it a leftover. A holder that is down or drained keeps its copy, so an image can have more
copies than it needs, and maintaining one node after another does not move it around.
"""

import hashlib
from collections import Counter
from collections.abc import Collection, Container, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.model.conditions import ConditionState, Subsystem, subsystems_in
from warren.model.features import Feature
from warren.model.nodes import Availability, Node, NodeRole, NodeState
from warren.model.outage_plans import domain_of
from warren.model.pushed_images import COPIES, ImageSource, PushedImage
from warren.state import images
from warren.state.cluster import ClusterState
from warren.state.commands import RemoveImage, SetImageCopies

DOWN_GRACE = timedelta(minutes=5)
"""The time for which a holder that is down still counts, so that a reboot copies nothing."""
UNUSED_GRACE = timedelta(hours=1)
"""The time for which an image remains once it has no name and nothing needs it."""
_FAILURES_MAX = 5
"""The number of recent failures at which copying pauses, since the source is the likely cause."""
_REQUIRED_SUBSYSTEMS = frozenset({Subsystem.RUNTIME, Subsystem.DISK, Subsystem.MESH})


@dataclass(frozen=True, slots=True, kw_only=True)
class CopyReports:
    """What the leader has learned from the nodes about one image. All values are node IDs."""

    connected: Container[str]
    absent: Collection[str] = ()
    """The holders that did not list the image."""
    found: Collection[str] = ()
    """The other nodes that listed the image, for example after a restore."""
    failed: Collection[str] = ()
    """The nodes on which a step has failed recently."""


@dataclass(frozen=True, slots=True)
class Copy:
    """Copies the image to a node, and records the node as a holder."""

    node_id: str


@dataclass(frozen=True, slots=True)
class Repair:
    """Lets a holder fetch what it has lost. If that fails, it is no longer a holder."""

    node_id: str


@dataclass(frozen=True, slots=True)
class Release:
    """Releases a leftover."""

    node_id: str


CopyStep = SetImageCopies | Copy | Repair | Release


def next_step(
    state: ClusterState, image: PushedImage, reports: CopyReports, now: datetime
) -> CopyStep | None:
    """Returns what the image needs next, or None if nothing can be done for it now."""
    recorded = (*image.holders, *image.leftovers)
    gone = tuple(each for each in recorded if each not in state.nodes)
    found = () if image.removing else reports.found
    added = tuple(sorted(each for each in found if each in state.nodes and each not in recorded))
    if gone or added:
        return SetImageCopies(digest=image.digest, added=added, dropped=gone, released=gone)
    for node_id in image.holders:
        if node_id in reports.absent and node_id in reports.connected:
            return Repair(node_id)
    has_source = any(each in reports.connected for each in image.holders)
    for node_id in image.leftovers:
        if node_id in reports.connected and node_id not in reports.failed:
            # The node may have been dropped for a passing error, and have the only copy.
            return Release(node_id) if image.removing or has_source else Copy(node_id)
    lasting = lasting_holders(state, image, now)
    shared = _shared_domain(state, lasting)
    has_enough = len(lasting) >= COPIES and not shared
    if has_enough or not has_source or len(reports.failed) >= _FAILURES_MAX:
        return None
    found_nodes = candidates(state, image.digest, excluded=(*recorded, *reports.failed))
    for node in sorted(found_nodes, key=lambda each: each.id in shared):
        if node.id in reports.connected and (len(lasting) < COPIES or node.id not in shared):
            return Copy(node.id)
    return None


def _shared_domain(state: ClusterState, nodes: Collection[Node]) -> Container[str]:
    """Returns the IDs of the nodes of the one outage in `survive_loss_of` that takes all of these.

    The result is empty if there is no such outage, or no node outside it could hold a copy.
    """
    kind = state.cluster.spec.survive_loss_of if state.cluster is not None else ""
    domains = {domain_of(node, kind) for node in nodes} if kind else set()
    if len(domains) != 1:
        return ()
    inside = {node.id for node in state.nodes.values() if domain_of(node, kind) in domains}
    others = (node for node in state.nodes.values() if node.id not in inside)
    return inside if any(map(can_hold, others)) else ()


def lasting_holders(state: ClusterState, image: PushedImage, now: datetime) -> tuple[Node, ...]:
    """Returns the holders that count: those that are neither drained nor down for long."""
    return tuple(
        node
        for node in holders(state, image)
        if node.spec.availability is not Availability.DRAIN
        and (node.status.state is NodeState.READY or now - node.status.since < DOWN_GRACE)
    )


def holders(state: ClusterState, image: PushedImage) -> Iterator[Node]:
    """Yields the holders that are still members of the cluster."""
    return (state.nodes[each] for each in image.holders if each in state.nodes)


def live_holders(state: ClusterState, image: PushedImage) -> tuple[Node, ...]:
    """Returns the holders that are ready, sorted by name."""
    ready = (node for node in holders(state, image) if node.status.state is NodeState.READY)
    return tuple(sorted(ready, key=lambda node: node.spec.name))


def source(state: ClusterState, digest: str) -> ImageSource:
    """Returns where a node gets the image. It lists no holder if the image is unknown.

    Holders that are down are listed too, so that a node's failure changes no assignment.
    """
    image = state.images.get(digest)
    if image is None:
        return ImageSource(digest=digest)
    addresses = tuple(node.mesh.address for node in holders(state, image))
    return ImageSource(digest=digest, size=image.size, holders=addresses)


def stores_images(node: Node) -> bool:
    """Returns whether the node's agent knows pushed images."""
    return Feature.PUSHED_IMAGES.value in node.description.features


def can_hold(node: Node) -> bool:
    """Returns whether the node can take a new copy now."""
    return (
        node.status.state is NodeState.READY
        and node.status.silent_since is None
        and node.spec.availability is not Availability.DRAIN
        and stores_images(node)
        and _REQUIRED_SUBSYSTEMS.isdisjoint(subsystems_in(ConditionState.FAILING, node.conditions))
    )


def candidates(state: ClusterState, digest: str, excluded: Container[str] = ()) -> list[Node]:
    """Returns the nodes that can take a copy, best first.

    Nodes that run tasks come first, because they may need the layers anyway. Among those, the ones
    that hold the fewest bytes do. The digest breaks ties, so that concurrent copies spread out.
    """
    usable = [node for node in state.nodes.values() if node.id not in excluded and can_hold(node)]
    held = held_bytes(state)

    def rank(node: Node) -> tuple[bool, int, bytes]:
        tie = hashlib.sha256(f"{digest} {node.id}".encode()).digest()
        return NodeRole.WORKER not in node.spec.roles, held[node.id], tie

    return sorted(usable, key=rank)


def held_bytes(state: ClusterState) -> Counter[str]:
    """Returns the total size of each node's copies, by node ID. Shared layers count each time."""
    held = Counter[str]()
    for image in state.images.values():
        for node_id in image.holders:
            held[node_id] += image.size
    return held


def unused_since(
    state: ClusterState, known: Mapping[str, datetime], now: datetime
) -> Mapping[str, datetime]:
    """Returns since when each image has had no name and no user, given the previous result."""
    unnamed = [each for each in state.images.values() if not each.names and not each.removing]
    users = images.needs(state) if unnamed else {}
    return {
        each.digest: max(known.get(each.digest, now), min(each.pushed_at, now))
        for each in unnamed
        if each.digest not in users
    }


def expired(unused: Mapping[str, datetime], now: datetime) -> tuple[RemoveImage, ...]:
    """Returns the commands that remove the images whose grace period has ended."""
    digests = (digest for digest, since in unused.items() if now - since >= UNUSED_GRACE)
    return tuple(RemoveImage(digest=digest) for digest in sorted(digests))
