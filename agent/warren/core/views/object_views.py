"""Builds the API views of services, nodes and the cluster, with computed status and no secrets.

The API calls this for each read, and for each watcher on each change. A service's `reason` is the
single line that a waiting user sees, so it names the first blocker.
"""

import base64
import binascii
import hashlib
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from warren.core.base import names, redaction
from warren.core.base.image_pulls import PullResults
from warren.core.jobs import views as job_views
from warren.core.placement import dependencies, device_filters, eligibility, rankings, slots
from warren.core.plans import drain_status, service_mesh
from warren.core.plans import imports as import_plans
from warren.core.rollouts import failures, views
from warren.core.traffic import drain, network_policy, vips
from warren.model import containers, port_spans, units
from warren.model.features import Feature
from warren.model.nodes import Availability, HeldPort, Node, NodeState
from warren.model.pem import certificates_in
from warren.model.services import Bytes, NetworkMode, Service
from warren.model.tasks import Health, Task, TaskState
from warren.model.views import ClusterView, NodeView, RolloutView, ServiceStatus, ServiceView
from warren.state import maps
from warren.state.cluster import ClusterState


def service_view(
    state: ClusterState,
    name: str,
    now: datetime,
    behind: Collection[Node] = (),
    pulled: PullResults | None = None,
) -> ServiceView:
    """Returns the view of a service and its tasks, or raises NotFound.

    `behind` holds the nodes that have not applied the service's current traffic rules yet. Only
    the leader has `pulled`.
    """
    service = state.require_service(name)
    tasks = _sort_tasks(state.tasks_of(name))
    return ServiceView(
        service=redaction.redact_service(service),
        status=service_status(state, service, tasks, behind, pulled),
        tasks=tuple(_task_view(task) for task in tasks),
        node_names=tuple(names.node_name(state, task) for task in tasks),
        rollout=_rollout(state, service, tasks, now, pulled),
        fails_over_to=_failover_peers(state, name),
    )


def service_summary(state: ClusterState, name: str, behind: Collection[Node] = ()) -> ServiceView:
    """Returns the view of a service without its tasks and its history, or raises NotFound."""
    service = state.require_service(name)
    latest = replace(service, revisions=(), rollouts=service.rollouts[-1:])
    return ServiceView(
        service=redaction.redact_service(latest),
        status=service_status(state, service, state.tasks_of(name), behind),
        fails_over_to=_failover_peers(state, name),
    )


def with_policy_warnings(view: ServiceView, nodes: Iterable[Node]) -> ServiceView:
    """Adds a warning for each node that does not enforce the service's network policy."""
    warnings = tuple(
        f"node {node.spec.name} does not restrict access to this service: it runs an older agent"
        for node in nodes
    )
    if not warnings:
        return view
    status = replace(view.status, warnings=(*view.status.warnings, *warnings))
    return replace(view, status=status)


def _failover_peers(state: ClusterState, name: str) -> tuple[str, ...]:
    return state.imports[name].spec.from_ if name in state.imports else ()


def _rollout(
    state: ClusterState,
    service: Service,
    tasks: tuple[Task, ...],
    now: datetime,
    pulled: PullResults | None,
) -> RolloutView | None:
    newest = service.rollout
    if newest is None or service.removing:
        return None
    return views.view(state, service, tasks, now, newest, pulled)


def _task_view(task: Task) -> Task:
    """Redacts the task for the API, and adds the drain progress to a draining task's message."""
    if (redacted := redaction.redact(task.template)) is not task.template:
        task = replace(task, template=redacted)
    if not drain.is_draining(task) or task.status.state is not TaskState.RUNNING:
        return task
    return replace(task, status=replace(task.status, message=_draining_message(task)))


