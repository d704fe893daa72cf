"""Inside means inside: who may reach the networks of the cluster, and its tasks, on this host.

Implements `ports.Guard` with an nftables table of its own, beside the balancer's and in the same
manner: a change is one transaction that names what differs, and a mark in the table says what is
in it, so a new process touches nothing, and rules that somebody removed are found missing.

Where a packet comes from decides first, before any address is translated. An address inside is
believed only from the interface that leads back to it: that is the mesh, where WireGuard knows
whose address it is, or the task itself. Everybody else gets nothing inside but answers. What a
host sends by itself does not pass there, and the mesh's own packets go to outside addresses.

Then, where packets are forwarded to tasks, the callers of each are looked at; and where they came
by a published port, its clients, who are still seen on the node that they asked. Both look at the
first packet only, so what is open goes on. They drop and do not refuse: news of a new caller may be
on its way, and who sends again is let in then.
"""

import json
from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network
from typing import Any

from warren.drivers.balancer.set_table import Contents, SetTable
from warren.drivers.commands import run
from warren.drivers.ports import Dropped, GuardConfig
from warren.model.callers import Callers
from warren.model.services import Protocol

TABLE = "ip warren_guard"


class NftablesGuard:
    """Writes what changed, and everything when somebody else removed it."""

    def __init__(self, command: Sequence[str] = ("nft",)) -> None:
        self._command = tuple(command)
        self._table = SetTable(TABLE, command)

    async def apply(self, config: GuardConfig, callers: Callers) -> None:
        await self._table.apply(_rules(config), _contents(callers))

    async def dropped(self) -> Dropped:
        counters = await self._listed("counter", "list", "counters", "table", *_TABLE)
        sets = await self._listed("set", "list", "set", *_TABLE, "kept_from")
        elements = (each["elem"] for found in sets for each in found.get("elem", ()))
        return Dropped(
            reasons={each["name"]: each["packets"] for each in counters},
            tasks={each["val"]: each["counter"]["packets"] for each in elements},
        )

    async def _listed(self, kind: str, *question: str) -> list[Any]:
        """Objects of that kind in the answer; none if there are no rules."""
        code, printed, _ = await run((*self._command, "-j", *question))
        found = json.loads(printed)["nftables"] if code == 0 else ()
        return [item[kind] for item in found if kind in item]


def _contents(callers: Callers) -> Contents:
    def ports(protocol: Protocol) -> frozenset[str]:
        return frozenset(str(port) for each, port in callers.ports if each is protocol)

    def clients(protocol: Protocol) -> frozenset[str]:
        return frozenset(
            f"{port} . {network}" for each, port, network in callers.clients if each is protocol
        )

    return {
        "guarded": frozenset(filter(None, (callers.guarded,))),
        "open": callers.open,
        "tasks": frozenset(f"{task} . {caller}" for task, caller in callers.tasks),
        "networks": frozenset(f"{task} . {network}" for task, network in callers.networks),
        "ports_tcp": ports(Protocol.TCP),
        "ports_udp": ports(Protocol.UDP),
        "clients_tcp": clients(Protocol.TCP),
        "clients_udp": clients(Protocol.UDP),
    }


def _rules(config: GuardConfig) -> str:
    """The table with empty sets, in place of any other."""
    inside = (config.mesh_network, config.task_network, config.vip_network)
    hosts = IPv4Network((0, config.task_subnet_prefix)).hostmask
    return _RULES.format(
        inside=", ".join(inside),
        mesh=config.mesh_network,
        tasks=config.task_network,
        vips=config.vip_network,
        hosts=hosts,
        first=IPv4Address(1),
    )


_TABLE = tuple(TABLE.split())

# Counters are named for what was dropped: from outside to an address inside; with an address inside
# that is another's; to a task that its sender may not call, and then by task, too; to a published
# port that is for others.
# Ports of the original destination are of no type that a key could join to a protocol, so each
# protocol has sets of its own.
_RULES = """\
add table ip warren_guard
delete table ip warren_guard
table ip warren_guard {{
  counter outside {{ }}
  counter forged {{ }}
  counter callers {{ }}
  counter clients {{ }}
  set guarded {{
    type ipv4_addr
    flags interval
  }}
  set open {{
    type ipv4_addr
  }}
  set tasks {{
    type ipv4_addr . ipv4_addr
  }}
  set networks {{
    type ipv4_addr . ipv4_addr
    flags interval
  }}
  set kept_from {{
    type ipv4_addr
    size 65535
    flags dynamic
  }}
  set ports_tcp {{
    type inet_service
  }}
  set ports_udp {{
    type inet_service
  }}
  set clients_tcp {{
    type inet_service . ipv4_addr
    flags interval
  }}
  set clients_udp {{
    type inet_service . ipv4_addr
    flags interval
  }}
  chain to_task {{
    ip daddr . ip saddr @tasks accept
    ip daddr @open accept
    ip daddr . ip saddr @networks accept
    counter name callers add @kept_from {{ ip daddr counter }} drop
  }}
  chain to_port {{
    meta l4proto tcp ct original proto-dst . ip saddr @clients_tcp accept
    meta l4proto udp ct original proto-dst . ip saddr @clients_udp accept
    meta l4proto tcp ct original proto-dst @ports_tcp counter name clients drop
    meta l4proto udp ct original proto-dst @ports_udp counter name clients drop
  }}
  chain prerouting {{
    type filter hook prerouting priority -150; policy accept;
    iifname "lo" accept
    ip saddr {{ {inside} }} fib saddr . iif oif missing counter name forged drop
    ip saddr {{ {inside} }} accept
    ip daddr {{ {inside} }} ct state != {{ established, related }} counter name outside drop
  }}
  chain forward {{
    type filter hook forward priority filter; policy accept;
    ct state {{ established, related }} accept
    ip saddr {mesh} accept
    ip saddr {tasks} ip saddr & {hosts} == {first} accept
    ct status dnat ct original ip daddr != {vips} goto to_port
    ip daddr @guarded goto to_task
  }}
}}
"""
