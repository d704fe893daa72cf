"""Computes the changes that give a WireGuard device one peer for each link. This module is pure.

A correct peer is left alone, because touching it can lose its session and its learned endpoint. A
new endpoint therefore takes effect when the old one stops answering, and the dialer reconnects.

Keys come from other clusters. If two links have the same key, the link that the device already has
keeps it, so one peer cannot take over or interrupt the link of another.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from warren.drivers.wireguard import endpoints
from warren.drivers.wireguard.peers import DevicePeer, PeerChange
from warren.model.constraints import MESH_KEY
from warren.model.errors import DriverError
from warren.model.links import BorderLink, PeeringRole, half_of

KEEPALIVE_S = 25
"""The dialer's keepalive interval. It keeps a NAT open while no agent runs and sends pings."""


class LinkPlan(NamedTuple):
    """The changes in order, the links that they configure, and why the others were skipped."""

    changes: tuple[PeerChange, ...]
    links: tuple[BorderLink, ...]
    errors: tuple[str, ...]


def plan(links: Iterable[BorderLink], present: Iterable[DevicePeer]) -> LinkPlan:
    """Plans the changes. Removals come first, because a block belongs to only one peer."""
    by_key = {peer.status.public_key: peer for peer in present}
    accepted: dict[str, BorderLink] = {}
    errors = []
    for link in sorted(links, key=lambda link: not _is_configured(link, by_key)):
        if problem := _problem(link, accepted):
            errors.append(f"skipped the link {link.block} to {link.peering}: {problem}")
        else:
            accepted[link.remote.public_key] = link
    kept = {key for key, link in accepted.items() if _is_configured(link, by_key)}
    changes = (
        *(PeerChange(public_key=key, remove=True) for key in sorted(by_key.keys() - kept)),
        *(addition(link) for key, link in accepted.items() if key not in kept),
    )
    return LinkPlan(changes, tuple(accepted.values()), tuple(errors))


def addition(link: BorderLink) -> PeerChange:
    """Returns the change that adds the link's peer. Only a dialer sets an endpoint."""
    is_dialer = link.role is PeeringRole.DIALER
    return PeerChange(
        public_key=link.remote.public_key,
        endpoint=_endpoint(link) if is_dialer else None,
        allowed_ips=_allowed_ips(link),
        keepalive_s=KEEPALIVE_S if is_dialer else 0,
    )


def _is_configured(link: BorderLink, present: Mapping[str, DevicePeer]) -> bool:
    peer = present.get(link.remote.public_key)
    return peer is not None and peer.status.allowed_ips == _allowed_ips(link)


def _problem(link: BorderLink, accepted: Mapping[str, BorderLink]) -> str:
    if holder := accepted.get(link.remote.public_key):
        return f"the link {holder.block} to {holder.peering} has the same key"
    if reason := MESH_KEY.check(link.remote.public_key):
        return f"its key is invalid: {reason}"
    try:
        addition(link)
    except DriverError as error:
        return str(error)
    return ""


def _allowed_ips(link: BorderLink) -> tuple[str, ...]:
    return (half_of(link.block, link.role.opposite),)


def _endpoint(link: BorderLink) -> str:
    return endpoints.join(*endpoints.split(link.remote.endpoint, link.remote.name))
