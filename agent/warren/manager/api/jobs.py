"""Starts, cancels, gets, lists and watches job runs."""

from collections.abc import AsyncGenerator
from dataclasses import dataclass

from warren.api import convert, status, warren_pb2
from warren.core.jobs import runs, views
from warren.core.plans import actions
from warren.core.specs import file_references, secret_variable_specs
from warren.manager import time_slices
from warren.manager.api import watches
from warren.manager.api.action_plans import execute_planned
from warren.manager.api.writes import WriteIntent, WriteOptions
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.jobs import RunState
from warren.model.services import Run, Service
from warren.model.views import RunActed
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import Command, Rejected, StartRun

_Intent = WriteIntent[warren_pb2.RunActed]

KEY_MAX = 200
"""The maximum length of a user-supplied run key, in characters."""


class JobsApi:
    """Handles the job RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def run_job(
        self, request: warren_pb2.RunJobRequest, caller: ApiCaller
    ) -> warren_pb2.RunActed:
        """Starts a run. Retries of a call, and calls with the same key, start only one run."""
        options = WriteOptions.of(request, caller)
        key = _key(request.key) or f"{caller.name}/{caller.mark or self._context.new_id()}"
        command = StartRun(
            service=request.service,
            key=key,
            started_by=caller.name,
            env=dict(request.env),
            args=tuple(request.args),
            now=self._context.now(),
        )

        target = _Target(job=request.service, key=key, dry_run=request.dry_run)

        def decide(state: ClusterState, _: WriteOptions) -> _Intent:
            service = _job(state, request.service)
            if any(run.key == key for run in service.runs):
                return self._intent(state, target, None)
            options.as_first_attempt().require_version(service.version, f"job {request.service}")
            file_references.require(state, service.spec, f"job {request.service}")
            secret_variable_specs.check_run(service.spec, command.env)
            return self._intent(_simulate(state, command), target, command, "started")

        return await execute_planned(
            self._context, options, decide, actions.of_service, request.service
        )

    async def cancel_run(
        self, request: warren_pb2.CancelRunRequest, caller: ApiCaller
    ) -> warren_pb2.RunActed:
        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        now = self._context.now()
        suffix = f": {request.reason}" if request.reason else ""

        def decide(state: ClusterState, _: WriteOptions) -> _Intent:
            service = _job(state, request.service)
            run = views.find(service, request.run)
            target = _Target(job=request.service, key=run.key, dry_run=request.dry_run)
            if not run.live:
                return self._intent(state, target, None)
            tasks = [task for task in state.tasks_of(request.service) if task.run == run.number]
            reason = f"cancelled by {caller.name}{suffix}"
            progress = runs.progress_of(tasks)
            command = runs.finish_run(service, run, progress, RunState.CANCELLED, reason, now)
            return self._intent(_simulate(state, command), target, command, "cancelled")

        return await execute_planned(
            self._context, options, decide, actions.of_service, request.service
        )

    async def get_run(
        self, request: warren_pb2.GetRunRequest, caller: ApiCaller
    ) -> warren_pb2.RunView:
        state = await self._context.read(stale=request.stale)
        service = _job(state, request.service)
        return _view(state, service, views.find(service, request.run))

    async def list_runs(
        self, request: warren_pb2.ListRunsRequest, caller: ApiCaller
    ) -> warren_pb2.ListRunsResponse:
        state = await self._context.read(stale=request.stale)
        if request.service:
            service = _job(state, request.service)
            found = [(service, run) for run in reversed(service.runs)]
        else:
            found = [(s, s.runs[-1]) for _, s in sorted(state.services.items()) if s.runs]
        state = time_slices.detached(state)
        listed = await time_slices.map_sliced(lambda each: _view(state, *each), found)
        return warren_pb2.ListRunsResponse(runs=listed)

    def watch_run(
        self, request: warren_pb2.GetRunRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.RunView, None]:
        """Streams the run's view until the run ends."""
        run_number = request.run

        def snapshot(state: ClusterState) -> tuple[warren_pb2.RunView, bool]:
            nonlocal run_number
            service = _job(state, request.service)
            run = views.find(service, run_number)
            run_number = run.number  # Keep following this run even if a newer one starts.
            return _view(state, service, run), run.live

        return watches.watch(self._context, snapshot)

    def _intent(
        self, after: ClusterState, target: "_Target", command: Command | None, done: str = ""
    ) -> _Intent:
        """Returns the intent for a command. `after` is the predicted state after the command."""

        def respond(changed: bool, _: int) -> warren_pb2.RunActed:
            state = after if target.dry_run else self._context.store.state
            service = _job(state, target.job)
            run = next((run for run in service.runs if run.key == target.key), None)
            if run is None:
                raise NotFound(f"the run of {target.job} is no longer in the job's history")
            view = views.view(state, service, run)
            message: warren_pb2.RunActed = convert.to_message(RunActed(changed=changed, view=view))
            return message

        return WriteIntent(
            command=command,
            version=after.index,
            respond=respond,
            summary=f"run of {target.job} {done}",
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class _Target:
    """The run that a call refers to."""

    job: str
    key: str
    dry_run: bool


def _key(given: str) -> str:
    """Returns a user's key, prefixed so that it cannot collide with call or schedule keys."""
    if len(given) > KEY_MAX or not given.isprintable():
        raise InvalidInput(f"must be one line of at most {KEY_MAX} characters", path="key")
    return f"key:{given}" if given else ""


def _simulate(state: ClusterState, command: Command) -> ClusterState:
    """Returns the state after the command, or raises the error that the log would reject it
    with.
    """
    after, outcome = apply(state, command)
    if isinstance(outcome, Rejected):
        raise status.error_named(outcome.reason, outcome.message)
    return after


def _job(state: ClusterState, name: str) -> Service:
    service = state.require_service(name)
    if not service.spec.is_job:
        raise FailedPrecondition(f"{name} is not a job: its mode is {service.spec.mode.value}")
    return service


def _view(state: ClusterState, service: Service, run: Run) -> warren_pb2.RunView:
    view: warren_pb2.RunView = convert.to_message(views.view(state, service, run))
    return view
