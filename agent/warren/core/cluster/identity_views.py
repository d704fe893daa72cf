"""Describes the identities of tasks to users, and finds those that need attention.

The times come from the nodes' reports of the certificates that are in use. A certificate that was
issued but never reached its task or proxy therefore counts as not renewed.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta

from warren.core.base import names
from warren.core.cluster import identity_names, identity_rotation
from warren.core.cluster.identity_rotation import Reports
from warren.model import identities
from warren.model.identity_ca import IdentityState, IdentityView, ServedIdentity
from warren.model.tasks import Task
from warren.state.cluster import ClusterState

CA_WARNING_PERIOD = timedelta(days=180)
"""The time before the CA's expiry from which users are warned."""
ROTATION_WARNING_DELAY = timedelta(minutes=5)
"""The duration of a rotation's phase after which users are warned."""
_NAMED_MAX = 5


def of_tasks(
    state: ClusterState, tasks: Iterable[Task], reports: Reports, now: datetime
) -> tuple[IdentityView, ...]:
    """Returns the identities of those tasks that are on a node and need one."""
    served = {
        (node_id, each.task_id): each
        for node_id, report in reports.items()
        for each in report.identities
    }
    placed = (task for task in tasks if task.node_id and identity_names.needs_identity(task))
    return tuple(
        _view(state, task, served.get((task.node_id, task.id)), now, task.node_id in reports)
        for task in sorted(placed, key=lambda task: (task.service, task.slot, task.id))
    )


def overdue(state: ClusterState, reports: Reports, now: datetime) -> tuple[IdentityView, ...]:
    """Returns the identities that were not renewed in time, including the expired ones."""
    found = (
        _view(state, state.tasks[served.task_id], served, now, True)
        for node_id, report in reports.items()
        for served in report.identities
        if _state_of(served, now) is not IdentityState.VALID
        if not identity_names.refusal(state, node_id, served.task_id)
    )
    return tuple(sorted(found, key=lambda view: (view.expires_at, view.task)))


def warnings(
    state: ClusterState, reports: Reports, ca_end: datetime, now: datetime
) -> tuple[str, ...]:
    """Returns the problems of the identity CA, which expires at `ca_end`, and of its tasks."""
    ca = identity_rotation.ca_of(state)
    assert ca is not None
    found = []
    if ca_end - now < CA_WARNING_PERIOD and not identity_rotation.is_rotating(state):
        found.append(f"the identity CA {_expiry(ca_end, now)}; run warren identity rotate-ca")
    waiting = identity_rotation.pending_nodes(state, reports)
    if waiting and now - ca.since > ROTATION_WARNING_DELAY:
        found.append(
            f"the rotation of the identity CA has been waiting for {_abbreviated(waiting)} since "
            f"{ca.since:%Y-%m-%d %H:%M} UTC"
        )
    if late := overdue(state, reports, now):
        first = late[0]
        assert first.expires_at is not None
        reason = f" ({first.problem})" if first.problem else ""
        found.append(
            f"certificates were not renewed for {_abbreviated([view.task for view in late])}; "
            f"that of {first.task} {_expiry(first.expires_at, now)}{reason}; see warren identity ls"
        )
    return tuple(found)


def _view(
    state: ClusterState, task: Task, served: ServedIdentity | None, now: datetime, reported: bool
) -> IdentityView:
    assert state.cluster is not None
    missing = IdentityState.PENDING if reported else IdentityState.UNKNOWN
    return IdentityView(
        task=task.name,
        task_id=task.id,
        service=task.service,
        node=names.node_name(state, task),
        spiffe_id=identities.spiffe_id(state.cluster.id, task.service),
        state=_state_of(served, now) if served else missing,
        issued_at=served.issued_at if served else None,
        expires_at=served.expires_at if served else None,
        problem=served.problem if served else "",
    )


def _state_of(served: ServedIdentity, now: datetime) -> IdentityState:
    if now >= served.expires_at:
        return IdentityState.EXPIRED
    is_overdue = now - served.issued_at > served.expires_at - now
    return IdentityState.OVERDUE if is_overdue else IdentityState.VALID


def _expiry(end: datetime, now: datetime) -> str:
    return f"{'expired' if end <= now else 'expires'} at {end:%Y-%m-%d %H:%M} UTC"


def _abbreviated(items: Iterable[str]) -> str:
    shown = list(items)
    if len(shown) > _NAMED_MAX:
        shown[_NAMED_MAX:] = [f"{len(shown) - _NAMED_MAX} more"]
    return names.format_list(shown)