def service_status(
    state: ClusterState,
    service: Service,
    tasks: tuple[Task, ...],
    behind: Collection[Node] = (),
    pulled: PullResults | None = None,
) -> ServiceStatus:
    """Returns a service's status, given all of its tasks. See `service_view` for the options."""
    if service.spec.is_job:
        status = job_views.status(service, tasks)
        warnings = tuple(service_mesh.status_warnings(state, service.spec))
        return replace(status, warnings=(*status.warnings, *warnings)) if warnings else status
    within = eligibility.slot_numbers(state, service, tasks)
    desired = len(within)
    held = [t for t in tasks if t.slot not in within and eligibility.is_held(state, service, t)]
    if held_ids := {task.id for task in held}:
        tasks = tuple(task for task in tasks if task.id not in held_ids)
    silent = eligibility.silent_nodes(state)
    running = [task for task in tasks if task.ready and task.node_id not in silent]
    up_to_date = [t for t in running if t.wanted and t.revision == service.revision]
    # In the usual case, every task is up to date, and so none has ended or is failing.
    others = () if len(up_to_date) == len(tasks) else tasks
    live = len(tasks) - sum([task.status.state.terminal for task in others])
    complete = slots.completed_tasks(service, others, within) if others else ()
    is_down = 0 < desired == len(complete) and not running and slots.is_server(state, service)
    settled = not is_down and not service.removing and not vips.explain_none(state, service)
    settled = settled and service.live_rollout is None
    settled = settled and not any(task.restart_queued for task in up_to_date)
    converged = len(up_to_date) == live == desired - len(complete) and settled and not behind
    failing = complete if is_down else _failing(service, others, within) if others else ()
    if is_down:
        reason = _exit_message(state, complete[0])
    elif converged:
        reason = ""
    else:
        reason = _reason(state, service, _sort_tasks(tasks), within, behind, pulled)
    return ServiceStatus(
        desired=desired,
        running=len(running),
        up_to_date=len(up_to_date),
        failing=len(failing),
        converged=converged,
        converged_since=_converged_since(service, (*up_to_date, *complete)) if converged else None,
        reason=reason,
        complete=len(complete),
        warnings=(
            *_warnings(state, service),
            *_exited_replicas(state, service, () if is_down else complete),
            *_unserved_ports(state, service),
            *_unknown_callers(state, service),
            *service_mesh.status_warnings(state, service.spec),
            *import_plans.status_warnings(state, service.spec),
            *_autoscale_warnings(service),
            *rankings.service_warnings(state, service.spec),
            *_global_warnings(state, service, desired, held),
        ),
    )


def _exit_message(state: ClusterState, task: Task) -> str:
    return (
        f"{task.name} on {names.node_name(state, task)} has exited with code 0, and "
        f"restart.condition leaves it stopped; start it with warren restart {task.service}"
    )


def _exited_replicas(
    state: ClusterState, service: Service, complete: Sequence[Task]
) -> Iterator[str]:
    if complete and slots.is_server(state, service):
        yield _exit_message(state, complete[0])


def _warnings(state: ClusterState, service: Service) -> tuple[str, ...]:
    return tuple(
        _port_warning(held, node)
        for node, held in _node_summary(state).held_ports.get(service.spec.name, ())
        if port_spans.is_published(service.spec.ports, held.port, held.protocol)
    )


@dataclass(frozen=True, slots=True)
class _NodeSummary:
    """What views need from all nodes. It is cached, because nodes change much less than tasks."""

    nodes: Mapping[str, Node] = field(default_factory=dict)
    ready: int = 0
    silent: int = 0
    held_ports: Mapping[str, list[tuple[str, HeldPort]]] = field(default_factory=dict)
    """The ports that nodes cannot serve, by service, with the node names in order."""
    without_scoped_ports: tuple[str, ...] = ()
    """The names of the ready nodes whose agent is too old for ranges and ports on one address."""


def _node_summary(state: ClusterState) -> _NodeSummary:
    known = state.cache.newest(_NodeSummary)
    if known.nodes is state.nodes:
        return known
    held_ports: dict[str, list[tuple[str, HeldPort]]] = {}
    holding = (node for node in state.nodes.values() if node.held_ports)
    for node in sorted(holding, key=lambda node: node.spec.name):
        for held in node.held_ports:
            held_ports.setdefault(held.service, []).append((node.spec.name, held))
    ready = sum(node.status.state is NodeState.READY for node in state.nodes.values())
    silent = len(eligibility.silent_nodes(state))
    older = sorted(
        node.spec.name
        for node in state.nodes.values()
        if node.status.state is NodeState.READY
        and Feature.SCOPED_PORTS.value not in node.description.features
    )
    return state.cache.keep(_NodeSummary(state.nodes, ready, silent, held_ports, tuple(older)))


