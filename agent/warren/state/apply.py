"""`apply`: the one function that changes the replicated state. Total, deterministic, no clock.

It never raises: what cannot be done is a `Rejected` outcome, and the state is the same value as
before but for its index. Every manager runs it on the same commands in the same order, so any
difference between two versions of this file is a split brain: change meanings only behind a new
command.
"""

from ipaddress import IPv4Address, IPv4Network
from typing import TypeVar, assert_never

from warren.model.nodes import Node, NodeMesh
from warren.model.records import replace
from warren.model.services import Service, same_template
from warren.model.tasks import Task, TaskState
from warren.state import (
    apply_certificates,
    apply_jobs,
    apply_leases,
    apply_node_names,
    apply_rollouts,
    apply_routes,
    apply_secrets,
    apply_tasks,
    apply_transactions,
    apply_volumes,
    audit,
    maps,
    provenances,
)
from warren.state import commands as c
from warren.state.cluster import ClusterState
from warren.state.refusals import Refusal, existing, expect

T = TypeVar("T")


def apply(state: ClusterState, command: c.Command) -> tuple[ClusterState, c.Outcome]:
    """The state after `command`, and what became of it. `index` grows by one in either case."""
    state = replace(state, index=state.index + 1)
    try:
        return _apply(state, command), c.Applied(index=state.index)
    except Refusal as refusal:
        outcome = c.Rejected(index=state.index, reason=refusal.reason, message=refusal.message)
        return state, outcome


def _apply(state: ClusterState, command: c.Command) -> ClusterState:  # noqa: C901 - one row per command
    if state.cluster is None and not isinstance(command, c.CreateCluster | c.Batch):
        raise Refusal("FailedPrecondition", "there is no cluster yet")
    match command:
        case c.Batch():
            return _batch(state, command)
        case c.Transaction():
            return _transaction(state, command)
        case c.CreateCluster():
            return _create_cluster(state, command)
        case c.PutClusterSpec():
            return _put_cluster_spec(state, command)
        case c.PutService():
            return _put_service(state, command)
        case c.StartRollout():
            return _start_rollout(state, command)
        case c.SetRollout():
            service = _staying(state, command.service)
            after = apply_rollouts.go_on(service, command, state.index)
            return _with_service(state, provenances.by_the_cluster(service, after, command.now))
        case c.RecordAnalysis():
            service = _staying(state, command.service)
            return _with_service(state, apply_rollouts.record(service, command, state.index))
        case c.RemoveService():
            return _remove_service(state, command)
        case c.ForgetService():
            return _forget_service(state, command)
        case c.AddNode():
            return _add_node(state, command)
        case c.PutNodeSpec():
            return _put_node_spec(state, command)
        case c.RenameNode():
            return apply_node_names.rename(state, command)
        case c.SetNodeDescription():
            node = existing(state.nodes, command.node_id, "node")
            return _with_node(state, replace(node, description=command.description))
        case c.SetNodeStatus():
            node = existing(state.nodes, command.node_id, "node")
            return _with_node(state, replace(node, status=command.status))
        case c.SetNodePublicKey():
            return _set_node_public_key(state, command)
        case (
            c.SetNodeSeenAddress()
            | c.RequestKeyRotation()
            | c.OfferNodeKey()
            | c.AllowKeySwitch()
            | c.FinishKeyRotation()
        ):
            node = existing(state.nodes, command.node_id, "node")
            return _with_node(state, replace(node, mesh=_new_mesh(state, node, command)))
        case c.SetHeldPorts():
            node = existing(state.nodes, command.node_id, "node")
            return _with_node(state, replace(node, held_ports=command.ports))
        case c.SetImagePruning():
            node = existing(state.nodes, command.node_id, "node")
            return _with_node(state, replace(node, image_pruning=command.pruning))
        case c.SetNodeConditions():
            node = existing(state.nodes, command.node_id, "node")
            return _with_node(state, replace(node, conditions=command.conditions))
        case c.RemoveNode():
            return _remove_node(state, command)
        case (
            c.CreateTask()
            | c.AssignTask()
            | c.SetTaskDesired()
            | c.WithdrawTask()
            | c.SetTaskStatus()
            | c.ReplaceTask()
            | c.SetPreemption()
            | c.RemoveTask()
        ):
            if isinstance(command, c.AssignTask):
                state = _with_its_volumes(state, command)
            tasks = maps.Draft(state.tasks)
            apply_tasks.change(state, tasks, command)
            return replace(state, tasks=tasks.mapping())
        case c.SetServiceVip():
            return _set_service_vip(state, command)
        case c.AddJoinToken():
            return replace(state, tokens=maps.put(state.tokens, command.token.id, command.token))
        case c.RemoveJoinToken():
            existing(state.tokens, command.token_id, "join token")
            return replace(state, tokens=maps.without(state.tokens, command.token_id))
        case c.PutAccess():
            accesses = maps.put(state.accesses, command.access.id, command.access)
            return replace(state, accesses=accesses)
        case c.RemoveAccess():
            existing(state.accesses, command.access_id, "access")
            return replace(state, accesses=maps.without(state.accesses, command.access_id))
        case c.TakeLease():
            return apply_leases.take(state, command)
        case c.RenewLease():
            return apply_leases.renew(state, command)
        case c.ReleaseLease():
            return apply_leases.release(state, command)
        case c.PutRoute():
            return apply_routes.put(state, command)
        case c.RemoveRoute():
            return apply_routes.remove(state, command)
        case c.SetEdgeProblems():
            return replace(state, edge_problems=command.problems)
        case c.PutCertificate():
            return apply_certificates.put(state, command)
        case c.ForgetCertificate():
            return apply_certificates.forget(state, command)
        case c.SetCa():
            return _set_ca(state, command)
        case c.SetSecretKeys():
            if state.secret_keys is not None:
                raise Refusal("AlreadyExists", "secrets have keys already")
            return replace(state, secret_keys=command.keys)
        case c.AddSecretKey():
            return apply_secrets.add_key(state, command)
        case c.LockSecretKeys():
            return apply_secrets.lock(state, command)
        case c.ResealSecrets():
            return apply_secrets.reseal(state, command)
        case c.PutSecret() | c.PutConfig():
            return apply_secrets.put(state, command)
        case c.RemoveSecret() | c.RemoveConfig():
            return apply_secrets.remove(state, command)
        case c.PutVolume():
            return apply_volumes.put(state, command)
        case c.RemoveVolume():
            return apply_volumes.remove(state, command)
        case c.ForgetVolume():
            return apply_volumes.forget(state, command)
        case c.ReleaseVolume():
            return apply_volumes.release(state, command)
        case c.StartRun():
            return _with_service(state, apply_jobs.start(_staying(state, command.service), command))
        case c.SetCalendar():
            service = _staying(state, command.service)
            return _with_service(state, apply_jobs.set_calendar(service, command))
        case c.AddRunTasks():
            return _add_run_tasks(state, command)
        case c.EndRun():
            service = existing(state.services, command.service, "service")
            return _with_service(state, apply_jobs.end(service, command))
        case _:
            assert_never(command)


