"""Derives a one-off job from a service of a project, for `warren compose run`. It does no I/O.

The job has no owner, so `up` never prunes it, but it belongs to the stack, so `down` removes it. It
gets copies of the project's secrets and configs, because a new version of one would restart the
services that use it.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import field, fields, replace
from typing import Any, TypeVar

from warren.compose.converting import names
from warren.compose.project import Project
from warren.model import containers, slot_templates
from warren.model.declarations import Declaration, Declared
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.jobs import ONE_OFF_LABEL, JobPolicy, LostAction, OneOff
from warren.model.records import dataclass
from warren.model.secrets import ConfigReference, FileKind, SecretReference
from warren.model.services import RestartPolicy, ServiceSpec, TaskTemplate, with_template
from warren.model.views import ServiceView
from warren.model.volumes import LOCAL, Volume
from warren.state import mounts

R = TypeVar("R", SecretReference, ConfigReference)

_INHERITED = ("labels", "allow_from", "priority")
"""The fields outside the task template that the job takes from the service."""
_DECLARED = (
    *(each.name for each in fields(TaskTemplate) if each.name != "registry_auth"),
    *("name", "mode", "job", *_INHERITED),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class RunRequest:
    """What to run, and how that differs from the service."""

    key: str
    """The service's name in the file."""
    name: str
    """The job's name, without the stack's."""
    command: tuple[str, ...] = ()
    entrypoint: tuple[str, ...] | None = None
    env: Mapping[str, str] = field(default_factory=dict)
    user: str = ""
    working_dir: str = ""
    attached: bool = True
    keep: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Deployment:
    """What the cluster has, by name."""

    services: Mapping[str, ServiceView]
    volumes: Mapping[str, Volume]
    files: Mapping[FileKind, Collection[str]]


def service_of(project: Project, declaration: Declaration, key: str) -> ServiceSpec:
    """Returns the service with this name in the file, if it is a service in the cluster too."""
    if key not in project.services:
        known = ", ".join(sorted(project.services))
        raise NotFound(f"{project.name} has no service {key}: use {known}")
    name = names.project_scoped(project, key)
    for each in declaration.services:
        if each.spec.name == name:
            return each.spec
    raise FailedPrecondition(
        f"{key} is not deployed as a service of its own, so it cannot run alone; if it is a "
        f"sidecar, use warren compose exec {key}"
    )


def require_no_second_copy(service: ServiceSpec, request: RunRequest, now: Deployment) -> None:
    """Refuses to run the service's own command on data that its only task is writing.

    A database cannot see a process in another container, so it may ignore the lock file.
    """
    view = now.services.get(service.name)
    if request.command or request.entrypoint is not None or view is None:
        return
    live = [task for task in view.tasks if not task.status.state.terminal]
    own = mounts.writable_volumes(slot_templates.for_slot(service, 1))
    written = [name for task in live for name in own & mounts.writable_volumes(task.template)]
    if 0 < len(written) == len(set(written)):
        raise FailedPrecondition(
            f"{request.key} is running, and a second copy could corrupt volume {min(written)}: "
            f"add a command, or run warren compose stop {request.key} first"
        )


def declare(
    project: Project,
    declaration: Declaration,
    request: RunRequest,
    now: Deployment,
    callees: tuple[str, ...],
) -> tuple[Declaration, tuple[str, ...]]:
    """Returns the job with its secrets and configs, and notes on what it lacks of the service."""
    service = service_of(project, declaration, request.key)
    name = names.project_scoped(project, request.name)
    one_off = OneOff(
        service=service.name,
        peers=callees,
        attached=request.attached,
        keep=request.keep,
    )
    job = ServiceSpec(
        name=name,
        image=service.image,
        job=JobPolicy(backoff_limit=0, on_lost=LostAction.FAIL, history=1),
        **{each: getattr(service, each) for each in _INHERITED},
    )
    job = with_template(job, slot_templates.for_slot(service, 1))
    job, left_out = _without_other_services(job, project)
    job, read_only = _with_safe_mounts(job, declaration, now)
    job = replace(
        _overridden(job, request, project.services[request.key]),
        one_off=one_off,
        health=None,
        hostname_aliases=(),  # The service's name must lead to the service.
        stateful=False,
        restart=RestartPolicy(),
        # This signal is for the program that waits for the client.
        stop_signal="SIGTERM" if request.attached else job.stop_signal,
        placement=replace(
            job.placement,
            apart_from=(),  # It would also keep those services off the job's node.
            with_=tuple(each for each in job.placement.with_ if _is_running(now, each)),
        ),
    )
    return _with_file_copies(job, declaration), (*left_out, *read_only)


