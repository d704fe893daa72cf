"""Starts a container without its command, so that a client can run it with input and a terminal.

CRI cannot attach to a container's first process without losing its first output. Such a container
therefore runs the sandbox's program, which is static and only waits, and `containerd_commands.py`
runs the real command later. The runtime has already combined that command from the task's template
and the image, so it is kept in an annotation.
"""

import asyncio
import json
from pathlib import Path
from typing import Any

import grpc

from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.runtime import containerd_pb2 as own
from warren.drivers.runtime import oci_specs
from warren.drivers.runtime.containerd_calls import invoke
from warren.drivers.runtime.protocols import StartRequest
from warren.files import write_atomic
from warren.model.errors import FailedPrecondition

_ANNOTATION = "warren.deferred-command"
_PROGRAM = "/dev/warren-pause"
"""The path of the waiting program. `/dev` is a tmpfs, so the image's files stay as they are."""


async def defer(
    channel: grpc.aio.Channel, container_id: str, sandbox_id: str, order: StartRequest
) -> None:
    """Replaces the command of a created container, if its task waits for a client."""
    one_off = order.task.template.one_off
    if one_off is None or not one_off.attached or order.container:
        return
    request = own.ProcessRequest(container_id=sandbox_id)
    found = own.GetResponse.FromString(await invoke(channel, "tasks.v1.Tasks/Get", request))
    copy = order.log_path.with_name("pause")
    with as_driver_error("copy the sandbox's program"):
        await asyncio.to_thread(_copy, Path(f"/proc/{found.process.pid}/exe"), copy)
    _, *arguments = json.loads(await oci_specs.read(channel, sandbox_id))["process"]["args"]

    def change(text: bytes) -> bytes:
        spec = json.loads(text)
        spec.setdefault("annotations", {})[_ANNOTATION] = json.dumps(spec["process"]["args"])
        spec["process"]["args"] = [_PROGRAM, *arguments]
        mount = {"destination": _PROGRAM, "type": "bind", "source": str(copy)}
        spec["mounts"].append(mount | {"options": ["bind", "ro", "exec"]})
        return json.dumps(spec).encode()

    await oci_specs.update(channel, container_id, change)


def command_in(spec: dict[str, Any]) -> list[str]:
    """Returns the deferred command of a container's OCI spec."""
    if _ANNOTATION not in spec.get("annotations", {}):
        raise FailedPrecondition("the container is already running its command")
    return list(json.loads(spec["annotations"][_ANNOTATION]))


def _copy(program: Path, target: Path) -> None:
    write_atomic(target, program.read_bytes(), mode=0o555, durable=False)