def _port_warning(held: HeldPort, node: str) -> str:
    port = f"port {held.port}/{held.protocol.value}"
    if held.ipv6_reason:
        return f"{port} is not served over IPv6 on node {node}: {held.ipv6_reason}"
    return f"{port} is not served on node {node}: {held.holder} on that host is using it"


def _unserved_ports(state: ClusterState, service: Service) -> Iterator[str]:
    """Yields warnings about port settings that are stored, but are not in effect everywhere."""
    spec = service.spec
    if spec.network_mode is NetworkMode.HOST:  # A rollback restores only the task template.
        if spec.allow_from or spec.open_ports or any(port.published for port in spec.ports):
            yield "published ports, allow_from and open_ports have no effect with network_mode host"
        return
    scoped = next(filter(port_spans.is_scoped, spec.ports), None)
    if scoped is not None and (older := _node_summary(state).without_scoped_ports):
        span = port_spans.published(scoped) if scoped.published else port_spans.bound(scoped)
        nodes = older[0] if len(older) == 1 else f"{older[0]} and {len(older) - 1} more"
        upgrade = f"upgrade the agent for {Feature.SCOPED_PORTS.value}"
        yield f"port {span} is not served on node {nodes}: {upgrade}"


def _unknown_callers(state: ClusterState, service: Service) -> Iterator[str]:
    for name in network_policy.services_in(service.spec.allow_from):
        if name not in state.services:
            yield (
                f"allow_from lists service {name}, which does not exist, so the entry has no effect"
            )


def _autoscale_warnings(service: Service) -> Iterator[str]:
    if service.autoscale_problem:
        yield f"autoscaling lacks a metric, and does not scale down: {service.autoscale_problem}"


def _global_warnings(
    state: ClusterState, service: Service, desired: int, held: Collection[Task]
) -> Iterator[str]:
    """Yields warnings if a global service has no eligible node, or has tasks held on paused
    nodes.
    """
    if service.spec.is_global and not desired and service.has_slots:
        yield f"the service has no tasks: {eligibility.explain_none(state, service)}"
    for task in _sort_tasks(held) if held else ():
        node = state.nodes[task.node_id]
        if node.spec.availability is Availability.PAUSE:
            at = f"stays at revision {task.revision}"
            yield f"node {node.spec.name} is paused: {task.name} {at}"


def _converged_since(service: Service, good: Iterable[Task]) -> datetime:
    """Returns the latest start or completion of a task.

    The state does not record how long the health checks took after that.
    """
    return max((task.status.since for task in good), default=service.updated_at)


def _sort_tasks(tasks: Iterable[Task]) -> tuple[Task, ...]:
    """Sorts the desired tasks first, by slot and newest revision, and then the others, newest
    first.
    """
    every = sorted(tasks, key=lambda task: (task.created_at, task.id), reverse=True)
    wanted = [task for task in every if task.wanted]
    wanted.sort(key=lambda task: (task.slot, -task.revision))
    return (*wanted, *(task for task in every if not task.wanted))


def _failing(service: Service, tasks: Iterable[Task], within: Collection[int]) -> list[Task]:
    """Returns the current revision's tasks that are unready after a failure or failed
    permanently.
    """
    current = [t for t in tasks if t.revision == service.revision and t.slot in within]
    replaced = {task.slot for task in current if task.wanted}
    return sorted(
        (
            task
            for task in current
            if (
                task.wanted and not task.ready and (task.status.failures > 0 or _is_unhealthy(task))
            )
            or (task.status.state is TaskState.FAILED and task.slot not in replaced)
        ),
        key=lambda task: task.slot,
    )


