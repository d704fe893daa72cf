"""Applies, gets, lists, deletes and watches services. The decisions are made in `core`."""

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from warren.api import convert, warren_pb2
from warren.api.methods import PLANNER
from warren.core.base import redaction
from warren.core.certificates import views as certificate_views
from warren.core.declarations import handovers
from warren.core.images import tags
from warren.core.placement import rankings
from warren.core.plans import dependencies, route_settings, service_mesh, services
from warren.core.plans import imports as import_plans
from warren.core.plans import rankings as ranking_plans
from warren.core.plans import rollouts as rollout_plans
from warren.core.plans.services import ServicePlan
from warren.core.rollouts import starts
from warren.core.specs import (
    assumptions,
    autoscale_specs,
    file_references,
    image_metadata,
    image_volume_specs,
    pushed_specs,
    stateful_specs,
)
from warren.core.specs.image_metadata import ImageInspection
from warren.core.specs.merging import SpecEdit
from warren.core.views import object_views
from warren.core.views import routes as route_views
from warren.core.volumes import left_volumes
from warren.manager import authorization, planning, time_slices
from warren.manager.api import pages, route_certificates, service_checks, watches
from warren.manager.api.writes import Decide, WriteIntent, WriteOptions, execute_write, transaction
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.workers.convergence import ConvergenceTracker, NodeProgress
from warren.manager.workers.image_inspector import ImageInspector
from warren.manager.workers.task_files import NO_SECRETS, SecretDecryptor
from warren.model import containers, stops, update_overrides
from warren.model.autoscaling import AutoscaleStatus
from warren.model.errors import WarrenError
from warren.model.nodes import Node
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Service, ServiceSpec, same_template
from warren.model.sidecars import SIDECARS_MAX
from warren.model.views import ServiceApplied, ServiceView
from warren.state import references, routes, versions
from warren.state.apply import apply
from warren.state.apply import rollouts as apply_rollouts
from warren.state.cluster import ClusterState
from warren.state.commands import Command, PutService, RemoveService, StartRollout
from warren.store.watch import Watch, wait_any_newer

POLL_INTERVAL = 1.0
"""The seconds between checks while nodes lag behind a service, since the wait for them expires."""
FEW_LAGGING_NODES = 16
"""The number of lagging nodes up to which a watch wakes whenever a node makes progress."""
PROGRESS_INTERVAL = 0.1
"""The seconds between checks while more nodes lag, since each would otherwise wake the watch."""

_ARCHITECTURES_SINCE = versions.FIELDS_SINCE[ServiceSpec, "architectures"]
_PINS_SINCE = versions.FIELDS_SINCE[PutService, "keeps_revision"]

AutoscaleStatusOf = Callable[[str], AutoscaleStatus | None]
"""A function that returns the latest evaluation of a service, given its name."""


class _LazyPlan:
    """Computes the plan of a change on first use, and caches it."""

    def __init__(self, make: Callable[[], Awaitable[ServicePlan]]) -> None:
        self._compute = make
        self._result: ServicePlan | None = None

    async def get(self) -> ServicePlan:
        if self._result is None:
            self._result = await self._compute()
        return self._result


