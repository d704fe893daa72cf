"""Implements `Mesh`: this host's WireGuard device with its address and routes.

It uses a kernel device (`kernel.py`) or wireguard-go (`userspace.py`). `apply` can be called at any
time, and it repairs an interface that disappeared with its process. The cluster determines the
peers, and `peers.py` computes the changes from what the device reports. In a large mesh, the device
is read only periodically, and `updates.py` computes the common changes in between.
"""

import asyncio
import socket
import sys
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import lru_cache
from ipaddress import IPv4Network
from pathlib import Path
from typing import Protocol

from warren.drivers import mesh_key
from warren.drivers.host.netlink import InterfaceConfig, NetlinkClient, RouteConfig, is_configured
from warren.drivers.wireguard import endpoints, link_routes, peers, updates
from warren.drivers.wireguard.kernel import KernelDevice
from warren.drivers.wireguard.peers import PeerPlan
from warren.drivers.wireguard.protocols import MeshConfig, PeerStatus
from warren.drivers.wireguard.userspace import UserspaceDevice
from warren.model.errors import DriverError, PartlyApplied

_OVERHEAD = 80
"""The worst-case tunnel overhead in bytes: 40 for IPv6, 8 for UDP and 32 for WireGuard."""
_MTU_MIN, _MTU_MAX = 1280, 1420


class DeviceDriver(Protocol):
    """A WireGuard device, without addresses and routes. Raises DriverError."""

    async def ensure(self) -> None:
        """Creates the interface, if this driver is responsible for that."""

    async def read(self) -> peers.DeviceState:
        """Returns the device's current state."""

    async def set_private_key(self, key: str) -> None:
        """Sets the private key and keeps the peers."""

    async def set_listen_port(self, port: int) -> None:
        """Sets the port. This reopens the socket, so even an unchanged port can drop packets."""

    async def change(self, changes: tuple[peers.PeerChange, ...]) -> None:
        """Applies peer changes in order. After a partial failure, read and plan again."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Applied:
    """What the device has after an `apply` without errors."""

    config: MeshConfig
    private_key: str = field(repr=False)
    index: int
    """The interface's index, which changes when the interface is recreated."""
    read_by: datetime
    """The time at which the next full plan is due."""


