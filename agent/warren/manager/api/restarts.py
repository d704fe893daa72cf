"""Handles RestartService, which queues a service's tasks. `core/restarts.py` replaces them."""

from functools import partial

from warren.api import warren_pb2
from warren.core.plans import actions
from warren.manager import planning
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import FailedPrecondition, InvalidInput, Unsupported
from warren.state import versions
from warren.state.apply import apply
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
            raise Unsupported("this restart requires that all managers are upgraded")

        async def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.ServiceRestarted]:
            service = state.require_service(name)
            options.require_version(service.version, f"service {name}")
            if service.spec.is_job:
                raise InvalidInput(f"{name} is a job: start a run with warren job run {name}")
            if service.removing:
                raise FailedPrecondition(f"service {name} is being removed")
            command = QueueRestart(service=name, expected_version=options.expected_version)
            needed = any(map(is_restartable, state.tasks_of(name)))
            plan: tuple[str, ...] = ()
            if needed and options.dry_run:
                after = apply(planning.fork_state(state, service.spec), command)[0]
                make = partial(actions.of_restart, after, name, context.now(), context.new_id)
                size = planning.plan_size(state, service.spec, is_rollout=True)
                plan = await context.plan_executor.run(make, size)
            return WriteIntent(
                command=command if needed else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.ServiceRestarted(changed=changed, plan=plan),
                summary=f"service {name} restarted",
            )

        return await execute_write(context, WriteOptions.of(request, caller), decide)
