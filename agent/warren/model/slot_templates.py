"""Derives the template of one slot's tasks from the service's template.

A `per_slot` mount names no volume until it is resolved for a slot. Tasks have resolved mounts, so
the scheduler and the workers treat a slot's volume like any other.
"""

from dataclasses import replace
from typing import TypeVar

from warren.model import containers
from warren.model.services import TaskTemplate
from warren.model.volumes import MountSpec

T = TypeVar("T", bound=TaskTemplate)


def volume_name(mount: MountSpec, slot: int) -> str:
    """Returns the name of the volume that a per-slot mount gives to the slot."""
    return f"{mount.source}-{slot}"


def per_slot_mounts(template: TaskTemplate) -> tuple[MountSpec, ...]:
    """Returns the per-slot mounts of all the template's containers."""
    if not template.stateful:
        return ()
    return tuple(mount for mount in containers.all_mounts(template) if mount.per_slot)


def for_slot(template: T, slot: int) -> T:
    """Returns the template with its per-slot mounts resolved."""
    if not per_slot_mounts(template):
        return template
    return containers.map_containers(
        template, lambda _, view: replace(view, mounts=_resolved(view.mounts, slot))
    )


def _resolved(mounts: tuple[MountSpec, ...], slot: int) -> tuple[MountSpec, ...]:
    return tuple(
        replace(each, source=volume_name(each, slot), per_slot=False, uid=0, gid=0, mode="")
        if each.per_slot
        else each
        for each in mounts
    )
