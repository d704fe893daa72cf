"""Converts a project's volumes, including their ownership and sharing.

Docker gives a new volume the owner of that path in the image. Warren does not inspect images for
this. A volume belongs to its writers' user if they all have the same numeric one other than
root, and is world-writable otherwise.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from copy import deepcopy
from typing import Any

from warren.compose.converting import modes, names, references, snapshots
from warren.compose.converting.scopes import Manifest, ProjectScope, all_mounts

_NFS = ("nfs", "nfs4")
_WORLD_WRITABLE = "0777"


def declared(scope: ProjectScope, services: Sequence[Manifest]) -> Iterator[Manifest]:
    """Yields the manifests of the volumes that the project creates, based on how they are used."""
    result = {name: dict(volume) for name, volume in scope.volumes.items()}
    for key, definition in scope.project.volumes.items():
        if not definition.get("external") and not _is_mount(definition):
            name = names.resource_name(scope.project, key, definition)
            if "{{" in str(definition.get("name")) and not any(_mounts(s, name) for s in services):
                continue  # Warren creates the volumes of a per-slot mount.
            result[name] = {**references.named(name, definition), **_driver(key, definition, scope)}
            result[name] |= _backup(key, definition, scope)
        elif definition.get("x-warren"):
            text = "is only valid for a volume that the project creates"
            scope.diagnostics.rejected(f"volumes.{key}.x-warren", text)
    for name, volume in result.items():
        writers = [each for each in services if name in _written(each)]
        if "driver" not in volume and not snapshots.is_snapshot(volume):
            volume |= _owner(writers)
        if len(writers) > 1 or any(_tasks(each) > 1 for each in writers):
            volume["shared"] = True
        yield volume


def with_slot_owners(service: Manifest) -> Manifest:
    """Returns the service with the owner for new volumes in each of its per-slot mounts."""
    if not service.get("stateful"):
        return service
    mounts = [
        each | _owner([service]) if each.get("per_slot") else each for each in service["mounts"]
    ]
    return {**service, "mounts": mounts}


def with_image_volumes(service: Manifest) -> Manifest:
    """Makes a service keep the volumes that its images declare, as Compose does."""
    if "keep_image_volumes" in service or not modes.has_replicas(service):
        return service
    return {**service, "keep_image_volumes": True}


def with_stop_first(services: Iterable[Manifest], stored: Iterable[Manifest]) -> list[Manifest]:
    """Makes `stop_first` the default update order for services that write to a shared volume.

    This matches Compose. Two database processes on the same data would corrupt it.
    """
    shared = {volume["name"] for volume in stored if volume.get("shared")}
    return [
        {**each, "update": {"order": "stop_first", **each.get("update", {})}}
        if _written(each) & shared and not modes.is_job(each)
        else each
        for each in services
    ]


def _is_mount(definition: Mapping[str, Any]) -> bool:
    """Returns True for a bind or tmpfs volume, which becomes a plain mount in each service."""
    options = definition.get("driver_opts") or {}
    return options.get("type") == "tmpfs" or "bind" in str(options.get("o") or "").split(",")


def _driver(key: str, definition: Mapping[str, Any], scope: ProjectScope) -> Manifest:
    options = definition.get("driver_opts") or {}
    if definition.get("driver") not in (None, "", "local"):
        text = (
            f"driver {definition['driver']} is not supported: create the volume with warren volume"
        )
        scope.diagnostics.rejected(
            f"volumes.{key}.driver", f"{text} create, and set external: true"
        )
        return {}
    if options.get("type") in _NFS:
        return {"driver": "nfs", "options": _nfs(options)}
    if options:
        text = f"{', '.join(options)}: a volume is a directory on the node's disk"
        scope.diagnostics.ignored(f"volumes.{key}.driver_opts", text)
    return {}


def _backup(key: str, definition: Mapping[str, Any], scope: ProjectScope) -> Manifest:
    """Converts `x-warren`. Its backup may name the project's jobs and volumes by their keys."""
    own, project = deepcopy(definition.get("x-warren") or {}), scope.project
    if not isinstance(own, dict) or own.keys() - {"backup"}:
        scope.diagnostics.rejected(f"volumes.{key}.x-warren", "must be a mapping with only backup")
        return {}
    if isinstance(backup := own.get("backup"), dict):
        for hook in (backup.get("before"), backup.get("restore_test")):
            if isinstance(hook, dict) and str(hook.get("job")) in project.services:
                hook["job"] = names.project_scoped(project, hook["job"])
        if (other := str(backup.get("copy_of"))) in project.volumes:
            backup["copy_of"] = names.resource_name(project, other, project.volumes[other])
    return own


def _nfs(options: Mapping[str, Any]) -> Manifest:
    """Converts options such as `o: addr=192.0.2.7,rw` and `device: :/export` for the NFS driver."""
    given = [each for each in str(options.get("o") or "").split(",") if each]
    server = next((each.partition("=")[2] for each in given if each.startswith("addr=")), "")
    host, _, path = str(options.get("device") or "").rpartition(":")
    rest = ",".join(each for each in given if not each.startswith("addr="))
    return {"server": server or host, "path": path, **({"options": rest} if rest else {})}


def _owner(writers: Sequence[Manifest]) -> Manifest:
    users = {str(each.get("user") or "") for each in writers}
    user, _, group = next(iter(users), "").partition(":")
    if len(users) == 1 and user.isdecimal() and int(user):
        return {"uid": int(user), **({"gid": int(group)} if group.isdecimal() else {})}
    return {"mode": _WORLD_WRITABLE}


def _written(service: Manifest) -> set[str]:
    return {
        mount["source"]
        for mount in all_mounts(service)
        if mount.get("type", "volume") == "volume" and not mount.get("read_only")
        if not mount.get("per_slot")
    }


def _mounts(service: Manifest, name: str) -> bool:
    return any(m.get("source") == name and not m.get("per_slot") for m in all_mounts(service))


def _tasks(service: Manifest) -> int:
    """Returns the most tasks that the service can have. Invalid values are reported elsewhere."""
    autoscale = service.get("autoscale")
    if isinstance(autoscale, Mapping) and str(autoscale.get("max")).isdecimal():
        return int(autoscale["max"])
    return int(service.get("replicas", 1))
