"""Creates a cluster with this host as its first manager.

This module writes files, and an empty log if the engine is etcd. When the manager daemon starts, it
turns `raft/bootstrap.pb` into the first log entry and deletes the file.
"""

import base64
import secrets
from datetime import UTC, datetime
from ipaddress import IPv4Address

from warren.api import convert
from warren.bootstrap import founding, host_routes, node_files
from warren.bootstrap.node_files import Membership, NodeCredentials
from warren.config import Config
from warren.core.assignments import assignment
from warren.core.cluster import allocator
from warren.core.federation import link_settings
from warren.model.clusters import Cluster, ClusterSpec
from warren.model.constraints import DNS_LABEL
from warren.model.errors import InvalidInput
from warren.model.nodes import Node, NodeDescription, NodeMesh, NodeRole, NodeSpec, NodeStatus
from warren.model.stores import StoreEngine
from warren.pki import certificates
from warren.state import commands
from warren.state.cluster import ClusterState
from warren.state.mesh_index import MeshIndex

BOOTSTRAP_FILE = "bootstrap.pb"
NODE_ID_DIGITS = 10


def create_cluster(
    config: Config,
    spec: ClusterSpec,
    node: NodeSpec,
    public_key: str,
    *,
    store: StoreEngine = StoreEngine.RAFT,
) -> Membership:
    """Creates a cluster with a single manager. `public_key` is the host's WireGuard key.

    Raises AlreadyExists if the host is already in a cluster, InvalidInput for an invalid setting,
    and FailedPrecondition if etcd cannot take the log.
    """
    node_files.require_not_member(config)
    _check(config, spec, node)
    now = datetime.now(UTC)
    cluster_id, node_id = new_id(16), new_id(NODE_ID_DIGITS)
    ca = certificates.create_ca(cluster_id, spec.name, now)
    key = certificates.new_key()
    certificate = certificates.sign_node(
        ca,
        certificates.signing_request(key, node.name),
        node_id=node_id,
        name=node.name,
        roles=[role.value for role in node.roles],
        now=now,
    )
    member = _first_node(config, spec, node, node_id=node_id, public_key=public_key, now=now)
    command = commands.CreateCluster(
        cluster=Cluster(
            id=cluster_id,
            spec=spec,
            created_at=now,
            ca_certificate=ca.certificate,
            ca_key=ca.key,
        ),
        node=member,
    )
    addresses = (assignment.manager_address(spec, member),)
    membership = node_files.membership_of(member, cluster_id, spec, addresses)
    is_etcd = store is StoreEngine.ETCD
    store_file = founding.create_in_etcd(config, membership).to_bytes() if is_etcd else b""
    node_files.install(
        config,
        membership,
        NodeCredentials(ca_certificate=ca.certificate, certificate=certificate, key=key),
        {BOOTSTRAP_FILE: convert.command_to_bytes(command)},
        store_file,
    )
    return membership


def new_id(length: int) -> str:
    """Returns a random lowercase base32 string of `length` characters."""
    data = secrets.token_bytes(length)
    return base64.b32encode(data).decode().lower()[:length]


def _first_node(
    config: Config,
    spec: ClusterSpec,
    node: NodeSpec,
    *,
    node_id: str,
    public_key: str,
    now: datetime,
) -> Node:
    address, subnet = allocator.allocate_mesh(spec, MeshIndex())
    return Node(
        id=node_id,
        spec=node,
        description=NodeDescription(
            address=config.advertise_address, public_address=config.public_address
        ),
        mesh=NodeMesh(
            public_key=public_key,
            endpoint=f"{config.advertise_address}:{spec.mesh_port}",
            address=address,
            subnet=subnet,
        ),
        status=NodeStatus(since=now),
        joined_at=now,
    )


def _check(config: Config, spec: ClusterSpec, node: NodeSpec) -> None:
    check_host(config, node)
    if NodeRole.MANAGER not in node.roles:
        raise InvalidInput("the first node must be a manager", path="roles")
    if problem := DNS_LABEL.check(spec.name):
        raise InvalidInput(problem, path="cluster.name")
    allocator.check_networks(spec)
    link_settings.check_cluster(ClusterState(), ClusterSpec(), spec)
    advertised = IPv4Address(config.advertise_address)
    for key, network in allocator.networks(spec):
        if advertised in network:
            message = f"{network} contains this host's own address {advertised}"
            raise InvalidInput(message, path=f"cluster.{key}")
    allocator.check_routes(spec, host_routes.read(host_routes.TABLE))


def check_host(config: Config, node: NodeSpec) -> None:
    """Validates the name, roles and address of a host that creates or joins a cluster."""
    if problem := DNS_LABEL.check(node.name):
        raise InvalidInput(problem, path="name")
    if not node.roles:
        raise InvalidInput("must include manager, worker, or both", path="roles")
    try:
        IPv4Address(config.advertise_address)
    except ValueError as error:
        message = f"{config.advertise_address!r} is not an IPv4 address of this host"
        raise InvalidInput(message, path="advertise_address") from error
