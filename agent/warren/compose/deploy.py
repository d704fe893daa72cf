"""Deploys a converted project in the order that its `depends_on` requires.

The whole project is checked with a dry run first, so that a rejection changes nothing. New volumes
are then populated from their folders (see `populate.py`), and each wave of services is applied once
its dependencies have met their conditions.

The first wave includes all other objects, except routes, which follow their services. It also
prunes what the project no longer declares, because a removed service may hold a port that another
one needs.

As in Docker, services that are stopped or have exited are started again, except one-off tasks that
have done what other services wait for. A stopped service gets its changes first, so that its old
revision does not run again.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from functools import cache, partial
from itertools import accumulate, chain, pairwise
from typing import Any

from warren.client import Client, declaration_files, restarts, rollouts, runs, waits, watching
from warren.client.answers import DeclarationApplied, ServiceRestarted, ServicesActed
from warren.compose import handovers, populate, side_effects
from warren.compose.converting import (
    ConvertedProject,
    builds,
    convert,
    files,
    folders,
    image_defaults,
    snapshots,
    waves,
)
from warren.compose.converting.names import label, stack
from warren.compose.converting.proxies import projects as proxies
from warren.compose.converting.proxies.ingress import Ingress
from warren.compose.project import ImageLookup, Project
from warren.model import containers, declarations, stops
from warren.model.declarations import Declaration, Declared, Ownership
from warren.model.dependencies import DependencyCondition
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound, WaitFailed
from warren.model.features import Feature
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.records import replace
from warren.model.routes import NamedRoute, Route
from warren.model.services import MountSpec, ServiceSpec
from warren.model.stack_settings import StackQuota, StackUsage, quota_refusal
from warren.model.tasks import DesiredState, TaskState
from warren.model.units import format_duration
from warren.model.views import Change, ServiceApplied, ServiceView, VolumeApplied
from warren.state import versions

_ROUTE_OPTIONS_SINCE = versions.FIELDS_SINCE[Route, "forward_auth"]
"""The command version from which managers know the route keys that the converter needs."""
_SUBPATHS_SINCE = versions.FIELDS_SINCE[Route, "subpaths_only"]
_IMAGE_VOLUMES_SINCE = versions.FIELDS_SINCE[ServiceSpec, "keep_image_volumes"]
_STARTED = Change(path="state", before="exited", after="running")
_RESUMED = Change(path="state", before="stopped", after="running")
_RECREATED = Change(path="state", before="running", after="recreated")

_Request = Callable[..., ServiceRestarted | ServicesActed]


def convert_for(
    client: Client,
    project: Project,
    owner: str = "",
    *,
    without_docker_socket: bool = False,
    awaits_images: bool = False,
) -> ConvertedProject:
    """Converts the project so that its folders keep the volumes that they have in the cluster.

    `owner` is the owner of the declaration, if that is not the project itself. With
    `awaits_images`, the result is provisional, and goes to `images.apply` after the builds.
    """
    ingress = _ingress(client, project) if proxies.needs_ingress(project) else None
    deployed = _deployed(client, (owner, stack(project))) if any(folders.binds(project)) else None
    convert_project = partial(
        convert,
        read_path=cache(files.read_path),
        deployed=deployed,
        ingress=ingress,
        without_docker_socket=without_docker_socket,
    )
    first = replace(project, images=lambda _: image_defaults.PENDING) if awaits_images else project
    converted = convert_project(first, keeps_image_volumes=True)
    # Once the last manager is upgraded, the leader sets the key itself.
    keeps = (
        bool(converted.refusals) or client.get_cluster().commands_version >= _IMAGE_VOLUMES_SINCE
    )
    if not keeps:
        converted = convert_project(first, keeps_image_volumes=False)

    def with_images(images: ImageLookup) -> ConvertedProject:
        return convert_project(replace(project, images=images), keeps_image_volumes=keeps)

    return replace(converted, with_images=with_images) if awaits_images else converted


def _deployed(client: Client, owners: Collection[str]) -> folders.DeployedState:
    specs = (view.service.spec for view in client.list_services(summary=True))
    volumes = [view.volume for view in client.list_volumes(usage=False) if not view.volume.removing]
    owned = {each.spec.name: each.provenance.owner if each.provenance else "" for each in volumes}
    return folders.DeployedState(
        mounts={key: mount for spec in specs for key, mount in _mounts_by_service(spec)},
        volumes=frozenset(name for name, owner in owned.items() if not owner or owner in owners),
        snapshots={
            each.spec.name: each.spec.labels[snapshots.LABEL]
            for each in volumes
            if snapshots.LABEL in each.spec.labels and owned[each.spec.name] in filter(None, owners)
        },
    )


def builds_of(project: Project, keys: Sequence[str]) -> tuple[Declaration, tuple[str, ...]]:
    """Returns a declaration with the project's builds, and the images of the selected services.

    Only errors in the builds are raised, because nothing else is deployed.
    """
    converted = convert(project)
    if errors := [each for each in converted.refusals if each.path.split(".")[2:3] == ["build"]]:
        raise InvalidInput("\n".join(map(str, errors)))
    for key in keys:
        if not project.services.get(key, {}).get("build"):
            raise NotFound(f"{project.name} has no service {key} with a build key")
    services = [builds.only_builds(each) for each in converted.sections["services"]]
    declaration = declarations.parse({"services": services}, declaration_files.read)
    return declaration, tuple(builds.image_of(project, key) for key in keys)


def _ingress(client: Client, project: Project) -> Ingress:
    cluster = client.get_cluster()
    specs = (view.service.spec for view in client.list_services(summary=True))
    own = {spec.name for spec in specs if spec.stack == stack(project)}
    edges = [view.node for view in client.list_nodes() if view.node.spec.edge]
    return Ingress(
        has_edges=bool(edges),
        has_acme=bool(cluster.spec.acme.email),
        has_private_ca=bool(cluster.spec.acme.directory),
        has_dns_hook=bool(cluster.spec.acme.dns_hook),
        is_outdated=cluster.commands_version < _ROUTE_OPTIONS_SINCE,
        has_subpaths=cluster.commands_version >= _SUBPATHS_SINCE
        and all(Feature.SUBPATH_ROUTES.value in each.description.features for each in edges),
        routes=tuple(
            view.spec
            for view in client.list_routes()
            if view.id.partition(".routes[")[0] not in own
        ),
    )


def _mounts_by_service(spec: ServiceSpec) -> Iterator[tuple[tuple[str, str], MountSpec]]:
    """Yields each mount with its Compose service's name in the cluster, and its target."""
    for container, view in containers.by_name(spec).items():
        name = label(f"{spec.stack}-{container}") if container else spec.name
        yield from (((name, mount.target), mount) for mount in view.mounts)


