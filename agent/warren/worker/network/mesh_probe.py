"""Probes the mesh links to other nodes for reachability, latency and path MTU.

The leader requests a probe through the session. The number of concurrent peers and of packets per
peer is bounded. The path MTU is searched for only if a full-size packet is dropped, which is rare.
"""

import asyncio
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta

from warren.drivers.wireguard.pings import Pinger
from warren.drivers.wireguard.protocols import Mesh, PeerStatus
from warren.model.assignments import Peer
from warren.model.views import MeshLink

MAX_CONCURRENT_PEERS = 64
PING_COUNT = 3
TIMEOUT = timedelta(milliseconds=800)
_SMALL_PACKET_BYTES = 64
STEP = 8
"""The precision of the path MTU search, in bytes."""

Ping = Callable[[str], Pinger]


async def measure(
    mesh: Mesh,
    peers: tuple[Peer, ...],
    *,
    source: str,
    mtu: int,
    now: datetime,
    pinger: Ping = Pinger,
) -> tuple[MeshLink, ...]:
    """Returns the links from the node named `source` to each peer, sorted by name.

    Raises DriverError if probing is not possible at all.
    """
    known = {status.public_key: status for status in await mesh.peers()}
    slots = asyncio.Semaphore(MAX_CONCURRENT_PEERS)
    link_mtu = mtu or await mesh.mtu()

    async def one(peer: Peer) -> MeshLink:
        async with slots:
            latency, largest = await _ping(pinger, peer.address, link_mtu)
        status = _status_of(peer, known)
        handshake = status.latest_handshake if status is not None else None
        return MeshLink(
            source=source,
            target=peer.name,
            reachable=latency is not None,
            latency=latency or timedelta(),
            mtu=largest,
            handshake_age=None if handshake is None else max(timedelta(), now - handshake),
            endpoint=status.endpoint if status is not None else "",
            received_bytes=status.received_bytes if status is not None else 0,
            sent_bytes=status.sent_bytes if status is not None else 0,
        )

    ordered = sorted(peers, key=lambda peer: peer.name)
    return tuple(await asyncio.gather(*(one(peer) for peer in ordered)))


async def _ping(pinger: Ping, address: str, mtu: int) -> tuple[timedelta | None, int]:
    """Returns the lowest round-trip time of several pings, and the path MTU."""
    with pinger(address) as target:
        times = []
        for _ in range(PING_COUNT):
            if (taken := await target.ping(_SMALL_PACKET_BYTES, TIMEOUT)) is not None:
                times.append(taken)
            elif not times and _ > 0:
                break  # Two pings without a reply mean that the peer is unreachable.
        if not times:
            return None, 0
        timeout = max(TIMEOUT / 4, 4 * max(times))
        return min(times), await _path_mtu(target, mtu, timeout)


async def _path_mtu(target: Pinger, mtu: int, timeout: timedelta) -> int:
    async def passes(size: int) -> bool:
        for _ in range(2):
            if await target.ping(size, timeout) is not None:
                return True
        return False

    if await passes(mtu):
        return mtu
    low, high = _SMALL_PACKET_BYTES, mtu
    while high - low > STEP:
        middle = (low + high) // 2
        if await passes(middle):
            low = middle
        else:
            high = middle
    return low


def _status_of(peer: Peer, known: Mapping[str, PeerStatus]) -> PeerStatus | None:
    """Returns the peer's status. During a key rotation, the key that has allowed IPs is in use."""
    candidates = (known.get(key) for key in (peer.public_key, peer.next_public_key) if key)
    found = [status for status in candidates if status is not None]
    return next((status for status in found if status.allowed_ips), found[0] if found else None)
