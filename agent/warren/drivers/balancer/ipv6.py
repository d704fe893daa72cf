"""Implements `Ipv6Ports`: an nftables table hands IPv6 clients to the relay.

The table uses TPROXY, so nothing binds a published port, and a socket of another program always
gets its packets. The same table enforces `allow_from`: without it, no client reaches the relay.
A host gets no table until it has an IPv6 address and a published port. The relay itself is in
`drivers/relay/`.
"""

import asyncio
import contextlib
import logging
from collections.abc import Sequence
from pathlib import Path

from warren.drivers.balancer import forward_filters, route
from warren.drivers.balancer.listeners import Listeners
from warren.drivers.balancer.set_table import Contents, SetTable
from warren.drivers.host.commands import run
from warren.drivers.host.ruleset import Ruleset
from warren.drivers.relay import addresses
from warren.model.callers import Ipv6Port
from warren.model.errors import DriverError
from warren.model.nodes import IPV6_ONLY, HeldPort
from warren.model.services import Protocol

log = logging.getLogger(__name__)

TABLE = "inet warren_ipv6"
_ADDRESSES = Path("/proc/net/if_inet6")
_GLOBAL_SCOPE = "00"


class RelayedPorts:
    """Publishes ports over IPv6. `mode` is the `published_ipv6` setting: auto, always or never."""

    def __init__(
        self, mode: str = "auto", command: Sequence[str] = ("nft",), *, check_s: float = 4.0
    ) -> None:
        """Caches the result for an unchanged set of ports for `check_s` seconds."""
        self._mode = mode
        self._command = tuple(command)
        self._check_s = check_s
        self._table = SetTable(TABLE, command)
        self._ruleset = Ruleset(command)
        self._listeners = Listeners()
        self._has_table: bool | None = None
        """True if the table exists, or None if unknown: an earlier process may have left one."""
        self._ports: Sequence[Ipv6Port] | None = None
        self._checked_at = 0.0
        self._unavailable: tuple[HeldPort, ...] = ()

    async def apply(self, ports: Sequence[Ipv6Port]) -> tuple[HeldPort, ...]:
        now = asyncio.get_running_loop().time()
        if ports == self._ports and now - self._checked_at < self._check_s:
            return self._unavailable
        desired = ports if self._mode != "never" and _has_ipv6() else ()
        try:
            unavailable = await self._publish(desired)
        except DriverError as error:
            # Rules that are out of date could admit a client that `allow_from` no longer lists.
            with contextlib.suppress(DriverError):
                await run((*self._command, "delete", "table", *TABLE.split()))
            self._has_table = None
            unavailable = tuple(_unavailable_port(port, str(error)) for port in desired)
        for reason in {each.holder for each in unavailable} - {e.holder for e in self._unavailable}:
            log.warning("a published port is not reachable over %s", reason)
        self._ports, self._checked_at, self._unavailable = ports, now, unavailable
        return unavailable

    async def _publish(self, ports: Sequence[Ipv6Port]) -> tuple[HeldPort, ...]:
        blocker = await self._blocking_reason() if ports else ""
        if blocker or not ports:
            await self._close_all()
            return tuple(_unavailable_port(port, blocker) for port in ports)
        self._has_table = True
        await route.ensure_aliases()
        await self._table.apply(_RULES, _contents(ports))
        held = await self._listeners.held_on_ipv6({(port.protocol, port.port) for port in ports})
        return tuple(
            _unavailable_port(port, f"in use by {held[port.protocol, port.port]} on that host")
            for port in ports
            if (port.protocol, port.port) in held
        )

    async def _blocking_reason(self) -> str:
        """Returns the reason why no port can be published, or an empty string."""
        if self._mode == "auto" and (chain := await forward_filters.find(self._ruleset)):
            return f"clients would bypass the firewall ({chain}); see warren_published_ipv6"
        if not self._listeners.has_ipv6_loopback_listener(addresses.PORT):
            return "warren-relay.socket is not active"
        return ""

    async def _close_all(self) -> None:
        """Closes all ports but keeps the table, which the relay's open connections still need."""
        if self._has_table is None:
            code, _, _ = await run((*self._command, "list", "set", *TABLE.split(), "ports"))
            self._has_table = code == 0
        if self._has_table:
            await self._table.apply(_RULES, _contents(()))


def _has_ipv6() -> bool:
    """Returns True if the host has an IPv6 address other than loopback and link-local."""
    try:
        lines = _ADDRESSES.read_text().splitlines()
    except FileNotFoundError:
        return False
    return any(line.split()[3] == _GLOBAL_SCOPE for line in lines)


def _unavailable_port(port: Ipv6Port, reason: str) -> HeldPort:
    return HeldPort(
        service=port.service, port=port.port, protocol=port.protocol, holder=IPV6_ONLY + reason
    )


def _contents(ports: Sequence[Ipv6Port]) -> Contents:
    keys = {f"{port.protocol.value} . {port.port}": port for port in ports}
    return {
        "ports": frozenset(keys),
        "open": frozenset(key for key, port in keys.items() if port.clients is None),
        "clients_tcp": _clients(ports, Protocol.TCP),
        "clients_udp": _clients(ports, Protocol.UDP),
    }


def _clients(ports: Sequence[Ipv6Port], protocol: Protocol) -> frozenset[str]:
    own = (port for port in ports if port.protocol is protocol)
    return frozenset(f"{port.port} . {network}" for port in own for network in port.clients or ())


# The hook runs after destination NAT, so that ports published by Docker still reach Docker.
# Only a SYN starts a TCP connection, so open connections survive a change to `allow_from`.
# nft 1.0.6 cannot use `meta l4proto` in a key with intervals, so clients are in two sets.
# The input chain rejects packets that the balancer did not send to a task, because the relay must
# never reach a host process.
_RULES = f"""\
add table {TABLE}
delete table {TABLE}
table {TABLE} {{
  set ports {{
    type inet_proto . inet_service
  }}
  set open {{
    type inet_proto . inet_service
  }}
  set clients_tcp {{
    type inet_service . ipv6_addr
    flags interval
  }}
  set clients_udp {{
    type inet_service . ipv6_addr
    flags interval
  }}
  chain relay {{
    meta l4proto {{ tcp, udp }} tproxy ip6 to [::1]:{addresses.PORT} accept
  }}
  chain published {{
    socket transparent 0 accept
    tcp flags & syn == 0 goto relay
    iifname "lo" goto relay
    meta l4proto . th dport @open goto relay
    tcp dport . ip6 saddr @clients_tcp goto relay
    udp dport . ip6 saddr @clients_udp goto relay
    counter drop
  }}
  chain prerouting {{
    type filter hook prerouting priority -90; policy accept;
    ip6 daddr != {{ ::1, fe80::/10 }} meta l4proto . th dport @ports fib daddr type local \
goto published
  }}
  chain input {{
    type filter hook input priority filter; policy accept;
    ip daddr {addresses.ENTRY} meta l4proto tcp reject with tcp reset
    ip daddr {addresses.ENTRY} meta l4proto udp reject
  }}
}}
"""
