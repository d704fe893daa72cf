"""Describes this host. The description is read once per session from /proc and os-release."""

import asyncio
import os
import platform
from pathlib import Path

import warren
from warren.drivers.runtime.protocols import Runtime
from warren.drivers.wireguard.protocols import Mesh
from warren.model.errors import WarrenError
from warren.model.features import ALL_FEATURES
from warren.model.nodes import NodeDescription
from warren.model.services import Bytes

_RUNTIME_TIMEOUT_SECONDS = 2


async def describe(
    runtime: Runtime, mesh: Mesh, address: str, root: Path = Path("/")
) -> NodeDescription:
    """Returns the node description. An unresponsive runtime is omitted, to avoid a delay."""
    return NodeDescription(
        address=address,
        cpus=float(len(os.sched_getaffinity(0))),
        memory=Bytes(_memory(root / "proc/meminfo")),
        architecture=platform.machine(),
        os=_pretty_name(root / "etc/os-release"),
        kernel=platform.release(),
        runtime=await _runtime_version(runtime),
        warren=warren.__version__,
        mtu=await _mtu(mesh),
        features=ALL_FEATURES,
    )


async def _mtu(mesh: Mesh) -> int:
    """Returns the mesh MTU, or 0 while the host's network is down."""
    try:
        return await mesh.mtu()
    except WarrenError:
        return 0


async def _runtime_version(runtime: Runtime) -> str:
    try:
        async with asyncio.timeout(_RUNTIME_TIMEOUT_SECONDS):
            return await runtime.version()
    except (WarrenError, TimeoutError):
        return ""


def _memory(path: Path) -> int:
    """Returns MemTotal in bytes."""
    for line in path.read_text().splitlines():
        name, _, value = line.partition(":")
        if name == "MemTotal":
            return int(value.split()[0]) * 1024
    return 0


def _pretty_name(path: Path) -> str:
    try:
        lines = path.read_text().splitlines()
    except OSError:
        return platform.system()
    values = dict(line.partition("=")[::2] for line in lines)
    return values.get("PRETTY_NAME", "").strip("\"'") or platform.system()
