"""Reads and updates node.json, which exists only on a host that is a member of a cluster.

The file is written last when a cluster is created or joined. The worker refreshes `managers`, so
that after a restart the node still finds its managers even if all of them have moved. It updates
`roles` once the cluster has promoted or demoted the node and issued a new certificate.
"""

import json
import logging
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from warren.files import write_atomic
from warren.model.assignments import ManagerAddress
from warren.model.errors import InvalidInput
from warren.model.nodes import NodeRole

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeMembership:
    """The part of node.json that the worker needs."""

    cluster_id: str
    node_id: str
    name: str
    mesh_port: int
    managers: tuple[ManagerAddress, ...]
    roles: tuple[NodeRole, ...] = ()
    mesh_address: str = ""


def load(path: Path) -> NodeMembership | None:
    """Returns this host's membership, or None if it has none. Raises InvalidInput if corrupt."""
    try:
        values = json.loads(path.read_text())
        return NodeMembership(
            cluster_id=values["cluster_id"],
            node_id=values["node_id"],
            name=values["name"],
            mesh_port=values["mesh_port"],
            managers=tuple(_manager(entry) for entry in values["managers"]),
            roles=tuple(NodeRole(role) for role in values.get("roles", ())),
            mesh_address=values.get("mesh_address", ""),
        )
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError) as error:
        raise InvalidInput(f"is corrupt: {error!r}", path=str(path)) from error


def refresh_managers(path: Path, managers: Sequence[ManagerAddress]) -> None:
    """Stores the current manager addresses. An empty list is ignored."""
    try:
        values = json.loads(path.read_text())
        entries = [manager.as_stored() for manager in managers]
        if entries and values.get("managers") != entries:
            write_atomic(path, json.dumps({**values, "managers": entries}, indent=1).encode())
    except (OSError, ValueError, AttributeError) as error:
        log.warning("cannot update the managers in %s: %s", path, error)


def write_roles(path: Path, roles: Sequence[NodeRole]) -> None:
    """Stores this host's new roles, which its certificate already has."""
    values = json.loads(path.read_text())
    values["roles"] = [role.value for role in roles]
    write_atomic(path, json.dumps(values, indent=1).encode())


def _manager(entry: dict[str, Any]) -> ManagerAddress:
    return ManagerAddress(
        node_id=entry["node_id"],
        name=entry["name"],
        api=entry["api"],
        raft=entry["raft"],
        public_api=entry.get("public_api", ""),
    )
