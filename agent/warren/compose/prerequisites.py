"""Provides what a one-off job needs of its project: its volumes, and the services it depends on.

Only what is missing is created, and only what has stopped is started. Nothing that runs is changed,
even if the file has.
"""

from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import Any

from warren.client import Client, waits
from warren.compose import deploy, populate
from warren.compose.converting import ConvertedProject
from warren.compose.converting.waves import Conditions
from warren.compose.one_offs import Deployment
from warren.model.declarations import LISTS, Declaration, Declared, Ownership
from warren.model.errors import AlreadyExists, NotFound
from warren.model.jobs import RunState
from warren.model.secrets import FileKind
from warren.model.services import ServiceSpec
from warren.state import mounts, references


def deployment(client: Client, declaration: Declaration) -> Deployment:
    """Reads the cluster's volumes, and those of the declared services that exist."""
    declared = {each.spec.name for each in declaration.services}
    existing = (view.service.spec.name for view in client.list_services(summary=True))
    return Deployment(
        services={name: client.get_service(name) for name in existing if name in declared},
        volumes={view.volume.spec.name: view.volume for view in client.list_volumes(usage=False)},
        files={
            FileKind.SECRET: {view.spec.name for view in client.list_secrets()},
            FileKind.CONFIG: {view.spec.name for view in client.list_configs()},
        },
    )


def to_build(
    declaration: Declaration, service: str, dependencies: Collection[str], now: Deployment
) -> Declaration:
    """Returns the service and its dependencies, of which the existing ones have only a name."""
    new = {service, *(name for name in dependencies if name not in now.services)}
    return Declaration(
        services=tuple(
            each if each.spec.name in new else replace(each, fields=("name",))
            for each in declaration.services
            if each.spec.name in {service, *dependencies}
        ),
        volumes=declaration.volumes,
        secrets=declaration.secrets,
        configs=declaration.configs,
        builds=tuple(each for each in declaration.builds if each.service in new),
    )


def missing(
    declaration: Declaration, job: ServiceSpec, dependencies: Collection[str], now: Deployment
) -> Declaration:
    """Returns the part of a result of `to_build` that the job and its dependencies still need."""
    services = tuple(each for each in declaration.services if each.spec.name in dependencies)
    users = [job, *(each.spec for each in services if each.spec.name not in now.services)]
    volumes = {mount.source for each in users for mount in mounts.volume_mounts(each)}

    def files(declared: Iterable[Declared[Any]], kind: FileKind) -> tuple[Declared[Any], ...]:
        used = {name for each in users for name in _files_of(each, kind)}
        return tuple(each for each in declared if each.spec.name in used - set(now.files[kind]))

    return Declaration(
        services=services,
        volumes=tuple(e for e in declaration.volumes if e.spec.name in volumes - set(now.volumes)),
        secrets=files(declaration.secrets, FileKind.SECRET),
        configs=files(declaration.configs, FileKind.CONFIG),
    )


def _files_of(spec: ServiceSpec, kind: FileKind) -> Iterable[str]:
    yield from (each.name for each in references.of_kind(spec, kind))
    if kind is FileKind.SECRET:
        yield from references.pull_secrets(spec)


def provide(
    client: Client,
    converted: ConvertedProject,
    needed: Declaration,
    job: Declaration,
    conditions: Conditions,
    *,
    timeout: timedelta,
    on_service: waits.Progress,
) -> None:
    """Applies the result of `missing`, and waits until the job's `conditions` are met.

    Nothing changes if the job would be refused.
    """
    ownership, spec = Ownership(owner=converted.name), job.services[0].spec
    with suppress(NotFound):
        client.get_service(spec.name)
        raise AlreadyExists(f"{spec.name} exists: use another --name, or remove it")
    both = {each: getattr(needed, each) + getattr(job, each) for each in LISTS}
    client.apply_declaration(Declaration(**both), dry_run=True)
    users = [spec, *(each.spec for each in needed.services)]
    if needed.size > len(needed.services):
        client.apply_declaration(replace(needed, services=()), ownership)
    for name in sorted({mount.source for each in users for mount in mounts.volume_mounts(each)}):
        if name in converted.fills:
            populate.populate_volume(client, name, converted.fills[name], users, lambda *_: None)
    if not needed.services:
        return
    # The job counts as a dependent, so that a service that has completed for it is not repeated.
    names = {each.spec.name for each in needed.services}
    dependencies = {name: converted.dependencies.get(name, {}) for name in names}
    part = replace(
        converted, dependencies={**dependencies, spec.name: conditions}, fills={}, superseded=()
    )
    services = Declaration(services=needed.services)
    planned = client.apply_declaration(services, ownership, dry_run=True)
    applied = deploy.apply(
        client, part, services, ownership, planned, timeout=timeout, on_service=on_service
    )
    awaited = (each for each in applied.services if each.after.name in conditions)
    pending = [each for each in awaited if not _has_succeeded(client, each.after)]
    deploy.wait_for_conditions(client, pending, conditions, timeout, on_service, None)


def _has_succeeded(client: Client, spec: ServiceSpec) -> bool:
    run = client.get_service(spec.name).service.last_finished_run if spec.is_job else None
    return run is not None and run.state is RunState.SUCCEEDED
