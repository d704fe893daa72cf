"""Finds the problems of nodes: liveness, conditions, disks, drivers, runtimes and drains."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.base import names
from warren.core.certificates.requirements import settings_of
from warren.core.plans import drain_status
from warren.core.problems.problem import Kind, Problem, Subject
from warren.model.certificates import DNS_HOOK
from warren.model.conditions import ConditionState
from warren.model.features import Feature
from warren.model.host_runtimes import AGE_MAX
from warren.model.nodes import Availability, Node, NodeRole, NodeState
from warren.model.views import Departure
from warren.state import leases
from warren.state.cluster import ClusterState

_DEPARTURES_NAMED = 3


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of all nodes."""
    maintained = leases.in_maintenance(state, now)
    for node in state.nodes.values():
        subject = Subject(Kind.NODE, node.spec.name)
        found = list(_liveness(subject, node, now))
        # The last reports of any other node may be out of date.
        if node.status.state is NodeState.READY:
            found += _health(state, subject, node)
            found += _runtime(subject, node, now)
            found += _dns_credentials(state, subject, node)
        yield from (each.expected_if(node.id in maintained) for each in found)
        if node.spec.availability is Availability.DRAIN:
            yield subject.info(_drain_message(drain_status.remaining_tasks(state, node)))


def _liveness(subject: Subject, node: Node, now: datetime) -> Iterator[Problem]:
    status = node.status
    if status.state is NodeState.DOWN:
        message = f"down: {status.message or 'no heartbeat from its worker'}"
        yield subject.critical(message, status.since)
    elif status.silent_since is not None:
        yield subject.warning("silent: its heartbeats are overdue", status.silent_since)
    elif status.state is NodeState.UNKNOWN and NodeRole.WORKER in node.spec.roles:
        yield subject.unfinished("its worker has not reported yet", status.since, now)


def _health(state: ClusterState, subject: Subject, node: Node) -> Iterator[Problem]:
    for condition in node.conditions:
        if condition.state is ConditionState.FAILING:
            yield subject.critical(condition.summary, condition.since)
    if problem := state.edge_problems.get(f"node {subject.name}"):
        yield subject.critical(f"serves no routes: {problem}")
    if node.image_pruning is not None and node.image_pruning.trouble:
        yield subject.warning(node.image_pruning.trouble)
    for driver in node.description.custom_volume_drivers:
        if driver.problem and not driver.pending:
            yield subject.warning(f"volume driver {driver.name} is unavailable: {driver.problem}")
    yield from map(subject.warning, node.description.devices.problems)


def _runtime(subject: Subject, node: Node, now: datetime) -> Iterator[Problem]:
    runtime = node.description.host_runtime
    if runtime.is_portable and (runtime.updated is None or runtime.is_outdated(now)):
        age = f"is older than {AGE_MAX.days} days" if runtime.updated else "has an unknown age"
        remedy = "run upgrade.yml with warren_runtime_refresh=true"
        yield subject.warning(f"its portable runtime {age}; {remedy}")


def _dns_credentials(state: ClusterState, subject: Subject, node: Node) -> Iterator[Problem]:
    needs = NodeRole.MANAGER in node.spec.roles and settings_of(state).dns_hook == DNS_HOOK
    if needs and Feature.DNS_CREDENTIALS.value not in node.description.features:
        remedy = "run site.yml on it"
        yield subject.warning(
            f"lacks warren_acme_dns, so as the leader it could not renew certificates; {remedy}"
        )


def _drain_message(departures: tuple[Departure, ...]) -> str:
    if not departures:
        return "drained: no tasks remain"
    parts = [_departure(each) for each in departures[:_DEPARTURES_NAMED]]
    if len(departures) > _DEPARTURES_NAMED:
        parts.append(f"and {len(departures) - _DEPARTURES_NAMED} more")
    return f"draining: {'; '.join(parts)}"


def _departure(departure: Departure) -> str:
    if departure.service:
        what = f"{names.count(departure.tasks, 'task')} of {departure.service}"
    else:
        what = departure.volume and f"volume {departure.volume}"
    return ", ".join(filter(None, (what, departure.reason)))