def apply(
    client: Client,
    converted: ConvertedProject,
    declaration: Declaration,
    ownership: Ownership,
    planned: DeclarationApplied,
    *,
    timeout: timedelta,
    on_service: waits.Progress | None = None,
    on_rollout: rollouts.Progress | None = None,
    on_fill: populate.Progress = lambda _volume, _size: None,
) -> DeclarationApplied:
    """Applies the project in waves and returns the merged result. `planned` is the dry run's.

    This does not wait for the last wave. Raises WaitFailed if a service of an earlier wave does not
    meet its condition.
    """
    begin = partial(side_effects.apply, client, converted.selection)
    names = [each.spec.name for each in declaration.services]
    order = waves.waves(names, converted.dependencies)
    awaited = waves.required_conditions(converted.dependencies)

    def wait_for(services: Iterable[ServiceApplied], wave: Collection[str]) -> None:
        own = [each for each in services if each.after.name in wave]
        wait_for_conditions(client, own, awaited, timeout, on_service, on_rollout)

    if not planned.changed:
        result = begin(declaration, ownership)
        for wave in order:
            result = start_exited(client, converted, result, wave)
            wait_for((each for each in result.services if each.changed), wave)
        return side_effects.added_to(result, converted.selection)
    without_prune = replace(ownership, prune=False, prune_volumes=False, allow_empty=False)
    created = _populate_volumes(client, converted, declaration, without_prune, planned, on_fill)
    for name in converted.superseded:
        with suppress(FailedPrecondition):  # A rollout has not finished with it.
            client.delete_volume(name)

    def completed(result: DeclarationApplied) -> DeclarationApplied:
        return side_effects.added_to(_with_volumes(result, created), converted.selection)

    if len(order) < 2:
        return completed(start_exited(client, converted, begin(declaration, ownership), names))
    deployed = set(order[0])
    released = handovers.releases(planned.services, deployed)
    first = _first_wave(declaration, planned, deployed, released)
    applied = [start_exited(client, converted, begin(first, ownership), order[0])]
    for before, wave in pairwise(order):
        wait_for(applied[-1].services, before)
        deployed.update(wave)
        releasing = handovers.releases(planned.services, deployed)
        released |= releasing
        later = (*(e for e in declaration.services if e.spec.name in wave), *releasing.values())
        waiting = set(names) - deployed
        routes = tuple(e for e in declaration.routes if _needs(e.spec, wave))
        routes = tuple(e for e in routes if not _needs(e.spec, waiting))
        result = client.apply_declaration(Declaration(services=later, routes=routes), without_prune)
        result = _with_rollouts(result, applied[0])
        applied.append(start_exited(client, converted, result, wave))
    plans = [each for each in planned.services if each.after.name in released]
    # The first wave keeps what a later one stops using. The plan has it removed afterwards.
    deferred = {each.key: each for each in planned.pruned if each.later}
    again = {ObjectKey(kind=ObjectKind.ROUTE, name=each.spec.name) for each in declaration.routes}
    removed = (each for each in applied[0].pruned if each.key not in again)
    pruned = tuple(deferred.get(each.key, each) if each.stays else each for each in removed)
    return completed(replace(_merge_results(applied, names, plans), pruned=pruned))