class ServicesApi:
    """Handles the service RPCs."""

    def __init__(
        self,
        context: ManagerContext,
        convergence: ConvergenceTracker | None = None,
        inspector: ImageInspector | None = None,
        autoscale_status: AutoscaleStatusOf = lambda _: None,
        prepuller: ImagePrepuller | None = None,
    ) -> None:
        self._context = context
        self._inspector = inspector
        self._autoscale_status = autoscale_status
        self._convergence = convergence
        self._prepuller = prepuller
        self._decryptor = SecretDecryptor(context.keyring)

    async def apply_service(
        self, request: warren_pb2.ApplyServiceRequest, caller: ApiCaller
    ) -> warren_pb2.ServiceApplied:
        options, decide = WriteOptions.of(request, caller), await self.decider(request, caller)
        return await self.to_response(await execute_write(self._context, options, decide))

    async def decider(
        self,
        request: warren_pb2.ApplyServiceRequest,
        caller: ApiCaller,
        secrets: Mapping[str, bytes] = NO_SECRETS,
        routed: Collection[str] = (),
        *,
        is_declared: bool = False,
    ) -> Decide["ApplyResult"]:
        """Inspects the image, and returns the function that decides the request on a given state.

        `secrets` holds the values of secrets that the same declaration stores before the service,
        and `routed` the services to which its standalone routes lead. A declaration checks the
        calls between its services itself, on its result.
        """
        given = convert.from_message(request.spec, ServiceSpec)
        inspected = await self._inspect_images(given, request.fields, secrets, caller)
        uninspected = [
            f"{given.name}: the plan lacks the image's metadata: {each.problem}"
            for each in inspected.values()
            if PLANNER in caller.roles
            and not each.findings
            and each != image_metadata.NOT_INSPECTED
        ]
        planned_services = [convert.from_message(each, ServiceSpec) for each in request.foreseen]
        override = update_overrides.decode(request.update_override, given.name)

        def decide(state: ClusterState, options: WriteOptions) -> WriteIntent[ApplyResult]:
            stored = state.services.get(given.name)
            version = options.require_stored(stored, f"service {given.name}")
            before = stored.spec if stored is not None else None
            merged = services.merge(before, given, request.fields)
            foresee = options.dry_run and request.foresee
            merged = pushed_specs.pin(state, merged, request.fields)
            pushed_specs.check(state, merged, dry_run=options.dry_run, foresee=foresee)
            found = {**inspected, **pushed_specs.inspections(state, merged, before)}
            # The digest that the tasks already run is no reason to replace them.
            pinned = merged.image if self._pins_running_image(state, merged) else ""
            merged = replace(merged, image=before.image) if before and pinned else merged
            merged = image_metadata.resolve_all(merged, before, request.fields, found)
            merged = image_volume_specs.resolve(state, merged, found)
            merged, policy = services.split_override(before, merged, override)
            if options.dry_run and planned_services:
                state = assumptions.assume_services(state, planned_services, self._context.now())
            seen, missing = (
                assumptions.assume_dependencies(state, merged, self._context.now())
                if foresee
                else (state, ())
            )
            after = file_references.resolve(merged, before, request.fields, seen)
            keeps_revision = bool(pinned and before and same_template(before, after))
            after = replace(after, image=pinned) if pinned else after
            service_checks.check(self._decryptor, seen, before, after)
            autoscale_specs.check_route(after, seen, routed)
            if policy is not None:
                services.check(replace(after, update=policy), seen)
            known = before.routes if before else ()
            route_certificates.check(self._decryptor, state, routes.of_service(after), known)
            edit = SpecEdit(before=before, after=after, version=version)
            if not is_declared:
                now = self._context.now()
                missing += service_mesh.check_service(seen, after, now, foresee=foresee)
            warnings = (
                *missing,
                *uninspected,
                *pushed_specs.warnings(state, after, before),
                *image_metadata.all_warnings(after, found),
                *image_volume_specs.notes(before, after),
                *stateful_specs.warnings(after),
                *((stops.message(given.name),) if stored and stored.stopped else ()),
                *left_volumes.warnings(seen, before, after),
                *import_plans.change_warnings(state, before, after, dry_run=options.dry_run),
                # After a real change, the service's status has them.
                *(rankings.named_warnings(state, after) if options.dry_run else ()),
            )
            return self._put(seen, edit, options, warnings, policy, keeps_revision=keeps_revision)

        return decide

    def _pins_running_image(self, state: ClusterState, spec: ServiceSpec) -> bool:
        return self._context.store.knows(_PINS_SINCE) and tags.pins_running_image(state, spec)

    async def _inspect_images(
        self,
        given: ServiceSpec,
        fields: Sequence[str],
        secrets: Mapping[str, bytes],
        caller: ApiCaller,
    ) -> Mapping[str, ImageInspection]:
        """Inspects the image of each container, by name. Invalid requests are rejected later."""
        state = self._context.store.state
        stored = state.services.get(given.name)
        before = stored.spec if stored is not None else None
        try:
            views = containers.by_name(
                pushed_specs.pin(state, services.merge(before, given, fields), fields)
            )
        except WarrenError as error:
            return {containers.MAIN: ImageInspection(problem=str(error))}
        known = containers.by_name(before) if before is not None else {}
        if len(views) > 1 + SIDECARS_MAX:
            return {}
        calls = [self._inspect_image(known.get(n), v, secrets, caller) for n, v in views.items()]
        found = await asyncio.gather(*calls) if len(calls) > 1 else [await calls[0]]
        return dict(zip(views, found, strict=True))

    async def _inspect_image(
        self,
        before: ServiceSpec | None,
        spec: ServiceSpec,
        secrets: Mapping[str, bytes],
        caller: ApiCaller,
    ) -> ImageInspection:
        """Inspects one container's image in its registry if needed."""
        if (
            self._inspector is None
            or spec.pushed
            or not image_metadata.needs_inspection(before, spec)
        ):
            return image_metadata.NOT_INSPECTED
        try:
            state = self._context.store.state
            if spec.registry_secret not in secrets:
                authorization.require_registry_access(caller, state, spec, spec.name)
            auth = self._decryptor.credentials(state, spec, secrets)
        except WarrenError as error:
            return ImageInspection(problem=str(error))
        needed = image_metadata.must_resolve(spec)
        found = await self._inspector.inspect(spec.image, auth, needed=needed)
        if found.findings is None or self._context.store.knows(_ARCHITECTURES_SINCE):
            return found
        return replace(found, findings=replace(found.findings, architectures=()))

    def _put(
        self,
        state: ClusterState,
        edit: SpecEdit[ServiceSpec],
        options: WriteOptions,
        warnings: tuple[str, ...],
        policy: UpdatePolicy | None,
        *,
        keeps_revision: bool = False,
    ) -> WriteIntent["ApplyResult"]:
        change = starts.change_command(
            state.services.get(edit.after.name),
            edit.after,
            expected_version=options.expected_version or edit.version,
            new_id=options.caller.mark or self._context.new_id(),
            by=options.caller.name,
            now=self._context.now(),
            keeps_revision=keeps_revision,
        )
        if isinstance(change, StartRollout):
            change = replace(change, policy=policy)
        plan = _LazyPlan(lambda: self._plan(state, change))
        return WriteIntent(
            command=change if edit.needed else None,
            version=edit.version,
            respond=lambda changed, version: ApplyResult(
                changed, version, edit, state, change, plan, options.caller.mark, warnings
            ),
            during_commit=plan.get,
            assumed=state,
            summary=f"service {edit.after.name} {'created' if edit.before is None else 'changed'}",
        )

    async def to_response(
        self,
        applied: "ApplyResult",
        after: ClusterState | None = None,
        planned: ServicePlan | None = None,
    ) -> warren_pb2.ServiceApplied:
        """Returns the full response for an applied service, including its plan and warnings.

        `after` is the state that the whole change leaves, if the service is part of a declaration.
        `planned` is its plan, if that was made together with those of other services.
        """
        edit, state = applied.edit, applied.state
        plan, rollout_plan = planned or (await applied.plan.get() if edit.needed else ((), None))
        if applied.changed and not edit.needed and after is not None:
            plan, rollout_plan = await self._plan_of_follower(state, edit.after)
        may_wait = edit.after.depends_on or references.awaited(state, edit.after)
        if edit.needed and (may_wait or edit.after.is_job):
            after = after or apply(state.fork(), applied.change)[0]
            plan = dependencies.annotate(plan, after, edit.after.name)
        warnings = applied.warnings
        if edit.needed and (edit.after.proxy or (edit.before and edit.before.proxy)):
            after = after or apply(state.fork(), applied.change)[0]
            plan += service_mesh.lines(after, edit.after.name)
            warnings += service_mesh.warnings(after, edit.after.name, edit.before)
        if edit.needed:
            warnings += tuple(route_settings.warnings(after or state, edit.after))
            plan += import_plans.service_lines(after or state, edit.before, edit.after)
            plan += ranking_plans.service_lines(state, edit.after, self._context.now())
            known = edit.before.routes if edit.before is not None else ()
            plan += certificate_views.plan_lines(state, known, edit.after.routes)
        if edit.needed and edit.after.routes and state.peerings:
            after = after or apply(state.fork(), applied.change)[0]
        warnings += route_views.service_warnings(after or state, edit.after)
        response = ServiceApplied(
            changed=applied.changed,
            before=redaction.redact(edit.before) if edit.before is not None else None,
            after=redaction.redact(edit.after),
            changes=edit.changes(),
            plan=plan,
            version=applied.version,
            revision=_next_revision(state.services.get(edit.after.name), applied),
            rollout=_rollout_id(state.services.get(edit.after.name), applied),
            rollout_plan=rollout_plan,
            warnings=warnings,
        )
        message: warren_pb2.ServiceApplied = convert.to_message(response)
        return message

    async def _plan(self, state: ClusterState, change: PutService | StartRollout) -> ServicePlan:
        now, new_id = self._context.now(), self._context.new_id
        plan = partial(services.plan, planning.fork_state(state, change.spec), change, now, new_id)
        size = planning.plan_size(state, change.spec, is_rollout=isinstance(change, StartRollout))
        return await self._context.plan_executor.run(plan, size)

    async def _plan_of_follower(self, state: ClusterState, spec: ServiceSpec) -> ServicePlan:
        """Plans the rollout that a secret or config of the same declaration has started."""
        if state.services[spec.name].live_rollout is None:
            return (), None
        fork, size = (
            planning.fork_state(state, spec),
            planning.plan_size(state, spec, is_rollout=True),
        )
        make = partial(rollout_plans.plan_rollout, fork, spec.name, self._context.now())
        plan = await self._context.plan_executor.run(make, size)
        return rollout_plans.lines(plan), plan

    async def get_service(
        self, request: warren_pb2.GetServiceRequest, caller: ApiCaller
    ) -> warren_pb2.ServiceView:
        state = await self._context.read(stale=request.stale)
        behind = self._lagging_nodes(state, request.name)
        return await _message(self._view(state, request.name, behind, summary=request.summary))

    async def list_services(
        self, request: warren_pb2.ListServicesRequest, caller: ApiCaller
    ) -> warren_pb2.ListServicesResponse:
        state = await self._context.read(stale=request.stale)
        progress = self._convergence.progress(state) if self._convergence is not None else None
        state, slicer = time_slices.detached(state), time_slices.TimeSlicer()
        names, token = pages.select(
            filter(caller.scope.owns, state.services) if caller.scope else state.services,
            request.page_size,
            request.page_token,
            lambda name: 0 if request.summary else len(state.tasks_of(name)),
        )
        response = warren_pb2.ListServicesResponse(next_page_token=token)
        for name in names:
            behind = self._lagging_nodes(state, name, progress)
            view = self._view(state, name, behind, summary=request.summary)
            response.services.append(await _message(view))
            await slicer.checkpoint()
        return response

    async def delete_service(
        self, request: warren_pb2.DeleteServiceRequest, caller: ApiCaller
    ) -> warren_pb2.DeleteServiceResponse:
        options = WriteOptions.of(request, caller)
        now = self._context.now()

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[tuple[bool, ClusterState | None]]:
            stored = state.services.get(request.name)
            needed = stored is not None and not stored.removing
            if stored is not None and needed:
                options.require_version(stored.version, f"service {request.name}")
            remove = RemoveService(
                name=request.name, expected_version=request.expected_version, now=now
            )
            command: Command = remove
            planned = state
            passing = handovers.pass_names(state, stored.spec, now) if stored and needed else None
            if passing is not None and self._context.store.knows(versions.version_of(passing)):
                command = transaction(self._context, caller, (passing, remove))
                planned, _ = apply(state.fork(), passing)
            return WriteIntent(
                command=command if needed else None,
                version=stored.version if stored is not None else state.index,
                respond=lambda changed, _: (changed, planned if needed else None),
                summary=f"service {request.name} removed",
            )

        changed, state = await execute_write(self._context, options, decide)
        plan: tuple[str, ...] = ()
        if state is not None:
            new_id, tasks = self._context.new_id, len(state.tasks_of(request.name))
            make = partial(
                services.removal_plan, planning.fork_state(state), request.name, now, new_id
            )
            plan = await self._context.plan_executor.run(make, tasks)
            plan += import_plans.service_removal_lines(state, state.services[request.name].spec)
        return warren_pb2.DeleteServiceResponse(changed=changed, plan=plan)

    async def watch_service(
        self, request: warren_pb2.GetServiceRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.ServiceView, None]:
        """Streams the current view, and then each view that differs from the last one sent."""
        store = self._context.store
        state = await store.barrier()
        sent: ServiceView | None = None
        tasks = watches.TaskMessageCache()
        while sent is None or request.name in state.services:
            seen: list[tuple[Watch[Any], int]] = [(store.changes, store.changes.count)]
            began = time.thread_time()
            behind = self._lagging_nodes(state, request.name)
            timeout = POLL_INTERVAL if behind else None
            if len(behind) > FEW_LAGGING_NODES:
                timeout = PROGRESS_INTERVAL
            elif self._convergence is not None and behind:
                seen.append(self._convergence.progress_watch())
            view = self._view(state, request.name, behind)
            message = await _message(view, tasks) if view != sent else None
            spent = time.thread_time() - began
            if message is not None:
                yield message
                sent = view
            await watches.throttle(spent)
            await wait_any_newer(*seen, timeout=timeout)
            self._context.require_leadership()
            state = store.state

    def _view(
        self, state: ClusterState, name: str, behind: tuple[Node, ...], *, summary: bool = False
    ) -> ServiceView:
        if summary:
            view = object_views.service_summary(state, name, behind)
        else:
            pulled = self._prepuller.pulled if self._prepuller is not None else None
            view = object_views.service_view(state, name, self._context.now(), behind, pulled)
        if view.service.spec.autoscale is not None:
            view = replace(view, autoscale=self._autoscale_status(name))
        if self._convergence is None or not self._context.is_leader():
            return view
        return object_views.with_policy_warnings(
            view, self._convergence.unguarded(state, state.services[name])
        )

    def _lagging_nodes(
        self, state: ClusterState, name: str, progress: NodeProgress | None = None
    ) -> tuple[Node, ...]:
        """Returns the nodes whose traffic rules for the service lag. Only the leader knows them."""
        service = state.services.get(name)
        if service is None or self._convergence is None or not self._context.is_leader():
            return ()
        return self._convergence.lagging_nodes(state, service, progress)


