"""Applies the commands that change nodes and their mesh keys."""

from ipaddress import IPv4Network
from typing import assert_never

from warren.model.nodes import Node, NodeMesh
from warren.model.records import replace
from warren.model.tasks import TaskState
from warren.state import commands as c
from warren.state import maps
from warren.state.apply import leases, routes
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version


def add(state: ClusterState, command: c.AddNode) -> ClusterState:
    node = command.node
    subnet = subnet_of(node)
    routes.validate_node(state, node.spec)
    assert state.cluster is not None, "`_apply` checks that the cluster exists"
    if command.extra_task_network not in ("", *state.cluster.spec.extra_task_networks):
        raise Rejection("Conflict", f"task network {command.extra_task_network} was removed")
    is_known = node.id in state.nodes or state.node_named(node.spec.name) is not None
    if is_known or state.meshes().conflicts_with(node.mesh):
        _reject_duplicate(state, node, subnet)
    return with_node(state, replace(node, version=state.index))


def put_spec(state: ClusterState, command: c.PutNodeSpec) -> ClusterState:
    node = existing(state.nodes, command.node_id, "node")
    expect_version(node, command.expected_version, f"node {node.spec.name}")
    if command.spec.name != node.spec.name and state.node_named(command.spec.name):
        raise Rejection("AlreadyExists", f"a node named {command.spec.name} already exists")
    if not node.spec.edge:
        routes.validate_node(state, command.spec)
    changed = replace(
        node,
        spec=command.spec,
        version=state.index,
        drain_deadline=command.drain_deadline,
        moves_volumes=command.moves_volumes,
    )
    return with_node(leases.record_node(state, command.lease, changed), changed)


def rename(state: ClusterState, command: c.RenameNode) -> ClusterState:
    """Renames a node, unless another node has the name.

    Tasks and volumes that refer to the node by name are updated in the same step, so that the
    leader never sees a reference to a missing node. Service constraints are user input and stay
    unchanged.
    """
    node = existing(state.nodes, command.node_id, "node")
    expect_version(node, command.expected_version, f"node {node.spec.name}")
    other = state.node_named(command.name)
    if other is not None and other.id != node.id:
        raise Rejection("AlreadyExists", f"a node named {command.name} already exists")
    renamed = replace(node, spec=replace(node.spec, name=command.name), version=state.index)
    state = _rename_in_tasks(_rename_in_volumes(state, node, command.name), node, command.name)
    return replace(state, nodes=maps.put(state.nodes, node.id, renamed))


def set_public_key(state: ClusterState, command: c.SetNodePublicKey) -> ClusterState:
    node = existing(state.nodes, command.node_id, "node")
    for other in state.nodes.values():
        if other.id != node.id and other.mesh.public_key == command.public_key:
            raise Rejection("AlreadyExists", f"{other.spec.name} has the same mesh key")
    mesh = replace(node.mesh, public_key=command.public_key, endpoint=command.endpoint)
    return with_node(state, replace(node, mesh=mesh))


def updated_mesh(
    state: ClusterState,
    node: Node,
    command: c.SetNodeSeenAddress
    | c.RequestKeyRotation
    | c.OfferNodeKey
    | c.AllowKeySwitch
    | c.FinishKeyRotation,
) -> NodeMesh:
    """Returns the node's mesh record after a command that changes nothing else.

    A key rotation has four steps: requested, offered, allowed, finished. Each step is idempotent.
    Offering a different key returns to the second step, because the host may have lost the first
    key.
    """
    mesh = node.mesh
    match command:
        case c.SetNodeSeenAddress():
            return replace(mesh, seen_address=command.address)
        case c.RequestKeyRotation():
            return replace(mesh, rotating=True)
        case c.OfferNodeKey():
            if not mesh.rotating:
                raise Rejection(
                    "FailedPrecondition", f"no key rotation was requested for {node.spec.name}"
                )
            if command.public_key == mesh.next_public_key:
                return mesh
            _check_unused_key(state, node, command.public_key)
            return replace(
                mesh,
                next_public_key=command.public_key,
                switching=False,
                offered_index=state.index,
            )
        case c.AllowKeySwitch():
            if not command.public_key or command.public_key != mesh.next_public_key:
                raise Rejection("Conflict", f"{node.spec.name} has since offered a different key")
            return replace(mesh, switching=True)
        case c.FinishKeyRotation():
            if command.public_key == mesh.public_key:
                return mesh
            if not mesh.switching or command.public_key != mesh.next_public_key:
                raise Rejection(
                    "Conflict", f"{node.spec.name} is not yet allowed to switch to this key"
                )
            return replace(
                mesh,
                public_key=command.public_key,
                next_public_key="",
                rotating=False,
                switching=False,
                key_since=command.now,
            )
        case _:
            assert_never(command)


