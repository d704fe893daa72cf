"""Handles Join, GetJoinKey, AddMember and GetLeader.

Join admits a host as a node: it checks the token, signs the host's certificate, and allocates its
mesh address. AddMember adds a manager that has joined and is listening to the replicated log.
"""

import asyncio
import hmac
import logging
from contextlib import suppress
from datetime import timedelta
from ipaddress import IPv4Address

from warren.api import convert, warren_pb2
from warren.bootstrap import mesh_proofs, tokens
from warren.bootstrap.create import new_id
from warren.bootstrap.tokens import Token
from warren.core.assignments import assignment
from warren.core.cluster import allocator
from warren.core.federation import link_settings
from warren.manager.api import writes
from warren.manager.api.certificates import node_ca
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.workers import mesh_keys
from warren.model import manifest
from warren.model.assignments import ManagerAddress
from warren.model.clusters import Cluster
from warren.model.errors import (
    AlreadyExists,
    Conflict,
    FailedPrecondition,
    InvalidInput,
    PermissionDenied,
    Unauthenticated,
    Unavailable,
)
from warren.model.nodes import Node, NodeDescription, NodeMesh, NodeRole, NodeSpec, NodeStatus
from warren.pki import certificates
from warren.state import mesh_index
from warren.state.cluster import ClusterState
from warren.state.commands import AddNode
from warren.store.log import LogMember

logger = logging.getLogger(__name__)

ATTEMPTS = 10
"""The number of attempts to add a node.

An address can be taken by a join that was canceled, or begun by another leader, but committed late.
"""
LISTEN_TIMEOUT = timedelta(seconds=2)
LEADER_WAIT = timedelta(seconds=2)
"""The time that GetLeader waits for an election, if the request sets `wait`."""
NODE_ID_DIGITS = 10


