"""Computes the changes that take a WireGuard device from its current to its desired peers.

This module is pure; `interface.py` reads the device and applies the changes. Invariants:

- Correct peers are left alone, because touching one can lose its session and learned endpoint.
- The peer list is never replaced as a whole, because one wrong list would isolate this host.
- Removals come first, because an allowed IP belongs to only one peer, and moves silently.
- In a key rotation, the new key is added before it gets addresses, and the old key is removed by
  the following plan. A device drops packets in flight to a peer that is removed or not started.
- A peer that claims another's address or key is skipped and reported. All others are applied.
- A working endpoint is kept, because the peer may have roamed to it (`endpoints.py`).
- Unless the config says otherwise, only the peers that need keepalives get them (`keepalives.py`).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import lru_cache
from ipaddress import IPv4Network
from itertools import pairwise

from warren.drivers.wireguard import endpoints, keepalives
from warren.drivers.wireguard.endpoints import EndpointAttempt
from warren.drivers.wireguard.protocols import MeshConfig, PeerStatus
from warren.model.assignments import Peer
from warren.model.constraints import MESH_KEY
from warren.model.errors import DriverError

SWITCH_TIMEOUT = timedelta(seconds=1)
"""The time for which a rotating peer's next key stays unknown to the device.

Meanwhile, the peer queues its packets until our first handshake, which starts when the cluster
confirms the switch. If the leader is lost at that moment, no confirmation arrives, so after this
timeout the peer is assumed to have switched.
"""
SWITCH_PROBE_TIME = timedelta(seconds=1)
"""The time for which the peer is assumed to have switched, unless a handshake with the next key
confirms it. Without a handshake, its addresses return to the old key, and the next key stays
configured until one arrives.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class DevicePeer:
    """A peer as read from a device."""

    status: PeerStatus
    keepalive_s: int


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceState:
    """The state read from a device. The private key is excluded from its repr."""

    private_key: str = field(repr=False)
    """The key in base64, or an empty string if the device has none yet."""
    listen_port: int
    peers: tuple[DevicePeer, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerChange:
    """A change to one peer. Fields that are None are left unchanged."""

    public_key: str
    remove: bool = False
    update_only: bool = False
    """True if the change should be ignored when the peer no longer exists."""
    endpoint: str | None = None
    allowed_ips: tuple[str, ...] | None = None
    """The allowed IPs, which replace all of the peer's current ones."""
    keepalive_s: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerHistory:
    """The state that carries over from one plan to the next. It is empty in a new process."""

    attempts: Mapping[str, EndpointAttempt] = field(default_factory=dict)
    """The endpoint attempts by public key."""
    switching: Mapping[str, datetime] = field(default_factory=dict)
    """The time since which each rotating peer may use its next key, by that key."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerPlan:
    """The changes to apply, and the peers that had to be skipped."""

    changes: tuple[PeerChange, ...]
    """The changes in the order in which they must be applied."""
    errors: tuple[str, ...]
    """A message for each peer that was skipped, with the reason."""
    history: PeerHistory
    is_searching: bool = False
    """True if a peer with several endpoints does not respond, so the next plan may try another."""


def plan(
    config: MeshConfig, present: tuple[DevicePeer, ...], history: PeerHistory, now: datetime
) -> PeerPlan:
    """Plans the peer changes. Conflicting peers are skipped and reported."""
    by_key = {peer.status.public_key: peer for peer in present}
    peers, errors = acceptable(config, by_key)
    history = PeerHistory(
        attempts=endpoints.observe(history.attempts, [peer.status for peer in present], peers, now),
        switching=switching_since(peers, history, now),
    )
    desired = [each for peer in peers for each in _keys(peer, by_key, history, now)]
    changes = [
        change
        for peer in sorted(desired, key=lambda peer: peer.public_key)
        if (change := _change(config, by_key.get(peer.public_key), peer, history, now)) is not None
    ]
    return PeerPlan(
        changes=_ordered(changes, by_key, {peer.public_key for peer in desired}),
        errors=errors,
        history=history,
        is_searching=any(_is_searching(peer, by_key.get(peer.public_key), now) for peer in peers),
    )


def acceptable(
    config: MeshConfig, present: Mapping[str, DevicePeer]
) -> tuple[tuple[Peer, ...], tuple[str, ...]]:
    """Returns the peers that can coexist, and the reason for rejecting each of the others.

    A device would move an address to the last peer that claims it, and never move it back. The
    current holder therefore wins: this node, then a peer that the device already has, then the
    first peer by name.
    """
    claims: list[tuple[IPv4Network, str]] = [
        (network, "this node") for network in _networks(config.address, config.subnet)
    ]
    desired = sorted(config.peers, key=lambda peer: (not _holds(present, peer), peer.name))
    hosts: list[MeshConfig | Peer] = [config, *desired]
    # Most lists have no conflicts, which comparing sorted neighbors establishes quickly.
    ranges = sorted(each for host in hosts for each in _ranges(host.address, host.subnet))
    is_disjoint = all(last < first for (_, last), (first, _) in pairwise(ranges))
    peers: list[Peer] = []
    keys: dict[str, str] = {}
    errors = []
    for peer in desired:
        networks = () if is_disjoint else _networks(peer.address, peer.subnet)
        problem = _conflict(peer, networks, claims)
        if owner := keys.get(peer.public_key):
            problem = f"nodes {owner} and {peer.name} have the same mesh key"
        problem = problem or problem_of(peer)
        if problem:
            errors.append(problem)
            continue
        keys[peer.public_key] = peer.name
        peers.append(peer)
        claims += [(network, peer.name) for network in networks]
    return tuple(peers), tuple(errors)


def allowed_ips(peer: Peer) -> tuple[str, ...]:
    """Returns the networks that are routed to the peer, in the format that devices report."""
    return _allowed_ips(peer.address, peer.subnet, peer.networks)


def problem_of(peer: Peer) -> str:
    """Returns why a device would reject the peer's keys or endpoints, or an empty string."""
    return _key_problem(peer) or _endpoint_problem(peer)


def overlaps_any(peer: Peer, hosts: Iterable[MeshConfig | Peer]) -> bool:
    """Returns True if the peer's networks overlap those of one of the hosts."""
    own = _ranges(peer.address, peer.subnet)
    return any(
        first <= own_last and own_first <= last
        for host in hosts
        for first, last in _ranges(host.address, host.subnet)
        for own_first, own_last in own
    )


def switching_since(
    peers: Iterable[Peer], history: PeerHistory, now: datetime
) -> dict[str, datetime]:
    """Returns the new value of `PeerHistory.switching`."""
    return {
        peer.next_public_key: history.switching.get(peer.next_public_key, now)
        for peer in peers
        if peer.switching and peer.next_public_key
    }


def addition(config: MeshConfig, peer: Peer, key: str, networks: tuple[str, ...]) -> PeerChange:
    """Returns the change that adds one of the peer's keys to the device.

    A new peer always gets a keepalive, which triggers an immediate handshake. A later plan sets the
    interval that the peer needs.
    """
    return PeerChange(
        public_key=key,
        endpoint=endpoints.announced(peer)[0],
        allowed_ips=networks,
        keepalive_s=(config.keepalive_s or endpoints.FIRST_KEEPALIVE_S) if networks else 0,
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class _DesiredKey:
    """A public key that the device should have, with its allowed IPs."""

    public_key: str
    peer: Peer
    allowed_ips: tuple[str, ...]


def _keys(
    peer: Peer, present: Mapping[str, DevicePeer], history: PeerHistory, now: datetime
) -> tuple[_DesiredKey, ...]:
    """Returns the keys to configure for a peer: normally one, and briefly two during a rotation."""
    networks = allowed_ips(peer)
    current = _DesiredKey(public_key=peer.public_key, peer=peer, allowed_ips=networks)
    since = history.switching.get(peer.next_public_key)
    if not peer.switching or since is None:
        return (current,)
    next_peer = present.get(peer.next_public_key)
    if next_peer is not None and next_peer.status.latest_handshake is not None:
        return (replace(current, public_key=peer.next_public_key),)
    if now - since < SWITCH_TIMEOUT:
        return (current,)
    next_one = replace(current, public_key=peer.next_public_key)
    if now - since < SWITCH_TIMEOUT + SWITCH_PROBE_TIME:
        return (replace(current, allowed_ips=()), next_one)
    return (current, replace(next_one, allowed_ips=()))


def _is_searching(peer: Peer, present: DevicePeer | None, now: datetime) -> bool:
    if not peer.seen_endpoint:
        return False
    return present is None or endpoints.has_failed(present.status, now)


def _needs_keepalives(
    config: MeshConfig, peer: Peer, present: DevicePeer, attempt: EndpointAttempt, now: datetime
) -> bool:
    if config.keepalive_to_all or keepalives.crosses_nat(config, peer, attempt):
        return True
    return keepalives.is_unanswered(
        present.status, attempt, now, is_kept_alive=present.keepalive_s > 0
    )


def _change(
    config: MeshConfig,
    present: DevicePeer | None,
    desired: _DesiredKey,
    history: PeerHistory,
    now: datetime,
) -> PeerChange | None:
    if present is None:
        return addition(config, desired.peer, desired.public_key, desired.allowed_ips)
    endpoint, keepalive_s = None, 0
    if desired.allowed_ips:
        attempt = history.attempts[desired.public_key]
        if _needs_keepalives(config, desired.peer, present, attempt, now):
            keepalive_s = config.keepalive_s
        endpoint = endpoints.choose(desired.peer, present.status, attempt, now, keepalive_s)
    has_networks = present.status.allowed_ips == desired.allowed_ips
    if endpoint is None and has_networks and present.keepalive_s == keepalive_s:
        return None
    return PeerChange(
        public_key=desired.public_key,
        update_only=True,
        endpoint=endpoint,
        allowed_ips=None if has_networks else desired.allowed_ips,
        keepalive_s=keepalive_s if present.keepalive_s != keepalive_s else None,
    )


def _ordered(
    changes: Iterable[PeerChange], present: Mapping[str, DevicePeer], desired: set[str]
) -> tuple[PeerChange, ...]:
    """Orders the changes: removals, successor keys, updates, and then new peers."""
    gone = sorted(present.keys() - desired)
    # A key that loses all its addresses comes last, because the node's other key takes them over.
    changes = sorted(changes, key=lambda change: (change.allowed_ips == (), not change.update_only))
    held = {frozenset(peer.status.allowed_ips) for peer in present.values()} - {frozenset()}
    successors = [
        change
        for change in changes
        if not change.update_only and frozenset(change.allowed_ips or ()) in held
    ]
    taken = {frozenset(change.allowed_ips or ()) for change in changes} - {frozenset()}
    return (
        *(
            PeerChange(public_key=key, remove=True)
            for key in gone
            if frozenset(present[key].status.allowed_ips) not in taken
        ),
        *(replace(change, allowed_ips=(), keepalive_s=0) for change in successors),
        *changes,
    )


def _holds(present: Mapping[str, DevicePeer], peer: Peer) -> bool:
    known = present.get(peer.public_key)
    return known is not None and bool(known.status.allowed_ips)


def _conflict(
    peer: Peer, networks: Iterable[IPv4Network], claims: Iterable[tuple[IPv4Network, str]]
) -> str:
    for claimed, owner in claims:
        for network in networks:
            if network.overlaps(claimed):
                return (
                    f"node {peer.name} claims {network} in the mesh, which is already assigned to "
                    f"{owner}"
                )
    return ""


def _key_problem(peer: Peer) -> str:
    """Validates the keys. Older managers stored any text, and one bad key fails a device update."""
    for key in filter(None, (peer.public_key, peer.next_public_key)):
        if reason := MESH_KEY.check(key):
            return f"node {peer.name} has an invalid mesh key: {reason}"
    return ""


def _endpoint_problem(peer: Peer) -> str:
    try:
        endpoints.announced(peer)
    except DriverError as error:
        return str(error)
    return ""


@lru_cache(maxsize=endpoints.CACHED_PEERS)
def _allowed_ips(address: str, subnet: str, more: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(sorted({*map(str, _networks(address, subnet)), *more}))


@lru_cache(maxsize=endpoints.CACHED_PEERS)
def _ranges(address: str, subnet: str) -> tuple[tuple[int, int], ...]:
    """Returns the first and last address of each of a host's networks, as integers."""
    networks = _networks(address, subnet)
    return tuple((int(each.network_address), int(each.broadcast_address)) for each in networks)


def _networks(address: str, subnet: str) -> tuple[IPv4Network, ...]:
    one = IPv4Network(f"{address}/32")
    return (one, IPv4Network(subnet)) if subnet else (one,)