def _batch(state: ClusterState, batch: c.Batch) -> ClusterState:
    """Members stand alone: one that is refused leaves the others in effect."""
    tasks = maps.Draft(state.tasks)
    for member in batch.commands:
        try:
            if isinstance(member, c.TaskCommand) and not _concerns_volumes(tasks, member):
                apply_tasks.change(state, tasks, member)
            else:
                state = _apply(replace(state, tasks=tasks.mapping()), member)
                tasks = maps.Draft(state.tasks)
        except Refusal:
            continue
    return replace(state, tasks=tasks.mapping())


def _transaction(state: ClusterState, transaction: c.Transaction) -> ClusterState:
    """Members stand together: one that is refused has none take effect."""
    after = state
    for member in apply_transactions.members(transaction, state.index):
        after = _apply(after, member)
    return audit.written(state, provenances.noted(state, after, transaction), transaction)


def _concerns_volumes(tasks: maps.Draft[Task], command: c.TaskCommand) -> bool:
    """It depends on other tasks, and changes more than its own."""
    if not isinstance(command, c.AssignTask):
        return False
    task = tasks.get(command.task_id)
    return task is not None and bool(task.template.mounts)


def _with_its_volumes(state: ClusterState, command: c.AssignTask) -> ClusterState:
    task, node = state.tasks.get(command.task_id), state.nodes.get(command.node_id)
    if task is None or node is None:
        return state
    return apply_volumes.assigned(state, task, node)


def _create_cluster(state: ClusterState, command: c.CreateCluster) -> ClusterState:
    if state.cluster is not None:
        raise Refusal("AlreadyExists", f"this log holds cluster {state.cluster.spec.name}")
    _subnet(command.node)
    node = replace(command.node, version=state.index)
    cluster = replace(command.cluster, version=state.index)
    return replace(state, cluster=cluster, nodes={node.id: node})


def _put_cluster_spec(state: ClusterState, command: c.PutClusterSpec) -> ClusterState:
    cluster = state.cluster
    assert cluster is not None, "checked for every command"
    expect(cluster, command.expected_version, f"cluster {cluster.spec.name}")
    return replace(state, cluster=replace(cluster, spec=command.spec, version=state.index))