def remove(state: ClusterState, command: c.RemoveNode) -> ClusterState:
    node = existing(state.nodes, command.node_id, "node")
    tasks = state.tasks
    for task in state.tasks_on(node.id):
        if not task.status.state.terminal:
            status = replace(
                task.status,
                state=TaskState.LOST,
                since=command.now,
                message=f"node {node.spec.name} was removed",
                address="",
            )
            lost = replace(task, status=status, version=state.index)
            tasks = maps.put(tasks, task.id, lost)
    return replace(state, nodes=maps.without(state.nodes, node.id), tasks=tasks)


def subnet_of(node: Node) -> IPv4Network:
    try:
        return IPv4Network(node.mesh.subnet)
    except ValueError as error:
        message = f"{node.mesh.subnet!r} is not a valid subnet: {error}"
        raise Rejection("InvalidInput", message) from error


def with_node(state: ClusterState, node: Node) -> ClusterState:
    return replace(state, nodes=maps.put(state.nodes, node.id, node))


def _reject_duplicate(state: ClusterState, node: Node, subnet: IPv4Network) -> None:
    """Finds the node that has the new node's name, address, subnet or key, and names it."""
    for other in state.nodes.values():
        if other.id == node.id or other.spec.name == node.spec.name:
            raise Rejection("AlreadyExists", f"a node named {other.spec.name} already exists")
        if other.mesh.address == node.mesh.address:
            raise Rejection(
                "Conflict", f"{other.spec.name} already has mesh address {node.mesh.address}"
            )
        if subnet_of(other).overlaps(subnet):
            raise Rejection(
                "Conflict", f"{other.spec.name} already has task subnet {other.mesh.subnet}"
            )
        if other.mesh.public_key == node.mesh.public_key:
            raise Rejection("AlreadyExists", f"{other.spec.name} has the same mesh key")


def _check_unused_key(state: ClusterState, node: Node, key: str) -> None:
    """Rejects a key that is any node's current key or another node's next key."""
    for other in state.nodes.values():
        if key == other.mesh.public_key or (
            other.id != node.id and key == other.mesh.next_public_key
        ):
            raise Rejection("AlreadyExists", f"{other.spec.name} has the same mesh key")


def _rename_in_tasks(state: ClusterState, node: Node, name: str) -> ClusterState:
    """Updates the node name in the tasks of global services, whose slots are nodes."""
    tasks = maps.Draft(state.tasks)
    for task in state.tasks.values():
        if task.node == node.spec.name and task.node_id in ("", node.id):
            tasks.put(task.id, replace(task, node=name, version=state.index))
    return replace(state, tasks=tasks.mapping())


def _rename_in_volumes(state: ClusterState, node: Node, name: str) -> ClusterState:
    volumes = state.volumes
    for volume in state.volumes.values():
        if volume.node_id == node.id:
            spec = replace(volume.spec, node=name) if volume.spec.node else volume.spec
            after = replace(volume, spec=spec, node_name=name, version=state.index)
            volumes = maps.put(volumes, volume.spec.name, after)
    return replace(state, volumes=volumes)
