"""Expands `security.hardened` into the settings that it implies.

The worker expands it at each task start, and clients do so to display a service. The stored spec
stays as the user wrote it, so a later release can add more hardening.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from warren.model import capabilities, containers, manifest
from warren.model.security import Capabilities
from warren.model.services import TaskTemplate
from warren.model.volumes import MountKind, MountSpec

PIDS = 2048
"""The default process limit: more than services need, and low enough to protect the host."""
_WRITABLE = ("/run", "/tmp")
"""The directories that programs commonly write to. Each gets a tmpfs, which is lost on exit."""
_RETAINED_CAPABILITY = "NET_BIND_SERVICE"
"""The capability that is retained. Some images set it on their binary, which cannot run without
it.
"""


def in_effect(template: TaskTemplate) -> TaskTemplate:
    """Returns the template with hardening applied. The user's explicit settings take precedence."""
    return containers.map_containers(template, lambda _, view: _hardened(view))


def _hardened(template: TaskTemplate) -> TaskTemplate:
    security, limits = template.security, template.resources.limits
    if not security.hardened:
        return template
    read_only = security.read_only is not False
    given = security.capabilities
    added = tuple(map(capabilities.name, given.add))
    dropped = {capabilities.name(each) for each in given.drop}
    kept = (
        ()
        if {_RETAINED_CAPABILITY, capabilities.ALL} & {*added, *dropped}
        else (_RETAINED_CAPABILITY,)
    )
    all_given = capabilities.ALL in added
    return replace(
        template,
        security=replace(
            security,
            read_only=read_only,
            no_new_privileges=security.no_new_privileges is not False,
            capabilities=given
            if all_given
            else Capabilities(add=(*kept, *added), drop=(capabilities.ALL,)),
        ),
        resources=replace(template.resources, limits=replace(limits, pids=limits.pids or PIDS)),
        mounts=(*template.mounts, *(_tmpfs_mounts(template) if read_only else ())),
    )


def additions(template: TaskTemplate) -> Mapping[str, Any]:
    """Returns the settings that hardening adds, in manifest form."""
    if not template.security.hardened:
        return {}
    before, after = (
        manifest.to_dict(each, only=("security", "resources", "mounts"))
        for each in (template, in_effect(template))
    )
    found = {
        key: value for key, value in after["security"].items() if value != before["security"][key]
    }
    if after["resources"] != before["resources"]:
        found["pids"] = after["resources"]["limits"]["pids"]
    if after["mounts"] != before["mounts"]:
        found["tmpfs"] = [each["target"] for each in after["mounts"][len(before["mounts"]) :]]
    return found


def _tmpfs_mounts(template: TaskTemplate) -> tuple[MountSpec, ...]:
    taken = {mount.target for mount in template.mounts}
    free = (path for path in _WRITABLE if path not in taken)
    return tuple(MountSpec(type=MountKind.TMPFS, target=path) for path in free)