def _put_service(state: ClusterState, command: c.PutService) -> ClusterState:
    name = command.spec.name
    before = state.services.get(name)
    apply_secrets.require_references(state, command.spec)
    apply_volumes.require_mounts(state, command.spec)
    apply_routes.require_of_service(state, command.spec)
    if before is None:
        expect(None, command.expected_version, f"service {name}")
        service = Service(
            spec=command.spec,
            version=state.index,
            revision=1,
            created_at=command.now,
            updated_at=command.now,
        )
    elif before.removing:
        raise Refusal("FailedPrecondition", f"service {name} is being removed")
    else:
        expect(before, command.expected_version, f"service {name}")
        number = before.revision
        if not same_template(before.spec, command.spec):
            number = max(before.revision, before.last_revision) + 1
            if before.last_revision:
                before = apply_rollouts.superseded_by_put(before, command, number)
        service = replace(
            before,
            spec=command.spec,
            version=state.index,
            revision=number,
            updated_at=command.now,
        )
    if service.spec.is_job:
        service = apply_jobs.begun_anew(before, service, command.now)
    return _with_service(state, service)


def _add_run_tasks(state: ClusterState, command: c.AddRunTasks) -> ClusterState:
    before = existing(state.services, command.service, "service")
    service, added = apply_jobs.add_tasks(before, command, state.index)
    for task in added:
        if task.id in state.tasks:
            raise Refusal("AlreadyExists", f"task {task.id} exists")
    tasks = maps.updated(state.tasks, {task.id: task for task in added})
    return _with_service(replace(state, tasks=tasks), service)


def _start_rollout(state: ClusterState, command: c.StartRollout) -> ClusterState:
    before = _staying(state, command.spec.name)
    if before.spec.is_job:
        raise Refusal("FailedPrecondition", f"{command.spec.name} is a job: it has no rollouts")
    expect(before, command.expected_version, f"service {command.spec.name}")
    apply_secrets.require_references(state, command.spec)
    apply_volumes.require_mounts(state, command.spec)
    apply_routes.require_of_service(state, command.spec)
    return _with_service(state, apply_rollouts.start(before, command, state.index))


def _staying(state: ClusterState, name: str) -> Service:
    service = existing(state.services, name, "service")
    if service.removing:
        raise Refusal("FailedPrecondition", f"service {name} is being removed")
    return service


def _with_service(state: ClusterState, service: Service) -> ClusterState:
    return replace(state, services=maps.put(state.services, service.spec.name, service))


def _remove_service(state: ClusterState, command: c.RemoveService) -> ClusterState:
    before = existing(state.services, command.name, "service")
    if command.expected_version:
        expect(before, command.expected_version, f"service {command.name}")
    if before.removing:
        return state
    service = replace(before, removing=True, updated_at=command.now, version=state.index)
    return replace(state, services=maps.put(state.services, command.name, service))


def _forget_service(state: ClusterState, command: c.ForgetService) -> ClusterState:
    """Its ended tasks go with it, so that no task is ever without its service."""
    service = existing(state.services, command.name, "service")
    if not service.removing:
        raise Refusal("FailedPrecondition", f"service {command.name} is not being removed")
    if any(not task.status.state.terminal for task in state.tasks_of(command.name)):
        raise Refusal("FailedPrecondition", f"service {command.name} has tasks that live")
    tasks = state.tasks
    for task in state.tasks_of(command.name):
        tasks = maps.without(tasks, task.id)
    return replace(state, services=maps.without(state.services, command.name), tasks=tasks)


def _add_node(state: ClusterState, command: c.AddNode) -> ClusterState:
    node = command.node
    subnet = _subnet(node)
    apply_routes.require_of_node(state, node.spec)
    for other in state.nodes.values():
        if other.id == node.id or other.spec.name == node.spec.name:
            raise Refusal("AlreadyExists", f"a node named {other.spec.name} is in the cluster")
        if other.mesh.address == node.mesh.address:
            raise Refusal("Conflict", f"{other.spec.name} has mesh address {node.mesh.address}")
        if _subnet(other).overlaps(subnet):
            raise Refusal("Conflict", f"{other.spec.name} has task subnet {other.mesh.subnet}")
        if other.mesh.public_key == node.mesh.public_key:
            raise Refusal("AlreadyExists", f"{other.spec.name} has the same mesh key")
    return _with_node(state, replace(node, version=state.index))


