"""Keeps the data in the volumes that a service's images declare, for `keep_image_volumes`.

Each unmounted path gets a per-slot mount, which makes the service stateful. If the path is known
when the service is applied, `specs/image_volume_specs.py` adds the mount. Otherwise the task's node
reports it, and `decide` adds the mount to the running tasks. That covers a registry that did not
respond, a tag that has moved, and the tasks of earlier releases.
"""

from collections.abc import Callable, Iterable
from datetime import datetime

from warren.core.base import amounts
from warren.core.base.decisions import Decision
from warren.core.base.index import TasksByService
from warren.core.volumes import slot_volumes
from warren.model import containers, image_volumes, slot_templates
from warren.model.rollouts import Strategy
from warren.model.services import NetworkMode, Service, ServiceMode, ServiceSpec, TaskTemplate
from warren.model.tasks import Task
from warren.model.volumes import MountSpec
from warren.state import versions
from warren.state.cluster import ClusterState
from warren.state.commands import AttachImageVolumes, Command

_COMPOSE_KEYS = frozenset(("architectures", "open_ports", "slot_order", "stack"))
"""Some of the keys that Compose deployments declare even if the file omits them."""


def can_keep(spec: ServiceSpec) -> bool:
    """Returns whether the service could be stateful, which means one task at a time in a slot."""
    policy = spec.policy
    if spec.mode is not ServiceMode.REPLICATED or policy.strategy is not Strategy.ROLLING:
        return False
    fewest = spec.autoscale.min if spec.autoscale is not None else spec.replicas
    least = amounts.to_slots(policy.min_healthy, fewest) if policy.min_healthy else 0
    return not least or least < fewest


def is_needed(spec: ServiceSpec, template: TaskTemplate, name: str) -> bool:
    """Returns whether the qualified path has no mount in the template, and is not disposable."""
    container, path = image_volumes.split(name)
    view = containers.by_name(template).get(container)
    disposable = map(image_volumes.normalized, spec.disposable_paths)
    return (
        view is not None
        and image_volumes.is_unmounted(view.mounts, path)
        and not any(image_volumes.is_within(path, each) for each in disposable)
    )


def unmounted(spec: ServiceSpec, task: Task) -> tuple[str, ...]:
    """Returns the qualified paths whose data would be lost with the task."""
    return tuple(e for e in task.status.image_volumes if is_needed(spec, task.template, e))


def awaits_saving(task: Task) -> bool:
    """Returns whether the task must end before one of its mounts has the data of its container."""
    return any(image_volumes.unsaved(task))


def has_work(service: Service, tasks: Iterable[Task]) -> bool:
    """Returns whether `decide` may have commands for the service, now or later."""
    spec = service.spec
    if not spec.keep_image_volumes:
        return spec.keep_image_volumes is None and _is_older_compose_service(service)
    return any(task.status.image_volumes and unmounted(spec, task) for task in tasks)


def decide(
    state: ClusterState, now: datetime, new_id: Callable[[], str], among: TasksByService, known: int
) -> Decision:
    """Adds the mounts that running tasks lack. `known` is the managers' command set version."""
    commands: list[Command] = []
    for name, tasks in sorted(among.items()) if known >= versions.SINCE[AttachImageVolumes] else ():
        service = state.services.get(name)
        if service is None or service.removing or not has_work(service, tasks.values()):
            continue
        live = [task for task in tasks.values() if not task.status.state.terminal]
        container, mounts = _missing_mounts(state, service, live)
        if not mounts and service.spec.keep_image_volumes:
            continue
        added = image_volumes.with_mounts(service.spec, container, mounts)
        for slot in sorted({task.slot for task in live}) if mounts else ():
            commands += slot_volumes.creations(state, added, slot, now, new_id, name)
        commands.append(
            AttachImageVolumes(
                service=name, expected_version=service.version, container=container, mounts=mounts
            )
        )
    return Decision(commands=tuple(commands))


def _is_older_compose_service(service: Service) -> bool:
    """Recognizes a Compose service that was deployed before `keep_image_volumes` existed."""
    spec, provenance = service.spec, service.provenance
    if not spec.stack or provenance is None or not provenance.owner:
        return False
    is_open = spec.open_ports or spec.proxy is not None or spec.network_mode is NetworkMode.HOST
    if spec.mode is not ServiceMode.REPLICATED or not is_open:
        return False
    keys = set(provenance.declared_keys)
    if not keys:  # 0.2.0 recorded none.
        return spec.security.no_new_privileges is False or provenance.owner == spec.stack
    return keys >= _COMPOSE_KEYS and "keep_image_volumes" not in keys


def _missing_mounts(
    state: ClusterState, service: Service, live: list[Task]
) -> tuple[str, tuple[MountSpec, ...]]:
    """Returns one container, and the mounts that its running tasks can get now."""
    spec, rollout = service.spec, service.live_rollout
    if not can_keep(spec) or len({task.slot for task in live}) < len(live):
        return "", ()
    if rollout is not None and rollout.policy.strategy is not Strategy.ROLLING:
        return "", ()
    # The tasks that a rollout has started are not replaced by it, so their paths can wait.
    holders = (task for task in live if rollout is None or task.revision != service.revision)
    found: dict[str, list[MountSpec]] = {}
    for name in sorted({each for task in holders for each in unmounted(spec, task)}):
        container, path = image_volumes.split(name)
        mount = image_volumes.mount_for(spec.name, container, path)
        if not used_volume(state, mount, live):
            found.setdefault(container, []).append(mount)
    return next(((container, tuple(mounts)) for container, mounts in found.items()), ("", ()))


def used_volume(state: ClusterState, mount: MountSpec, tasks: Iterable[Task]) -> str:
    """Returns a volume of the mount that may have other data than the task in its slot, or ""."""
    for task in tasks:
        volume = state.volumes.get(slot_templates.volume_name(mount, task.slot))
        is_own = any(each.target == mount.target for each in containers.all_mounts(task.template))
        if volume is not None and (volume.node_id or volume.removing) and not is_own:
            return volume.spec.name
    return ""