async def _message(
    view: ServiceView, tasks: watches.TaskMessageCache | None = None
) -> warren_pb2.ServiceView:
    message: warren_pb2.ServiceView = convert.to_message(replace(view, tasks=()))
    message.tasks.extend(await (tasks or watches.TaskMessageCache()).of(view.tasks))
    return message


@dataclass(frozen=True, slots=True)
class ApplyResult:
    """The result of ApplyService, with the state that it was decided on."""

    changed: bool
    version: int
    edit: SpecEdit[ServiceSpec]
    state: ClusterState
    change: PutService | StartRollout
    plan: _LazyPlan
    mark: str
    """The call's mark, which identifies objects that an earlier attempt created."""
    warnings: tuple[str, ...]
    """The warnings about what a dry run assumed, and about what the image needs but the spec
    lacks.
    """


def _next_revision(stored: Service | None, applied: ApplyResult) -> int:
    if stored is None:
        return 1
    if not isinstance(applied.change, StartRollout):
        return stored.revision
    return applied.change.revision or apply_rollouts.next_number(stored)


def _rollout_id(stored: Service | None, applied: ApplyResult) -> str:
    """Returns the ID of the rollout that starts or is in progress, or an empty string."""
    if isinstance(applied.change, StartRollout):
        return applied.change.rollout_id
    newest = stored.rollout if stored is not None else None
    if newest is None:
        return ""
    made = applied.changed and applied.mark and newest.id.endswith(f"-{applied.mark}")
    return newest.id if newest.live or made else ""
