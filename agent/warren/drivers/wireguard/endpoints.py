"""Chooses which of a peer's endpoints to send to.

There are up to four candidates: the endpoint that the peer advertises, its public one, the one that
the managers observe, and the one that the device learns from incoming packets. A working endpoint
is never changed. An endpoint is replaced by the next candidate if it has no first handshake within
15 s, or no new handshake within 275 s (a session lasts 180 s, the device tries to renew it for
90 s, and the next attempt is overdue after another 5 s).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import lru_cache
from ipaddress import ip_address

from warren.drivers.wireguard.protocols import PeerStatus
from warren.model.assignments import Peer
from warren.model.errors import DriverError

FIRST_KEEPALIVE_S = 25
"""The initial and default keepalive interval. Common NAT timeouts are as short as 30 s."""
CACHED_PEERS = 16_384
"""The size of the caches of parsed addresses. Parsing would otherwise dominate each plan."""
SESSION_LIFETIME = timedelta(seconds=180)
_DEAD_AFTER = timedelta(seconds=275)
_FIRST_HANDSHAKE_TIMEOUT = timedelta(seconds=15)


@dataclass(frozen=True, slots=True, kw_only=True)
class EndpointAttempt:
    """The state of the attempt to reach a peer at its current endpoint."""

    endpoint: str
    """The endpoint that the device is using."""
    since: datetime
    learned: str = ""
    """The last working endpoint that was not announced, but learned by the device."""
    sent_bytes: int = 0
    """The device's counter for the peer, which includes handshake attempts."""
    is_sending: bool = False
    """True if the counter has grown since the previous observation."""


def announced(peer: Peer) -> tuple[str, ...]:
    """Returns the peer's announced endpoints, in the format that devices report."""
    return _announced(peer.name, peer.endpoint, peer.public_endpoint, peer.seen_endpoint)


def observe(
    attempts: Mapping[str, EndpointAttempt],
    present: Iterable[PeerStatus],
    peers: Iterable[Peer],
    now: datetime,
) -> dict[str, EndpointAttempt]:
    """Returns the attempts by public key, updated with the device's current state."""
    known = {peer.public_key: announced(peer) for peer in peers}
    return {
        status.public_key: _observed(
            attempts.get(status.public_key), status, known.get(status.public_key, ()), now
        )
        for status in present
    }


def has_failed(status: PeerStatus, now: datetime) -> bool:
    """Returns True if the peer's handshake is overdue, provided that it gets keepalives."""
    return status.latest_handshake is None or now - status.latest_handshake > _DEAD_AFTER


def choose(
    peer: Peer, status: PeerStatus, attempt: EndpointAttempt, now: datetime, keepalive_s: int
) -> str | None:
    """Returns the endpoint to switch to, or None to keep the current one."""
    candidates = announced(peer)
    handshake = status.latest_handshake
    age = None if handshake is None else now - handshake
    if status.endpoint not in (*candidates, attempt.learned):
        return None if age is not None and age < SESSION_LIFETIME else candidates[0]
    if not keepalive_s:
        return None  # Without keepalives, a missing handshake proves nothing.
    if attempt.learned and attempt.learned not in candidates:
        candidates = (*candidates, attempt.learned)
    is_new = now - attempt.since < _FIRST_HANDSHAKE_TIMEOUT
    if not has_failed(status, now) or is_new or len(candidates) == 1:
        return None
    return candidates[(candidates.index(status.endpoint) + 1) % len(candidates)]


def split(endpoint: str, name: str) -> tuple[str, int]:
    """Parses an IP address and port. WireGuard does not resolve host names."""
    host, _, port = endpoint.rpartition(":")
    try:
        return str(ip_address(host.strip("[]"))), int(port)
    except ValueError:
        raise DriverError(f"node {name}: {endpoint!r} is not an IP address and a port") from None


def join(host: str, port: int) -> str:
    """Formats an endpoint, such as `10.77.0.11:51820` or `[fd00::1]:51820`."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


@lru_cache(maxsize=CACHED_PEERS)
def _announced(name: str, endpoint: str, *others: str) -> tuple[str, ...]:
    texts = (endpoint, *filter(None, others))
    return tuple(dict.fromkeys(join(*split(text, name)) for text in texts))


def _observed(
    attempt: EndpointAttempt | None, status: PeerStatus, known: tuple[str, ...], now: datetime
) -> EndpointAttempt:
    learned = attempt.learned if attempt is not None else ""
    handshake = status.latest_handshake
    is_live = handshake is not None and now - handshake < SESSION_LIFETIME
    if is_live and status.endpoint not in known:
        learned = status.endpoint
    is_new = attempt is None or attempt.endpoint != status.endpoint
    since = now if is_new or attempt is None else attempt.since
    return EndpointAttempt(
        endpoint=status.endpoint,
        since=since,
        learned=learned,
        sent_bytes=status.sent_bytes,
        is_sending=attempt is not None and status.sent_bytes > attempt.sent_bytes,
    )
