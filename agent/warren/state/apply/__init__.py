"""Provides `apply`, the only function that changes the replicated state.

`apply` is total and deterministic, reads no clock, and never raises. A command that cannot be
applied gives a `Rejected` outcome and leaves the state unchanged except for its index.

Every manager applies the same commands in the same order, so a behavioral difference between two
versions of this package makes the replicas diverge. Add a new command instead of changing what an
existing one does. This includes text that is stored in the state, such as a task's status message.
"""

from collections.abc import Iterator
from typing import Any, assert_never

from warren.model import containers
from warren.model.records import replace
from warren.model.tasks import Task
from warren.state import audit, maps, provenances
from warren.state import commands as c
from warren.state.apply import (
    admission,
    autoscaling,
    backups,
    catalogs,
    certificates,
    cluster,
    custom_resources,
    image_volumes,
    images,
    imports,
    jobs,
    leases,
    links,
    nodes,
    peerings,
    rankings,
    rollouts,
    routes,
    secrets,
    services,
    tasks,
    volume_moves,
    volumes,
    webhooks,
)
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing


def apply(state: ClusterState, command: c.Command) -> tuple[ClusterState, c.Outcome]:
    """Returns the state after `command` and the outcome. `index` grows by one even on rejection."""
    state = replace(state, index=state.index + 1)
    try:
        return _apply(state, command), c.Applied(index=state.index)
    except Rejection as rejection:
        outcome = c.Rejected(index=state.index, reason=rejection.reason, message=rejection.message)
        return state, outcome


