"""Implements `NodeFirewall`: keeps tasks from certain networks and from private ports.

The table exists only on a protected node. Its rules see packets after NAT, so a virtual IP or a
published port is no way around them. They apply to new connections, and reject instead of drop, so
that a cloud's SDK which looks for credentials moves on at once.

Over IPv4, a task is known by its source address, which `guard.py` verifies. Over IPv6, a task has
only the link-local address of its veth interface, from which it can reach the node's listeners.
"""

from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network

from warren.drivers.balancer.set_table import SetTable
from warren.drivers.host.commands import run
from warren.model.errors import DriverError
from warren.model.links import BORDER_INTERFACE
from warren.model.protection import ProtectionRules

TABLE = "inet warren_protection"


class NftablesNodeFirewall:
    """Applies incremental updates, and reloads the table if another program has removed it."""

    def __init__(self, command: Sequence[str] = ("nft",)) -> None:
        self._command = tuple(command)
        self._table: SetTable | None = SetTable(TABLE, command)
        """None once the table is known to be absent."""

    async def apply(self, rules: ProtectionRules | None) -> None:
        if rules is None:
            await self._remove()
            return
        contents = {
            "networks": frozenset(each for each in rules.networks if ":" not in each),
            "networks6": frozenset(each for each in rules.networks if ":" in each),
            "private_ports": frozenset(map(str, rules.private_ports)),
            "public_ports": frozenset(map(str, rules.public_ports)),
            "nodes": rules.node_addresses,
        }
        self._table = self._table or SetTable(TABLE, self._command)
        await self._table.apply(_text(rules), contents)

    async def _remove(self) -> None:
        if self._table is None:
            return
        code, stdout, stderr = await run((*self._command, "list", "tables"))
        if f"table {TABLE}" in stdout.splitlines():
            code, _, stderr = await run((*self._command, "delete", "table", *TABLE.split()))
        if code:
            raise DriverError(f"cannot remove the nftables table {TABLE}: {stderr}")
        self._table = None


def _text(rules: ProtectionRules) -> str:
    return _TEXT.format(
        table=TABLE,
        tasks=", ".join(rules.task_networks),
        not_gateway=f"& {IPv4Network((0, rules.task_subnet_prefix)).hostmask} != {IPv4Address(1)}",
        mesh=rules.mesh_network,
        dns=rules.dns_address,
        tunnels=f'"{rules.mesh_interface}", "{BORDER_INTERFACE}"',
    )


# The first address of each subnet belongs to a node. The rules for IPv6 leave ICMP alone, because
# neighbor discovery uses link-local addresses, also on the veth interfaces of other programs.
# The kernel cannot route a TCP reset to such an address.
_TEXT = """\
add table {table}
delete table {table}
table {table} {{
  counter private_port {{ }}
  counter protected_network {{ }}
  set networks {{
    type ipv4_addr
    flags interval
  }}
  set networks6 {{
    type ipv6_addr
    flags interval
  }}
  set private_ports {{
    type inet_service
  }}
  set public_ports {{
    type inet_service
  }}
  set nodes {{
    type ipv4_addr
  }}
  chain refuse {{
    ip protocol tcp reject with tcp reset
    reject with icmpx type port-unreachable
  }}
  chain to_network {{
    ip daddr @networks counter name protected_network goto refuse
    ct original ip daddr @networks counter name protected_network goto refuse
    ip6 daddr @networks6 counter name protected_network goto refuse
  }}
  chain to_node {{
    tcp dport @private_ports counter name private_port goto refuse
    tcp dport @public_ports accept
    meta l4proto {{ tcp, udp }} th dport 53 ip daddr {dns} accept
    ip daddr {{ {mesh}, {tasks} }} accept
    goto to_network
  }}
  chain to_other_host {{
    oifname {{ {tunnels} }} accept
    ip daddr {{ {tasks} }} accept
    ip daddr @nodes tcp dport @private_ports counter name private_port goto refuse
    goto to_network
  }}
  chain input {{
    type filter hook input priority filter; policy accept;
    ct state {{ established, related }} accept
    ip saddr {{ {tasks} }} ip saddr {not_gateway} goto to_node
    iifname "veth*" ip6 saddr fe80::/10 meta l4proto {{ tcp, udp }} goto to_node
  }}
  chain forward {{
    type filter hook forward priority filter; policy accept;
    ct state {{ established, related }} accept
    ip saddr {{ {tasks} }} goto to_other_host
    iifname "veth*" meta nfproto ipv6 goto to_network
  }}
}}
"""