def _is_unhealthy(task: Task) -> bool:
    return task.status.health is Health.UNHEALTHY


def _reason(
    state: ClusterState,
    service: Service,
    tasks: tuple[Task, ...],
    within: Collection[int],
    behind: Collection[Node],
    pulled: PullResults | None,
) -> str:
    """Explains why the service has not converged: failures first, then blockers, then progress."""
    live = [task for task in tasks if not task.status.state.terminal]
    if service.removing:
        return f"is being removed: waiting for {names.count(len(live), 'task')} to stop"
    if service.stopped and live:
        first = dependencies.stopping_dependents(state, service)
        what = names.format_list(first) if first else names.count(len(live), "task")
        return f"is being stopped: waiting for {what} to stop"
    failing = _failing(service, tasks, within)
    if failing:
        return failures.explain(state, failing[0])
    silent = eligibility.silent_nodes(state)
    heard = (task for task in live if task.node_id not in silent)
    complete = slots.completed_tasks(service, tasks, within)
    progress = _progress(service, heard, len(within), len(complete))
    obstacle = vips.explain_none(state, service) or _first_blocker(state, service, tasks, within)
    if not obstacle and (stuck := [t for t in tasks if t.wanted and t.leaving and t.node_id]):
        why = drain_status.reason(state, stuck[:1], pulled)
        obstacle = f"{stuck[0].name} cannot be replaced yet: {why}"
    if not obstacle and service.live_rollout is not None:
        obstacle = f"rollout {service.live_rollout.id} has not finished yet"
    if not obstacle and (queued := sum(task.restart_queued and task.wanted for task in live)):
        obstacle = f"the restart has {names.count(queued, 'task')} left"
    if not obstacle and behind:
        late = ", ".join(node.spec.name for node in behind) if len(behind) < 4 else ""
        obstacle = (
            f"waiting for {late or names.count(len(behind), 'node')} to route traffic to them"
        )
    return f"{progress}; {obstacle}" if obstacle else progress


def _progress(service: Service, live: Iterable[Task], desired: int, complete: int) -> str:
    """Returns `2 of 3 tasks are running`, or `2 of 3 tasks are up to date` during a rollout.

    The number of completed tasks is appended. Only ready tasks are counted as running.
    """
    wanted = [task for task in live if task.wanted]
    running = [task for task in wanted if task.ready]
    current = [task for task in running if task.revision == service.revision]
    outdated = any(task.revision != service.revision for task in wanted)
    done = f", {complete} complete" if complete else ""
    return (
        f"{len(current)} of {desired} tasks {'are up to date' if outdated else 'are running'}{done}"
    )


def _first_blocker(
    state: ClusterState, service: Service, tasks: tuple[Task, ...], within: Collection[int]
) -> str:
    """Describes the first task that has not reached its desired state, or returns ""."""
    wanted = [task for task in tasks if task.wanted]
    current = [task for task in wanted if task.revision == service.revision]
    for task in current:
        if task.status.state is TaskState.PENDING:
            why = f": {task.status.message}" if task.status.message else ""
            return f"{task.name} is pending{why}"
    silent = eligibility.silent_nodes(state)
    for task in current:
        if task.node_id in silent:
            return f"{task.name} is on {names.node_name(state, task)}, which sends no heartbeats"
    for task in current:
        if task.status.state is not TaskState.RUNNING:
            why = f": {task.status.message}" if task.status.message else ""
            where = f"{task.name} on {names.node_name(state, task)}"
            return f"{where} is {task.status.state.value}{why}"
    for task in current:
        if not task.ready:
            return f"{task.name} on {names.node_name(state, task)} is {_unready_message(task)}"
    completed = _completed(service, tasks, within)
    if completed:
        return f"{completed[0].name} has completed and will not be restarted (restart.condition)"
    leaving = [t for t in tasks if not t.wanted and not t.status.state.terminal]
    if leaving:
        drains = drain.is_draining(leaving[0])
        doing = f"is {_draining_message(leaving[0])}" if drains else "has not stopped yet"
        return f"{leaving[0].name} on {names.node_name(state, leaving[0])} {doing}"
    return ""