def wait_timeout(converted: ConvertedProject, planned: DeclarationApplied) -> timedelta:
    """Returns a timeout within which an update that never gets healthy is also rolled back."""
    policies = (each.after.policy for each in planned.services if each.rollout)
    deadline = max((each.progress_deadline for each in policies), default=timedelta())
    return deadline + converted.wait_timeout


def preview(
    client: Client,
    converted: ConvertedProject,
    declaration: Declaration,
    ownership: Ownership,
    planned: DeclarationApplied,
    *,
    foresee: bool = False,
) -> DeclarationApplied:
    """Checks the steps of `apply`, and adds its starts and restarts to the result of a dry run."""
    side_effects.check(client, converted.selection, planned)
    order = waves.waves((e.spec.name for e in declaration.services), converted.dependencies)
    if planned.changed and planned.quotas and len(order) > 1:
        check = partial(client.apply_declaration, dry_run=True, foresee=foresee)
        steps = (
            _first_wave(declaration, planned, done, handovers.releases(planned.services, done))
            for done in accumulate(order[:-1])
        )
        try:
            usages = [check(step, ownership).quotas for step in steps]
            _check_steps(client.get_cluster().quotas, *usages, planned.quotas)
        except FailedPrecondition as error:
            later = "the services that depend on others change later, so shrink those first"
            raise FailedPrecondition(f"{error}; {later}") from None
    planned = side_effects.added_to(planned, converted.selection)
    names = [each["name"] for each in converted.sections["services"]]
    return start_exited(client, converted, planned, names, dry_run=True)


def _check_steps(*steps: Iterable[StackUsage]) -> None:
    """Raises FailedPrecondition if a step raises a sum that then exceeds the quota.

    A dry run compares a step with the present usage, which an earlier step may have lowered.
    """
    before: dict[str, StackQuota] = {}
    for each in chain(*steps):
        for resource, used, limit in each.exceeded():
            if used > getattr(before.get(each.stack, each.used), resource):
                raise FailedPrecondition(quota_refusal(each.stack, resource, used, limit))
        before[each.stack] = each.used