class MembershipApi:
    """Handles the membership RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._membership_lock = asyncio.Lock()
        """The lock that queues membership changes, so that concurrent ones are not rejected."""
        self._reserved: dict[str, NodeMesh] = {}
        """The addresses of the nodes that are being committed, by node ID.

        Each allocation skips them, so concurrent joins neither conflict nor wait for each other.
        """

    async def join(
        self, request: warren_pb2.JoinRequest, caller: ApiCaller
    ) -> warren_pb2.JoinResponse:
        token = tokens.parse(request.token)
        spec = convert.from_message(request.spec, NodeSpec)
        for attempt in range(1, ATTEMPTS + 1):
            state = await self._context.store.barrier()
            cluster = cluster_of(state)
            self._check_token(state, cluster, token, spec)
            node = _existing_node(state, spec, request.public_key)
            if node is not None:
                _require_proof(cluster, node, request)
                return self._join_response(state, cluster, node, request.csr)
            node = self._new_node(state, cluster, request, spec)
            # Sign first, so that an invalid signing request does not leave a node behind.
            response = self._join_response(state, cluster, node, request.csr)
            network = cluster.spec.extra_task_network_of(node.mesh.subnet)
            command = AddNode(node=node, extra_task_network=network)
            self._reserved[node.id] = node.mesh
            try:
                joining = ApiCaller(name=f"join token {token.id}")
                await writes.commit(self._context, joining, command)
            except Conflict:
                if attempt == ATTEMPTS:
                    raise
                continue
            finally:
                del self._reserved[node.id]
            logger.info("node %s joined with token %s", spec.name, token.id)
            return response
        raise AssertionError("the last attempt returns or raises")

    async def get_join_key(
        self, request: warren_pb2.GetJoinKeyRequest, caller: ApiCaller
    ) -> warren_pb2.GetJoinKeyResponse:
        """Returns the public key that a rejoining host needs to prove its identity."""
        if (cluster := self._context.store.state.cluster) is None:
            raise Unavailable("this manager is starting; try again shortly")
        key = mesh_proofs.public_key(mesh_proofs.cluster_key(cluster.ca_key))
        return warren_pb2.GetJoinKeyResponse(public_key=key)

    def _check_token(
        self, state: ClusterState, cluster: Cluster, token: Token, spec: NodeSpec
    ) -> None:
        """Raises Unauthenticated unless the token admits this node.

        Expired tokens are eventually deleted, so an unknown token may also be an expired one.
        """
        name = cluster.spec.name
        if token.ca_digest != certificates.digest(cluster.ca_certificate):
            raise Unauthenticated(f"this join token does not belong to cluster {name}")
        stored = state.tokens.get(token.id)
        if stored is None or not hmac.compare_digest(stored.secret_hash, token.secret_hash):
            message = f"cluster {name} does not know this join token: it was revoked or has expired"
            raise Unauthenticated(message)
        if stored.expires_at <= self._context.now():
            when = stored.expires_at.strftime("%Y-%m-%d %H:%M UTC")
            raise Unauthenticated(f"join token {stored.id} expired at {when}; create a new one")
        if stored.role is not token.role:
            raise Unauthenticated(
                f"join token {stored.id} was altered: it was issued for a different role"
            )
        if stored.role is NodeRole.WORKER and NodeRole.MANAGER in spec.roles:
            message = (
                f"join token {stored.id} is for workers, but {spec.name} is joining as a manager"
            )
            raise Unauthenticated(message)

    def _new_node(
        self,
        state: ClusterState,
        cluster: Cluster,
        request: warren_pb2.JoinRequest,
        spec: NodeSpec,
    ) -> Node:
        _check_request(request, spec)
        link_settings.check_node(state, None, spec)
        if cluster.spec.extra_task_networks and not request.routes_extra_task_networks:
            raise FailedPrecondition(
                f"cluster {cluster.spec.name} has extra_task_networks, which the agent of "
                f"{spec.name} does not support: upgrade the agent, and join again"
            )
        used = mesh_index.reserve(state.meshes(), self._reserved.values())
        address, subnet = allocator.allocate_mesh(cluster.spec, used)
        host, _, port = request.endpoint.partition(":")
        endpoint = f"{host}:{port or cluster.spec.mesh_port}"
        mesh_keys.check(public_key=request.public_key, endpoint=endpoint)
        link_settings.check_address(state, spec.name, host)
        now = self._context.now()
        return Node(
            id=new_id(NODE_ID_DIGITS),
            spec=spec,
            description=NodeDescription(address=host),
            mesh=NodeMesh(
                public_key=request.public_key,
                endpoint=endpoint,
                address=address,
                subnet=subnet,
            ),
            status=NodeStatus(since=now),
            joined_at=now,
        )

    def _join_response(
        self, state: ClusterState, cluster: Cluster, node: Node, request: str
    ) -> warren_pb2.JoinResponse:
        certificate = certificates.sign_node(
            node_ca(cluster),
            request,
            node_id=node.id,
            name=node.spec.name,
            roles=[role.value for role in node.spec.roles],
            now=self._context.now(),
        )
        managers = (assignment.manager_address(cluster.spec, each) for each in state.managers())
        return warren_pb2.JoinResponse(
            node=convert.to_message(node),
            certificate=certificate,
            ca_certificate=cluster.ca_certificate,
            cluster_id=cluster.id,
            managers=[convert.to_message(manager) for manager in managers],
            spec=convert.to_message(cluster.spec.for_nodes),
        )

    async def add_member(
        self, request: warren_pb2.AddMemberRequest, caller: ApiCaller
    ) -> warren_pb2.AddMemberResponse:
        """Adds the calling manager to the replicated log. Managers call this at every start."""
        if request.node_id != caller.name:
            raise InvalidInput(f"must be the caller's own ID, {caller.name}", path="node_id")
        state = await self._context.store.barrier()
        cluster = cluster_of(state)
        node = state.nodes.get(request.node_id)
        if node is None:
            raise PermissionDenied(f"{caller.name} is not a node of cluster {cluster.spec.name}")
        if NodeRole.MANAGER not in node.spec.roles:
            raise PermissionDenied(f"{node.spec.name} is a worker, not a manager")
        address = assignment.manager_address(cluster.spec, node)
        async with self._membership_lock:
            roster = self._context.store.status.roster
            if not any(member.node_id == node.id and member.voter for member in roster):
                if self._context.store.status.needs_majority:
                    await _require_listening(address)
                await self._context.store.barrier()
                await self._context.store.add_member(
                    LogMember(node_id=node.id, address=address.raft)
                )
                logger.info("added manager %s to the replicated log", node.spec.name)
        return warren_pb2.AddMemberResponse(
            managers=[convert.to_message(manager) for manager in self._context.managers()]
        )

    async def get_leader(
        self, request: warren_pb2.GetLeaderRequest, caller: ApiCaller
    ) -> warren_pb2.GetLeaderResponse:
        """Returns the leader as this manager knows it. Works without a quorum."""
        if request.wait:
            with suppress(TimeoutError):
                async with asyncio.timeout(LEADER_WAIT.total_seconds()):
                    await self._context.wait_leader()
        leader = self._context.leader()
        if request.wait and not self._context.has_leader():
            leader = None
        managers = [convert.to_message(manager) for manager in self._context.managers()]
        if leader is None:
            return warren_pb2.GetLeaderResponse(managers=managers)
        return warren_pb2.GetLeaderResponse(leader=convert.to_message(leader), managers=managers)


def _existing_node(state: ClusterState, spec: NodeSpec, public_key: str) -> Node | None:
    """Returns this host's node if it joined before. Raises AlreadyExists if the name is taken."""
    node = state.node_named(spec.name)
    if node is None:
        return None
    if node.mesh.public_key != public_key:
        raise AlreadyExists(
            f"a node named {spec.name} already exists with a different mesh key; remove it first "
            f"(warren node rm {spec.name}), or give this host another name"
        )
    if node.spec.roles != spec.roles:
        roles = " and ".join(role.value for role in node.spec.roles)
        raise AlreadyExists(f"{spec.name} is already in the cluster as {roles}")
    return node


