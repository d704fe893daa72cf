"""Applies the commands that change the links and export numbers of a peering."""

from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing


def set_links(state: ClusterState, command: c.SetLinks) -> ClusterState:
    peering = existing(state.peerings, command.peering, "peering")
    if peering.cluster_id != command.cluster_id:
        raise Rejection("Conflict", f"peering {command.peering} now refers to another cluster")
    changed = replace(peering, links=command.links)
    return replace(state, peerings=maps.put(state.peerings, command.peering, changed))


def set_export_numbers(state: ClusterState, command: c.SetExportNumbers) -> ClusterState:
    peering = existing(state.peerings, command.peering, "peering")
    changed = replace(peering, export_numbers=command.numbers, freed_numbers=command.freed)
    return replace(state, peerings=maps.put(state.peerings, command.peering, changed))
