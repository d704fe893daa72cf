"""Handles RestartService, which queues the tasks of a service or a stack.
`core/services/restarts.py` replaces them.
"""

from datetime import datetime

from warren.api import warren_pb2
from warren.core.plans import actions
from warren.core.services import restarts
from warren.manager.api.action_plans import execute_planned
from warren.manager.api.writes import WriteIntent, WriteOptions, transaction
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model import stops
from warren.model.errors import (
    FailedPrecondition,
    InvalidInput,
    NotFound,
    Unsupported,
    upgrade_needed,
)
from warren.model.services import Service
from warren.state import provenances, versions
from warren.state.apply.tasks import is_restartable
from warren.state.cluster import ClusterState
from warren.state.commands import Command, QueueRestart


class RestartsApi:
    """Handles the RestartService RPC."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def restart_service(
        self, request: warren_pb2.RestartServiceRequest, caller: ApiCaller
    ) -> warren_pb2.ServiceRestarted:
        context = self._context
        if not context.store.knows(versions.SINCE[QueueRestart]):
            raise Unsupported(upgrade_needed().message)
        subject = f"stack {request.stack}" if request.stack else f"service {request.service}"
        names: list[str] = []

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.ServiceRestarted]:
            chosen = _of_stack(state, request) if request.stack else [_one(state, request, options)]
            names[:] = (each.spec.name for each in chosen)
            commands = tuple(one for each in chosen for one in _commands(state, each, request))
            return WriteIntent(
                command=transaction(context, caller, commands) if commands else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.ServiceRestarted(changed=changed),
                summary=f"{subject} restarted",
            )

        def plan(after: ClusterState, _: str, at: datetime, ids: actions.NewId) -> tuple[str, ...]:
            return actions.of_restarts(after, names, at, ids)

        options = WriteOptions.of(request, caller)
        return await execute_planned(context, options, decide, plan, subject)


def _one(
    state: ClusterState, request: warren_pb2.RestartServiceRequest, options: WriteOptions
) -> Service:
    name = request.service
    service = state.require_service(name)
    options.require_version(service.version, f"service {name}")
    if service.spec.is_job:
        raise InvalidInput(f"{name} is a job: start a run with warren job run {name}")
    if service.removing:
        raise FailedPrecondition(f"service {name} is being removed")
    if service.stopped:
        raise FailedPrecondition(stops.message(name))
    return service


def _of_stack(state: ClusterState, request: warren_pb2.RestartServiceRequest) -> list[Service]:
    for name in ("service", "expected_version"):
        if getattr(request, name):
            raise InvalidInput("cannot be combined with stack", path=name)
    members = provenances.services_of_stack(state, request.stack)
    if not members:
        raise NotFound(f"stack {request.stack} not found")
    running = (each for each in members if each.has_slots and not each.spec.is_job)
    return sorted(running, key=lambda each: each.spec.name)


def _commands(
    state: ClusterState, service: Service, request: warren_pb2.RestartServiceRequest
) -> tuple[Command, ...]:
    name, commands = service.spec.name, restarts.retry_exited(state, service)
    if request.exited_only or not any(map(is_restartable, state.tasks_of(name))):
        return commands
    return QueueRestart(service=name, expected_version=request.expected_version), *commands
