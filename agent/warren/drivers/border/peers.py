"""Computes the changes that give a WireGuard device a peer for each link. This module is pure.

A correct peer is left alone, because touching it can lose its session and its learned endpoint. A
new endpoint therefore takes effect when the old one stops answering, and the dialer reconnects.

Keys come from other clusters, so one may claim the key of another's node. Links with the same key
share a peer. Only the node that has the private key can use it, and it answers only in its own
block, so a false claim neither takes over nor blocks its link.
"""

from collections.abc import Iterable, Sequence, Set
from itertools import chain
from typing import NamedTuple

from warren.drivers.wireguard import endpoints
from warren.drivers.wireguard.peers import DevicePeer, PeerChange
from warren.model.constraints import MESH_KEY
from warren.model.errors import DriverError
from warren.model.links import BorderLink, PeeringRole, half_of

KEEPALIVE_S = 25
"""The dialer's keepalive interval. It keeps a NAT open while no agent runs and sends pings."""
TURN_SECONDS = 10


class LinkPlan(NamedTuple):
    """The changes in order, the links that they configure, and why the others were skipped."""

    changes: tuple[PeerChange, ...]
    links: tuple[BorderLink, ...]
    errors: tuple[str, ...]


def plan(links: Iterable[BorderLink], present: Iterable[DevicePeer]) -> LinkPlan:
    """Plans the changes. Removals come first, because a block belongs to only one peer."""
    accepted: dict[str, list[BorderLink]] = {}
    errors = []
    for link in links:
        if problem := _problem(link):
            errors.append(f"skipped the link {link.block} to {link.peering}: {problem}")
        else:
            accepted.setdefault(link.remote.public_key, []).append(link)
    has = {peer.status.public_key: set(peer.status.allowed_ips) for peer in present}
    kept = {key for key in has.keys() & accepted if has[key] & {*_allowed_ips(accepted[key])}}
    changes = (
        *(PeerChange(public_key=key, remove=True) for key in sorted(has.keys() - kept)),
        *(
            PeerChange(public_key=key, allowed_ips=_allowed_ips(accepted[key]))
            for key in sorted(kept)
            if has[key] != {*_allowed_ips(accepted[key])}
        ),
        *(addition(*sharing) for key, sharing in accepted.items() if key not in kept),
    )
    return LinkPlan(changes, tuple(chain.from_iterable(accepted.values())), tuple(errors))


def addition(link: BorderLink, *sharing: BorderLink) -> PeerChange:
    """Returns the change that adds the peer of these links. Only a dialer sets an endpoint."""
    is_dialer = link.role is PeeringRole.DIALER
    return PeerChange(
        public_key=link.remote.public_key,
        endpoint=_endpoint(link) if is_dialer else None,
        allowed_ips=_allowed_ips((link, *sharing)),
        keepalive_s=KEEPALIVE_S if is_dialer else 0,
    )


def may_reconnect(
    link: BorderLink, sharing: Sequence[BorderLink], open_blocks: Set[str], seconds: float
) -> bool:
    """Returns whether a link may discard the session that it shares with other links.

    A link that works keeps the session. Until one does, the links take turns.
    """
    blocks = sorted(each.block for each in (link, *sharing))
    if not open_blocks.isdisjoint(blocks):
        return link.block in open_blocks
    return blocks[int(seconds // TURN_SECONDS) % len(blocks)] == link.block


def _problem(link: BorderLink) -> str:
    if reason := MESH_KEY.check(link.remote.public_key):
        return f"its key is invalid: {reason}"
    try:
        addition(link)
    except DriverError as error:
        return str(error)
    return ""


def _allowed_ips(links: Iterable[BorderLink]) -> tuple[str, ...]:
    return tuple(sorted(half_of(each.block, each.role.opposite) for each in links))


def _endpoint(link: BorderLink) -> str:
    return endpoints.join(*endpoints.split(link.remote.endpoint, link.remote.name))
