"""Applies the commands that store what the leader learns from a peer."""

from typing import assert_never

from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing


def update(
    state: ClusterState, command: c.SetPeeringCatalog | c.SetPeeringProblem | c.SetDialerCredential
) -> ClusterState:
    """Sets one field of a peering, unless the peering has a new credential by now."""
    peering = existing(state.peerings, command.name, "peering")
    if peering.access_id != command.access_id:
        raise Rejection("Conflict", f"peering {command.name} has a new credential")
    match command:
        case c.SetPeeringCatalog():
            peering = replace(peering, catalog=command.catalog)
        case c.SetPeeringProblem():
            peering = replace(peering, problem=command.problem)
        case c.SetDialerCredential():
            peering = replace(peering, credential=command.credential)
        case _:
            assert_never(command)
    return replace(state, peerings=maps.put(state.peerings, command.name, peering))
