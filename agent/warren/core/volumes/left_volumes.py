"""Warns about a change of mounts after which a service no longer finds its data.

Nothing is deleted, but an application that finds an empty directory initializes it and reports
success. The warning is part of the response to an apply or a rollback, so every client has it.
A change to another volume that has held data is deliberate, and gets no warning.
"""

from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath

from warren.core.volumes import volume_data
from warren.model import containers, slot_templates
from warren.model.services import ServiceSpec
from warren.model.volumes import MountKind, MountSpec
from warren.state import mounts
from warren.state.cluster import ClusterState

_VOLUMES_NAMED = 3
_HINT = "Warren does not copy files between mounts"


def warnings(
    state: ClusterState, before: ServiceSpec | None, after: ServiceSpec
) -> tuple[str, ...]:
    """Returns `lines` with the service's name in front."""
    return tuple(f"{after.name}: {line}" for line in lines(state, before, after))


def lines(state: ClusterState, before: ServiceSpec | None, after: ServiceSpec) -> tuple[str, ...]:
    """Returns a line for each path at which a container loses sight of its data."""
    if before is None or containers.all_mounts(before) == containers.all_mounts(after):
        return ()
    old = containers.by_name(before)
    return tuple(
        f"{f'in sidecar {name}, ' if name else ''}{line}. {_HINT}"
        for name, view in containers.by_name(after).items()
        if name in old
        for line in _of_container(state, old[name].mounts, view.mounts)
    )


def _of_container(
    state: ClusterState, before: Sequence[MountSpec], after: Sequence[MountSpec]
) -> Iterator[str]:
    targets = {each.target: each for each in after}
    added = [each for each in after if each.target not in {old.target for old in before}]
    for old in before:
        data, new = _data(state, old), targets.get(old.target)
        if not data:
            continue
        if new is not None and _is_same_storage(old, new):
            for each in added:
                if _is_below(each, old) and _is_empty_volume(state, each):
                    hidden = f"any data in {data} at {each.target} is hidden"
                    yield f"{hidden}, and {_outcome(state, each)}"
        elif old.type is MountKind.BIND:  # Most host paths hold no data of the service.
            if new is not None and _is_empty_volume(state, new):
                yield f"the data in {data} is left behind, and {_outcome(state, new)}"
        elif new is not None:
            if outcome := _outcome(state, new):
                yield f"the data in {data} is left behind, and {outcome}"
        elif (moved := next((e for e in after if _is_same_storage(old, e)), None)) is None:
            yield f"the data in {data} is left behind, and {old.target} starts empty without it"
        elif moved in added and (_is_below(moved, old) or _is_below(old, moved)):
            shift = f"the data in {data} appears in {moved.target} instead of {old.target}"
            yield f"{shift}, so the service may not find it"


def _data(state: ClusterState, mount: MountSpec) -> str:
    """Names the storage behind a mount, or returns "" if it is known to have no data."""
    if mount.type is not MountKind.VOLUME:
        return f"the host path {mount.source}" if mount.type is MountKind.BIND else ""
    names = [mount.source]
    if mount.per_slot:
        slots = (name for name in state.volumes if mounts.is_slot_volume(mount, name))
        names = sorted(slots, key=lambda name: (len(name), name))
    used = [
        name
        for name in names
        if (volume := state.volumes.get(name)) is not None
        if not volume.is_local or volume_data.has_held_data(state, volume)
    ]
    more = f" and {len(used) - _VOLUMES_NAMED} more" if used[_VOLUMES_NAMED:] else ""
    listed = ", ".join(used[:_VOLUMES_NAMED]) + more
    return listed and f"volume{'s' if used[1:] else ''} {listed}"


def _outcome(state: ClusterState, new: MountSpec) -> str:
    """Says what a container finds at a mount, or returns "" for a local volume with data."""
    if new.type is MountKind.TMPFS:
        return f"{new.target} starts empty on a tmpfs"
    if _is_empty_volume(state, new):
        name = slot_templates.volume_name(new, 1) if new.per_slot else new.source
        return f"{new.target} starts empty on volume {name}"
    is_local = new.type is MountKind.VOLUME and (new.per_slot or state.volumes[new.source].is_local)
    return "" if is_local else f"{new.target} uses {_data(state, new)}, which may be empty"


def _is_empty_volume(state: ClusterState, mount: MountSpec) -> bool:
    return mount.type is MountKind.VOLUME and not _data(state, mount)


def _is_same_storage(old: MountSpec, new: MountSpec) -> bool:
    """Returns whether the new mount reaches the old one's data. Slot 1 of `a` is volume `a-1`."""
    if old.type is not new.type:
        return False
    if old.per_slot == new.per_slot:
        return old.source == new.source
    per_slot, single = (old, new) if old.per_slot else (new, old)
    return mounts.is_slot_volume(per_slot, single.source)


def _is_below(inner: MountSpec, outer: MountSpec) -> bool:
    return PurePosixPath(outer.target) in PurePosixPath(inner.target).parents
