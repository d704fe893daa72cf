"""Adds the mounts of `keep_image_volumes` to a spec. The API calls this for every apply.

A mount stays once it has been added, whatever a later image declares, until its path is mounted
otherwise or becomes disposable. Repeating an apply is therefore never a change.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from warren.core.specs.image_metadata import ImageInspection
from warren.core.volumes import image_volumes
from warren.model import containers, slot_templates
from warren.model.errors import FailedPrecondition
from warren.model.features import Feature
from warren.model.image_volumes import (
    PATH_LABEL,
    SERVICE_LABEL,
    added_mounts,
    mount_for,
    normalized,
    qualified,
    split,
    with_mounts,
)
from warren.model.services import Service, ServiceSpec, same_template
from warren.state.cluster import ClusterState

_ADVICE = "if its data is not needed, add the path to disposable_paths"


def resolve(
    state: ClusterState, spec: ServiceSpec, found: Mapping[str, ImageInspection]
) -> ServiceSpec:
    """Returns the spec with a mount for each known path. `found` is keyed by container name.

    Raises FailedPrecondition if the change would replace a task whose data has no volume yet.
    """
    stored = state.services.get(spec.name)
    if stored is not None and stored.spec.keep_image_volumes:
        spec = _without_added_mounts(spec)
    if not spec.keep_image_volumes:
        return spec
    for container, mount in added_mounts(spec.name, stored.spec) if stored else ():
        spec = _with_mount(spec, qualified(container, mount.target))
    if not image_volumes.can_keep(spec):
        return spec
    declared = [
        qualified(container, normalized(path))
        for container, each in found.items()
        for path in (each.findings.volumes if each.findings else ())
    ]
    if stored is None:
        declared += _earlier_paths(state, spec.name)
        waiting = {}
    else:
        waiting = dict(_iter_waiting(state, stored, spec, declared))
    for name in sorted(set(declared) - waiting.keys()):
        spec = _with_mount(spec, name)
    if stored is not None and waiting and not same_template(stored.spec, spec):
        name, remedy = min(waiting.items())
        raise FailedPrecondition(
            f"{spec.name}: replacing its tasks would discard the data in {name}, which has no "
            f"volume yet: {remedy}, or {_ADVICE}"
        )
    return spec


def notes(before: ServiceSpec | None, after: ServiceSpec) -> Iterator[str]:
    """Yields a line for each mount that the change adds."""
    known = set(added_mounts(after.name, before)) if before is not None else ()
    for container, mount in added_mounts(after.name, after):
        if (container, mount) not in known:
            first = slot_templates.volume_name(mount, 1)
            yield (
                f"{after.name}: the image's volume {qualified(container, mount.target)} is kept in "
                f"volume {first}{' and so on' if after.replicas > 1 else ''}, so a task stays on "
                f"its node and stops before it is replaced; {_ADVICE}"
            )


def _with_mount(spec: ServiceSpec, name: str) -> ServiceSpec:
    if not image_volumes.is_needed(spec, spec, name):
        return spec
    container, path = split(name)
    return with_mounts(spec, container, [mount_for(spec.name, container, path)])


def _without_added_mounts(spec: ServiceSpec) -> ServiceSpec:
    added = set(added_mounts(spec.name, spec))
    return containers.map_containers(
        spec,
        lambda name, view: replace(
            view, mounts=tuple(each for each in view.mounts if (name, each) not in added)
        ),
    )


def _earlier_paths(state: ClusterState, service: str) -> Iterator[str]:
    """Yields the paths of the volumes that an earlier service of this name has left."""
    for volume in state.volumes.values():
        labels = volume.spec.labels
        if labels.get(SERVICE_LABEL) == service and PATH_LABEL in labels and not volume.removing:
            yield labels[PATH_LABEL]


def _iter_waiting(
    state: ClusterState, stored: Service, spec: ServiceSpec, declared: list[str]
) -> Iterator[tuple[str, str]]:
    """Yields the paths that only `image_volumes.decide` may mount, and what that depends on."""
    for task in state.tasks_of(spec.name):
        node = state.nodes.get(task.node_id)
        if node is None or not task.wanted:
            continue
        if Feature.IMAGE_VOLUMES.value not in node.description.features:
            remedy = f"upgrade node {node.spec.name} first"
            yield from ((e, remedy) for e in declared if image_volumes.is_needed(spec, spec, e))
        if stored.live_rollout is not None and task.revision == stored.revision:
            continue  # A fix for a rollout that is stuck must not wait for that rollout.
        for name in image_volumes.unmounted(spec, task):
            if image_volumes.is_needed(spec, spec, name):
                mount = mount_for(spec.name, *split(name))
                if used := image_volumes.used_volume(state, mount, [task]):
                    yield name, f"remove the older volume {used}"
                else:
                    yield name, "apply keep_image_volumes without other changes first"
