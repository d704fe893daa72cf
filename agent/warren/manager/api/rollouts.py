"""Gets, lists and watches rollouts, and handles promote, pause, resume, abort and rollback."""

from collections.abc import AsyncGenerator, Callable
from dataclasses import replace
from datetime import datetime
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.plans import rollouts, service_mesh, services
from warren.core.rollouts import actions, contexts, prepull, starts, views
from warren.core.rollouts.contexts import RolloutContext
from warren.core.specs import file_references
from warren.core.volumes import left_volumes
from warren.manager import planning, time_slices
from warren.manager.api import service_checks, watches
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.rollouts import Rollout, RolloutState
from warren.model.services import Service
from warren.model.views import RolloutActed, RolloutView
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import SetRollout

RolloutAction = Callable[[RolloutContext], Rollout]


class RolloutsApi:
    """Handles the rollout RPCs."""

    def __init__(self, context: ManagerContext, prepuller: ImagePrepuller | None = None) -> None:
        self._context = context
        self._prepuller = prepuller
        self._decryptor = SecretDecryptor(context.keyring)

    async def get_rollout(
        self, request: warren_pb2.GetRolloutRequest, caller: ApiCaller
    ) -> warren_pb2.RolloutView:
        state = await self._context.read(stale=request.stale)
        service = state.require_service(request.service)
        return self._message(self._view(state, service, actions.find(service, request.rollout)))

    async def list_rollouts(
        self, request: warren_pb2.ListRolloutsRequest, caller: ApiCaller
    ) -> warren_pb2.ListRolloutsResponse:
        state = await self._context.read(stale=request.stale)
        if request.service:
            service = state.require_service(request.service)
            found = [(service, each) for each in reversed(service.rollouts)]
        else:
            found = [(s, s.rollouts[-1]) for _, s in sorted(state.services.items()) if s.rollouts]
        state = time_slices.detached(state)
        views = await time_slices.map_sliced(
            lambda each: self._message(self._view(state, *each)),
            [(service, rollout) for service, rollout in found if rollout.live or not request.live],
        )
        return warren_pb2.ListRolloutsResponse(rollouts=views)

    def watch_rollout(
        self, request: warren_pb2.GetRolloutRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.RolloutView, None]:
        """Streams the rollout's view until the rollout ends."""
        rollout_id = request.rollout

        def snapshot(state: ClusterState) -> tuple[warren_pb2.RolloutView, bool]:
            nonlocal rollout_id
            service = state.require_service(request.service)
            rollout = actions.find(service, rollout_id)
            rollout_id = rollout.id  # Keep following this rollout even if a newer one starts.
            return self._message(self._view(state, service, rollout)), rollout.live

        return watches.watch(self._context, snapshot)

    async def get_history(
        self, request: warren_pb2.GetHistoryRequest, caller: ApiCaller
    ) -> warren_pb2.ServiceHistory:
        state = await self._context.read(stale=request.stale)
        service = state.require_service(request.service)
        history = views.history(service, state.tasks_of(request.service))
        message: warren_pb2.ServiceHistory = convert.to_message(history)
        return message

    async def promote_rollout(
        self, request: warren_pb2.RolloutActRequest, caller: ApiCaller
    ) -> warren_pb2.RolloutActed:
        if request.HasField("weight"):
            if request.step or request.full:
                raise InvalidInput("cannot be combined with step or full", path="weight")
            hold = partial(actions.set_weight, weight=request.weight)
            return await self._execute_action(request, caller, hold, f"held at {request.weight} %")

        def act(rollout_context: RolloutContext) -> Rollout:
            return actions.promote(rollout_context, step=request.step, full=request.full)

        return await self._execute_action(request, caller, act, "promoted")

    async def pause_rollout(
        self, request: warren_pb2.RolloutActRequest, caller: ApiCaller
    ) -> warren_pb2.RolloutActed:
        return await self._execute_action(
            request, caller, lambda at: actions.pause(at, caller.name), "paused"
        )

    async def resume_rollout(
        self, request: warren_pb2.RolloutActRequest, caller: ApiCaller
    ) -> warren_pb2.RolloutActed:
        return await self._execute_action(request, caller, actions.resume, "resumed")

    async def abort_rollout(
        self, request: warren_pb2.RolloutActRequest, caller: ApiCaller
    ) -> warren_pb2.RolloutActed:
        def act(rollout_context: RolloutContext) -> Rollout:
            return actions.abort(rollout_context, caller.name, request.reason)

        return await self._execute_action(request, caller, act, "aborted")

    async def roll_back_service(
        self, request: warren_pb2.RolloutActRequest, caller: ApiCaller
    ) -> warren_pb2.RolloutActed:
        """Reverses the active rollout, or starts one if none is active or the target differs."""
        options = WriteOptions.of(request, caller)
        name = request.service
        new_id, now = caller.mark or self._context.new_id(), self._context.now()
        started: ClusterState | None = None

        def decide(state: ClusterState, _: WriteOptions) -> WriteIntent[warren_pb2.RolloutActed]:
            nonlocal started
            started = None
            service = _require_not_removing(state, request.service)
            for each in service.rollouts:
                # An earlier attempt of this call started the rollout, which may have ended since.
                if caller.mark and each.id.endswith(f"-{caller.mark}"):
                    return self._unchanged(state, service, each)
            live = service.live_rollout
            if request.rollout:
                self._require_newest(service, actions.find(service, request.rollout))
            if live is not None and _is_rollback_to(live, request.revision):
                return self._unchanged(state, service, live)
            options.as_first_attempt().require_version(service.version, f"service {name}")
            if live is not None and request.revision in (0, live.from_revision):

                def act(rollout_context: RolloutContext) -> Rollout:
                    return actions.abort(rollout_context, caller.name, request.reason)

                intent = self._intent(state, service, live, act, "rolled back")
                started = _continued(state, intent, name) if request.dry_run else None
                return intent
            if live is None and request.revision == service.revision:
                newest = actions.find(service, "")
                return self._unchanged(state, service, newest)
            command = starts.rollback_command(
                service,
                request.revision,
                expected_version=service.version,
                new_id=new_id,
                by=caller.name,
                because=request.reason,
                now=now,
            )
            file_references.require(state, command.spec, f"revision {command.revision}")
            started = after = apply(state, command)[0]
            service_checks.check_rollback(self._decryptor, after, service.spec, command.revision)
            changing = after.services[request.service]
            summary = f"rollback of {request.service} to revision {command.revision} started"
            return WriteIntent(
                command=command,
                version=service.version,
                respond=lambda changed, _: self._response(
                    after, changing, changing.rollouts[-1], changed, before=state
                ),
                summary=summary,
            )

        acted = await execute_write(self._context, options, decide)
        if started is not None:
            acted.plan[:0] = await self._plan(started, request.service, now)
        return acted

    async def _plan(self, state: ClusterState, name: str, now: datetime) -> tuple[str, ...]:
        """Returns the plan of the rollout that has just started, or of its remainder."""
        spec = state.services[name].spec
        make = partial(rollouts.plan_rollout, planning.fork_state(state, spec), name, now)
        size = planning.plan_size(state, spec, is_rollout=True)
        return rollouts.lines(await self._context.plan_executor.run(make, size))

    async def _execute_action(
        self,
        request: warren_pb2.RolloutActRequest,
        caller: ApiCaller,
        act: RolloutAction,
        done: str,
    ) -> warren_pb2.RolloutActed:
        options, name = WriteOptions.of(request, caller), request.service
        continued: ClusterState | None = None

        def decide(state: ClusterState, _: WriteOptions) -> WriteIntent[warren_pb2.RolloutActed]:
            nonlocal continued
            service = _require_not_removing(state, name)
            newest = actions.find(service, request.rollout)
            intent = self._intent(state, service, newest, act, done)
            if intent.needed:
                options.as_first_attempt().require_version(service.version, f"service {name}")
            continued = _continued(state, intent, name) if request.dry_run else None
            return intent

        acted = await execute_write(self._context, options, decide)
        if continued is not None:
            acted.plan[:0] = await self._plan(continued, name, self._context.now())
        return acted

    def _intent(
        self, state: ClusterState, service: Service, before: Rollout, act: RolloutAction, done: str
    ) -> WriteIntent[warren_pb2.RolloutActed]:
        name, now = service.spec.name, self._context.now()
        rollout_context = contexts.build(state, service, state.tasks_of(name), now)
        if before.state is RolloutState.SUPERSEDED:
            self._require_newest(service, before)
        after = act(
            rollout_context
            if before.id == rollout_context.rollout.id
            else _context_for_earlier(rollout_context, before)
        )
        if after == before:
            return self._unchanged(state, service, before)
        command = SetRollout(service=name, rollout=after, expected_version=before.version, now=now)
        then = apply(state, command)[0]
        if after.backwards and not before.backwards:
            service_checks.check_rollback(self._decryptor, then, service.spec, after.target)
        return WriteIntent(
            command=command,
            version=before.version,
            respond=lambda changed, _: self._response(
                then, then.services[name], after, changed, before=state
            ),
            summary=f"rollout {before.id} of {name} {done}",
        )

    def _require_newest(self, service: Service, rollout: Rollout) -> None:
        newest = service.rollouts[-1]
        if rollout.id != newest.id:
            name = service.spec.name
            message = f"rollout {rollout.id} of {name} was superseded by {newest.id}"
            raise FailedPrecondition(message)

    def _unchanged(
        self, state: ClusterState, service: Service, rollout: Rollout
    ) -> WriteIntent[warren_pb2.RolloutActed]:
        return WriteIntent(
            command=None,
            version=rollout.version,
            respond=lambda changed, _: self._response(state, service, rollout, changed),
            summary="",
        )

    def _response(
        self,
        state: ClusterState,
        service: Service,
        rollout: Rollout,
        changed: bool,
        before: ClusterState | None = None,
    ) -> warren_pb2.RolloutActed:
        view = self._view(state, service, rollout)
        plan, warnings = service_mesh.of_rollback(before or state, state, service.spec.name)
        old = (before or state).services[service.spec.name].spec
        warnings += left_volumes.lines(state, old, service.spec)
        changes = services.changes(old, service.spec)
        message: warren_pb2.RolloutActed = convert.to_message(
            RolloutActed(changed=changed, view=view, plan=plan, warnings=warnings, changes=changes)
        )
        return message

    def _view(self, state: ClusterState, service: Service, rollout: Rollout) -> RolloutView:
        tasks = state.tasks_of(service.spec.name)
        prepuller = self._prepuller if self._context.is_leader() else None
        pulled = prepuller.pulled if prepuller is not None else None
        view = views.view(state, service, tasks, self._context.now(), rollout, pulled)
        if prepuller is None or rollout.id not in prepuller.in_progress(state):
            return view
        return replace(view, waiting_for=prepull.WAITING_MESSAGE, until=None, deadline=None)

    def _message(self, view: RolloutView) -> warren_pb2.RolloutView:
        message: warren_pb2.RolloutView = convert.to_message(view)
        return message


def _continued(
    state: ClusterState, intent: WriteIntent[warren_pb2.RolloutActed], name: str
) -> ClusterState | None:
    """Returns the state after an action, or None if the action lets no rollout continue."""
    if intent.command is None:
        return None
    after = apply(state.fork(), intent.command)[0]
    live = after.services[name].live_rollout
    return after if live is not None and live.state is not RolloutState.PAUSED else None


def _is_rollback_to(live: Rollout, revision: int) -> bool:
    """Returns whether the rollout already targets `revision`, or for 0, is a user's rollback."""
    return live.target == revision if revision else live.rollback and not live.backwards


def _context_for_earlier(rollout_context: RolloutContext, before: Rollout) -> RolloutContext:
    """Returns the context for an earlier rollout, which ended before the latest one started."""
    return replace(rollout_context, rollout=before)


def _require_not_removing(state: ClusterState, name: str) -> Service:
    service = state.require_service(name)
    if service.removing:
        raise FailedPrecondition(f"service {name} is being removed")
    return service
