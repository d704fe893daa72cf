"""Decides which peers get keepalives. This module is pure.

Keepalives to all peers make a node of a 1,000-node cluster send 40 packets a second and renew every
session every two minutes. Unless the config asks for that, a peer gets keepalives only

- if there is evidence of NAT on the path, whose mapping would expire, or
- until it completes a handshake, if it has never had one or does not answer traffic.

Any other path is idle, and WireGuard sets up its session when either side has a packet to send. An
old handshake therefore means a broken path only while keepalives are on.
"""

from datetime import datetime
from functools import lru_cache
from ipaddress import ip_address

from warren.drivers.wireguard import endpoints
from warren.drivers.wireguard.endpoints import EndpointAttempt
from warren.drivers.wireguard.protocols import MeshConfig, PeerStatus
from warren.model.assignments import Peer


def crosses_nat(config: MeshConfig, peer: Peer, attempt: EndpointAttempt) -> bool:
    """Returns True if the peer is behind NAT, or this node is from the peer's point of view.

    Managers cannot observe a NAT that they are behind themselves. Its other side sees packets come
    from an unannounced endpoint, and a private address reaches a public one only through NAT.
    """
    if peer.seen_endpoint or attempt.learned or attempt.endpoint not in endpoints.announced(peer):
        return True
    is_private = bool(config.endpoint) and not _is_public(config.endpoint)
    return is_private and _is_public(attempt.endpoint)


def is_unanswered(
    status: PeerStatus, attempt: EndpointAttempt, now: datetime, *, is_kept_alive: bool
) -> bool:
    """Returns True if the peer has no session although the device has tried to set one up."""
    if status.latest_handshake is None:
        return True
    has_tried = attempt.is_sending or is_kept_alive
    return has_tried and now - status.latest_handshake > endpoints.SESSION_LIFETIME


@lru_cache(maxsize=endpoints.CACHED_PEERS)
def _is_public(endpoint: str) -> bool:
    return ip_address(endpoints.split(endpoint, "")[0]).is_global
