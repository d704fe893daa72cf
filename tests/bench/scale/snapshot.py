"""Writes the first manager's initial snapshot, so that a run does not have to join every node.

The nodes in it have joined but have never connected. The leader does not expect heartbeats from
such nodes, so the managers can start with the default timeouts before any worker does.
"""

import base64
import itertools
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

from warren.api import convert
from warren.bootstrap import create, founding, node_files, restore
from warren.config import Config
from warren.manager.api.certificates import node_ca
from warren.model.clusters import Cluster
from warren.model.nodes import Node, NodeDescription, NodeMesh, NodeSpec, NodeStatus
from warren.model.services import Service
from warren.model.stores import StoreEngine
from warren.model.tasks import Task
from warren.pki import certificates
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.store import locations
from warren.testing import builders

from tests.bench.scale import workload
from tests.bench.scale.tasks import IMAGE_DIGEST
from tests.bench.scale.worker import NodeIdentity


def node_name(number: int) -> str:
    return f"w{number:05}"


def node_address(number: int) -> str:
    return f"127.88.{number // 250}.{number % 250 + 1}"


def write(
    config: Config, directory: Path, node_count: int, services: Mapping[str, int]
) -> tuple[str, list[NodeIdentity]]:
    """Adds nodes and running services to a cluster that was created but has not been started.

    Returns the CA certificate and the nodes, whose credentials are stored in `directory`.
    """
    raft = node_files.raft_path(config)
    bootstrap = raft / create.BOOTSTRAP_FILE
    state, _ = apply(ClusterState(), convert.command_from_bytes(bootstrap.read_bytes()))
    cluster, now = state.cluster, datetime.now(UTC)
    assert cluster is not None
    nodes = list(itertools.islice(_nodes(cluster, now), node_count))
    created = list(_services(cluster, services, now))
    state = replace(
        state,
        nodes={**state.nodes, **{node.id: node for node in nodes}},
        services={service.spec.name: service for service in created},
        tasks={task.id: task for task in _tasks(created, nodes, now)},
    )
    _replace_log(config, state)
    bootstrap.unlink()
    return cluster.ca_certificate, [_identity(cluster, node, directory, now) for node in nodes]


def _replace_log(config: Config, state: ClusterState) -> None:
    membership = node_files.read_membership(config)
    if locations.read(config.state_dir).engine is StoreEngine.ETCD:
        location = founding.create_in_etcd(config, membership, restore._snapshot(state))
        locations.write(config.state_dir, location)
        return
    for name, data in restore._log_files(config, membership, state, gone=()).items():
        (node_files.raft_path(config) / name).write_bytes(data)


def _nodes(cluster: Cluster, now: datetime) -> Iterator[Node]:
    """Yields workers. The first mesh address and the first subnet belong to the first manager."""
    spec = cluster.spec
    addresses = IPv4Network(spec.mesh_network).hosts()
    subnets = IPv4Network(spec.task_network).subnets(new_prefix=spec.task_subnet_prefix)
    free = itertools.islice(zip(addresses, subnets, strict=False), 1, None)
    for number, (address, subnet) in enumerate(free):
        yield Node(
            id=create.new_id(create.NODE_ID_DIGITS),
            version=1,
            spec=NodeSpec(name=node_name(number)),
            description=NodeDescription(address=node_address(number)),
            mesh=NodeMesh(
                public_key=base64.b64encode(os.urandom(32)).decode(),
                endpoint=f"{node_address(number)}:{spec.mesh_port}",
                address=str(address),
                subnet=str(subnet),
            ),
            status=NodeStatus(since=now),
            joined_at=now,
        )


def _services(cluster: Cluster, services: Mapping[str, int], now: datetime) -> Iterator[Service]:
    vips = IPv4Network(cluster.spec.vip_network).hosts()
    for (name, replicas), vip in zip(services.items(), vips, strict=False):
        spec, _ = workload.service(name, replicas)
        yield Service(
            spec=spec, version=1, revision=1, vip=str(vip), created_at=now, updated_at=now
        )


def _tasks(services: Sequence[Service], nodes: Sequence[Node], now: datetime) -> Iterator[Task]:
    """Spreads running tasks evenly. They take addresses from the end of each node's subnet,
    because the simulated workers allocate from its start.
    """
    last_addresses = [int(IPv4Network(node.mesh.subnet)[-2]) for node in nodes]
    places = (
        (node.id, str(IPv4Address(last - offset)))
        for offset in itertools.count()
        for node, last in zip(nodes, last_addresses, strict=True)
    )
    for service in services:
        name = service.spec.name
        model = builders.a_task(
            node=nodes[0].id,
            service=name,
            spec=service.spec,
            created_at=now,
            since=now,
            image_digest=IMAGE_DIGEST,
        )
        for slot in range(1, service.spec.replicas + 1):
            node_id, address = next(places)
            yield replace(
                model,
                id=f"{name}-{slot}-{create.new_id(5)}",
                slot=slot,
                node_id=node_id,
                status=replace(model.status, address=address),
            )


def _identity(cluster: Cluster, node: Node, directory: Path, now: datetime) -> NodeIdentity:
    name, key = node.spec.name, certificates.new_key()
    request = certificates.signing_request(key, name)
    certificate = certificates.sign_node(
        node_ca(cluster), request, node_id=node.id, name=name, roles=["worker"], now=now
    )
    path = directory / f"{name}.pem"
    path.write_text(certificate + key)
    return NodeIdentity(
        name=name,
        address=node.description.address,
        public_key=node.mesh.public_key,
        certificate=path,
        key=path,
    )
