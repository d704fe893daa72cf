"""Maintains the nftables table for port ranges and ports on one address, for `nftables.py`.

A host gets no table until a service has such a port. Each update replaces all rules in one
transaction. The table contains a digest of its rules, so a new process leaves an up-to-date table
untouched, and detects when another program has removed it.
"""

import hashlib
import logging
from collections import defaultdict
from collections.abc import Mapping, Sequence
from ipaddress import IPv6Address

from warren.drivers.balancer import scoped_text
from warren.drivers.balancer.listeners import Listeners, ProtocolPort
from warren.drivers.balancer.protocols import BalancerConfig
from warren.drivers.balancer.scoped_plan import ScopedFrontend, ScopedPlan
from warren.drivers.balancer.scoped_text import CONTENTS, TABLE
from warren.drivers.host.ruleset import Ruleset
from warren.model.assignments import ServiceTraffic
from warren.model.errors import DriverError
from warren.model.nodes import HeldPort
from warren.model.port_spans import PortSpan

log = logging.getLogger(__name__)


class ScopedTable:
    """The table `ip warren_ports`. The caller serializes the calls."""

    def __init__(self, command: Sequence[str]) -> None:
        self._listeners = Listeners()
        self._ruleset = Ruleset(command)
        self._plan: ScopedPlan | None = None
        self._held: Mapping[PortSpan, Mapping[int, str]] = {}
        """The ports of each published span that are reserved or in use, each with its holder."""
        self._has_table: bool | None = None
        """True if the table exists, or None if unknown: an earlier process may have left one."""
        self.frontends: tuple[ScopedFrontend, ...] = ()
        """The frontends of the last successful `apply`."""

    async def apply(
        self, config: BalancerConfig, services: Mapping[str, ServiceTraffic], *, keep: bool = False
    ) -> tuple[HeldPort, ...]:
        """Applies the scoped ports of the services, and returns those that a host process uses.

        With `keep`, the ports that the services no longer have stay until the next call.
        """
        if self._plan is None or self._plan.config != config:
            self._plan = ScopedPlan(config)
        planned = self._plan.change(services)
        if not planned and self._has_table is False:
            return ()
        await self._find_held(config, {each.span for each in planned if not each.is_virtual})
        frontends = tuple(
            each._replace(held=frozenset(self._held.get(each.span, ()))) for each in planned
        )
        if keep:
            spans = {each.span for each in frontends}
            frontends += tuple(each for each in self.frontends if each.span not in spans)
        code, listed, _ = await self._ruleset.query("list", "set", *TABLE.split(), CONTENTS)
        self._has_table = bool(frontends) or code == 0
        # An empty table is kept, because open connections to loopback ports still need it.
        if self._has_table:
            await self._load(config, frontends, listed)
        self.frontends = frontends
        return tuple(
            HeldPort(service=each.service, port=port, protocol=each.span.protocol, holder=holder)
            for each in frontends
            for port, holder in sorted(self._held.get(each.span, {}).items())
        )

    async def _find_held(self, config: BalancerConfig, spans: set[PortSpan]) -> None:
        """Checks all ports of a new span, and otherwise only those that were in use."""
        unchecked = {span: self._held.get(span, range(span.first, span.last + 1)) for span in spans}
        by_address: defaultdict[str, set[ProtocolPort]] = defaultdict(set)
        for span, ports in unchecked.items():
            by_address[span.address].update((span.protocol, port) for port in ports)
        found = {
            address: await self._listeners.held(ports, excluding=config.gateway, address=address)
            for address, ports in by_address.items()
            if ports
        }
        held = {
            span: {
                port: holder
                for (protocol, port), holder in found.get(span.address, {}).items()
                if protocol is span.protocol and port in ports
            }
            for span, ports in unchecked.items()
        }
        for span, ports in held.items():
            reserved = config.reserved_ports
            ports.update({p.port: p.holder for p in reserved if span.covers(p.port, p.protocol)})
            for port in ports.keys() - self._held.get(span, {}).keys():
                log.warning("not publishing port %d of %s: in use by %s", port, span, ports[port])
        self._held = held

    async def _load(
        self, config: BalancerConfig, frontends: Sequence[ScopedFrontend], listed: str
    ) -> None:
        """Replaces the rules, unless the listing of the digest set shows that they are current."""
        rules = scoped_text.rules(config, frontends)
        digest = str(IPv6Address(hashlib.blake2b(rules.encode(), digest_size=16).digest()))
        if digest in listed.split() and self._ruleset.has_rules(TABLE, rules):
            return
        rules += f"flush set {TABLE} {CONTENTS}\nadd element {TABLE} {CONTENTS} {{ {digest} }}\n"
        unused = map(scoped_text.chain_name, range(len(frontends), len(self.frontends)))
        cleanup = "".join(f"delete chain {TABLE} {name}\n" for name in unused)
        # The second script is for a table that another program or version has changed.
        for script in (rules + cleanup, f"add table {TABLE}\ndelete table {TABLE}\n{rules}"):
            code, _, message = await self._ruleset.commit(script)
            if not code:
                return
        raise DriverError(f"nftables rejected the rules for port ranges and addresses: {message}")
