"""Handles RestartService, which queues a service's tasks. `core/services/restarts.py` replaces
them.
"""

from warren.api import warren_pb2
from warren.core.plans import actions
from warren.core.services import restarts
from warren.manager.api.action_plans import execute_planned
from warren.manager.api.writes import WriteIntent, WriteOptions, transaction
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model import stops
from warren.model.errors import FailedPrecondition, InvalidInput, Unsupported, upgrade_needed
from warren.state import versions
from warren.state.apply.tasks import is_restartable
from warren.state.cluster import ClusterState
from warren.state.commands import QueueRestart


class RestartsApi:
    """Handles the RestartService RPC."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def restart_service(
        self, request: warren_pb2.RestartServiceRequest, caller: ApiCaller
    ) -> warren_pb2.ServiceRestarted:
        context, name = self._context, request.service
        if not context.store.knows(versions.SINCE[QueueRestart]):
            raise Unsupported(upgrade_needed().message)

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.ServiceRestarted]:
            service = state.require_service(name)
            options.require_version(service.version, f"service {name}")
            if service.spec.is_job:
                raise InvalidInput(f"{name} is a job: start a run with warren job run {name}")
            if service.removing:
                raise FailedPrecondition(f"service {name} is being removed")
            if service.stopped:
                raise FailedPrecondition(stops.message(name))
            commands = restarts.retry_exited(state, service)
            if not request.exited_only and any(map(is_restartable, state.tasks_of(name))):
                queue = QueueRestart(service=name, expected_version=options.expected_version)
                commands = (queue, *commands)
            return WriteIntent(
                command=transaction(context, caller, commands) if commands else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.ServiceRestarted(changed=changed),
                summary=f"service {name} restarted",
            )

        options = WriteOptions.of(request, caller)
        return await execute_planned(context, options, decide, actions.of_restart, name)
