"""The `warren-mesh` daemon, which maintains a WireGuard mesh on a host outside any cluster.

The mesh is defined in /etc/warren/mesh.json, which the warren_mesh module writes. The file is
polled several times a second and the interface is watched, so a change to either takes effect
immediately. The daemon uses the same driver as the worker. It exits with 78 (EX_CONFIG) if the file
is missing.
"""

import argparse
import asyncio
import json
import logging
import signal
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Any

from warren import daemon_log
from warren.drivers.host import systemd
from warren.drivers.wireguard.interface import WireGuard
from warren.drivers.wireguard.protocols import MeshConfig
from warren.model.assignments import Peer
from warren.model.errors import InvalidInput, WarrenError
from warren.model.nodes import NodeMesh
from warren.worker.network.mesh import WATCH_SECONDS, MeshController

log = logging.getLogger("warren.mesh")

DEFAULT_PATH = Path("/etc/warren/mesh.json")
KEY_PATH = Path("/var/lib/warren/mesh.key")
EX_CONFIG = 78


@dataclass(frozen=True, slots=True, kw_only=True)
class PlainMesh:
    """The configuration of a standalone mesh on one host."""

    interface: str
    userspace: bool
    underlay_address: str
    config: MeshConfig

    def driver(self) -> WireGuard:
        """Returns the driver that applies this configuration."""
        return WireGuard(
            self.interface,
            userspace=self.userspace,
            key_path=KEY_PATH,
            underlay_address=self.underlay_address,
        )


def parse(values: Mapping[str, Any]) -> PlainMesh:
    """Returns the mesh that the file describes. Raises InvalidInput if it is invalid."""
    try:
        _check(values)
        for peer in values["peers"]:
            _check(peer, f"peers.{peer['name']}.")
        config = MeshConfig(
            address=values["address"],
            mesh_network=values["network"],
            task_network="",
            subnet=values["subnet"],
            listen_port=values["listen_port"],
            mtu=values["mtu"],
            keepalive_s=values["keepalive"],
            peers=tuple(
                Peer(
                    node_id=peer["name"],
                    name=peer["name"],
                    public_key=peer["public_key"],
                    endpoint=peer["endpoint"],
                    address=peer["address"],
                    subnet=peer["subnet"],
                )
                for peer in values["peers"]
            ),
        )
        return PlainMesh(
            interface=values["interface"],
            userspace=values["driver"] == "userspace",
            underlay_address=values["underlay_address"],
            config=config,
        )
    except (KeyError, TypeError) as error:
        raise InvalidInput(f"is corrupt: {error!r}", path=str(DEFAULT_PATH)) from error


def _check(values: Mapping[str, Any], path: str = "") -> None:
    """Validates the addresses, because one invalid address would break the setup of all peers."""
    for name, kind in (("address", IPv4Address), ("network", IPv4Network), ("subnet", IPv4Network)):
        try:
            kind(values.get(name) or "0.0.0.0")
        except ValueError as error:
            raise InvalidInput(f"is invalid: {error}", path=f"{path}{name}") from error


def load(path: Path) -> PlainMesh:
    """Loads the mesh from a file. Raises InvalidInput if the file is missing or corrupt."""
    try:
        return parse(json.loads(path.read_text()))
    except FileNotFoundError as error:
        raise InvalidInput("does not exist", path=str(path)) from error
    except ValueError as error:
        raise InvalidInput(f"is corrupt: {error}", path=str(path)) from error


def main() -> None:
    """Runs the `warren-mesh` command."""
    parser = argparse.ArgumentParser(prog="warren-mesh", description="Maintains a WireGuard mesh.")
    parser.add_argument("--config", type=Path, default=DEFAULT_PATH)
    path = parser.parse_args().config
    daemon_log.configure("info")
    try:
        mesh = load(path)
    except WarrenError as error:
        print(f"warren-mesh: {error}", file=sys.stderr)
        sys.exit(EX_CONFIG)
    asyncio.run(_serve(path, mesh))


async def _serve(path: Path, mesh: PlainMesh) -> None:
    """Maintains the mesh until SIGTERM, and leaves the interface in place."""
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stop.set)
    controller = MeshController(mesh.driver(), interface=mesh.interface)
    controller.set_desired(mesh.config, _own(mesh.config))
    async with asyncio.TaskGroup() as group:
        parts = [
            group.create_task(controller.run()),
            group.create_task(_follow(path, mesh, controller, stop)),
        ]
        systemd.notify("READY=1")
        await stop.wait()
        for part in parts:
            part.cancel()


async def _follow(
    path: Path, mesh: PlainMesh, controller: MeshController, stop: asyncio.Event
) -> None:
    """Applies changes to the file.

    If the interface, driver or underlay address changes, the daemon exits and systemd restarts it.
    """
    seen = _stamp(path)
    while True:
        await asyncio.sleep(WATCH_SECONDS)
        stamp = _stamp(path)
        if stamp == seen:
            continue
        seen = stamp
        try:
            now = load(path)
        except WarrenError as error:
            log.warning("%s: keeping the previous configuration", error)
            continue
        one, other = ((m.interface, m.userspace, m.underlay_address) for m in (mesh, now))
        if one != other:
            stop.set()
        controller.set_desired(now.config, _own(now.config))


def _stamp(path: Path) -> tuple[int, int]:
    with suppress(OSError):
        status = path.stat()
        return status.st_ino, status.st_mtime_ns
    return 0, 0


def _own(config: MeshConfig) -> NodeMesh:
    """Returns this host's mesh entry. A standalone host never rotates its key."""
    return NodeMesh(public_key="", endpoint="", address=config.address, subnet=config.subnet)


if __name__ == "__main__":
    main()