def peers(declaration: Declaration, service: ServiceSpec) -> tuple[str, ...]:
    """Returns the services that admit this one in the file. Its profile may not be deployed."""
    return tuple(e.spec.name for e in declaration.services if service.name in e.spec.allow_from)


def _is_running(now: Deployment, name: str) -> bool:
    return name in now.services and now.services[name].status.running > 0


def _without_other_services(job: ServiceSpec, project: Project) -> tuple[ServiceSpec, list[str]]:
    """Removes the sidecars that are services in the file, or that keep writing to a volume.

    A sidecar that configures the network stays, because traffic must not bypass a VPN.
    """
    services = set(map(names.label, project.services))
    kept, notes = [], []
    for each in job.sidecars:
        writes = mounts.writable_volumes(containers.view_of(job, each)) and not each.once
        is_needed = each.security.privileged or each.security.capabilities.add
        if is_needed or not (writes or each.name in services):
            kept.append(each)
        else:
            notes.append(f"the command runs without the sidecar {each.name}")
    return replace(job, sidecars=tuple(kept)), notes


def _with_safe_mounts(
    job: ServiceSpec, declaration: Declaration, now: Deployment
) -> tuple[ServiceSpec, list[str]]:
    """Mounts a volume read-only if its single writer could be on another node."""
    is_safe = {e.spec.name: e.spec.shared or e.spec.driver == LOCAL for e in declaration.volumes}
    is_safe |= {name: each.spec.shared or each.is_local for name, each in now.volumes.items()}
    remote = {name for name in mounts.writable_volumes(job) if not is_safe.get(name, True)}

    def protect(_: str, view: ServiceSpec) -> ServiceSpec:
        changed = (replace(e, read_only=True) if e.source in remote else e for e in view.mounts)
        return replace(view, mounts=tuple(changed))

    why = "is neither local nor shared, so it is read-only; use warren compose exec to write to it"
    return containers.map_containers(job, protect), [f"volume {e} {why}" for e in sorted(remote)]


def _overridden(job: ServiceSpec, request: RunRequest, compose: Mapping[str, Any]) -> ServiceSpec:
    """Applies the options. As in Docker, another entrypoint also clears the service's command."""
    if request.entrypoint:
        job = replace(job, command=request.entrypoint, args=request.command)
    elif request.command and (request.entrypoint == () or compose.get("entrypoint") == []):
        job = replace(job, command=request.command, args=())
    elif request.command:
        job = replace(job, args=request.command)
    secrets = (replace(each, env="") if each.env in request.env else each for each in job.secrets)
    return replace(
        job,
        env={**job.env, **request.env},
        secrets=tuple(
            e for e, was in zip(secrets, job.secrets, strict=True) if e == was or e.target
        ),
        user=request.user or job.user,
        working_dir=request.working_dir or job.working_dir,
    )


def _with_file_copies(job: ServiceSpec, declaration: Declaration) -> Declaration:
    """Returns a declaration of the job, in which it refers to its own copies of declared files."""
    secrets: dict[str, Declared[Any]] = {}
    configs: dict[str, Declared[Any]] = {}

    def copied(reference: R, known: Sequence[Declared[Any]], made: dict[str, Declared[Any]]) -> R:
        file = next((each for each in known if each.spec.name == reference.name), None)
        if file is None or file.value is None or reference.version:
            return reference
        name = names.label(f"{job.name}-{reference.name.removeprefix(f'{job.stack}-')}")
        labels = {**file.spec.labels, ONE_OFF_LABEL: job.name}
        spec = type(file.spec)(name=name, labels=labels)
        made[name] = Declared(spec=spec, fields=("name", "labels"), value=file.value)
        has_file = reference.target or not getattr(reference, "env", "")
        target = (reference.target or reference.name) if has_file else ""
        return replace(reference, name=name, target=target)

    def with_copies(_: str, view: ServiceSpec) -> ServiceSpec:
        return replace(
            view,
            secrets=tuple(copied(each, declaration.secrets, secrets) for each in view.secrets),
            configs=tuple(copied(each, declaration.configs, configs) for each in view.configs),
        )

    declared = Declared(spec=containers.map_containers(job, with_copies), fields=_DECLARED)
    return Declaration(
        services=(declared,), secrets=tuple(secrets.values()), configs=tuple(configs.values())
    )
