"""Reads and writes the membership files: node.json and the node's certificates.

node.json is written last and removed first, so a host that has it is a member and has all other
files in place. Both daemons read these files, and both refresh `managers`.
"""

import json
import shutil
from collections.abc import Iterable
from dataclasses import asdict, dataclass, fields, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from warren.config import Config
from warren.files import sync_directory, write_atomic
from warren.model.assignments import ManagerAddress
from warren.model.clusters import ClusterSpec
from warren.model.errors import AlreadyExists, FailedPrecondition
from warren.model.nodes import Node, NodeRole
from warren.model.services import Secret
from warren.store import locations

RESTORED_MARK = "restored"
"""The file in the state directory that records which backup was restored on this host."""
DEMOTED_LOG = "raft.demoted"
"""The directory in the state directory that holds a demoted manager's log until it is deleted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Membership:
    """A host's record of its own membership: the content of node.json."""

    cluster_id: str
    cluster: str
    """The cluster's name."""
    node_id: str
    name: str
    roles: tuple[NodeRole, ...]
    mesh_address: str
    api_port: int
    join_port: int
    raft_port: int
    mesh_port: int
    managers: tuple[ManagerAddress, ...]
    """The last known addresses of the managers."""

    @property
    def raft_address(self) -> str:
        """The node's Raft address, if it is a manager."""
        return f"{self.mesh_address}:{self.raft_port}"


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeCredentials:
    """A node's credentials for mutual TLS, in PEM format."""

    ca_certificate: str
    certificate: str
    key: Secret


def membership_of(
    node: Node,
    cluster_id: str,
    spec: ClusterSpec,
    managers: Iterable[ManagerAddress],
) -> Membership:
    """Builds the membership record for a node."""
    return Membership(
        cluster_id=cluster_id,
        cluster=spec.name,
        node_id=node.id,
        name=node.spec.name,
        roles=node.spec.roles,
        mesh_address=node.mesh.address,
        api_port=spec.api_port,
        join_port=spec.join_port,
        raft_port=spec.raft_port,
        mesh_port=spec.mesh_port,
        managers=tuple(managers),
    )


def read_membership(config: Config) -> Membership | None:
    """Reads node.json, or returns None if this host is not in a cluster.

    Raises FailedPrecondition if the file cannot be parsed.
    """
    path = membership_path(config)
    try:
        return _membership_from(json.loads(path.read_text()))
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError) as error:
        raise FailedPrecondition(f"cannot parse {path}: {error}") from error


def write_membership(config: Config, membership: Membership) -> None:
    """Writes node.json atomically."""
    values = asdict(membership)
    values["roles"] = [role.value for role in membership.roles]
    values["managers"] = [manager.as_stored() for manager in membership.managers]
    write_atomic(membership_path(config), (json.dumps(values, indent=2) + "\n").encode())


def write_managers(config: Config, managers: Iterable[ManagerAddress]) -> None:
    """Updates the managers in node.json, unless the list is empty or unchanged."""
    membership = read_membership(config)
    managers = tuple(managers)
    if membership is not None and managers and membership.managers != managers:
        write_membership(config, replace(membership, managers=managers))


def require_not_member(config: Config) -> None:
    """Raises AlreadyExists if this host is in a cluster."""
    membership = read_membership(config)
    if membership is not None:
        message = f"this host is already node {membership.name} of cluster {membership.cluster}"
        raise AlreadyExists(message)


def read_credentials(config: Config) -> NodeCredentials:
    """Reads this node's certificate and key, and the CA certificate."""
    directory = pki_path(config)
    try:
        return NodeCredentials(
            ca_certificate=(directory / "ca.crt").read_text(),
            certificate=(directory / "node.crt").read_text(),
            key=Secret((directory / "node.key").read_text()),
        )
    except OSError as error:
        raise FailedPrecondition(f"cannot read this node's certificate: {error}") from error


