"""Keeps this host's mesh in sync with the assignment, and rotates its keys on request.

The interface is checked whenever the kernel reports a link change, because a restart of
wireguard-go loses the address, routes and peers. The driver is also called every few seconds
without a change, so that it can try another endpoint for a peer that has stopped responding.
"""

import asyncio
import logging
import socket
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta

from warren.drivers.host import polling
from warren.drivers.wireguard.protocols import Mesh, MeshConfig
from warren.model.assignments import Assignment
from warren.model.nodes import DEFAULT_MESH_KEEPALIVE, NodeMesh
from warren.worker.conditions import Check, ignore
from warren.worker.network import links
from warren.worker.sync_loop import RESYNC_SECONDS, SyncLoop

log = logging.getLogger(__name__)

WATCH_SECONDS = 0.2
"""The interval between checks while a peer is switching keys."""
DesiredMesh = tuple[MeshConfig, NodeMesh]
"""The desired interface configuration, and this node's own entry in the mesh."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshKeys:
    """The public keys of this host."""

    public_key: str
    next_public_key: str = ""


class PendingKeys:
    """Holds the keys that have not been sent to the leader yet."""

    def __init__(self) -> None:
        self._keys: MeshKeys | None = None
        self._changed = asyncio.Event()

    def put(self, keys: MeshKeys) -> None:
        """Queues the keys for sending, replacing any unsent ones."""
        self._keys = keys
        self._changed.set()

    async def wait(self) -> MeshKeys:
        """Waits for unsent keys and returns the latest."""
        while self._keys is None:
            self._changed.clear()
            await self._changed.wait()
        keys, self._keys = self._keys, None
        return keys


def interface_index(name: str) -> int | None:
    """Returns the kernel's index of an interface, which changes when it is recreated."""
    try:
        return socket.if_nametoindex(name)
    except OSError:
        return None


def config_of(assignment: Assignment, *, keepalive_to_all: bool = True) -> MeshConfig:
    """Returns the interface configuration for an assignment.

    Regardless of the host's `keepalive_to_all` setting, all peers get keepalives if the managers
    see this node behind NAT, or if a user has chosen its interval.
    """
    spec, own = assignment.spec, assignment.mesh
    is_behind_nat = own.seen_address not in ("", own.endpoint.rpartition(":")[0])
    has_own_interval = assignment.mesh_keepalive != DEFAULT_MESH_KEEPALIVE
    return MeshConfig(
        address=assignment.mesh.address,
        mesh_network=spec.mesh_network,
        task_network=spec.task_network,
        extra_task_networks=spec.extra_task_networks,
        subnet=assignment.mesh.subnet,
        listen_port=spec.mesh_port,
        peers=assignment.peers,
        mtu=assignment.mtu,
        keepalive_s=assignment.mesh_keepalive // timedelta(seconds=1),
        keepalive_to_all=keepalive_to_all or is_behind_nat or has_own_interval,
        endpoint=own.endpoint,
    )


class MeshController:
    """Applies the latest assignment to the mesh interface."""

    def __init__(
        self,
        mesh: Mesh,
        *,
        interface: str,
        keepalive_to_all: bool = True,
        on_created: Callable[[], None] = lambda: None,
        index_of: Callable[[str], int | None] = interface_index,
        checked: Check = ignore,
    ) -> None:
        """`on_created` is called after a newly created interface has been configured."""
        self._mesh = mesh
        self._interface = interface
        self._keepalive_to_all = keepalive_to_all
        self._on_created = on_created
        self._index_of = index_of
        self._index: int | None = None
        """The index of the interface that was configured last."""
        self._sync_loop = SyncLoop("mesh", self._apply, checked=checked)
        self._changed = asyncio.Event()
        self.updates = PendingKeys()

    def assign(self, assignment: Assignment) -> None:
        """Sets the desired mesh state from an assignment."""
        config = config_of(assignment, keepalive_to_all=self._keepalive_to_all)
        self.set_desired(config, assignment.mesh)

    def set_desired(self, config: MeshConfig, own: NodeMesh) -> None:
        """Sets the desired mesh state directly, for a host that is not in a cluster."""
        if (config, own) != self._sync_loop.desired:
            self._sync_loop.set_desired((config, own))
            self._changed.set()

    def on_link_change(self) -> None:
        """Triggers a check, because some interface of this host has changed."""
        self._changed.set()

    async def keys(self) -> MeshKeys:
        """Returns the keys to send at the start of a session."""
        current = await self._mesh.public_key()
        own = self._sync_loop.desired[1] if self._sync_loop.desired is not None else None
        if own is None or not own.rotating or current != own.public_key:
            return MeshKeys(public_key=current)
        return MeshKeys(public_key=current, next_public_key=await self._mesh.next_public_key())

    async def run(self) -> None:
        """Keeps the mesh in sync until canceled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._sync_loop.run())
            group.create_task(self._watch())

    async def _watch(self) -> None:
        """Triggers an early sync when the interface is recreated or a peer is switching keys."""
        with links.watch(self.on_link_change):
            seen = self._index_of(self._interface)
            while True:
                idle = polling.until_tick(RESYNC_SECONDS)
                is_time = not await self._wait(WATCH_SECONDS if self._is_peer_switching() else idle)
                index, desired = self._index_of(self._interface), self._sync_loop.desired
                if index != seen and index not in (None, self._index):
                    self._sync_loop.resync()
                elif desired is not None and is_time and self._is_peer_switching():
                    self._sync_loop.set_desired(desired)
                seen = index

    def _is_peer_switching(self) -> bool:
        desired = self._sync_loop.desired
        return desired is not None and any(peer.switching for peer in desired[0].peers)

    async def _wait(self, seconds: float) -> bool:
        """Waits for a change, and returns False if the timeout expires first."""
        try:
            async with asyncio.timeout(seconds):
                await self._changed.wait()
        except TimeoutError:
            return False
        self._changed.clear()
        return True

    async def apply_once(self) -> None:
        """Applies the desired state once, for callers without a loop. Raises driver errors."""
        assert self._sync_loop.desired is not None, "the desired state must be set first"
        await self._apply(self._sync_loop.desired)

    async def _apply(self, desired: DesiredMesh) -> None:
        config, own = desired
        keys = await self._follow_rotation(own) if own.rotating else None
        await self._mesh.apply(config)
        known = MeshKeys(public_key=own.public_key, next_public_key=own.next_public_key)
        if keys is not None and keys != known:
            self.updates.put(keys)
        index = self._index_of(self._interface)
        if index != self._index:
            self._index = index
            self._on_created()

    async def _follow_rotation(self, own: NodeMesh) -> MeshKeys:
        """Performs the next step of this host's key rotation that the cluster is ready for."""
        current = await self._mesh.public_key()
        if current != own.public_key:  # The host has switched, but the cluster does not know.
            return MeshKeys(public_key=current)
        following = await self._mesh.next_public_key()
        if not own.switching or following != own.next_public_key:
            return MeshKeys(public_key=current, next_public_key=following)
        await self._mesh.switch_key()
        log.info("mesh: switched to the new key")
        return MeshKeys(public_key=following)
