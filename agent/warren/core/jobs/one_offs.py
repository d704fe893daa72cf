"""Decides who may attach to a one-off job, and when the job and its files are no longer used.

`manager/leader/one_off_remover.py` removes what stays unused. A one-off holds no data: its volumes
belong to the application, and its secrets and configs are copies that were made for it.
"""

from collections.abc import Container, Iterator

from warren.core.jobs import views
from warren.model import kinds
from warren.model.errors import FailedPrecondition, PermissionDenied
from warren.model.jobs import ONE_OFF_LABEL
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.secrets import FileKind
from warren.model.services import Service
from warren.model.tasks import Task, TaskState
from warren.state import references
from warren.state.cluster import ClusterState


def task_to_attach(state: ClusterState, name: str, user: str) -> Task | str:
    """Returns the job's running task, or what it is waiting for. Raises if there will be none."""
    service = state.require_service(name)
    if service.spec.one_off is None or not service.spec.one_off.attached:
        raise FailedPrecondition(f"{name} is not a one-off job that waits for a client")
    run = views.find(service, 0)
    if run.started_by != user:
        raise PermissionDenied(f"only {run.started_by}, who started {name}, can attach to it")
    if not run.live:
        raise FailedPrecondition(f"{name} did not start: {run.reason or 'its container exited'}")
    tasks = (task for task in state.tasks_of(name) if task.run == run.number)
    running = next((task for task in tasks if task.status.state is TaskState.RUNNING), None)
    return running or views.view(state, service, run).waiting_for


def unused(state: ClusterState, attached: Container[str]) -> Iterator[tuple[ObjectKey, int]]:
    """Yields each object with its version. `attached` names the one-offs that have a client."""
    for name, service in state.services.items():
        if service.spec.one_off and not service.removing and not _is_used(service, attached):
            yield ObjectKey(kind=ObjectKind.SERVICE, name=name), service.version
    for kind in FileKind:
        key = ObjectKind(kind.value)
        for name, file in getattr(state, kinds.BY_KEY[key].section).items():
            owner = file.spec.labels.get(ONE_OFF_LABEL)
            if owner and owner not in state.services and not references.users(state, kind, name):
                yield ObjectKey(kind=key, name=name), file.version


def _is_used(service: Service, attached: Container[str]) -> bool:
    one_off = service.spec.one_off
    assert one_off is not None
    if one_off.attached:
        return service.spec.name in attached
    return bool(service.runs if one_off.keep else service.live_runs)
