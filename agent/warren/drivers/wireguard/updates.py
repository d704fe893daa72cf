"""Plans common peer changes in a large mesh without reading the device. This module is pure.

A device can report only all of its peers at once, and `peers.py` plans for all of them. That is too
expensive for each node that joins, leaves or rotates its key. If the device matched the previous
config, these changes follow from the difference between two configs. Every other change, and every
conflict, is left to a full plan. Full plans also run periodically, to repair drift.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from warren.drivers.wireguard import peers
from warren.drivers.wireguard.peers import PeerChange, PeerHistory, PeerPlan
from warren.drivers.wireguard.protocols import MeshConfig
from warren.model.assignments import Peer

SMALL_MESH_PEERS = 100
"""The most peers for which every update is a full plan."""
FULL_PLAN_INTERVAL = timedelta(seconds=60)
"""The interval between full plans in a large mesh. It must be well below the session lifetime, so
that a plan sees each endpoint that the device has learned while it still works.
"""
RETRY_INTERVAL = timedelta(seconds=4)
"""The interval between full plans while a peer's endpoints are being tried in turn."""
_CHANGES_MAX = 50
"""The most changed peers in an update. Each new peer is checked against all others."""


def plan(
    before: MeshConfig, after: MeshConfig, history: PeerHistory, now: datetime
) -> PeerPlan | None:
    """Returns the changes for a device that matches `before`, or None if it must be read."""
    if len(after.peers) <= SMALL_MESH_PEERS or replace(before, peers=()) != replace(
        after, peers=()
    ):
        return None
    # Whether a peer that is overdue has switched keys depends on the device's handshakes.
    if any(now - since >= peers.SWITCH_TIMEOUT for since in history.switching.values()):
        return None
    pairs = _differences(before.peers, after.peers)
    if len(pairs) > _CHANGES_MAX or not all(_is_simple(old, new, after) for old, new in pairs):
        return None
    removals = [
        PeerChange(public_key=old.public_key, remove=True) for old, new in pairs if old and not new
    ]
    additions = [change for old, new in pairs if new for change in _additions(old, new, after)]
    return PeerPlan(
        changes=(*removals, *additions),
        errors=(),
        history=replace(history, switching=peers.switching_since(after.peers, history, now)),
    )


def _differences(
    before: Sequence[Peer], after: Sequence[Peer]
) -> list[tuple[Peer | None, Peer | None]]:
    """Returns the old and new version of each changed peer. Unchanged ones are usually shared."""
    if before is after:
        return []
    left = {peer.node_id: peer for peer in before}
    pairs = ((left.pop(peer.node_id, None), peer) for peer in after)
    changed = [(old, new) for old, new in pairs if old is not new and old != new]
    return [*changed, *((old, None) for old in left.values())]


def _is_simple(old: Peer | None, new: Peer | None, config: MeshConfig) -> bool:
    """Returns True if the peer has left, has joined without conflicts, or is rotating its key."""
    if new is None:
        return True
    if peers.problem_of(new):
        return False
    if old is not None and old.public_key == new.public_key:
        return _location(old) == _location(new)
    others = [peer for peer in config.peers if peer is not new]
    if new.seen_endpoint or any(peer.public_key == new.public_key for peer in others):
        return False
    if old is not None:
        return _location(old) == _location(new)
    return not peers.overlaps_any(new, (config, *others))


def _location(peer: Peer) -> tuple[str, ...]:
    endpoints = peer.endpoint, peer.public_endpoint, peer.seen_endpoint
    return *endpoints, peer.address, peer.subnet, *peer.networks


def _additions(old: Peer | None, new: Peer, config: MeshConfig) -> tuple[PeerChange, ...]:
    """Returns the changes that add the peer's key, if it is new.

    As in a full plan, a rotated key is added before it takes over the addresses, and the next full
    plan removes the old key.
    """
    if old is not None and old.public_key == new.public_key:
        return ()
    change = peers.addition(config, new, new.public_key, peers.allowed_ips(new))
    return (change,) if old is None else (replace(change, allowed_ips=(), keepalive_s=0), change)
