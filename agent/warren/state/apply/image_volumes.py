"""Applies the command that gives running tasks volumes for the paths that their image declares.

This is the only change to a template that replaces no task. The workers copy the data into the
volumes when the containers end.
"""

from warren.model import image_volumes, slot_templates
from warren.model.records import replace
from warren.model.services import TaskTemplate
from warren.model.tasks import Task
from warren.model.volumes import DataState
from warren.state import commands as c
from warren.state import maps, mounts
from warren.state.apply import services, volumes
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, expect_version


def attach(state: ClusterState, command: c.AttachImageVolumes) -> ClusterState:
    """Adds the mounts. Rejects the command if a task cannot use its volume on its node."""

    def extended(template: TaskTemplate) -> TaskTemplate:
        return image_volumes.with_mounts(template, command.container, command.mounts)

    service = services.require_active(state, command.service)
    expect_version(service, command.expected_version, f"service {command.service}")
    spec = image_volumes.with_mounts(service.spec, command.container, command.mounts)
    service = replace(
        service,
        spec=replace(spec, keep_image_volumes=True),
        revisions=tuple(replace(e, template=extended(e.template)) for e in service.revisions),
        version=state.index,
    )
    state = services.with_service(state, service)
    for task in sorted(state.tasks_of(command.service), key=lambda each: each.id):
        if task.status.state.terminal:
            continue
        template = slot_templates.for_slot(extended(task.template), task.slot)
        changed = replace(task, template=template, version=state.index)
        volumes.require_mounts(state, template)
        if task.node_id in state.nodes:
            state = _bind(state, changed)
        state = replace(state, tasks=maps.put(state.tasks, task.id, changed))
    return state


def _bind(state: ClusterState, task: Task) -> ClusterState:
    """Binds the task's new volumes to its node. Its running there is no evidence of data yet."""
    node = state.nodes[task.node_id]
    for mount in mounts.volume_mounts(task.template):
        volume = state.volumes[mount.source]
        if volume.is_local and not volume.node_id:
            volume = replace(volume, node_id=node.id, node_name=node.spec.name, data=DataState.NEW)
            state = replace(state, volumes=maps.put(state.volumes, mount.source, volume))
        elif volume.is_local and volume.node_id != node.id:
            raise Rejection("Conflict", f"volume {mount.source} is on {volume.node_name}")
    return state
