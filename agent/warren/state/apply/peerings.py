"""Applies the commands that create, pause and remove peerings.

The rules are in `state/peerings.py`. They are enforced here as well as in the API, because two
requests may involve the same cluster or name concurrently.
"""

from collections.abc import Mapping
from datetime import datetime

from warren.model.links import PeeringRole
from warren.model.peerings import Peering, PeeringSpec
from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps, peerings
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version


def put_invitation(state: ClusterState, command: c.PutInvitation) -> ClusterState:
    """Stores an invitation, in a new or an existing peering."""
    name = command.spec.name
    expect_version(state.peerings.get(name), command.expected_version, f"peering {name}")
    _reject_if(peerings.role_conflict(state, name, PeeringRole.ACCEPTOR))
    before = _stored_or_new(state, name, PeeringRole.ACCEPTOR, command.now)
    return _changed(state, replace(before, spec=command.spec, invitation=command.invitation))


def redeem(state: ClusterState, command: c.RedeemInvitation) -> ClusterState:
    """Marks the invitation as redeemed, and replaces the dialer's credential."""
    before = _expected(state, command.name, command.expected_version)
    if before.invitation is None:
        raise Rejection("FailedPrecondition", f"peering {command.name} has no invitation")
    _reject_if(peerings.cluster_conflict(state, command.name, command.cluster_id))
    after = replace(
        before,
        invitation=replace(before.invitation, redeemed=True),
        cluster_id=command.cluster_id,
        access_id=command.access_id,
        problem="",
    )
    return _changed(state, after)


def accept(state: ClusterState, command: c.AcceptInvitation) -> ClusterState:
    """Stores a dialer's credential, in a new or an existing peering."""
    name = command.name
    expect_version(state.peerings.get(name), command.expected_version, f"peering {name}")
    _reject_if(peerings.role_conflict(state, name, PeeringRole.DIALER))
    _reject_if(peerings.cluster_conflict(state, name, command.cluster_id))
    after = replace(
        _stored_or_new(state, name, PeeringRole.DIALER, command.now),
        cluster_id=command.cluster_id,
        access_id=command.access_id,
        credential=command.credential,
        problem="",
    )
    return _changed(state, after)


def put_spec(state: ClusterState, command: c.PutPeeringSpec) -> ClusterState:
    """Changes a peering's settings."""
    before = _expected(state, command.spec.name, command.expected_version)
    restored = before.restored and command.spec.paused
    return _changed(state, replace(before, spec=command.spec, restored=restored))


def remove(state: ClusterState, command: c.RemovePeering) -> ClusterState:
    """Removes a peering that nothing is imported from."""
    peer = _expected(state, command.name, command.expected_version).cluster_id
    _reject_if(peerings.removal_conflict(state, command.name))
    if command.remember and peer:
        state = _with_former(state, {**peerings.former_peers(state), command.name: peer})
    return replace(state, peerings=maps.without(state.peerings, command.name))


def forget(state: ClusterState, command: c.ForgetPeer) -> ClusterState:
    """Forgets which cluster had the name of a removed peering."""
    former = peerings.former_peers(state)
    return _with_former(state, {name: former[name] for name in former if name != command.name})


def _with_former(state: ClusterState, former: Mapping[str, str]) -> ClusterState:
    assert state.cluster is not None
    return replace(state, cluster=replace(state.cluster, former_peers=former))


def _stored_or_new(state: ClusterState, name: str, role: PeeringRole, now: datetime) -> Peering:
    stored = state.peerings.get(name)
    return stored or Peering(spec=PeeringSpec(name=name), role=role, created_at=now)


def _expected(state: ClusterState, name: str, version: int) -> Peering:
    stored = existing(state.peerings, name, "peering")
    expect_version(stored, version, f"peering {name}")
    return stored


def _changed(state: ClusterState, peering: Peering) -> ClusterState:
    stored = replace(peering, version=state.index)
    return replace(state, peerings=maps.put(state.peerings, peering.spec.name, stored))


def _reject_if(conflict: str) -> None:
    if conflict:
        raise Rejection("FailedPrecondition", conflict)