def start_exited(
    client: Client,
    converted: ConvertedProject,
    applied: DeclarationApplied,
    names: Collection[str],
    *,
    dry_run: bool = False,
) -> DeclarationApplied:
    """Starts or recreates the tasks of the named services, and adds that to the result."""
    awaited = waves.required_conditions(converted.dependencies)
    own = {each["name"] for each in converted.sections["services"]}.intersection(names)

    def start(each: ServiceApplied) -> ServiceApplied:
        spec = each.after
        if spec.name not in own or each.before is None:
            return each
        view = client.get_service(spec.name)
        if view.service.stopped:
            warnings = tuple(line for line in each.warnings if line != stops.message(spec.name))
            return with_request(replace(each, warnings=warnings), client.start_service, _RESUMED)
        if each.rollout or spec.is_job:
            return each
        if spec.name in converted.selection.recreated:
            return with_request(each, partial(restarts.request, client), _RECREATED)
        is_one_off = awaited.get(spec.name) is DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY
        exited = (t for t in restarts.exited_tasks(view) if not (is_one_off and t.done))
        # After a dry run, the view still has the slots that the change removes.
        if not any(spec.is_global or task.slot <= spec.replicas for task in exited):
            return each
        # Managers of an older release do not know `exited_only`, so it is set only if it matters.
        request: _Request = partial(restarts.request, client)
        if any(task.wanted for task in view.tasks):
            request = partial(client.restart_service, exited_only=True)
        return with_request(each, request, _STARTED)

    def with_request(each: ServiceApplied, request: _Request, change: Change) -> ServiceApplied:
        started = request(each.after.name, dry_run=True)
        if not dry_run:
            request(each.after.name)
        if not started.changed:
            return each
        changes, plan = (*each.changes, change), (*each.plan, *started.plan)
        return replace(each, changed=True, changes=changes, plan=plan)

    services = tuple(map(start, applied.services))
    changed = applied.changed or any(each.changed for each in services)
    return replace(applied, changed=changed, services=services)


def _with_rollouts(later: DeclarationApplied, first: DeclarationApplied) -> DeclarationApplied:
    """Keeps the rollouts that new secrets and configs have started in the first wave.

    If such a rollout has ended by the service's own wave, that wave finds the service unchanged.
    """
    begun = {each.after.name: each for each in first.services if each.changed and each.rollout}
    services = (e if e.changed else begun.get(e.after.name, e) for e in later.services)
    return replace(later, services=tuple(services))


def _populate_volumes(
    client: Client,
    converted: ConvertedProject,
    declaration: Declaration,
    ownership: Ownership,
    planned: DeclarationApplied,
    progress: populate.Progress,
) -> Sequence[VolumeApplied]:
    """Populates volumes from their folders, and returns the volumes that it created.

    All new volumes are created first, because the volumes of one service are placed on a node
    together.
    """
    if not converted.fills:
        return ()
    missing = {each.after.name for each in planned.volumes if each.before is None}
    new = tuple(each for each in declaration.volumes if each.spec.name in missing)
    created = client.apply_declaration(Declaration(volumes=new), ownership).volumes if new else ()
    services = [each.after for each in planned.services]
    for volume, folder in converted.fills.items():
        populate.populate_volume(client, volume, folder, services, progress)
    return created


def _with_volumes(
    applied: DeclarationApplied, created: Sequence[VolumeApplied]
) -> DeclarationApplied:
    by_name = {each.after.name: each for each in created}
    volumes = tuple(by_name.get(each.after.name, each) for each in applied.volumes)
    return replace(applied, changed=applied.changed or bool(created), volumes=volumes)


def _first_wave(
    declaration: Declaration,
    planned: DeclarationApplied,
    wave: Collection[str],
    releases: Mapping[str, Declared[ServiceSpec]],
) -> Declaration:
    """Returns the first wave's declaration.

    Existing services of later waves are kept, and change only to release what `wave` needs. Their
    existing routes are kept as they are, unless they still lead to a service that is pruned.
    """
    existing = {each.after.name for each in planned.services if each.before is not None}
    services: list[Declared[ServiceSpec]] = []
    for each in declaration.services:
        if each.spec.name in wave:
            services.append(each)
        elif each.spec.name in existing:
            services.append(releases.get(each.spec.name, replace(each, fields=("name",))))
    waiting = {each.spec.name for each in declaration.services}.difference(wave)
    gone = {each.key.name for each in planned.pruned if each.key.kind is ObjectKind.SERVICE}
    kept = {e.after.name for e in planned.routes if e.before and not _needs(e.before, gone)}
    routes = (
        replace(each, fields=("name",)) if _needs(each.spec, waiting) else each
        for each in declaration.routes
        if each.spec.name in kept or not _needs(each.spec, waiting)
    )
    return replace(declaration, services=tuple(services), routes=tuple(routes))