def install(
    config: Config,
    membership: Membership,
    credentials: NodeCredentials,
    raft_files: dict[str, bytes] | None = None,
    store_file: bytes = b"",
) -> None:
    """Makes this host a member by writing all files, node.json last.

    `store_file` is the content of store.json. An existing log is kept under another name.
    """
    staging = config.state_dir / ".joining"
    config.state_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
    shutil.rmtree(staging, ignore_errors=True)
    for directory in (staging, staging / "pki", staging / "raft"):
        directory.mkdir(mode=0o700)
    write_atomic(staging / "pki/ca.crt", credentials.ca_certificate.encode(), mode=0o644)
    write_atomic(staging / "pki/node.crt", credentials.certificate.encode(), mode=0o644)
    write_atomic(staging / "pki/node.key", credentials.key.encode())
    for name, data in (raft_files or {}).items():
        write_atomic(staging / "raft" / name, data)
    _keep_earlier_log(config)
    for name in ("pki", "raft"):
        shutil.rmtree(config.state_dir / name, ignore_errors=True)
        (staging / name).rename(config.state_dir / name)
    staging.rmdir()
    if store_file:
        write_atomic(store_path(config), store_file)
    write_membership(config, membership)


def membership_path(config: Config) -> Path:
    """Returns the path of node.json."""
    return config.state_dir / "node.json"


def pki_path(config: Config) -> Path:
    """Returns the directory of ca.crt, node.crt and node.key."""
    return config.state_dir / "pki"


def forget_log(config: Config) -> None:
    """Removes the log of a demoted manager. This is the released name for `demotion.remove_log`."""
    from warren.bootstrap import demotion  # A top-level import would be circular.

    if (membership := read_membership(config)) is not None:
        demotion.remove_log(config, membership)


def raft_path(config: Config) -> Path:
    """Returns the directory of a manager's Raft log."""
    return config.state_dir / "raft"


def etcd_path(config: Config) -> Path:
    """Returns the directory of a manager's local copy of the log in etcd."""
    return config.state_dir / "etcd"


def store_path(config: Config) -> Path:
    """Returns the path of store.json."""
    return config.state_dir / locations.FILE


def moved_path(directory: Path, log_id: str) -> Path:
    """Returns the path at which an engine's data is kept after the log has moved elsewhere."""
    return directory.with_name(f"{directory.name}.moved-{log_id}")


def keep_store_files(config: Config, now: datetime) -> None:
    """Moves store.json and the local copy of the log in etcd aside."""
    for path in filter(Path.exists, (etcd_path(config), store_path(config))):
        path.rename(archive_path(path, now))
        sync_directory(config.state_dir)


def remove_store_files(config: Config) -> None:
    """Deletes store.json, the local copy of the log in etcd, and the logs from before a move."""
    for directory in (etcd_path(config), raft_path(config)):
        for path in config.state_dir.glob(moved_path(directory, "*").name):
            shutil.rmtree(path)
    if etcd_path(config).exists():
        shutil.rmtree(etcd_path(config))
    store_path(config).unlink(missing_ok=True)


def archive_path(directory: Path, now: datetime) -> Path:
    """Returns the path at which a replaced directory is kept for the operator."""
    return directory.with_name(f"{directory.name}.before-{now:%Y%m%dT%H%M%S.%fZ}")


def _keep_earlier_log(config: Config) -> None:
    """Moves an existing log and its certificates aside.

    A missing node.json does not prove that the log is obsolete: it may be the only copy.
    """
    raft, now = raft_path(config), datetime.now(UTC)
    if any(raft.glob("journal-*")) or any(raft.glob("snapshot-*")) or store_path(config).exists():
        for directory in filter(Path.exists, (pki_path(config), raft)):
            directory.rename(archive_path(directory, now))
    keep_store_files(config, now)


def _membership_from(values: dict[str, Any]) -> Membership:
    """Parses node.json, ignoring keys from other versions of Warren. Upgrades do not rewrite it."""
    known = {field.name for field in fields(Membership)}
    return Membership(
        **{
            **{name: value for name, value in values.items() if name in known},
            "roles": tuple(NodeRole(role) for role in values["roles"]),
            "managers": tuple(ManagerAddress(**manager) for manager in values["managers"]),
        }
    )


# These names were released and remain as aliases.
Credentials = NodeCredentials
refuse_member = require_not_member