def _put_node_spec(state: ClusterState, command: c.PutNodeSpec) -> ClusterState:
    node = existing(state.nodes, command.node_id, "node")
    expect(node, command.expected_version, f"node {node.spec.name}")
    if command.spec.name != node.spec.name and state.node_named(command.spec.name):
        raise Refusal("AlreadyExists", f"a node named {command.spec.name} is in the cluster")
    if not node.spec.edge:
        apply_routes.require_of_node(state, command.spec)
    changed = replace(
        node, spec=command.spec, version=state.index, drain_deadline=command.drain_deadline
    )
    return _with_node(apply_leases.note_node(state, command.lease, changed), changed)


def _set_node_public_key(state: ClusterState, command: c.SetNodePublicKey) -> ClusterState:
    node = existing(state.nodes, command.node_id, "node")
    for other in state.nodes.values():
        if other.id != node.id and other.mesh.public_key == command.public_key:
            raise Refusal("AlreadyExists", f"{other.spec.name} has the same mesh key")
    mesh = replace(node.mesh, public_key=command.public_key, endpoint=command.endpoint)
    return _with_node(state, replace(node, mesh=mesh))


def _new_mesh(
    state: ClusterState,
    node: Node,
    command: c.SetNodeSeenAddress
    | c.RequestKeyRotation
    | c.OfferNodeKey
    | c.AllowKeySwitch
    | c.FinishKeyRotation,
) -> NodeMesh:
    """The node's place in the mesh after a command that concerns nothing else of it.

    A rotation: asked for, offered, allowed, finished. Each step may be repeated; an offer of
    another key goes back to the second, because a host may have lost the first.
    """
    mesh = node.mesh
    match command:
        case c.SetNodeSeenAddress():
            return replace(mesh, seen_address=command.address)
        case c.RequestKeyRotation():
            return replace(mesh, rotating=True)
        case c.OfferNodeKey():
            if not mesh.rotating:
                raise Refusal("FailedPrecondition", f"nobody asked {node.spec.name} for a key")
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
                raise Refusal("Conflict", f"{node.spec.name} has offered another key meanwhile")
            return replace(mesh, switching=True)
        case c.FinishKeyRotation():
            if command.public_key == mesh.public_key:
                return mesh
            if not mesh.switching or command.public_key != mesh.next_public_key:
                raise Refusal("Conflict", f"{node.spec.name} has not been told to switch keys")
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


def _check_unused_key(state: ClusterState, node: Node, key: str) -> None:
    """A key belongs to one node, be it the one in use or the next."""
    for other in state.nodes.values():
        if key == other.mesh.public_key or (
            other.id != node.id and key == other.mesh.next_public_key
        ):
            raise Refusal("AlreadyExists", f"{other.spec.name} has the same mesh key")


def _set_ca(state: ClusterState, command: c.SetCa) -> ClusterState:
    cluster = state.cluster
    if cluster is None or cluster.ca_rotation != command.expected:
        raise Refusal("Conflict", "the replacement of the CA has gone on meanwhile")
    after = replace(
        cluster,
        ca_certificate=command.ca_certificate,
        ca_key=command.ca_key,
        ca_rotation=command.ca_rotation,
        ca_step=command.ca_step,
    )
    return replace(state, cluster=after)


def _remove_node(state: ClusterState, command: c.RemoveNode) -> ClusterState:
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


def _set_service_vip(state: ClusterState, command: c.SetServiceVip) -> ClusterState:
    """A service keeps its address for life; two never have the same."""
    service = existing(state.services, command.name, "service")
    assert state.cluster is not None, "checked for every command"
    if service.vip:
        raise Refusal("AlreadyExists", f"service {command.name} has address {service.vip}")
    if not _is_in(command.vip, state.cluster.spec.vip_network):
        pool = state.cluster.spec.vip_network
        raise Refusal("InvalidInput", f"{command.vip} is not in vip_network {pool}")
    if other := state.vips().get(command.vip):
        raise Refusal("Conflict", f"service {other} has address {command.vip}")
    changed = replace(service, vip=command.vip)
    return replace(state, services=maps.put(state.services, command.name, changed))


def _is_in(address: str, network: str) -> bool:
    try:
        return IPv4Address(address) in IPv4Network(network)
    except ValueError:
        return False


def _subnet(node: Node) -> IPv4Network:
    try:
        return IPv4Network(node.mesh.subnet)
    except ValueError as error:
        message = f"{node.mesh.subnet!r} is no subnet: {error}"
        raise Refusal("InvalidInput", message) from error


def _with_node(state: ClusterState, node: Node) -> ClusterState:
    return replace(state, nodes=maps.put(state.nodes, node.id, node))
