"""Converts nodes to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.nodes import Node
from warren.model.views import (
    NodeImages,
    NodeView,
    Rebalanced,
)


def report(view: NodeView) -> dict[str, Any]:
    """Returns a node's spec, status, host description and workload."""
    value = view.node
    silent_since = value.status.silent_since
    return {
        **manifest.to_dict(value.spec),
        "id": value.id,
        "version": value.version,
        "expected_version": value.version,
        "state": value.status.state.value,
        "since": units.format_time(value.status.since),
        "silent_since": units.format_time(silent_since) if silent_since else None,
        "message": value.status.message,
        "conditions": [
            {
                "subsystem": each.subsystem.value,
                "state": each.state.value,
                "since": units.format_time(each.since),
                "message": each.message,
            }
            for each in value.conditions
        ],
        "held_ports": [manifest.to_dict(held) for held in value.held_ports],
        "drain_deadline": units.format_time(value.drain_deadline) if value.drain_deadline else None,
        "disk_trouble": value.image_pruning.trouble if value.image_pruning else "",
        "leader": view.leader,
        "reachable": view.reachable,
        "joined_at": units.format_time(value.joined_at),
        "mesh": _node_mesh(value),
        "description": manifest.to_dict(value.description),
        "tasks": view.tasks,
        "move_volumes": value.moves_volumes,
        "departures": [manifest.to_dict(each) for each in view.departures],
        "reserved": {
            "cpus": view.reserved_cpus,
            "memory_bytes": view.reserved_memory,
            "devices": dict(sorted(view.reserved_devices.items())),
        },
    }


def node_images(view: NodeImages) -> dict[str, Any]:
    """Returns a node's images: all of them, or those that a prune removed."""
    return {
        "node": view.node,
        "images": [
            {
                "id": image.id,
                "names": list(image.names),
                "size_bytes": image.size,
                "last_used": units.format_time(image.last_used),
                "kept_for": image.kept_for,
            }
            for image in view.images
        ],
        "disk": {"total_bytes": view.disk_total, "available_bytes": view.disk_available},
        "freed_bytes": view.freed,
        "trouble": view.trouble,
    }


def _node_mesh(value: Node) -> dict[str, Any]:
    mesh = value.mesh
    return {
        "address": mesh.address,
        "subnet": mesh.subnet,
        "endpoint": mesh.endpoint,
        "seen_address": mesh.seen_address,
        "public_key": mesh.public_key,
        "key_since": units.format_time(mesh.key_since or value.joined_at),
        "rotating": mesh.rotating,
    }


def rebalanced(view: Rebalanced) -> dict[str, Any]:
    """Returns the tasks that a rebalance moved, or would move."""
    return {
        "budget": view.budget,
        "moves": [manifest.to_dict(move) for move in view.moves],
        "waiting": list(view.waiting),
    }


def address(view: NodeView) -> str:
    """Returns the address at which other nodes reach the node's host."""
    return view.node.description.address or view.node.mesh.endpoint.rpartition(":")[0]


def public_address(view: NodeView) -> str:
    """Returns the address at which clients reach the node's host."""
    return view.node.description.public_address or address(view)
