"""Applies the edits of CDI devices to a container's OCI spec.

containerd 1.6 has no CDI support, and 1.7 has it disabled by default. The spec is therefore changed
through containerd's own API, in the same way for every version (decision 0075).
"""

import json
from collections.abc import Sequence
from typing import Any

import grpc

from warren.drivers.runtime import oci_specs
from warren.model.cdi import ContainerEdits, DeviceMount, DeviceNode, Hook

_Spec = dict[str, Any]


async def apply(
    channel: grpc.aio.Channel, container_id: str, edits: Sequence[ContainerEdits]
) -> None:
    """Applies the edits to a container that is created but not yet started."""
    if edits:
        await oci_specs.update(channel, container_id, lambda spec: edited(spec, edits))


def edited(spec: bytes, edits: Sequence[ContainerEdits]) -> bytes:
    """Returns the OCI spec with the edits. They replace variables and files of the same name."""
    parsed = json.loads(spec)
    process = parsed["process"]
    user = process.setdefault("user", {})
    for each in edits:
        variables = (*(process.get("env") or ()), *each.env)
        process["env"] = list({text.partition("=")[0]: text for text in variables}.values())
        groups = (*(user.get("additionalGids") or ()), *filter(None, each.groups))
        user["additionalGids"] = list(dict.fromkeys(groups))
        for node in each.nodes:
            _add_node(parsed, node)
        for mount in each.mounts:
            _add_mount(parsed, mount)
        for hook in each.hooks:
            _add_hook(parsed, hook)
    # A mount would hide the earlier ones below it.
    parsed["mounts"].sort(key=lambda mount: mount["destination"].rstrip("/").count("/"))
    return json.dumps(parsed).encode()


def _add_node(spec: _Spec, node: DeviceNode) -> None:
    linux, user = spec["linux"], spec["process"]["user"]
    numbers = {"type": node.type, "major": node.major, "minor": node.minor}
    file = {
        "path": node.path,
        **numbers,
        "fileMode": node.mode,
        "uid": user.get("uid", 0) if node.uid is None else node.uid,
        "gid": user.get("gid", 0) if node.gid is None else node.gid,
    }
    others = (each for each in linux.get("devices") or () if each["path"] != node.path)
    linux["devices"] = [*others, file]
    if node.type != "p" and node.permissions != "none":
        rules = linux.setdefault("resources", {}).setdefault("devices", [])
        rules.append({"allow": True, **numbers, "access": node.permissions})


def _add_mount(spec: _Spec, mount: DeviceMount) -> None:
    entry = {"destination": mount.target, "source": mount.source, "options": mount.options}
    others = (each for each in spec["mounts"] if each["destination"] != mount.target)
    spec["mounts"] = [*others, entry | ({"type": mount.type} if mount.type else {})]


def _add_hook(spec: _Spec, hook: Hook) -> None:
    entry = {"path": hook.path, "args": hook.args, "env": hook.env, "timeout": hook.timeout_seconds}
    hooks = spec.setdefault("hooks", {}).setdefault(hook.stage, [])
    hooks.append({key: value for key, value in entry.items() if value})
