"""Maintains the nftables table that separates this cluster from its peers, on a border node.

WireGuard limits only the source of a peer's packets. Without this table, a peer could reach every
port of the host and every network behind it. The table admits only replies, pings to the link's
address, and the exported ports of that link's exports. It checks every packet before NAT, so a
connection does not outlive its permission, even if it was opened while the table was missing.

Connections are masqueraded in both directions, so only the addresses of a link's block cross it.
The balancer translates an export's address to a task, and refuses connections if there is none.
"""

import asyncio
import re
import socket
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager

from warren.drivers.balancer.set_table import Contents, SetTable
from warren.drivers.border.ingress_filter import UDP_REPLY_PORTS
from warren.drivers.border.protocols import BorderConfig
from warren.drivers.host.commands import run
from warren.drivers.host.ruleset import NETLINK_NETFILTER
from warren.model.errors import DriverError
from warren.model.links import BORDER_INTERFACE, BORDER_NUMBER, BorderLink, address_in, half_of
from warren.model.port_spans import format_range

TABLE = "ip warren_border"
MSS = 1176
"""The largest TCP segment on a link. With all headers and WireGuard's padding, it fits a path with
an MTU of 1280. Larger packets are not always fragmented: wireguard-go drops a batch of them.
"""
_NFTABLES_GROUP = 1 << 6
"""The netlink multicast group NFNLGRP_NFTABLES."""
_READ_BYTES = 1 << 17


class BorderFirewall:
    """Applies incremental updates, and reloads the table if another program has removed it."""

    def __init__(self, command: Sequence[str] = ("nft",)) -> None:
        self._command = tuple(command)
        self._table = SetTable(TABLE, command)
        self._rules = _RULES.format(
            table=TABLE,
            link=f'"{BORDER_INTERFACE}"',
            half="255.255.255.128",
            mss=MSS,
            udp_ports=format_range(UDP_REPLY_PORTS[0], UDP_REPLY_PORTS[-1]),
        )

    async def apply(self, config: BorderConfig) -> None:
        await self._table.apply(self._rules, _contents(config))

    async def open_blocks(self) -> frozenset[str]:
        """Returns the links that the rules in the kernel treat as open."""
        _, stdout, _ = await run((*self._command, "list", "set", *TABLE.split(), "open"))
        return frozenset(f"{each}.0/24" for each in re.findall(r"([\d.]+)\.\d+/25", stdout))

    def watch(self, changed: Callable[[], None]) -> AbstractContextManager[None]:
        """Calls `changed` after each change of the table, while the context is open."""
        return _watch(changed)

    async def remove(self) -> None:
        script = f"add table {TABLE}\ndelete table {TABLE}\n"
        code, _, stderr = await run((*self._command, "-f", "-"), script)
        if code:
            raise DriverError(f"cannot remove the firewall rules for links: {stderr}")


@contextmanager
def _watch(changed: Callable[[], None]) -> Iterator[None]:
    """Calls `changed` when the kernel reports a change of the table, while the context is open.

    The messages are not parsed. Every message about a table contains its name.
    """
    loop, name = asyncio.get_running_loop(), TABLE.split()[1].encode()
    try:
        kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
    except OSError as error:
        raise DriverError(f"cannot watch the firewall rules: {error.strerror}") from error

    def read() -> None:
        try:
            is_affected = name in kernel.recv(_READ_BYTES)
        except OSError:  # After a buffer overrun, anything may have changed.
            is_affected = True
        if is_affected:
            changed()

    with kernel:
        kernel.setblocking(False)
        kernel.bind((0, _NFTABLES_GROUP))
        loop.add_reader(kernel, read)
        try:
            yield
        finally:
            loop.remove_reader(kernel)


def _contents(config: BorderConfig) -> Contents:
    links = config.links
    return {
        "cluster": frozenset(config.cluster_networks),
        "remote": frozenset(map(_remote_half, links)),
        "open": frozenset(_remote_half(each) for each in links if each.block in config.open_blocks),
        "halves": frozenset(_pair(link, 0, 0) for link in links),
        "export_addresses": frozenset(
            _pair(link, BORDER_NUMBER, number) for link in links for number in link.exports.values()
        ),
        "exports": frozenset(export for link in links for export in _exports(link, config)),
    }