def _needs(route: NamedRoute, services: Collection[str]) -> bool:
    """Returns True if the route sends requests to one of the services."""
    auth = route.forward_auth
    return route.service in services or (auth is not None and auth.service in services)


def _merge_results(
    applied: Sequence[DeclarationApplied], names: Sequence[str], released: Sequence[ServiceApplied]
) -> DeclarationApplied:
    """Merges the results of all waves. A service's last result counts, plus what it released."""
    services = {each.after.name: each for result in applied for each in result.services}
    for plan in released:
        last = services[plan.after.name]
        services[plan.after.name] = replace(
            last, changed=True, before=plan.before, changes=plan.changes
        )
    routes = {each.after.name: each for result in applied for each in result.routes}
    provenances: dict[str, Any] = {}
    for result in reversed(applied):
        provenances |= result.provenances
    return replace(
        applied[0],
        changed=any(result.changed for result in applied),
        services=tuple(services[name] for name in names),
        routes=tuple(routes.values()),
        provenances=provenances,
    )


# ------------------------------------------------------------------ waiting


def wait_for_conditions(
    client: Client,
    applied: Iterable[ServiceApplied],
    conditions: Mapping[str, DependencyCondition],
    timeout: timedelta,
    on_service: waits.Progress | None,
    on_rollout: rollouts.Progress | None,
) -> None:
    """Waits until the applied services meet their conditions, if any. `timeout` is for each.

    The jobs that must complete are run at the same time, because applying a job does not start it.
    """
    healthy, others, started_runs = [], [], {}
    for each in applied:
        name, condition = each.after.name, conditions.get(each.after.name)
        if each.after.is_job:
            if condition is DependencyCondition.SERVICE_COMPLETED_SUCCESSFULLY:
                started_runs[name] = client.run_job(name).view.run.number
        elif condition is DependencyCondition.SERVICE_HEALTHY:
            healthy.append(each)
        elif condition is not None:
            others.append((each, condition))
    try:
        rollouts.wait_all_applied(
            client,
            healthy,
            timeout=timeout,
            timeout_is_per_service=True,
            on_service=on_service,
            on_rollout=on_rollout,
        )
    except rollouts.RolloutWaitFailed as error:
        raise rollouts.explained(client, error) from None
    for each, condition in others:
        _wait_started_or_completed(client, each, condition, timeout, on_service)
    for name, number in started_runs.items():
        view = runs.wait_run(client, name, number, timeout=timeout)
        if failure := runs.failure(view):
            raise runs.RunWaitFailed(failure, view)


def _wait_started_or_completed(
    client: Client,
    applied: ServiceApplied,
    condition: DependencyCondition,
    timeout: timedelta,
    on_service: waits.Progress | None,
) -> None:
    name = applied.after.name
    is_met = _has_started if condition is DependencyCondition.SERVICE_STARTED else _has_completed

    def failure(last_error: str, last: ServiceView | None) -> WaitFailed:
        state = "started" if condition is DependencyCondition.SERVICE_STARTED else "completed"
        reason = last_error or (last.status.reason if last is not None else "")
        message = f"{name}: not {state} after {format_duration(timeout)}: {reason}"
        return waits.ServiceWaitFailed(message.removesuffix(": "), last)

    views = watching.watch(
        lambda _last, seconds: client.watch_service(name, timeout=seconds),
        lambda view: not is_met(view),
        failure,
        timeout=timeout,
    )
    earlier = None
    for view in views:
        if on_service:
            on_service(view)
        if view.service.version < applied.version:
            continue
        if is_met(view):
            return
        if earlier is None:
            earlier = waits.earlier_failures(view, changed=applied.changed)
        if waits.has_failed(view, earlier):
            raise waits.ServiceWaitFailed(f"{name}: {view.status.reason}", view)


def _has_started(view: ServiceView) -> bool:
    desired = (task for task in view.tasks if task.desired is DesiredState.RUNNING)
    running = any(task.done or task.status.state is TaskState.RUNNING for task in desired)
    return running or not view.status.desired


def _has_completed(view: ServiceView) -> bool:
    return view.status.complete >= view.status.desired
