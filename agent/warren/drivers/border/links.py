"""Implements `protocol.Border`: the interface, key and firewall for the links of this host.

The firewall is loaded before the interface is created, and removed after it is deleted. If the
firewall cannot be loaded, the interface is deleted. The interface has its own key, so a peer's
border node is never a member of the mesh. Each link is a /24 address on it, which gives the block
its route, and masqueraded connections their source.
"""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

from warren.drivers import mesh_key
from warren.drivers.border import ingress_filter, peers
from warren.drivers.border.firewall import BorderFirewall
from warren.drivers.border.interface import KernelInterface, UserspaceInterface
from warren.drivers.border.protocols import BorderConfig
from warren.drivers.host.commands import run
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.host.netlink import NetlinkClient
from warren.drivers.wireguard import link_routes
from warren.drivers.wireguard.interface import derive_public_key
from warren.drivers.wireguard.peers import PeerChange
from warren.drivers.wireguard.pings import Pinger
from warren.model.errors import DriverError, PartlyApplied
from warren.model.links import BORDER_INTERFACE, BORDER_NUMBER, BorderLink, PeeringRole, address_in

MTU = 1280
"""The MTU of links. Both sides must agree, and neither knows the path between the sites. With
WireGuard's headers, packets have at most 1340 bytes. Those of TCP are smaller (`firewall.MSS`).
"""
_PING_BYTES = 64


class WireGuardLinks:
    """Manages all links of this host on one WireGuard interface."""

    def __init__(
        self,
        device: KernelInterface | UserspaceInterface,
        key_path: Path,
        nft: Sequence[str] = ("nft",),
    ) -> None:
        self._device = device
        self._key_path = key_path
        self._firewall = BorderFirewall(nft)
        self._public_keys: dict[str, str] = {}
        """The cache of derived public keys, by private key."""
        self._links: tuple[BorderLink, ...] = ()
        """The links that were configured last."""
        self._open_blocks: frozenset[str] = frozenset()
        self._is_removed = False
        """True if the host is known to have no interface and no rules."""
        self._lock = asyncio.Lock()

    async def public_key(self) -> str:
        private_key = await asyncio.to_thread(mesh_key.load_or_create, self._key_path)
        if private_key not in self._public_keys:
            self._public_keys = {private_key: await derive_public_key(self._key_path)}
        return self._public_keys[private_key]

    async def open_blocks(self) -> frozenset[str]:
        return await self._firewall.open_blocks()

    async def apply(self, config: BorderConfig) -> None:
        async with self._lock:
            if not config.links:
                await self._remove_links()
                return
            self._is_removed, self._open_blocks = False, config.open_blocks
            conflicts = link_routes.conflicts([link.block for link in config.links])
            config = replace(
                config, links=tuple(e for e in config.links if e.block not in conflicts)
            )
            try:
                await self._firewall.apply(config)
            except DriverError:
                await self._device.delete()
                raise
            plan = await self._configure_interface(config)
            await self._end_removed_connections(plan.links)
        if errors := (*plan.errors, *list(conflicts.values())[:1]):
            raise PartlyApplied("; ".join(errors))

    async def ping(self, link: BorderLink, timeout: timedelta) -> timedelta | None:
        if all(each.block != link.block for each in self._links):
            return None  # Another host might answer at the address of a skipped link.
        # A socket keeps the route that it had at first, so each ping gets a new one.
        with Pinger(address_in(link.block, link.role.opposite, BORDER_NUMBER)) as pinger:
            return await pinger.ping(_PING_BYTES, timeout)

    async def reconnect(self, link: BorderLink) -> None:
        async with self._lock:
            own = next((each for each in self._links if each.block == link.block), None)
            if own is None or own.role is not PeeringRole.DIALER:
                return
            key, now = own.remote.public_key, asyncio.get_running_loop().time()
            sharing = [e for e in self._links if e is not own and e.remote.public_key == key]
            if peers.may_reconnect(own, sharing, self._open_blocks, now):
                removal = PeerChange(public_key=key, remove=True)
                await self._device.change((removal, peers.addition(own, *sharing)))

    def watch(self, changed: Callable[[], None]) -> AbstractContextManager[None]:
        return self._firewall.watch(changed)

    async def remove(self) -> None:
        async with self._lock:
            await self._remove_links()
            with as_driver_error(f"remove {self._key_path}"):
                self._key_path.unlink(missing_ok=True)

    async def _configure_interface(self, config: BorderConfig) -> peers.LinkPlan:
        private_key = mesh_key.load_or_create(self._key_path)
        await self._device.ensure()
        if ingress_filter.attach():
            # The flows of an earlier release may have source ports whose replies the filter drops.
            for each in config.links:
                own = address_in(each.block, each.role, BORDER_NUMBER)
                await run(("conntrack", "-D", "-p", "udp", "--reply-dst", own))
        addresses = {f"{address_in(e.block, e.role, BORDER_NUMBER)}/24" for e in config.links}
        # The interface comes up first, because only then is a port that is in use an error.
        await NetlinkClient().configure_addresses(BORDER_INTERFACE, addresses, mtu=MTU)
        device = await self._device.read()
        if device.private_key != private_key:
            await self._device.set_private_key(private_key)
        if device.listen_port != config.listen_port:
            await self._set_listen_port(config.listen_port)
        plan = peers.plan(config.links, device.peers)
        if plan.changes:
            await self._device.change(plan.changes)
        return plan

    async def _set_listen_port(self, port: int) -> None:
        try:
            await self._device.set_listen_port(port)
        except DriverError as error:
            raise DriverError(f"cannot listen on UDP port {port} (border_port): {error}") from error

    async def _remove_links(self) -> None:
        if self._is_removed:
            return
        await self._device.delete()
        await self._end_removed_connections(())
        await self._firewall.remove()
        self._is_removed = True

    async def _end_removed_connections(self, links: tuple[BorderLink, ...]) -> None:
        """Deletes conntrack entries, so that a task gets a reset when it next sends data."""
        for selector in _removed(self._links, links):
            await run(("conntrack", "-D", *selector))  # Exit code 1 means that nothing matched.
        self._links = links


def _removed(
    before: Iterable[BorderLink], after: Iterable[BorderLink]
) -> Iterator[tuple[str, str]]:
    """Yields the arguments of `conntrack -D` for the links and exports that are gone."""
    kept = {(each.block, each.peering): each for each in after}
    for old in before:
        new = kept.get((old.block, old.peering))
        if new is None:
            yield "--orig-src", address_in(old.block, old.role.opposite, BORDER_NUMBER)
            yield "--reply-dst", address_in(old.block, old.role, BORDER_NUMBER)
        else:
            for _, number in old.exports.items() - new.exports.items():
                yield "--orig-dst", address_in(old.block, old.role, number)
