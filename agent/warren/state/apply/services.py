"""Applies the commands that change services."""

from ipaddress import IPv4Address, IPv4Network

from warren.model.records import replace
from warren.model.services import Service, same_template, template_of
from warren.state import commands as c
from warren.state import maps
from warren.state.apply import autoscaling, imports, jobs, rollouts, routes, secrets, volumes
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version


def put(state: ClusterState, command: c.PutService) -> ClusterState:
    name = command.spec.name
    before = state.services.get(name)
    secrets.require_references(state, command.spec)
    volumes.require_mounts(state, command.spec)
    routes.validate_service(state, command.spec)
    imports.validate_service(state, command.spec)
    if before is None:
        expect_version(None, command.expected_version, f"service {name}")
        service = Service(
            spec=command.spec,
            version=state.index,
            revision=1,
            created_at=command.now,
            updated_at=command.now,
            vip=state.imports[name].vip if name in state.imports else "",
        )
    elif before.removing:
        raise Rejection("FailedPrecondition", f"service {name} is being removed")
    else:
        expect_version(before, command.expected_version, f"service {name}")
        number = before.revision
        if command.keeps_revision:
            pinned = template_of(command.spec)
            revisions = (
                replace(e, template=pinned) if e.number == number else e for e in before.revisions
            )
            before = replace(before, revisions=tuple(revisions))
        elif not same_template(before.spec, command.spec):
            number = max(before.revision, before.last_revision) + 1
            if before.last_revision:
                before = rollouts.superseded_by_put(before, command, number)
        service = replace(
            before,
            spec=command.spec,
            version=state.index,
            revision=number,
            updated_at=command.now,
        )
    if service.spec.is_job:
        service = jobs.reset_calendar(before, service, command.now)
    return with_service(state, autoscaling.after_user_change(before, service))


def start_rollout(state: ClusterState, command: c.StartRollout) -> ClusterState:
    before = require_active(state, command.spec.name)
    if before.spec.is_job:
        raise Rejection(
            "FailedPrecondition", f"{command.spec.name} is a job, so it has no rollouts"
        )
    expect_version(before, command.expected_version, f"service {command.spec.name}")
    secrets.require_references(state, command.spec)
    volumes.require_mounts(state, command.spec)
    routes.validate_service(state, command.spec)
    imports.validate_service(state, command.spec)
    after = rollouts.start(before, command, state.index)
    return with_service(state, autoscaling.after_user_change(before, after))


def remove(state: ClusterState, command: c.RemoveService) -> ClusterState:
    before = existing(state.services, command.name, "service")
    if command.expected_version:
        expect_version(before, command.expected_version, f"service {command.name}")
    if before.removing:
        return state
    service = replace(before, removing=True, updated_at=command.now, version=state.index)
    return replace(state, services=maps.put(state.services, command.name, service))


def stop(state: ClusterState, command: c.StopService) -> ClusterState:
    """Marks a service as stopped. Its spec and its version stay as they are."""
    before = require_active(state, command.name)
    if reason := stop_refusal(before):
        raise Rejection("FailedPrecondition", reason)
    return with_service(state, replace(before, stopped=True, calendar=None, autoscale_problem=""))


def stop_refusal(service: Service) -> str:
    """Returns why the service cannot be stopped, or "".

    A rollout without slots completes at once, which would accept a revision that was never ready.
    """
    rollout, name = service.live_rollout, service.spec.name
    if rollout is None or rollout.decided or rollout.backwards:
        return ""
    return (
        f"service {name} is being rolled out: wait for the rollout to finish, or run warren "
        f"rollout abort {name}"
    )


def start(state: ClusterState, command: c.StartService) -> ClusterState:
    """Reverses `stop`. A job does not make up for the scheduled runs that it has missed."""
    before = require_active(state, command.name)
    if not before.stopped:
        return state
    after = replace(before, stopped=False, started_at=command.now)
    return with_service(state, jobs.reset_calendar(before, after, command.now))


def set_stop_timeout(state: ClusterState, command: c.SetStopTimeout) -> ClusterState:
    """Changes the templates of the live tasks. A worker reads the period when it stops a task."""
    existing(state.services, command.name, "service")
    changed = {
        task.id: replace(
            task,
            template=replace(task.template, stop_grace_period=command.timeout),
            version=state.index,
        )
        for task in state.tasks_of(command.name)
        if not task.status.state.terminal
    }
    return replace(state, tasks=maps.updated(state.tasks, changed))


def delete(state: ClusterState, command: c.ForgetService) -> ClusterState:
    """Deletes a service together with its finished tasks, so that no task outlives its service."""
    service = existing(state.services, command.name, "service")
    if not service.removing:
        raise Rejection("FailedPrecondition", f"service {command.name} is not being removed")
    if any(not task.status.state.terminal for task in state.tasks_of(command.name)):
        raise Rejection("FailedPrecondition", f"service {command.name} still has live tasks")
    tasks = state.tasks
    for task in state.tasks_of(command.name):
        tasks = maps.without(tasks, task.id)
    return replace(state, services=maps.without(state.services, command.name), tasks=tasks)


def set_vip(state: ClusterState, command: c.SetServiceVip) -> ClusterState:
    """Assigns the service's virtual IP, which is unique and immutable."""
    service = existing(state.services, command.name, "service")
    assert state.cluster is not None, "`_apply` checks that the cluster exists"
    if service.vip:
        raise Rejection(
            "AlreadyExists", f"service {command.name} already has address {service.vip}"
        )
    if not _is_in_network(command.vip, state.cluster.spec.vip_network):
        pool = state.cluster.spec.vip_network
        raise Rejection("InvalidInput", f"{command.vip} is not in vip_network {pool}")
    if other := state.vips().get(command.vip):
        raise Rejection("Conflict", f"service {other} already has address {command.vip}")
    if other := next((n for n, each in state.imports.items() if each.vip == command.vip), ""):
        raise Rejection("Conflict", f"import {other} already has address {command.vip}")
    changed = replace(service, vip=command.vip)
    return replace(state, services=maps.put(state.services, command.name, changed))


def require_active(state: ClusterState, name: str) -> Service:
    service = existing(state.services, name, "service")
    if service.removing:
        raise Rejection("FailedPrecondition", f"service {name} is being removed")
    return service


def with_service(state: ClusterState, service: Service) -> ClusterState:
    return replace(state, services=maps.put(state.services, service.spec.name, service))


def _is_in_network(address: str, network: str) -> bool:
    try:
        return IPv4Address(address) in IPv4Network(network)
    except ValueError:
        return False
