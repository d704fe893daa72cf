"""Builds what users see of a peering. A view never contains a key or an invitation's secret."""

from collections.abc import Iterator
from datetime import datetime, timedelta

from warren.core.federation import links
from warren.model.links import Link
from warren.model.peerings import (
    LinkReports,
    LinkView,
    Peering,
    PeeringContact,
    PeeringState,
    PeeringView,
)
from warren.state.cluster import ClusterState


def view(
    state: ClusterState,
    peering: Peering,
    contact: PeeringContact,
    reports: LinkReports,
    now: datetime,
) -> PeeringView:
    """Returns the view of a peering. `contact` and `reports` are from the leader's memory."""
    invitation = peering.invitation
    is_open = invitation is not None and not invitation.redeemed
    return PeeringView(
        spec=peering.spec,
        version=peering.version,
        role=peering.role,
        state=state_of(peering, contact),
        created_at=peering.created_at,
        cluster_id=peering.cluster_id,
        access_id=peering.access_id,
        invitation_expires_at=invitation.expires_at if invitation and is_open else None,
        heard_at=contact.heard_at,
        problems=tuple(_problems(state, peering, now)),
        links=tuple(_link(state, peering, each, reports) for each in peering.links),
        exports=tuple(sorted(peering.export_numbers)),
        catalog=peering.catalog,
    )


def state_of(peering: Peering, contact: PeeringContact) -> PeeringState:
    """Summarizes the connection between the managers."""
    if peering.spec.paused:
        return PeeringState.PAUSED
    if not peering.cluster_id:
        return PeeringState.PENDING
    return PeeringState.CONNECTED if contact.connected else PeeringState.DISCONNECTED


def _problems(state: ClusterState, peering: Peering, now: datetime) -> Iterator[str]:
    name = peering.spec.name
    if peering.restored:
        yield (
            "paused because this cluster was restored from a backup; if it replaces the original, "
            f"run `warren peering resume {name}`"
        )
    if peering.cluster_id and not peering.access_id:
        yield "the backup had no credential for this peering; it needs a new invitation"
    if peering.spec.paused:
        return
    if not peering.cluster_id:
        if peering.invitation is None or peering.invitation.expires_at <= now:
            yield f"the invitation has expired; run `warren peering invite {name}` again"
        return
    if peering.problem:
        yield peering.problem
    yield from links.problems(state, peering)


def _link(state: ClusterState, peering: Peering, link: Link, reports: LinkReports) -> LinkView:
    node, report = state.nodes.get(link.node_id), reports.get(link.block)
    up = link.up and not peering.spec.paused
    return LinkView(
        block=link.block,
        node=node.spec.name if node is not None else link.node_id,
        remote_node=link.remote.name,
        up=up,
        since=link.since,
        round_trip=report.round_trip if report is not None and up else timedelta(),
    )
