"""Handles StopService, StartService and SetStopTimeout. See `core/services/stops.py`."""

from collections.abc import Callable, Iterable
from datetime import datetime, timedelta

from warren.api import warren_pb2
from warren.core.plans import actions
from warren.core.services import stops
from warren.manager.api.action_plans import execute_planned
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write, transaction
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.services import Service
from warren.model.stops import start_order
from warren.state import provenances
from warren.state.cluster import ClusterState
from warren.state.commands import Command, SetStopTimeout

STOP_TIMEOUT_MAX = timedelta(days=1)

_Request = warren_pb2.StopServiceRequest | warren_pb2.StartServiceRequest
_Action = Callable[[ClusterState, Service, datetime], Iterable[Command]]


class StopsApi:
    """Handles the RPCs that stop and start a service or a stack."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def stop_service(
        self, request: warren_pb2.StopServiceRequest, caller: ApiCaller
    ) -> warren_pb2.ServicesActed:
        return await self._act(request, caller, stops.stop, "stopped")

    async def start_service(
        self, request: warren_pb2.StartServiceRequest, caller: ApiCaller
    ) -> warren_pb2.ServicesActed:
        return await self._act(request, caller, stops.start, "started")

    async def set_stop_timeout(
        self, request: warren_pb2.SetStopTimeoutRequest, caller: ApiCaller
    ) -> warren_pb2.ServicesActed:
        name, timeout = request.service, request.timeout.ToTimedelta()
        if not (request.HasField("timeout") and timedelta() <= timeout <= STOP_TIMEOUT_MAX):
            raise InvalidInput("must be between 0s and 1d", path="timeout")
        command = transaction(self._context, caller, (SetStopTimeout(name=name, timeout=timeout),))

        def decide(state: ClusterState, _: WriteOptions) -> WriteIntent[warren_pb2.ServicesActed]:
            state.require_service(name)
            live = (task for task in state.tasks_of(name) if not task.status.state.terminal)
            is_needed = any(task.template.stop_grace_period != timeout for task in live)
            return WriteIntent(
                command=command if is_needed else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.ServicesActed(
                    changed=changed, services=[name] if changed else []
                ),
                summary=f"service {name} has a stop timeout for its current tasks",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)

    async def _act(
        self, request: _Request, caller: ApiCaller, action: _Action, done: str
    ) -> warren_pb2.ServicesActed:
        context, now = self._context, self._context.now()
        subject = f"stack {request.stack}" if request.stack else f"service {request.service}"
        names: list[str] = []

        def decide(state: ClusterState, _: WriteOptions) -> WriteIntent[warren_pb2.ServicesActed]:
            order = start_order(each.spec for each in _selected(state, request))
            order = order[::-1] if action is stops.stop else order
            found = {name: tuple(action(state, state.services[name], now)) for name in order}
            names[:] = filter(found.__getitem__, order)
            commands = tuple(command for each in found.values() for command in each)
            return WriteIntent(
                command=transaction(context, caller, commands) if commands else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.ServicesActed(
                    changed=changed, services=names
                ),
                summary=f"{subject} {done}",
            )

        def plan(after: ClusterState, _: str, at: datetime, ids: actions.NewId) -> tuple[str, ...]:
            return actions.of_services(after, names, at, ids)

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_planned(context, options, decide, plan, subject)


def _selected(state: ClusterState, request: _Request) -> list[Service]:
    if bool(request.service) == bool(request.stack):
        raise InvalidInput("set either service or stack")
    if request.service:
        service = state.require_service(request.service)
        if service.removing:
            raise FailedPrecondition(f"service {request.service} is being removed")
        return [service]
    members = provenances.services_of_stack(state, request.stack)
    if not members:
        raise NotFound(f"stack {request.stack} not found")
    return sorted((each for each in members if not each.removing), key=lambda e: e.spec.name)
