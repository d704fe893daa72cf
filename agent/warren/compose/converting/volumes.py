"""Volumes of a project: who may write to them, and whose they are.

Docker gives a new volume to whoever the image has there. Warren does not look into images, so a
volume is its only user's if that one is a number, and else open to all tasks that mount it.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from warren.compose.converting import modes, names, references
from warren.compose.converting.scopes import Manifest, Scope

_NFS = ("nfs", "nfs4")
_OPEN = "0777"


def declared(scope: Scope, services: Sequence[Manifest]) -> Iterator[Manifest]:
    """Those that the project makes, as its services use them."""
    made = {name: dict(volume) for name, volume in scope.volumes.items()}
    for key, definition in scope.project.volumes.items():
        if not definition.get("external") and not _is_mount(definition):
            name = names.declared(scope.project, key, definition)
            made[name] = {**references.named(name, definition), **_driver(key, definition, scope)}
    for name, volume in made.items():
        writers = [each for each in services if name in _written(each)]
        if "driver" not in volume:
            volume |= _owner(writers)
        if len(writers) > 1 or any(_tasks(each) > 1 for each in writers):
            volume["shared"] = True
        yield volume


def careful(services: Iterable[Manifest], stored: Iterable[Manifest]) -> list[Manifest]:
    """The services, with those that write to a shared volume replaced as Compose does it: the old
    task ends before the new one begins. Two databases with the same data would destroy it."""
    shared = {volume["name"] for volume in stored if volume.get("shared")}
    return [
        {**each, "update": {"order": "stop_first", **each.get("update", {})}}
        if _written(each) & shared and not modes.is_job(each)
        else each
        for each in services
    ]


def _is_mount(definition: Mapping[str, Any]) -> bool:
    """It is a path of the node, or memory: what mounts it has that itself."""
    options = definition.get("driver_opts") or {}
    return options.get("type") == "tmpfs" or "bind" in str(options.get("o") or "").split(",")


def _driver(key: str, definition: Mapping[str, Any], scope: Scope) -> Manifest:
    options = definition.get("driver_opts") or {}
    if definition.get("driver") not in (None, "", "local"):
        text = f"Warren has no driver {definition['driver']}: make the volume with warren volume"
        scope.remarks.refused(f"volumes.{key}.driver", f"{text} create, and write external: true")
        return {}
    if options.get("type") in _NFS:
        return {"driver": "nfs", "options": _nfs(options)}
    if options:
        text = f"{', '.join(options)}: a volume is a directory on the node's disk"
        scope.remarks.ignored(f"volumes.{key}.driver_opts", text)
    return {}


def _nfs(options: Mapping[str, Any]) -> Manifest:
    """`o: addr=192.0.2.7,rw` and `device: :/export` as Warren's driver has them."""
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
    return {"mode": _OPEN}


def _written(service: Manifest) -> set[str]:
    return {
        mount["source"]
        for mount in service.get("mounts") or ()
        if mount.get("type", "volume") == "volume" and not mount.get("read_only")
    }


def _tasks(service: Manifest) -> int:
    return int(service.get("replicas", 1))