def _apply(state: ClusterState, command: c.Command) -> ClusterState:  # noqa: C901 - one case per command
    if state.cluster is None and not isinstance(command, c.CreateCluster | c.Batch):
        raise Rejection("FailedPrecondition", "the cluster is not initialized yet")
    match command:
        case c.Batch():
            return _batch(state, command)
        case c.Transaction():
            return _transaction(state, command)
        case c.CreateCluster():
            return cluster.create(state, command)
        case c.PutClusterSpec():
            return cluster.put_spec(state, command)
        case c.PutService():
            return services.put(state, command)
        case c.StartRollout():
            return services.start_rollout(state, command)
        case c.SetRollout():
            service = services.require_active(state, command.service)
            after = rollouts.advance(service, command, state.index)
            return services.with_service(
                state, provenances.attribute_to_cluster(service, after, command.now)
            )
        case c.RecordAnalysis():
            service = services.require_active(state, command.service)
            return services.with_service(
                state, rollouts.record_analysis(service, command, state.index)
            )
        case c.ScaleService():
            service = services.require_active(state, command.name)
            return services.with_service(state, autoscaling.scale(service, command))
        case c.SetAutoscaleProblem():
            service = services.require_active(state, command.name)
            return services.with_service(state, autoscaling.set_problem(service, command))
        case c.RemoveService():
            return services.remove(state, command)
        case c.StopService():
            return services.stop(state, command)
        case c.StartService():
            return services.start(state, command)
        case c.SetStopTimeout():
            return services.set_stop_timeout(state, command)
        case c.ForgetService():
            return services.delete(state, command)
        case c.AddNode():
            return nodes.add(state, command)
        case c.PutNodeSpec():
            return nodes.put_spec(state, command)
        case c.RenameNode():
            return nodes.rename(state, command)
        case c.SetNodeDescription():
            node = existing(state.nodes, command.node_id, "node")
            return nodes.with_node(state, replace(node, description=command.description))
        case c.SetNodeStatus():
            node = existing(state.nodes, command.node_id, "node")
            return nodes.with_node(state, replace(node, status=command.status))
        case c.SetNodePublicKey():
            return nodes.set_public_key(state, command)
        case (
            c.SetNodeSeenAddress()
            | c.RequestKeyRotation()
            | c.OfferNodeKey()
            | c.AllowKeySwitch()
            | c.FinishKeyRotation()
        ):
            node = existing(state.nodes, command.node_id, "node")
            return nodes.with_node(
                state, replace(node, mesh=nodes.updated_mesh(state, node, command))
            )
        case c.SetHeldPorts():
            node = existing(state.nodes, command.node_id, "node")
            return nodes.with_node(state, replace(node, held_ports=command.ports))
        case c.SetImagePruning():
            node = existing(state.nodes, command.node_id, "node")
            return nodes.with_node(state, replace(node, image_pruning=command.pruning))
        case c.SetNodeConditions():
            node = existing(state.nodes, command.node_id, "node")
            return nodes.with_node(state, replace(node, conditions=command.conditions))
        case c.RemoveNode():
            return nodes.remove(state, command)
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
                state = _bind_volumes(state, command)
            draft = maps.Draft(state.tasks)
            tasks.change(state, draft, command)
            return replace(state, tasks=draft.mapping())
        case c.QueueRestart():
            return tasks.queue_restart(state, command)
        case c.AttachImageVolumes():
            return image_volumes.attach(state, command)
        case c.SetServiceVip():
            return services.set_vip(state, command)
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
        case c.AddLogin():
            return cluster.add_login(state, command)
        case c.ForgetUsedToken():
            existing(state.used_tokens, command.digest, "token")
            return replace(state, used_tokens=maps.without(state.used_tokens, command.digest))
        case c.TakeLease():
            return leases.take(state, command)
        case c.RenewLease():
            return leases.renew(state, command)
        case c.ReleaseLease():
            return leases.release(state, command)
        case c.PutRoute():
            return routes.put(state, command)
        case c.RemoveRoute():
            return routes.remove(state, command)
        case c.PutImport():
            return imports.put(state, command)
        case c.RemoveImport():
            return imports.remove(state, command)
        case c.PutAdmissionPolicy():
            return admission.put(state, command)
        case c.SetWebhookProblem():
            return webhooks.set_problem(state, command)
        case c.RemoveAdmissionPolicy():
            return admission.remove(state, command)
        case c.PutRanking():
            return rankings.put(state, command)
        case c.ExpireRanking():
            return rankings.expire(state, command)
        case c.RemoveRanking():
            return rankings.remove(state, command)
        case (
            c.PutCustomResourceDefinition()
            | c.RemoveCustomResourceDefinition()
            | c.PutCustomResource()
            | c.RemoveCustomResource()
            | c.SetCustomResourceStatus()
            | c.FinishCustomResourceDeletion()
        ):
            return custom_resources.change(state, command)
        case c.SetEdgeProblems():
            return replace(state, edge_problems=command.problems)
        case c.SetReceiverStatus():
            return cluster.set_receiver_status(state, command)
        case c.PutCertificate():
            return certificates.put(state, command)
        case c.ForgetCertificate():
            return certificates.delete(state, command)
        case c.SetPeeringCatalog() | c.SetPeeringProblem() | c.SetDialerCredential():
            return catalogs.update(state, command)
        case c.PutInvitation():
            return peerings.put_invitation(state, command)
        case c.RedeemInvitation():
            return peerings.redeem(state, command)
        case c.AcceptInvitation():
            return peerings.accept(state, command)
        case c.PutPeeringSpec():
            return peerings.put_spec(state, command)
        case c.RemovePeering():
            return peerings.remove(state, command)
        case c.ForgetPeer():
            return peerings.forget(state, command)
        case c.BeginStoreMove():
            return state
        case c.SetCa():
            return cluster.set_ca(state, command)
        case c.SetIdentityCa():
            return cluster.set_identity_ca(state, command)
        case c.SetSecretKeys():
            if state.secret_keys is not None:
                raise Rejection("AlreadyExists", "the secret encryption keys already exist")
            return replace(state, secret_keys=command.keys)
        case c.AddSecretKey():
            return secrets.add_key(state, command)
        case c.LockSecretKeys():
            return secrets.lock(state, command)
        case c.ResealSecrets():
            return secrets.reseal(state, command)
        case c.PutSecret() | c.PutConfig():
            return secrets.put(state, command)
        case c.RemoveSecret() | c.RemoveConfig():
            return secrets.remove(state, command)
        case c.SetFileImport():
            return secrets.set_import(state, command)
        case c.PutVolume():
            return volumes.put(state, command)
        case c.RemoveVolume():
            return volumes.remove(state, command)
        case c.ForgetVolume():
            return volumes.delete(state, command)
        case c.ReleaseVolume():
            return volumes.release(state, command)
        case c.SetVolumeData():
            return volumes.set_data(state, command)
        case c.HoldVolume():
            return volumes.hold(state, command)
        case c.ResumeVolume():
            return volumes.resume(state, command)
        case c.BeginVolumeMove():
            return volume_moves.begin(state, command)
        case c.SetVolumeMove():
            return volume_moves.advance(state, command)
        case c.CancelVolumeMove():
            return volume_moves.cancel(state, command)
        case c.ForgetVolumeLeftover():
            return volume_moves.forget_leftover(state, command)
        case c.BeginBackupRun():
            return backups.begin(state, command)
        case c.SetBackupRun():
            return backups.advance(state, command)
        case c.TakeOver():
            return backups.take_over(state)
        case c.PutImage():
            return images.put(state, command)
        case c.PutImageTag():
            return images.put_tag(state, command)
        case c.RemoveImage():
            return images.remove(state, command)
        case c.SetImageCopies():
            return images.set_copies(state, command)
        case c.SetLinks():
            return links.set_links(state, command)
        case c.SetExportNumbers():
            return links.set_export_numbers(state, command)
        case c.StartRun():
            service = services.require_active(state, command.service)
            return services.with_service(state, jobs.start(service, command))
        case c.SetCalendar():
            service = services.require_active(state, command.service)
            return services.with_service(state, jobs.set_calendar(service, command))
        case c.AddRunTasks():
            return jobs.add_run_tasks(state, command)
        case c.EndRun():
            service = existing(state.services, command.service, "service")
            return services.with_service(state, jobs.end(service, command))
        case _:
            assert_never(command)


