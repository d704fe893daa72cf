"""Relates the volumes that an image declares with `VOLUME` to the mounts of a container.

Such a path is *stored* if it is in a writable volume or bind mount. Otherwise, its data belongs to
the container and is deleted with it, unless the service has `keep_image_volumes`, which adds a
per-slot mount for the path.
"""

import hashlib
import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import TypeVar

from warren.model import containers
from warren.model.instances import Instance
from warren.model.services import TaskTemplate
from warren.model.tasks import Task
from warren.model.volumes import MountKind, MountSpec

T = TypeVar("T", bound=TaskTemplate)

SERVICE_LABEL = "warren.image-volume/service"
"""The label of a volume that `keep_image_volumes` has created. So are the next two."""
STACK_LABEL = "warren.image-volume/stack"
PATH_LABEL = "warren.image-volume/path"
_PREFIX_MAX = 50
"""The length of a name that leaves room for a hash and the highest slot."""


def normalized(path: str) -> str:
    """Returns the path in the form of a mount's target. Images may have `data` or `/data/`."""
    return posixpath.normpath(f"/{path.lstrip('/')}")


def is_within(path: str, directory: str) -> bool:
    """Returns whether the path is the directory or is inside it."""
    return f"{path}/".startswith(f"{directory.rstrip('/')}/")


def storing_mount(mounts: Iterable[MountSpec], path: str) -> MountSpec | None:
    """Returns the innermost mount that contains the path, if it keeps what is written there."""
    around = (each for each in mounts if is_within(path, each.target))
    mount = max(around, key=lambda each: len(each.target), default=None)
    if mount is None or mount.read_only or mount.file or mount.type is MountKind.TMPFS:
        return None
    return mount


def is_unmounted(mounts: tuple[MountSpec, ...], path: str) -> bool:
    """Returns whether the data at the path would belong to the container."""
    return storing_mount(mounts, path) is None and all(each.target != path for each in mounts)


def mount_for(service: str, container: str, path: str) -> MountSpec:
    """Returns the mount that keeps a path. Its name finds the data, so it must never change."""
    end = hashlib.sha256(f"{service}/{container}:{path}".encode()).hexdigest()[:6]
    words = re.findall(r"[a-z0-9]+", f"{container} {path.rpartition('/')[2]}".lower())
    prefix = "-".join((service, *words))[:_PREFIX_MAX].rstrip("-")
    return MountSpec(source=f"{prefix}-{end}", target=path, per_slot=True, from_image=True)


def added_mounts(service: str, template: TaskTemplate) -> Iterator[tuple[str, MountSpec]]:
    """Yields the mounts that `mount_for` has made, each with its container's name."""
    for name, view in containers.by_name(template).items():
        for mount in view.mounts:
            if mount.per_slot and mount == mount_for(service, name, mount.target):
                yield name, mount


def labels(service: str, template: TaskTemplate) -> Mapping[str, Mapping[str, str]]:
    """Returns the labels for the volumes of each added mount, by its source.

    By them, a service that is removed and created again finds its volumes without its image.
    """
    return {
        mount.source: {
            SERVICE_LABEL: service,
            PATH_LABEL: qualified(container, mount.target),
            **({STACK_LABEL: template.stack} if template.stack else {}),
        }
        for container, mount in added_mounts(service, template)
    }


def with_mounts(template: T, container: str, mounts: Iterable[MountSpec]) -> T:
    """Returns the template with those of the per-slot mounts that the container lacks."""

    def extended(name: str, view: T) -> T:
        for mount in mounts if name == container else ():
            if is_unmounted(view.mounts, mount.target):
                view = replace(view, mounts=(*view.mounts, mount))
        return view

    after = containers.map_containers(template, extended)
    return template if after == template else replace(after, stateful=True)


def qualified(container: str, path: str) -> str:
    """Returns the path as a task's status lists it: `/data`, or `tunnel:/data` in a sidecar."""
    return f"{container}:{path}" if container else path


def held_by(running: Mapping[str, Instance]) -> tuple[str, ...]:
    """Returns the `qualified` paths whose data is in these containers, given by name."""
    found = ((name, path) for name, each in running.items() for path, _ in each.image_volumes)
    return tuple(sorted(qualified(name, path) for name, path in found))


def unsaved(task: Task) -> Iterator[tuple[str, MountSpec]]:
    """Yields each path whose data is still in a running container, and the mount that gets it."""
    for container, path in map(split, task.status.image_volumes):
        view = containers.by_name(task.template).get(container)
        if view is not None and (mount := storing_mount(view.mounts, path)) is not None:
            yield path, mount


def split(name: str) -> tuple[str, str]:
    """Returns the container and the path of a `qualified` name."""
    container, slash, rest = name.partition("/")
    return container.removesuffix(":"), slash + rest
