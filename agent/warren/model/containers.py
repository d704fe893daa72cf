"""Presents each container of a task as a template of its own.

Code that reads an image, secrets, configs, mounts, resources or security settings works on one such
view, and so applies to sidecars as it does to the service's own container. A view has no sidecars.
It takes the fields that `Sidecar` has from the sidecar, and the others from the service.
"""

from collections.abc import Callable
from dataclasses import fields, replace
from typing import Any, TypeVar

from warren.model import proxies, registries
from warren.model.resources import ResourceReservations, Resources
from warren.model.services import ServiceSpec, TaskTemplate
from warren.model.sidecars import Sidecar
from warren.model.units import Bytes
from warren.model.volumes import MountSpec

T = TypeVar("T", bound=TaskTemplate)

MAIN = ""
"""The container name that stands for the service's own container."""
_SHARED_FIELDS = tuple(
    {each.name for each in fields(Sidecar)} & {each.name for each in fields(TaskTemplate)}
)
_NOT_INHERITED: dict[str, Any] = {"sidecars": (), "init": False, "registry_auth": None}
"""The values that a sidecar has regardless of the service's.

With `init`, containers would share a PID namespace, and could read each other's secrets.
"""


def containers_of(template: T) -> tuple[T, ...]:
    """Returns a view of the service's own container, followed by one of each sidecar."""
    if not template.sidecars:
        return (template,)
    return (main_of(template), *(view_of(template, each) for each in template.sidecars))


def by_name(template: T) -> dict[str, T]:
    """Returns the view of each container by name. The service's own is named `MAIN`."""
    names = (MAIN, *(each.name for each in template.sidecars))
    return dict(zip(names, containers_of(template), strict=True))


def by_path(template: T, path: str) -> dict[str, T]:
    """Returns the view of each container by its path in a manifest, given the service's path."""
    paths = (path, *(f"{path}.sidecars[{index}]" for index in range(len(template.sidecars))))
    return dict(zip(paths, containers_of(template), strict=True))


def path_of(spec: ServiceSpec, container: str) -> str:
    """Returns the path of the named container in a manifest, such as `web.sidecars[0]`."""
    if container == MAIN:
        return spec.name
    return f"{spec.name}.sidecars[{[each.name for each in spec.sidecars].index(container)}]"


def qualified(task: str, container: str) -> str:
    """Returns the name of a task's container, such as `web.1/tunnel`, or `web.1` for its own.

    Commands and copies name their target this way, so that an older manager or node reports an
    unknown task instead of using the wrong container.
    """
    return f"{task}/{container}" if container else task


def split(name: str) -> tuple[str, str]:
    """Returns the task and the container of a `qualified` name."""
    task, _, container = name.partition("/")
    return task, container


def has_sidecar(template: TaskTemplate, name: str) -> bool:
    """Returns whether the template's tasks have a sidecar with this name."""
    return name in sidecar_names(template)


def sidecar_names(template: TaskTemplate) -> tuple[str, ...]:
    """Returns the names of the sidecars in order, including the proxy that the worker adds."""
    added = () if template.proxy is None else (proxies.CONTAINER,)
    return (*added, *(each.name for each in template.sidecars))


def main_of(template: T) -> T:
    """Returns the view of the service's own container."""
    return replace(template, sidecars=()) if template.sidecars else template


def view_of(template: T, sidecar: Sidecar) -> T:
    """Returns the view of a sidecar."""
    values = {name: getattr(sidecar, name) for name in _SHARED_FIELDS}
    # A password must not be sent to a registry that it was not given for.
    is_same_registry = template.registry_secret and (
        registries.registry_of(sidecar.image) == registries.registry_of(template.image)
    )
    if is_same_registry and not sidecar.registry_secret:
        values["registry_secret"] = template.registry_secret
    return replace(template, **values, **_NOT_INHERITED)


def map_containers(template: T, change: Callable[[str, T], T]) -> T:
    """Returns the template with `change(name, view)` applied to each container."""
    if not template.sidecars:
        return change(MAIN, template)
    main = change(MAIN, main_of(template))
    sidecars = []
    for sidecar in template.sidecars:
        before = view_of(template, sidecar)
        after = change(sidecar.name, before)
        changed = (name for name in _SHARED_FIELDS if getattr(before, name) != getattr(after, name))
        sidecars.append(replace(sidecar, **{name: getattr(after, name) for name in changed}))
    return replace(main, sidecars=tuple(sidecars))


def all_images(template: TaskTemplate) -> tuple[str, ...]:
    """Returns the distinct images of all containers, the service's own first."""
    return tuple(dict.fromkeys((template.image, *(each.image for each in template.sidecars))))


def all_mounts(template: TaskTemplate) -> tuple[MountSpec, ...]:
    """Returns the mounts of all containers."""
    if not template.sidecars:
        return template.mounts
    return (*template.mounts, *(mount for each in template.sidecars for mount in each.mounts))


def reservations(template: TaskTemplate) -> ResourceReservations:
    """Returns the most memory and CPU that the task's containers reserve at any one time.

    An init container runs only together with the sidecars before it. A proxy runs throughout.
    """
    own = template.resources.reservations
    if not template.sidecars and template.proxy is None:
        return own
    proxy = template.proxy.reserved_memory if template.proxy is not None else 0
    return replace(
        own,
        memory=Bytes(proxy + int(_peak(template, lambda each: each.reservations.memory))),
        cpus=round(_peak(template, lambda each: each.reservations.cpus), 6),
    )


def memory_limit(template: TaskTemplate) -> int:
    """Returns the total memory limit of a running task, or 0 if any container has none."""
    running = (each.resources for each in template.sidecars if not each.once)
    limits = [each.limits.memory for each in (template.resources, *running)]
    return sum(limits) if all(limits) else 0


def peak_limits(template: TaskTemplate) -> tuple[float, int]:
    """Returns the highest sums of the CPU and memory limits of containers that run together."""
    cpus = _peak(template, lambda each: each.limits.cpus)
    return cpus, int(_peak(template, lambda each: each.limits.memory))


def _peak(template: TaskTemplate, amount: Callable[[Resources], float]) -> float:
    running = peak = 0.0
    for sidecar in template.sidecars:
        total = running + amount(sidecar.resources)
        peak = max(peak, total)
        running = running if sidecar.once else total
    return max(peak, running + amount(template.resources))