def _require_proof(cluster: Cluster, node: Node, request: warren_pb2.JoinRequest) -> None:
    """Requires proof that the host has the private mesh key, since all nodes know the public
    one.
    """
    with suppress(ValueError):
        key = mesh_proofs.cluster_key(cluster.ca_key)
        expected = mesh_proofs.proof(key, node.mesh.public_key, request.csr)
        if hmac.compare_digest(expected, request.proof):
            return
    name = node.spec.name
    raise AlreadyExists(
        f"a node named {name} already exists, and this host could not prove that it is that node; "
        f"remove it first (warren node rm {name}), or give this host another name"
    )


def _check_request(request: warren_pb2.JoinRequest, spec: NodeSpec) -> None:
    manifest.check(
        spec, ("name", "labels", "weight", "mesh_keepalive", "edge", "border_address"), ()
    )
    if not spec.roles:
        raise InvalidInput("must include manager, worker, or both", path="roles")
    if not request.public_key:
        raise InvalidInput("must not be empty", path="public_key")
    try:
        IPv4Address(request.endpoint.partition(":")[0])
    except ValueError as error:
        message = f"{request.endpoint!r} is not an IPv4 address"
        raise InvalidInput(message, path="endpoint") from error


async def _require_listening(manager: ManagerAddress) -> None:
    """Requires an open Raft port. An unreachable member would cost a two-member group its
    quorum.
    """
    host, _, port = manager.raft.rpartition(":")
    writer = None
    try:
        async with asyncio.timeout(LISTEN_TIMEOUT.total_seconds()):
            _, writer = await asyncio.open_connection(host, int(port))
    except (OSError, TimeoutError) as error:
        message = f"{manager.name} is not yet reachable at {manager.raft} in the mesh"
        raise Unavailable(message) from error
    finally:
        if writer is not None:
            writer.close()
            with suppress(OSError):
                await writer.wait_closed()
