"""Keeps a border node's links in sync with the assignment, pings them and reports their state.

`core/federation/link_health.py` decides whether a link is up. The border node refuses connections
to a dead link by itself, so that needs no manager. After a restart, the agent takes the state of
each link from the kernel rules, and so changes nothing. `traffic.py` serves the exports.
"""

import asyncio
import logging
import math
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, replace

from warren.core.catalogs import catalogs
from warren.core.federation import link_health
from warren.core.federation.link_health import PING_INTERVAL, LinkHealth, LinkState
from warren.drivers.border.protocols import Border, BorderConfig
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.catalogs import ExportedPort
from warren.model.errors import DriverError
from warren.model.links import BORDER_INTERFACE, BorderLink, BorderReport, LinkReport
from warren.model.services import Protocol
from warren.worker.conditions import Check, ignore
from warren.worker.network import links as interfaces
from warren.worker.network.mesh import interface_index
from warren.worker.sync_loop import SyncLoop

log = logging.getLogger(__name__)

REPORT_SECONDS = 10.0
"""The interval between reports in which only round-trip times differ."""


@dataclass(frozen=True, slots=True)
class _Desired:
    config: BorderConfig | None
    """None if the node is not a border node."""


@dataclass(slots=True)
class _WatchedLink:
    link: BorderLink
    health: LinkHealth
    pings: "asyncio.Task[None] | None" = None


class BorderController:
    """Applies the latest assignment to the links of this host."""

    def __init__(
        self, border: Border, *, report: Callable[[BorderReport], None], checked: Check = ignore
    ) -> None:
        self._border = border
        self._report = report
        self._sync_loop = SyncLoop("links", self._apply, checked=checked)
        self._watches = ExitStack()
        self._is_resumed = False
        """True once the links that an earlier agent left open are known."""
        self._links: dict[str, _WatchedLink] = {}
        """The assigned links by block."""
        self._applied = asyncio.Event()
        """The event that is set after each attempt to configure the links."""
        self._reported = BorderReport()
        self._reported_at = -math.inf
        self._index = interface_index(BORDER_INTERFACE)

    def assign(self, assignment: Assignment) -> None:
        """Sets the desired links from an assignment."""
        desired = _Desired(config_of(assignment))
        if desired != self._sync_loop.desired:
            self._sync_loop.set_desired(desired)

    async def run(self) -> None:
        """Keeps the links in sync until canceled."""
        with self._watches, interfaces.watch(self._on_interface_change):
            async with asyncio.TaskGroup() as group:
                group.create_task(self._sync_loop.run())
                while True:
                    await self._applied.wait()
                    self._applied.clear()
                    for each in self._links.values():
                        each.pings = each.pings or group.create_task(self._keep_pinging(each))

    def _on_interface_change(self) -> None:
        """Configures the interface again if it is new, as after a restart of wireguard-go."""
        before, self._index = self._index, interface_index(BORDER_INTERFACE)
        if self._index != before:
            self._sync_loop.resync()

    async def _apply(self, desired: _Desired) -> None:
        config = desired.config
        if config is None:
            self._track((), frozenset())
            await self._border.remove()
            self._send(BorderReport())
            return
        self._track(config.links, await self._resume())
        report = _report_of(await self._border.public_key(), self._links)
        blocks = frozenset(block for block, each in self._links.items() if each.health.is_open)
        try:
            await self._border.apply(replace(config, open_blocks=blocks))
        finally:
            # The leader hears that a link is up only after it accepts connections.
            self._send(report)
            self._applied.set()

    async def _resume(self) -> frozenset[str]:
        """Returns the links that an earlier agent left open. Later calls return none."""
        if self._is_resumed:
            return frozenset()
        blocks = await self._border.open_blocks()
        self._watches.enter_context(self._border.watch(self._sync_loop.resync))
        self._is_resumed = True
        return blocks

    def _track(self, links: tuple[BorderLink, ...], open_blocks: frozenset[str]) -> None:
        before, self._links = self._links, {}
        for link in links:
            known = before.get(link.block)
            if known is not None and known.link.remote.public_key == link.remote.public_key:
                known.link = link
                self._links[link.block] = before.pop(link.block)
            else:
                state = LinkState.UP if link.block in open_blocks else LinkState.UNKNOWN
                self._links[link.block] = _WatchedLink(link, LinkHealth(state=state))
        for removed in before.values():
            if removed.pings is not None:
                removed.pings.cancel()

    async def _keep_pinging(self, watched: _WatchedLink) -> None:
        loop = asyncio.get_running_loop()
        while True:
            next_at = loop.time() + PING_INTERVAL.total_seconds()
            await self._ping(watched)
            await asyncio.sleep(next_at - loop.time())

    async def _ping(self, watched: _WatchedLink) -> None:
        try:
            if watched.health.needs_handshake:
                await self._border.reconnect(watched.link)
            round_trip = await self._border.ping(watched.link, PING_INTERVAL)
        except DriverError as error:  # The sync loop reports what is wrong with the interface.
            log.debug("cannot ping the link %s: %s", watched.link.block, error)
            round_trip = None
        link, before = watched.link, watched.health
        after = link_health.record(before, round_trip, other_link_up=link.other_link_up)
        watched.health = after
        if after.state is not before.state:
            level, word = (logging.INFO, "up") if after.is_open else (logging.WARNING, "down")
            log.log(level, "the link to %s in %s is %s", link.remote.name, link.peering, word)
        if (after.state, after.is_open) != (before.state, before.is_open):
            self._sync_loop.resync()

    def _send(self, report: BorderReport) -> None:
        now = asyncio.get_running_loop().time()
        if _states(report) != _states(self._reported) or now - self._reported_at >= REPORT_SECONDS:
            self._reported, self._reported_at = report, now
            self._report(report)


def config_of(assignment: Assignment) -> BorderConfig | None:
    """Returns the links of an assignment, all closed, or None if it is not for a border node."""
    if assignment.border is None:
        return None
    spec, links = assignment.spec, assignment.border.links
    names = {name for link in links for name in link.exports}
    services = filter(None, map(assignment.services.get, names))
    return BorderConfig(
        listen_port=spec.effective_border_port,
        cluster_networks=(spec.mesh_network, spec.task_network, *spec.extra_task_networks),
        links=links,
        ports={each.name: _ports_of(each) for each in services},
    )


def _ports_of(service: ServiceTraffic) -> tuple[ExportedPort, ...]:
    if service.open_ports:
        return tuple(ExportedPort(protocol=each, first=1, last=65535) for each in Protocol)
    return catalogs.exported_ports((*service.ports, *service.scoped_ports))


def _report_of(public_key: str, links: Mapping[str, _WatchedLink]) -> BorderReport:
    healths = ((block, each.health) for block, each in links.items())
    reports = (
        LinkReport(block=block, up=health.state is LinkState.UP, round_trip=health.round_trip)
        for block, health in healths
        if health.state is not LinkState.UNKNOWN
    )
    return BorderReport(public_key=public_key, links=tuple(reports))


def _states(report: BorderReport) -> tuple[str, dict[str, bool]]:
    return report.public_key, {each.block: each.up for each in report.links}
