"""Decides which CAs are trusted, which one signs, and when a CA rotation may advance.

A rotation has three phases, none of which locks out a node or a user. First, every node trusts the
new CA in addition to the old one. Next, users get certificates from the new CA during an overlap
that the operator chooses, while managers still present certificates from the old one. Finally,
nodes get their new certificates, and the old CA is removed when the last node has one.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime, timedelta

from warren.model.clusters import CaPhase, CaRotation, Cluster
from warren.model.pem import certificates_in
from warren.model.services import Secret
from warren.model.views import CaRotationView
from warren.state.cluster import ClusterState
from warren.state.commands import SetCa

AckedSteps = Mapping[str, int]
"""The last rotation step that each node has acknowledged, by node ID."""


def start(
    cluster: Cluster, certificate: str, key: Secret, *, now: datetime, overlap: timedelta
) -> SetCa:
    """Starts a rotation to a new CA. The `users` phase lasts until `overlap` after `now`."""
    rotation = CaRotation(phase=CaPhase.TRUST, since=now, users_until=now + overlap, next_key=key)
    return _set_ca(
        replace(
            cluster,
            ca_certificate=cluster.ca_certificate + certificate,
            ca_rotation=rotation,
            ca_step=cluster.ca_step + 1,
        ),
        expected=None,
    )


def shorten_overlap(cluster: Cluster, users_until: datetime) -> SetCa | None:
    """Shortens the `users` phase. Returns None if that would not end it earlier."""
    rotation = cluster.ca_rotation
    assert rotation is not None
    if rotation.phase is CaPhase.NODES or users_until >= rotation.users_until:
        return None
    after = replace(rotation, users_until=users_until)
    return _set_ca(replace(cluster, ca_rotation=after), expected=rotation)


def advance(state: ClusterState, acked_steps: AckedSteps, now: datetime) -> SetCa | None:
    """Returns the next rotation step, or None if it is not due or a node has not caught up."""
    cluster = state.cluster
    if cluster is None or cluster.ca_rotation is None:
        return None
    rotation = cluster.ca_rotation
    if pending_nodes(state, acked_steps):
        return None
    first, *others = certificates_in(cluster.ca_certificate)
    match rotation.phase:
        case CaPhase.TRUST:
            after = replace(cluster, ca_rotation=replace(rotation, phase=CaPhase.USERS, since=now))
        case CaPhase.USERS:
            if now < rotation.users_until:
                return None
            after = replace(
                cluster,
                ca_certificate="".join((*others, first)),
                ca_key=rotation.next_key,
                ca_rotation=replace(rotation, phase=CaPhase.NODES, since=now, next_key=Secret("")),
                ca_step=cluster.ca_step + 1,
            )
        case CaPhase.NODES:
            after = replace(
                cluster, ca_certificate=first, ca_rotation=None, ca_step=cluster.ca_step + 1
            )
    return _set_ca(after, expected=rotation)


def pending_nodes(state: ClusterState, acked_steps: AckedSteps) -> tuple[str, ...]:
    """Returns the names of the nodes that have not acknowledged the last step."""
    assert state.cluster is not None
    step = state.cluster.ca_step
    return tuple(
        sorted(
            node.spec.name for node in state.nodes.values() if acked_steps.get(node.id, 0) < step
        )
    )


def view(state: ClusterState, acked_steps: AckedSteps) -> CaRotationView | None:
    """Returns the status of the rotation, or None if none is in progress."""
    rotation = state.cluster.ca_rotation if state.cluster is not None else None
    if rotation is None:
        return None
    late = {
        access.name
        for access in state.accesses.values()
        if not access.revoked
        and access.expires_at - access.valid < rotation.since < access.expires_at
    }
    return CaRotationView(
        phase=rotation.phase,
        since=rotation.since,
        users_until=rotation.users_until,
        nodes_left=pending_nodes(state, acked_steps),
        users_left=tuple(sorted(late)) if rotation.phase is CaPhase.USERS else (),
    )


def user_ca(cluster: Cluster) -> tuple[str, Secret]:
    """Returns the CA bundle that users trust and the key of its first CA, which signs their
    certificates.
    """
    rotation = cluster.ca_rotation
    if rotation is None or rotation.phase is not CaPhase.USERS:
        return cluster.ca_certificate, cluster.ca_key
    first, *others = certificates_in(cluster.ca_certificate)
    return "".join((*others, first)), rotation.next_key


def _set_ca(after: Cluster, *, expected: CaRotation | None) -> SetCa:
    return SetCa(
        ca_certificate=after.ca_certificate,
        ca_key=after.ca_key,
        ca_rotation=after.ca_rotation,
        ca_step=after.ca_step,
        expected=expected,
    )