class WireGuard:
    """Manages the mesh on one WireGuard interface."""

    def __init__(
        self,
        interface: str,
        *,
        userspace: bool,
        key_path: Path,
        underlay_address: str,
        device: DeviceDriver | None = None,
        now: Callable[[], datetime] = lambda: datetime.now(UTC),
    ) -> None:
        """Takes this node's `underlay_address`, at which its peers reach it."""
        self._interface = interface
        kind = UserspaceDevice if userspace else KernelDevice
        self._device: DeviceDriver = device or kind(interface)
        self._netlink = NetlinkClient()
        self._key_path = key_path
        self._underlay_address = underlay_address
        self._now = now
        self._lock = asyncio.Lock()
        self._public_keys: dict[str, str] = {}
        """The cache of derived public keys, by private key."""
        self._history = peers.PeerHistory()
        self._applied: _Applied | None = None
        self._has_idle_peers = False
        """True if a peer has no keepalives only because it needs none."""

    async def public_key(self) -> str:
        return await self._public_key_in(self._key_path)

    async def next_public_key(self) -> str:
        return await self._public_key_in(mesh_key.next_path(self._key_path))

    async def switch_key(self) -> None:
        mesh_key.switch(self._key_path)

    async def mtu(self) -> int:
        return mesh_mtu(await self._netlink.mtu_of_address(self._underlay_address))

    async def apply(self, config: MeshConfig) -> None:
        async with self._lock:
            private_key = mesh_key.load_or_create(self._key_path)
            applied, self._applied = self._applied, None
            await self._device.ensure()
            index = _index_of(self._interface)
            plan = self._update(applied, config, index) if applied is not None else None
            if applied is not None and plan is not None:
                read_by = applied.read_by
                if applied.private_key != private_key:
                    await self._device.set_private_key(private_key)
            else:
                plan = await self._full_plan(config, private_key)
                wait = updates.RETRY_INTERVAL if plan.is_searching else updates.FULL_PLAN_INTERVAL
                read_by = self._now() + wait
            self._history = plan.history
            self._has_idle_peers = config.keepalive_s > 0 and not config.keepalive_to_all
            if plan.changes:
                await self._device.change(plan.changes)
            mtu = config.mtu or await self.mtu()
            blocks, conflicts = link_routes.select(config.peers, self._interface)
            await self._netlink.configure(self._interface_config(config, mtu, blocks))
            if not plan.errors:
                self._applied = _Applied(
                    config=config, private_key=private_key, index=index, read_by=read_by
                )
        if errors := (*plan.errors, *conflicts):
            raise PartlyApplied("; ".join(errors))

    async def is_applied(self, config: MeshConfig) -> bool:
        """Returns True if nothing needs a repair. Endpoints and keepalives vary with traffic."""
        blocks, _ = link_routes.select(config.peers, self._interface)
        interface = self._interface_config(config, config.mtu or await self.mtu(), blocks)
        if not (self._key_path.exists() and is_configured(interface)):
            return False
        device = await self._device.read()
        return (
            device.private_key == mesh_key.load_or_create(self._key_path)
            and device.listen_port == config.listen_port
            and {peer.status.public_key: peer.status.allowed_ips for peer in device.peers}
            == {peer.public_key: peers.allowed_ips(peer) for peer in config.peers}
        )

    async def peers(self) -> tuple[PeerStatus, ...]:
        device = await self._device.read()
        return tuple(
            replace(peer.status, idle=True)
            if self._has_idle_peers and not peer.keepalive_s
            else peer.status
            for peer in device.peers
        )

    async def close(self) -> None:
        """Does nothing. Sockets are closed after each call, and the interface stays."""

    def _update(self, applied: _Applied, config: MeshConfig, index: int) -> PeerPlan | None:
        """Returns the changes since the last call, or None if the device must be read."""
        now = self._now()
        # The lower bound keeps a clock that was set back from postponing the full plan.
        is_recent = applied.read_by - updates.FULL_PLAN_INTERVAL <= now < applied.read_by
        if index != applied.index or not is_recent:
            return None
        return updates.plan(applied.config, config, self._history, now)

    async def _full_plan(self, config: MeshConfig, private_key: str) -> PeerPlan:
        """Reads the device, corrects its key and port, and returns the changes to its peers."""
        device = await self._device.read()
        if device.private_key != private_key:
            await self._device.set_private_key(private_key)
        if device.listen_port != config.listen_port:
            await self._device.set_listen_port(config.listen_port)
        return peers.plan(config, device.peers, self._history, self._now())

    async def _public_key_in(self, path: Path) -> str:
        text = await asyncio.to_thread(mesh_key.load_or_create, path)
        if text not in self._public_keys:
            self._public_keys[text] = await derive_public_key(path)
        return self._public_keys[text]

    def _interface_config(self, config: MeshConfig, mtu: int, blocks: list[str]) -> InterfaceConfig:
        networks = [config.mesh_network, *filter(None, [config.task_network])]
        networks += config.extra_task_networks
        wide = tuple(networks)
        for peer in config.peers:
            if peer.subnet and not _is_within(peer.subnet, wide):
                networks.append(peer.subnet)
        networks += blocks
        is_for_tasks = bool(config.task_network and config.subnet)
        return InterfaceConfig(
            name=self._interface,
            mtu=mtu,
            address=f"{config.address}/32",
            routes=tuple(RouteConfig(network=text, source=config.address) for text in networks),
            unreachable=(config.subnet,) if is_for_tasks else (),
        )


async def derive_public_key(path: Path) -> str:
    """Derives the public key in a subprocess; `mesh_key.py` explains why."""
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", mesh_key.__name__, str(path)),
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE,
    )
    output, stderr = await process.communicate()
    if process.returncode != 0:
        raise DriverError(stderr.decode().strip().rpartition("\n")[2])
    return output.decode().strip()


def mesh_mtu(underlay_mtu: int) -> int:
    """Returns the underlay's MTU minus the overhead, clamped to a range that most paths carry."""
    return max(_MTU_MIN, min(_MTU_MAX, underlay_mtu - _OVERHEAD))


@lru_cache(maxsize=endpoints.CACHED_PEERS)
def _is_within(subnet: str, networks: tuple[str, ...]) -> bool:
    return any(IPv4Network(subnet).subnet_of(IPv4Network(each)) for each in networks)


def _index_of(interface: str) -> int:
    try:
        return socket.if_nametoindex(interface)
    except OSError:
        return 0
