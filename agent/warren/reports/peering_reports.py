"""Converts peerings to plain data for `-o json` and for the results of Ansible modules."""

from datetime import datetime
from typing import Any

from warren.model import units
from warren.model.catalogs import Catalog, ExportedPort
from warren.model.peerings import LinkView, PeeringChange, PeeringView
from warren.model.secrets import FileKind


def report(view: PeeringView) -> dict[str, Any]:
    """Returns a peering with its links and the peer's catalog."""
    return {
        "name": view.spec.name,
        "state": view.state.value,
        "role": view.role.value,
        "cluster_id": view.cluster_id,
        "access_id": view.access_id,
        "manager_addresses": list(view.spec.manager_addresses),
        "version": view.version,
        "created_at": _time(view.created_at),
        "invitation_expires_at": _time(view.invitation_expires_at),
        "last_contact": _time(view.heard_at),
        "problems": list(view.problems),
        "links": [_link(each) for each in view.links],
        "exports": list(view.exports),
        "catalog": _catalog(view.catalog) if view.catalog is not None else None,
    }


def diff(change: PeeringChange) -> dict[str, Any]:
    """Returns the part of a peering that users control, before and after a change."""
    before, after = _settings(change.before), _settings(change.after)
    if change.before and change.after and change.before.access_id != change.after.access_id:
        after["credential"] = "new"
    return {"before": before, "after": after}


def _settings(view: PeeringView | None) -> dict[str, Any]:
    if view is None:
        return {}
    return {
        "name": view.spec.name,
        "role": view.role.value,
        "paused": view.spec.paused,
        "cluster_id": view.cluster_id,
        "credential": "issued" if view.access_id else None,
        "manager_addresses": list(view.spec.manager_addresses),
        "invitation_expires_at": _time(view.invitation_expires_at),
    }


def _link(link: LinkView) -> dict[str, Any]:
    milliseconds = round(link.round_trip.total_seconds() * 1000, 2)
    return {
        "block": link.block,
        "node": link.node,
        "remote_node": link.remote_node,
        "up": link.up,
        "since": _time(link.since),
        "round_trip_ms": milliseconds or None,
    }


def _catalog(catalog: Catalog) -> dict[str, Any]:
    return {
        "cluster_name": catalog.cluster_name,
        "features": list(catalog.features),
        "managers": list(catalog.managers),
        "link_network": catalog.link_network,
        "border_nodes": [
            {"name": each.name, "endpoint": each.endpoint, "public_key": each.public_key}
            for each in catalog.border_nodes
        ],
        "services": [
            {
                "name": each.name,
                "ports": [_port(port) for port in each.ports],
                "open_ports": each.open_ports,
                "ready": each.ready,
            }
            for each in catalog.services
        ],
        "secrets": [each.name for each in catalog.files if each.kind is FileKind.SECRET],
        "configs": [each.name for each in catalog.files if each.kind is FileKind.CONFIG],
        "imported_services": list(catalog.imported_services),
    }


def _port(port: ExportedPort) -> str:
    numbers = str(port.first) if port.first == port.last else f"{port.first}-{port.last}"
    return f"{numbers}/{port.protocol.value}"


def _time(value: datetime | None) -> str | None:
    return units.format_time(value) if value is not None else None