def _remote_half(link: BorderLink) -> str:
    return half_of(link.block, link.role.opposite)


def _pair(link: BorderLink, remote: int, local: int) -> str:
    """Returns the key for the addresses with these numbers in the remote and the local half."""
    block, role = link.block, link.role
    return f"{address_in(block, role.opposite, remote)} . {address_in(block, role, local)}"


def _exports(link: BorderLink, config: BorderConfig) -> Iterator[str]:
    for service, number in link.exports.items():
        pair = _pair(link, BORDER_NUMBER, number)
        for port in config.ports.get(service, ()):
            ports = format_range(port.first, port.last)
            yield f"{pair} . {port.protocol.value} . {ports}"


# - `prerouting` runs after conntrack (-200) and before all NAT.
# - `from_link` looks up most packets in hash sets, which is faster than in the intervals of
#   `exports`. It accepts related ICMP errors, which path MTU discovery needs.
# - `arriving` drops what another program's NAT rules have sent to a place outside the cluster.
# - `translation` runs before the other tables' source NAT, of which only the first match counts.
# - `postrouting` runs after it. It stops packets that NAT has skipped, such as invalid ones, and
#   packets that would follow the default route while the interface is missing.
_RULES = """\
add table {table}
delete table {table}
table {table} {{
  counter denied {{ }}
  set cluster {{
    type ipv4_addr
    flags interval
  }}
  set remote {{
    type ipv4_addr
    flags interval
  }}
  set open {{
    type ipv4_addr
    flags interval
  }}
  set halves {{
    type ipv4_addr . ipv4_addr
  }}
  set export_addresses {{
    type ipv4_addr . ipv4_addr
  }}
  set exports {{
    type ipv4_addr . ipv4_addr . inet_proto . inet_service
    flags interval
  }}
  chain from_link {{
    ip saddr & {half} . ip daddr & {half} != @halves counter name denied drop
    ct state invalid drop
    tcp flags syn tcp option maxseg size set {mss}
    ct direction reply accept
    ct state established ip saddr . ip daddr @export_addresses accept
    ip saddr . ip daddr . ip protocol . th dport @exports accept
    ip protocol icmp ct state related accept
    icmp type echo-request ip daddr & 0.0.0.127 == 0.0.0.1 accept
    counter name denied drop
  }}
  chain to_link {{
    ip daddr & {half} . ip saddr & {half} != @halves drop
    tcp flags syn tcp option maxseg size set {mss}
  }}
  chain arriving {{
    ct direction original ct status dnat ip daddr != @cluster counter name denied drop
  }}
  chain leaving {{
    ip daddr @open return
    meta l4proto tcp reject with tcp reset
    meta l4proto udp reject with icmp type port-unreachable
  }}
  chain forwarded_to_link {{
    jump leaving
    ct status dnat accept
    ip saddr != @cluster drop
  }}
  chain prerouting {{
    type filter hook prerouting priority -190; policy accept;
    iifname {link} goto from_link
    iifname != "lo" ip saddr @remote drop
  }}
  chain input {{
    type filter hook input priority -10; policy accept;
    iifname {link} goto arriving
  }}
  chain forward {{
    type filter hook forward priority -10; policy accept;
    iifname {link} goto arriving
    ct state new ip daddr @remote goto forwarded_to_link
  }}
  chain output {{
    type filter hook output priority -10; policy accept;
    ct state new ip daddr @remote goto leaving
  }}
  chain translation {{
    type nat hook postrouting priority 98; policy accept;
    ct direction reply return
    oifname {link} meta l4proto tcp masquerade fully-random
    oifname {link} meta l4proto udp masquerade to :{udp_ports} fully-random
    ip saddr @remote ct status dnat masquerade fully-random
  }}
  chain postrouting {{
    type filter hook postrouting priority 110; policy accept;
    oifname {link} goto to_link
    ip daddr @remote drop
  }}
}}
"""
