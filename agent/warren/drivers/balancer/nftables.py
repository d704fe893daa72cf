"""Implements `Balancer`: this host's virtual IPs and published ports in one nftables table.

`plan.py` computes the desired state, and one of the layouts in `selftest.LAYOUTS` renders it. A
self-test on the first call selects the layout. Each update is one `nft -f -` transaction that
contains only the differences. Rules and chains stay in place: if the table were replaced, a packet
between the old and the new hook would match neither, and the client would be rejected. Open
connections are unaffected, because NAT sees only their first packet.

The table contains a marker, which is a digest of its rules and contents. With one query, a new
process can verify that the table is up to date and leave it untouched. `host/ruleset.py` detects
the rules and elements that another program has removed.

This table publishes nothing on loopback addresses. Port ranges and ports on one address, including
127.0.0.1, are in a second table (`scoped_table.py`). A `drop` in another table still takes
precedence; the preflight checks look for such rules.
"""

import asyncio
import json
import logging
import zlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from ipaddress import IPv6Address

from warren.drivers.balancer import nftables_text, selftest
from warren.drivers.balancer import plan as balancer_plan
from warren.drivers.balancer.conntrack import Conntrack
from warren.drivers.balancer.listeners import Listeners, ProtocolPort
from warren.drivers.balancer.nftables_text import TABLE, Layout, Rules
from warren.drivers.balancer.plan import BalancerPlan, Frontend, PlanDiff
from warren.drivers.balancer.protocols import BalancerConfig
from warren.drivers.balancer.route import ensure_route
from warren.drivers.balancer.scoped_plan import ScopedFrontend
from warren.drivers.balancer.scoped_table import ScopedTable
from warren.drivers.balancer.selftest import LAYOUTS
from warren.drivers.host import fallbacks
from warren.drivers.host.commands import run
from warren.drivers.host.ruleset import Ruleset
from warren.model.assignments import ServiceTraffic
from warren.model.errors import DriverError
from warren.model.nodes import HeldPort
from warren.model.services import Protocol
from warren.state import maps

log = logging.getLogger(__name__)


