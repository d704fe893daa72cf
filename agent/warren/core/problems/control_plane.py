"""Finds the problems of the managers, the storage engine, the cluster CA and the credentials."""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from warren.core.problems.problem import Kind, Problem, Severity, Subject, expiry
from warren.model import accesses, cluster_warnings
from warren.model.accesses import Access
from warren.model.views import ClusterView, NodeView
from warren.state import leases
from warren.state.cluster import ClusterState

CA_WARNING = timedelta(days=180)
CERTIFICATE_WARNING = timedelta(days=14)
"""The remaining lifetime at which a node certificate or a credential is reported."""
CREDENTIAL_LIFETIME_MIN = timedelta(days=7)
"""The lifetime below which a credential is meant to expire, such as the token of one pipeline."""
LAG_ENTRIES_MAX = 1000
SYNC_P99_MAX = timedelta(milliseconds=100)


@dataclass(frozen=True, slots=True, kw_only=True)
class ManagerFacts:
    """What a manager knows in addition to the replicated state."""

    name: str
    cluster: ClusterView
    """The leader's view with all members, or this manager's own if the leader did not respond."""
    leader_problem: str = ""
    """The reason why the leader did not respond, or empty if it did."""
    store_error: str = ""
    """The reason why this manager cannot write to the storage engine."""
    is_locked: bool = False
    ca_expires_at: datetime | None = None
    certificate_expires_at: datetime | None = None
    """The expiry of this manager's node certificate. Those of other nodes are not known."""


def find(state: ClusterState, facts: ManagerFacts, now: datetime) -> Iterator[Problem]:
    """Yields the problems of the control plane."""
    maintained = leases.in_maintenance(state, now)
    yield from _cluster(facts, now, in_maintenance=bool(maintained))
    yield from _this_manager(facts, now)
    for manager in facts.cluster.managers:
        found = _manager(manager, facts)
        yield from (each.expected_if(manager.node.id in maintained) for each in found)
    for access in accesses.without_replaced(state.accesses.values(), now):
        yield from _credential(access, now)


def _cluster(facts: ManagerFacts, now: datetime, *, in_maintenance: bool) -> Iterator[Problem]:
    view = facts.cluster
    cluster = Subject(Kind.CLUSTER, view.spec.name)
    if facts.leader_problem:
        yield cluster.critical(f"changes are not possible: {facts.leader_problem}")
    if view.store is not None and view.store.error:
        yield Subject(Kind.MANAGER, view.store.manager).critical(view.store.error)
    # A host that reboots takes its etcd member and its copies of images with it.
    of_hosts = (
        *map(cluster.warning, filter(None, [view.silence])),
        *map(cluster.warning, cluster_warnings.of_control_plane(view)),
        *map(Subject(Kind.IMAGE).warning, view.image_warnings),
    )
    yield from (each.expected_if(in_maintenance) for each in of_hosts)
    yield from map(Subject(Kind.IDENTITY).warning, view.identity_warnings)
    if view.ca_rotation is not None:
        yield cluster.info("the cluster CA is being rotated", view.ca_rotation.since)
    elif (end := facts.ca_expires_at) is not None and end - now < CA_WARNING:
        severity = Severity.CRITICAL if end - now < CERTIFICATE_WARNING else Severity.WARNING
        message = f"the cluster CA {expiry(end, now)}; run warren cluster rotate-ca"
        yield cluster.problem(severity, message)


def _this_manager(facts: ManagerFacts, now: datetime) -> Iterator[Problem]:
    manager = Subject(Kind.MANAGER, facts.name)
    if facts.store_error:
        yield manager.critical(facts.store_error)
    if facts.is_locked:
        yield _locked(manager)
    if (end := facts.certificate_expires_at) is not None and end - now < CERTIFICATE_WARNING:
        message = f"its certificate {expiry(end, now)}, and was not renewed; check its journal"
        yield manager.critical(message)


def _manager(view: NodeView, facts: ManagerFacts) -> Iterator[Problem]:
    manager, member = Subject(Kind.MANAGER, view.node.spec.name), view.member
    has_answered = member is not None and member.answered
    if not (view.reachable or has_answered or manager.name == facts.name):
        yield manager.critical(
            f"unreachable from {facts.name if facts.leader_problem else 'the leader'}"
        )
        return
    if member is None:
        return
    if member.locked:
        yield _locked(manager)
    if member.lag > LAG_ENTRIES_MAX:
        yield manager.warning(f"lags {member.lag} entries behind the leader")
    if member.sync_p99 > SYNC_P99_MAX:
        milliseconds = member.sync_p99 // timedelta(milliseconds=1)
        yield manager.warning(f"its storage is slow: 1 % of writes take {milliseconds} ms or more")


def _locked(manager: Subject) -> Problem:
    return manager.critical("locked, so it cannot decrypt secrets; run warren cluster unlock")


def _credential(access: Access, now: datetime) -> Iterator[Problem]:
    if access.revoked or access.lifetime < CREDENTIAL_LIFETIME_MIN:
        return
    remaining = access.expires_at - now
    if now < access.kept_until and remaining < min(CERTIFICATE_WARNING, access.lifetime / 4):
        form = "token" if access.token_hash else "certificate"
        message = f"the {form} {expiry(access.expires_at, now)}; replace or revoke it"
        yield Subject(Kind.CREDENTIAL, access.name).warning(message)