def _draining_message(task: Task) -> str:
    """Returns the status message of a draining task, with what it waits for."""
    if task.withdrawn_at is None:
        return "draining: waiting for all nodes to stop sending it connections"
    delay = units.format_duration(task.template.drain_delay)
    return f"draining: no new connections, open connections have {delay} to finish"


def _unready_message(task: Task) -> str:
    """Describes a running task that is not ready, with the output of its last health check."""
    status = task.status
    if status.health is Health.UNHEALTHY:
        return status.message or f"unhealthy: {status.health_output}"
    return f"not healthy yet: {status.health_output or 'waiting for the first health check'}"


def _completed(service: Service, tasks: Iterable[Task], within: Collection[int]) -> list[Task]:
    return [
        task
        for task in tasks
        if task.revision == service.revision
        and task.status.state is TaskState.COMPLETE
        and task.slot in within
        and not task.done
    ]


def node_view(
    state: ClusterState,
    node: Node,
    *,
    leader_id: str,
    reachable: frozenset[str],
    pulled: PullResults | None = None,
) -> NodeView:
    """Returns the view of a node with its reserved resources, which include stopping tasks."""
    live = [task for task in state.tasks_on(node.id) if not task.status.state.terminal]
    reserved = [containers.reservations(task.template) for task in live]
    return NodeView(
        node=node,
        leader=node.id == leader_id,
        reachable=node.id in reachable,
        tasks=sum(task.wanted for task in live),
        reserved_cpus=round(sum(each.cpus for each in reserved), 3),
        reserved_memory=Bytes(sum(each.memory for each in reserved)),
        reserved_devices=device_filters.reserved_on(node, (task.template for task in live)),
        departures=drain_status.remaining_tasks(state, node, pulled),
    )


def cluster_view(
    state: ClusterState, *, leader_id: str, reachable: frozenset[str], term: int, warren: str
) -> ClusterView:
    """Returns the cluster summary. The API has already checked that the cluster is initialized."""
    cluster = state.cluster
    assert cluster is not None
    leader = state.nodes.get(leader_id)
    return ClusterView(
        id=cluster.id,
        spec=cluster.spec,
        version=cluster.version,
        created_at=cluster.created_at,
        leader=leader.spec.name if leader is not None else "",
        managers=tuple(
            node_view(state, node, leader_id=leader_id, reachable=reachable)
            for node in state.managers()
        ),
        nodes=len(state.nodes),
        nodes_ready=_node_summary(state).ready,
        nodes_silent=_node_summary(state).silent,
        services=len(state.services),
        tasks_running=_count_running(state),
        term=term,
        index=state.index,
        ca_digest=_digest(cluster.ca_certificate),
        warren=warren,
        autolock=state.secret_keys is not None and state.secret_keys.lock is not None,
    )


@dataclass(frozen=True, slots=True)
class _RunningCount:
    """The number of running tasks. It is updated incrementally, because clients poll it."""

    tasks: Mapping[str, Task] = field(default_factory=dict)
    count: int = 0


def _count_running(state: ClusterState) -> int:
    known = state.cache.newest(_RunningCount)
    count = known.count
    for _, old, new in maps.changes(known.tasks, state.tasks):
        count -= old is not None and old.status.state is TaskState.RUNNING
        count += new is not None and new.status.state is TaskState.RUNNING
    state.cache.keep(_RunningCount(state.tasks, count))
    unheard = (task for node in eligibility.silent_nodes(state) for task in state.tasks_on(node))
    return count - sum(task.status.state is TaskState.RUNNING for task in unheard)


def _digest(pem: str) -> str:
    """Returns the SHA-256 of the first certificate in the PEM, or "" if there is none."""
    first = "".join(certificates_in(pem)[:1])
    body = "".join(line for line in first.splitlines() if line and not line.startswith("-----"))
    try:
        return hashlib.sha256(base64.b64decode(body, validate=True)).hexdigest() if body else ""
    except binascii.Error:
        return ""
