"""Validates changes to volumes, and builds their API views."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import timedelta
from itertools import chain

from warren.core.backups import settings as backup_settings
from warren.core.placement import filters, volume_filters
from warren.core.specs import merging, mount_specs
from warren.core.volumes import volume_drivers
from warren.model import manifest, nfs
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.nodes import NodeState
from warren.model.provenance import OWNER_MAX
from warren.model.services import MountSpec, TaskTemplate
from warren.model.views import VolumeView
from warren.model.volumes import (
    HOLD_LABEL,
    LOCAL,
    NFS,
    Volume,
    VolumeCopy,
    VolumeHold,
    VolumeSpec,
    VolumeUsage,
)
from warren.state import mounts
from warren.state.apply import volumes as apply_volumes
from warren.state.cluster import ClusterState

_OPTIONS: Mapping[str, tuple[tuple[str, ...], tuple[str, ...]]] = {
    LOCAL: ((), ()),
    NFS: (("server", "path"), ("options",)),
}
"""The required and the optional options of each built-in driver. `volume_drivers.py` validates the
options of programs.
"""
_IMMUTABLE_FIELDS = ("driver", "options", "uid", "gid", "mode")
_HOLD_TIMEOUT_MAX = timedelta(days=365)


def merge(before: VolumeSpec | None, given: VolumeSpec, fields: Iterable[str]) -> VolumeSpec:
    """Returns the complete volume spec, taking the given `fields` from `given`."""
    path = given.name or "volume"
    merged = merging.merge(before, given, {"name", *fields}, path=path)
    return manifest.parse_volume(manifest.to_dict(merged))[0]


def keep_hold_labels(state: ClusterState, spec: VolumeSpec) -> VolumeSpec:
    """Returns the spec with the stored hold label of each service that is still scaled to zero.

    A tool that replaces all labels would otherwise delete the only record of the replica count.
    """
    stored = state.volumes.get(spec.name)
    kept = {
        f"{HOLD_LABEL}{name}": str(count)
        for name, count in (stored.scaled_down.items() if stored is not None else ())
        if count and name in state.services and not state.services[name].spec.replicas
    }
    return replace(spec, labels={**kept, **spec.labels})


def check(state: ClusterState, spec: VolumeSpec) -> None:
    """Raises InvalidInput for an invalid spec, or FailedPrecondition if it conflicts with the
    state.
    """
    backup_settings.check_volume(state, spec)
    stored = state.volumes.get(spec.name)
    if stored is not None:
        _check_changes(stored, spec)
        volume_drivers.check_sharing(spec, stored.traits)
        if not spec.shared:
            mount_specs.check_sharing(state, replace(stored, spec=spec))
        return
    _check_options(spec)
    traits = volume_drivers.traits_for(state, spec)
    if traits is not None:
        volume_drivers.check_options(spec, traits)
        volume_drivers.check_sharing(spec, traits)
    if not spec.node:
        return
    if spec.driver != LOCAL and not (traits is not None and traits.local):
        message = f"is only valid for driver {LOCAL}: {spec.driver} volumes are not bound to a node"
        raise InvalidInput(message, path=f"{spec.name}.node")
    if state.node_named(spec.node) is None:
        raise InvalidInput(f"node {spec.node} not found", path=f"{spec.name}.node")


def _check_options(spec: VolumeSpec) -> None:
    if spec.driver not in _OPTIONS:
        return
    needed, allowed = _OPTIONS[spec.driver]
    path = f"{spec.name}.options"
    for name in spec.options:
        if name not in (*needed, *allowed):
            known = (
                (f"valid options are {', '.join((*needed, *allowed))}")
                if needed
                else "it has no options"
            )
            message = f"is not an option of driver {spec.driver}: {known}"
            raise InvalidInput(message, path=f"{path}.{name}")
    for name in needed:
        if not spec.options.get(name):
            raise InvalidInput(f"is required by driver {spec.driver}", path=f"{path}.{name}")
    if spec.driver == NFS:
        nfs.parse(spec.options, path)
        if not spec.options["path"].startswith("/"):
            message = f"{spec.options['path']!r} must be an absolute path"
            raise InvalidInput(message, path=f"{path}.path")
    if spec.driver != LOCAL:
        for name in ("uid", "gid"):
            if getattr(spec, name):
                message = (
                    f"is only valid for driver {LOCAL}: {spec.driver} manages file ownership itself"
                )
                raise InvalidInput(message, path=f"{spec.name}.{name}")


def _check_changes(stored: Volume, spec: VolumeSpec) -> None:
    for name in _IMMUTABLE_FIELDS:
        if getattr(stored.spec, name) != getattr(spec, name):
            if name == "options" and volume_drivers.is_resize(stored, spec):
                continue
            message = (
                "cannot be changed: remove the volume, which deletes its data, and create it again"
            )
            raise InvalidInput(message, path=f"{spec.name}.{name}")
    if stored.spec.node != spec.node and spec.node != stored.node_name:
        where = f"the volume is on {stored.node_name}; " if stored.node_name else ""
        message = (
            f"{where}change its node with warren volume move {spec.name} (move: true), or "
            f"without the data with warren volume release {spec.name}"
        )
        raise InvalidInput(message, path=f"{spec.name}.node")
    if stored.removing:
        raise FailedPrecondition(f"volume {spec.name} is being removed")


def require(state: ClusterState, name: str) -> Volume:
    """Returns the volume, or raises NotFound."""
    volume = state.volumes.get(name)
    if volume is None:
        raise NotFound(f"volume {name} not found")
    return volume


def check_hold(state: ClusterState, name: str, timeout: timedelta) -> Volume:
    """Returns the volume if it can be held for this long, and raises an error otherwise."""
    volume = require(state, name)
    if not timedelta() <= timeout <= _HOLD_TIMEOUT_MAX:
        raise InvalidInput("must be between 0 and one year", path="timeout")
    if volume.removing:
        raise FailedPrecondition(f"volume {name} is being removed")
    _check_not_busy(volume)
    one_offs = (
        t.service for t in mounts.live_tasks(state, name) if t.template.one_off and t.node_id
    )
    if volume.hold is None and (job := min(one_offs, default="")):
        # The hold would stop the services, and then wait for what may be a forgotten shell.
        raise FailedPrecondition(
            f"a one-off command uses volume {name}: wait for it, or run warren service rm {job}"
        )
    return volume


def merge_hold(stored: VolumeHold | None, wanted: VolumeHold) -> VolumeHold:
    """Returns the hold that a request results in. None weakens that of an unfinished restore."""
    if len(wanted.group) > OWNER_MAX or not wanted.group.isprintable():
        raise InvalidInput(f"must be one line of at most {OWNER_MAX} characters", path="group")
    if stored is not None and stored.restoring:
        return stored
    since = stored.since if stored is not None else wanted.since
    return replace(wanted, since=since, until=None if wanted.restoring else wanted.until)


def check_release(state: ClusterState, name: str, node: str, copy: str = "") -> Volume:
    """Returns the volume if it can be released.

    Raises NotFound, InvalidInput or FailedPrecondition otherwise.
    """
    volume = require(state, name)
    if copy and not node:
        raise InvalidInput("is required to use a copy", path="node")
    if node and not volume.is_local:
        message = (
            f"is only valid for driver {LOCAL}: {volume.spec.driver} volumes are not bound to a "
            "node"
        )
        raise InvalidInput(message, path="node")
    if node and state.node_named(node) is None:
        raise InvalidInput(f"node {node} not found", path="node")
    if copy and (node, copy) != (volume.node_name, volume.id):
        _check_copy(volume, VolumeCopy(node=node, id=copy))
    _check_not_busy(volume)
    having = sorted(task.name for task in mounts.live_tasks(state, name) if task.node_id)
    if having:
        raise FailedPrecondition(apply_volumes.mounted_message(name, tuple(having)))
    return volume


def _check_copy(volume: Volume, copy: VolumeCopy) -> None:
    if copy in volume.copies:
        return
    known = ", ".join(f"{each.id} on {each.node}" for each in volume.copies)
    hint = f"its copies are {known}" if known else "copies are listed while its data is missing"
    message = f"volume {volume.spec.name} has no copy {copy.id} on {copy.node}: {hint}"
    raise InvalidInput(message, path="copy")


def check_unused(state: ClusterState, name: str) -> None:
    """Raises FailedPrecondition with a list of users if the volume is in use."""
    if name in state.volumes:
        _check_not_busy(state.volumes[name])
    users = mounts.users(state, name)
    if users:
        raise FailedPrecondition(apply_volumes.in_use_message(name, users))


def _check_not_busy(volume: Volume) -> None:
    if message := apply_volumes.busy_message(volume):
        raise FailedPrecondition(message)


def view(state: ClusterState, name: str, usage: VolumeUsage | None = None) -> VolumeView:
    """Returns the view of a volume, or raises NotFound."""
    volume = require(state, name)
    (found,) = _views(state, [volume], {volume.id: usage} if usage is not None else {})
    return found


def views(state: ClusterState, usages: Mapping[str, VolumeUsage]) -> Iterator[VolumeView]:
    """Yields the views of all volumes, sorted by name. `usages` has the nodes' reports by volume
    ID.
    """
    return _views(state, [volume for _, volume in sorted(state.volumes.items())], usages)


def _views(
    state: ClusterState, asked: Iterable[Volume], usages: Mapping[str, VolumeUsage]
) -> Iterator[VolumeView]:
    uses = mounts.uses(state)
    nodes = {each.node.id: each for each in filters.node_infos(state, ())}
    return (
        VolumeView(
            volume=volume,
            services=tuple(sorted(uses.services.get(volume.spec.name, ()))),
            tasks=uses.tasks.get(volume.spec.name, ()),
            usage=usages.get(volume.id),
            trouble=_volume_problem(state, volume, nodes) or _driver_problem(volume, usages),
            node_left=mounts.has_left(state, volume),
        )
        for volume in asked
    )


def _driver_problem(volume: Volume, usages: Mapping[str, VolumeUsage]) -> str:
    return usages[volume.id].problem if volume.id in usages else ""


def _removal_problem(state: ClusterState, volume: Volume) -> str:
    name, driver = volume.spec.name, volume.spec.driver
    found = (state.nodes.get(each) for each in volume_drivers.deleting_nodes(state, volume))
    ready = [node for node in found if node is not None and node.status.state is NodeState.READY]
    if any(volume.is_directory or driver in node.description.volume_drivers for node in ready):
        return ""
    if volume.is_local and not ready:
        return (
            f"its data will be deleted when {volume.node_name} returns: if the node will not "
            f"return, run warren volume release {name}"
        )
    return (
        f"its data will be deleted when {volume.node_name if volume.is_local else 'a ready node'} "
        f"has driver {driver}: to keep the data instead, run warren volume release {name}"
    )


def _volume_problem(
    state: ClusterState, volume: Volume, nodes: Mapping[str, filters.NodeInfo]
) -> str:
    name = volume.spec.name
    if volume.removing:
        return _removal_problem(state, volume)
    if reason := mounts.unavailable_reason(state, volume):
        return reason
    template = TaskTemplate(image="-", mounts=(MountSpec(source=name, target="/volume"),))
    needs = (filters.Ready(), *volume_filters.node_filters(state, template))
    # The volume's own node is tried first, because it is usually the only one that passes.
    own = [nodes[volume.node_id]] if volume.node_id in nodes else []
    if any(filters.passes_all(needs, each) for each in chain(own, nodes.values())):
        return mounts.held_message(volume) if volume.scaled_down else ""
    return filters.explain(needs, list(nodes.values()))