def _batch(state: ClusterState, batch: c.Batch) -> ClusterState:
    """Applies each command independently: a rejected command does not affect the others."""
    draft = maps.Draft(state.tasks)
    for member in batch.commands:
        try:
            if isinstance(member, c.TaskCommand) and not _assigns_task_with_mounts(draft, member):
                tasks.change(state, draft, member)
            else:
                state = _apply(replace(state, tasks=draft.mapping()), member)
                draft = maps.Draft(state.tasks)
        except Rejection:
            continue
    return replace(state, tasks=draft.mapping())


def _transaction(state: ClusterState, transaction: c.Transaction) -> ClusterState:
    """Applies the commands atomically: if one is rejected, none takes effect."""
    if transaction.lease is not None:
        leases.require_claim(state, transaction.lease)
    admission.require_evaluated(state, transaction)
    after = state
    for member in _rebased_commands(transaction, state.index):
        images.require_present(after, member)
        after = _apply(after, member)
    return audit.append_entry(state, provenances.record(state, after, transaction), transaction)


def _rebased_commands(transaction: c.Transaction, index: int) -> Iterator[c.Command]:
    """Yields the transaction's commands, adjusted to be applied at `index`.

    The commands were computed from an older state. An expected version that only an earlier command
    of this transaction can have produced is replaced with `index`.
    """
    next_version = transaction.based_on + 1
    now: dict[str, Any] = {"expected_version": index}
    for member in transaction.commands:
        expected = getattr(member, "expected_version", 0)
        follows_earlier_command = transaction.based_on and expected == next_version
        yield replace(member, **now) if follows_earlier_command else member


def _assigns_task_with_mounts(draft: maps.Draft[Task], command: c.TaskCommand) -> bool:
    """Returns True if the command assigns a task that has mounts.

    Such a command depends on other tasks and can change volumes, so it needs the full state.
    """
    if not isinstance(command, c.AssignTask):
        return False
    task = draft.get(command.task_id)
    return task is not None and bool(containers.all_mounts(task.template))


def _bind_volumes(state: ClusterState, command: c.AssignTask) -> ClusterState:
    task, node = state.tasks.get(command.task_id), state.nodes.get(command.node_id)
    if task is None or node is None:
        return state
    return volumes.bind_to_node(state, task, node)