class Nftables:
    """Applies incremental updates, and reloads the table if another program has removed it."""

    def __init__(
        self,
        command: Sequence[str] = ("nft",),
        *,
        conntrack: Conntrack | None = None,
        layout: str = "",
        scan_interval_s: float = 1.0,
        scan_wait_s: float = 0.1,
    ) -> None:
        """Uses the given `layout`, or else the first one that passes the self-test on this host.

        `scan_interval_s` is the minimum interval between scans of all connections, which can take
        seconds on a busy host. A call waits up to `scan_wait_s` for a scan, and then leaves it
        running in the background.
        """
        self._command = tuple(command)
        self._conntrack = conntrack or Conntrack(nft=command)
        self._listeners = Listeners()
        self._ruleset = Ruleset(command)
        self._scoped = ScopedTable(command)
        self._layout = LAYOUTS[layout]() if layout else None
        self._config: BalancerConfig | None = None
        self._rules = Rules("", "")
        self._plan = BalancerPlan("")
        self._digest = 0
        """The digest of the plan."""
        self._services: Mapping[str, ServiceTraffic] = {}
        """The services passed to the last call."""
        self._is_in_kernel = False
        """True if the kernel's table is believed to match the plan."""
        self._installed: frozenset[Frontend] = frozenset()
        """The published ports in the kernel. A process that binds one later does not get it."""
        self._held: dict[Frontend, str] = {}
        self._had_udp = True
        """True if UDP flows may exist. Initially, an earlier process may have left some."""
        self._may_dangle = True
        """True if connections to removed tasks may exist, which is also assumed initially."""
        self._removed: set[str] = set()
        """The addresses of the tasks that have been removed since the last scan began."""
        self._scanned_at = -scan_interval_s
        """The event loop time of the last connection scan."""
        self._scan_interval_s = scan_interval_s
        self._scan_wait_s = scan_wait_s
        self._scan: asyncio.Task[bool] | None = None
        """The connection scan whose result has not been collected yet."""
        self._conntrack_error = ""
        self._lock = asyncio.Lock()

    @property
    def layout(self) -> str:
        """The name of the layout in use, or an empty string before the first `apply`."""
        return self._layout.name if self._layout is not None else ""

    async def apply(
        self, config: BalancerConfig, services: Mapping[str, ServiceTraffic]
    ) -> tuple[HeldPort, ...]:
        async with self._lock:
            layout = self._layout or await self._choose_layout(config)
            if config != self._config:
                await self._reconfigure(config, layout)
            await self._find_port_conflicts(config, services)
            changes = self._plan.change(services, frozenset(self._held))
            marker, self._digest = self._marker, self._digest + balancer_plan.digest(changes)
            is_new, self._services = _differ(self._services, services), services
            before = self._scoped.frontends
            try:
                if changes.before.keys() - changes.after.keys():
                    # A port that moves to the second table must be there before it leaves this one.
                    with suppress(DriverError):  # The call below reports it.
                        await self._scoped.apply(config, services, keep=True)
                if changes and self._is_in_kernel:
                    await self._change(config, layout, changes, marker)
                elif not (is_new and self._is_in_kernel):
                    await self._verify(config, layout)
            except BaseException:
                self._is_in_kernel = False
                raise
            self._installed = self._plan.published(services) - self._held.keys()
            try:
                held = await self._scoped.apply(config, services)
            finally:
                await self._clean_conntrack(config, changes, before)
            return (*self._report(), *held)

    async def close(self) -> None:
        """Cancels the running scan. The rules stay in the kernel."""
        if self._scan is not None:
            self._scan.cancel()
            await asyncio.gather(self._scan, return_exceptions=True)
            self._scan = None

    async def _choose_layout(self, config: BalancerConfig) -> Layout:
        """Returns the layout that is already loaded, or else the first one that works."""
        errors = []
        for name, layout in LAYOUTS.items():
            rules = nftables_text.rules(config, layout())
            if await self._contents(rules) is not None:
                self._layout = layout()
                return self._layout
            message = await selftest.check_layout(name, self._command)
            if not message:
                log.info("balancer: using layout %s", name)
                self._layout = layout()
                return self._layout
            fallbacks.report(f"the balancer cannot use the layout {name} on this host", message)
            errors.append(f"layout {name}: {message}")
        raise DriverError(
            f"no load balancer layout works with nftables on this host: {'; '.join(errors)}"
        )

    async def _reconfigure(self, config: BalancerConfig, layout: Layout) -> None:
        """Applies a new configuration. If only networks were added or removed, the table stays."""
        before, marker = self._config, self._marker
        fixed_part = nftables_text.fixed_part
        if not (before and self._is_in_kernel and fixed_part(before) == fixed_part(config)):
            await self._reset(config, layout)
            return
        self._config, self._is_in_kernel = config, False
        name = self._rules.contents
        marks = nftables_text.delete(name, (marker,)) + nftables_text.add(name, (self._marker,))
        code, _, _ = await self._ruleset.commit(nftables_text.network_rules(config) + marks)
        self._is_in_kernel = code == 0

    async def _reset(self, config: BalancerConfig, layout: Layout) -> None:
        """Resets the plan at startup or after the configuration has changed."""
        self._config, self._is_in_kernel = config, False
        self._rules = nftables_text.rules(config, layout)
        self._plan, self._held = BalancerPlan(config.node_id), {}
        self._digest = 0
        self._installed = await self._published_in_kernel()

    async def _find_port_conflicts(
        self, config: BalancerConfig, services: Mapping[str, ServiceTraffic]
    ) -> None:
        """Finds the published ports that are reserved, or that a host process is using.

        A port that is already in the kernel's table is not checked for processes: the first user
        keeps it, and each check makes the kernel walk all connections.
        """
        published = self._plan.published(services)
        reserved = {Frontend("", p.protocol, p.port): p.holder for p in config.reserved_ports}
        missing = published - self._installed - reserved.keys()
        found: Mapping[ProtocolPort, str] = {}
        if missing:
            ports = {(frontend.protocol, frontend.port) for frontend in missing}
            found = await self._listeners.held(ports, excluding=config.gateway)
        known = self._held
        self._held = {Frontend("", *port): holder for port, holder in found.items()}
        self._held |= {each: reserved[each] for each in published & reserved.keys()}
        for frontend in self._held.keys() - known.keys():
            port = f"{frontend.port}/{frontend.protocol.value}"
            log.warning("not publishing port %s: in use by %s", port, self._held[frontend])

    async def _verify(self, config: BalancerConfig, layout: Layout) -> None:
        """Checks the marker in the kernel, and reloads the table if it is out of date."""
        await ensure_route(config)
        contents = await self._contents(self._rules)
        if (
            contents is None
            or IPv6Address(self._marker) not in _addresses_in(contents)
            or not await self._ruleset.has_contents(
                # Rendering changes a layout's record of unused chains, so this uses a new one.
                TABLE,
                lambda: self._render(LAYOUTS[layout.name](), self._plan.everything()),
            )
        ):
            await self._load(config, layout, has_rules=contents is not None)
        elif not self._is_in_kernel:
            await self._adopt_chains(layout, self._plan.everything())
        self._is_in_kernel = True

    async def _change(
        self, config: BalancerConfig, layout: Layout, changes: PlanDiff, before: str
    ) -> None:
        text = nftables_text.change(
            layout, changes, contents=self._rules.contents, marks=(before, self._marker)
        )
        code, _, message = await self._ruleset.commit(text)
        if code:
            log.warning("balancer: incremental update failed, reloading the table: %s", message)
            contents = await self._contents(self._rules)
            await self._load(config, layout, has_rules=contents is not None)

    async def _load(self, config: BalancerConfig, layout: Layout, *, has_rules: bool) -> None:
        """Loads the full plan in one transaction. Rules and chains are kept if they are current."""
        empty = nftables_text.flush(layout, self._rules.contents)
        begin = (empty if has_rules else "") or self._rules.text
        if has_rules or config != nftables_text.fixed_part(config):
            # Existing rules may name networks that have been removed since.
            begin += nftables_text.network_rules(config)
        plan = self._plan.everything()
        code, _, message = await self._ruleset.commit(begin + self._render(layout, plan))
        if code:
            raise DriverError(f"nftables rejected the rules: {message}")
        if has_rules and empty:
            await self._adopt_chains(layout, plan)

    def _render(self, layout: Layout, plan: PlanDiff) -> str:
        """Renders the commands that fill a table whose sets are empty."""
        name, marks = self._rules.contents, ("", self._marker)
        return nftables_text.change(layout, plan, contents=name, marks=marks)

    async def _adopt_chains(self, layout: Layout, plan: PlanDiff) -> None:
        """Tells the layout about the chains that an earlier process or plan may have left."""
        family, table = TABLE.split()
        code, stdout, _ = await self._nft("-j", "list", "chains", family)
        found = (item.get("chain", {}) for item in ([] if code else json.loads(stdout)["nftables"]))
        layout.adopt([chain["name"] for chain in found if chain.get("table") == table], plan.after)

    @property
    def _marker(self) -> str:
        """The digest of the table's contents, encoded as an IPv6 address for storage in a set."""
        config = self._config
        digest = self._digest
        if config is not None:
            digest += zlib.crc32(" ".join(config.extra_task_networks).encode())
            digest += zlib.crc32((config.export_network + config.ingress_user).encode()) << 96
        return str(IPv6Address(digest % 2**128))

    async def _contents(self, rules: Rules) -> str | None:
        """Returns the listing of the marker set, or None if the table lacks these rules."""
        code, stdout, _ = await self._ruleset.query("list", "set", *TABLE.split(), rules.contents)
        return stdout if code == 0 and self._ruleset.has_rules(TABLE, rules.text) else None

    async def _published_in_kernel(self) -> frozenset[Frontend]:
        """Returns the ports published by an earlier process or under an earlier configuration."""
        code, stdout, _ = await self._nft("-j", "list", "map", *TABLE.split(), "unmatched")
        if code:
            return frozenset()
        found = next(item["map"] for item in json.loads(stdout)["nftables"] if "map" in item)
        keys = (key["concat"] for key, _ in found.get("elem", ()))
        return frozenset(Frontend("", Protocol(protocol), port) for protocol, port in keys)

    async def _clean_conntrack(
        self, config: BalancerConfig, changes: PlanDiff, before: Sequence[ScopedFrontend]
    ) -> None:
        """Deletes stale conntrack entries. Errors are only logged, as the rules are in place."""
        failure = ""
        self._conntrack.link_addresses = self._plan.link_addresses
        try:
            await self._reconcile_udp(config, changes, before)
            await self._end_connections(config, changes)
        except DriverError as error:
            failure = str(error)
        if failure and failure != self._conntrack_error:
            log.warning("balancer: cannot delete stale conntrack entries: %s", failure)
        self._conntrack_error = failure

    async def _reconcile_udp(
        self, config: BalancerConfig, changes: PlanDiff, before: Sequence[ScopedFrontend]
    ) -> None:
        """Deletes stale UDP flows after UDP changes, and periodically to catch racing flows."""
        changed = any(f.protocol is Protocol.UDP for f in (*changes.before, *changes.after))
        scoped = _udp(self._scoped.frontends)
        changed |= scoped != _udp(before)
        if not changed and (changes or not self._had_udp):
            return
        endpoints = self._plan.udp()
        await self._conntrack.reconcile(config, endpoints, scoped)
        self._had_udp = bool(endpoints or scoped)

    async def _end_connections(self, config: BalancerConfig, changes: PlanDiff) -> None:
        """Ends the connections to removed tasks. The scan continues in the background."""
        if not config.ends_connections:
            return
        self._removed |= changes.gone
        self._collect_scan()
        if (self._may_dangle or self._removed) and self._scan is None:
            self._may_dangle = False
            is_due = asyncio.get_running_loop().time() >= self._scanned_at + self._scan_interval_s
            self._scan = asyncio.create_task(self._scan_connections(config))
            await asyncio.wait([self._scan], timeout=self._scan_wait_s if is_due else 0)
            self._collect_scan()

    async def _scan_connections(self, config: BalancerConfig) -> bool:
        """Scans until no more tasks have been removed. Returns True if no connection remains."""
        loop = asyncio.get_running_loop()
        while True:
            await asyncio.sleep(self._scanned_at + self._scan_interval_s - loop.time())
            self._scanned_at, removed, self._removed = loop.time(), self._removed, set()
            config = self._config or config
            try:
                is_clean = await self._conntrack.end_connections(config, self._plan.has, removed)
            except DriverError:
                self._removed |= removed
                raise
            if not self._removed:
                return is_clean

    def _collect_scan(self) -> None:
        """Collects the result of the scan if it has finished, and re-raises its exception."""
        if self._scan is not None and self._scan.done():
            scan, self._scan = self._scan, None
            self._may_dangle |= scan.exception() is not None or not scan.result()
            scan.result()

    def _report(self) -> tuple[HeldPort, ...]:
        return tuple(
            HeldPort(
                service=self._plan.holder(frontend),
                port=frontend.port,
                protocol=frontend.protocol,
                holder=holder,
            )
            for frontend, holder in sorted(self._held.items(), key=_port_order)
            if self._plan.holder(frontend)
        )

    async def _nft(self, *arguments: str) -> tuple[int, str, str]:
        return await run((*self._command, *arguments))


def _addresses_in(listing: str) -> set[IPv6Address]:
    """Returns the elements of a set. nft and Python write some addresses differently."""
    return {IPv6Address(each) for each in listing.replace(",", " ").split() if each.count(":") > 1}


def _differ(before: Mapping[str, ServiceTraffic], after: Mapping[str, ServiceTraffic]) -> bool:
    return any(before.get(name) != after.get(name) for name in maps.changed_keys(before, after))


def _udp(frontends: Sequence[ScopedFrontend]) -> list[ScopedFrontend]:
    return [each for each in frontends if each.span.protocol is Protocol.UDP]


def _port_order(item: tuple[Frontend, str]) -> tuple[int, str]:
    return item[0].port, item[0].protocol.value
