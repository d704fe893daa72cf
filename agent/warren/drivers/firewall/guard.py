"""Implements `Guard`: the firewall for cluster networks and tasks on this host.

It has its own nftables table, which is maintained like the balancer's. Each update is one
transaction with only the differences. A digest in the table lets a new process leave it untouched,
and reveals when another program has removed the rules.

The first check, before NAT, is on the packet's source. A cluster address is trusted only on the
interface that routes back to it: the mesh, where WireGuard authenticates the address, or the task's
own interface. All other sources can send only replies to cluster addresses. The host's own traffic
does not pass this hook, and WireGuard's packets go to external addresses.

The second check applies to packets that are forwarded to tasks. It enforces each task's allowed
callers, which reach only the proxy of a task with strict mutual TLS. For a published port, it
enforces the allowed clients, whose address is still visible on the node that they connected to.
Both checks apply only to the first packet, so open connections continue. They drop instead of
reject: an update that allows the caller may be on its way, and a retransmission then succeeds.

A cluster with links to peers has a third check, of the packets that are forwarded to a link. It
admits only this host's tasks that may call the import, and the tasks of other nodes, which have
passed the same check there. The border's own table filters what arrives from a link.
"""

import json
from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network
from typing import Any

from warren.drivers.balancer.set_table import Contents, SetTable
from warren.drivers.firewall import protection
from warren.drivers.firewall.protocols import DropCounts, GuardConfig
from warren.drivers.host.commands import run
from warren.model.callers import Callers, LinkCallers
from warren.model.links import BORDER_INTERFACE
from warren.model.proxies import INBOUND_PORT
from warren.model.services import Protocol

TABLE = "ip warren_guard"


class NftablesGuard:
    """Applies incremental updates, and reloads the table if another program has removed it."""

    def __init__(self, command: Sequence[str] = ("nft",)) -> None:
        self._command = tuple(command)
        self._table = SetTable(TABLE, command)

    async def apply(self, config: GuardConfig, callers: Callers) -> None:
        await self._table.apply(_rules(config, callers.links), _contents(callers))

    async def dropped(self) -> DropCounts:
        counters = await self._list_objects("counter", "list", "counters", "table", *_TABLE)
        counters += await self._list_objects("counter", "list", "counters", "table", *_PROTECTION)
        sets = await self._list_objects("set", "list", "set", *_TABLE, "kept_from")
        elements = (each["elem"] for found in sets for each in found.get("elem", ()))
        return DropCounts(
            reasons={each["name"]: each["packets"] for each in counters},
            tasks={each["val"]: each["counter"]["packets"] for each in elements},
        )

    async def _list_objects(self, kind: str, *arguments: str) -> list[Any]:
        """Returns the objects of this kind in nft's output, or none if the table is missing."""
        code, stdout, _ = await run((*self._command, "-j", *arguments))
        found = json.loads(stdout)["nftables"] if code == 0 else ()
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
        "mtls_only": frozenset(f"{task} . {caller}" for task, caller in callers.mtls_only),
        "networks": frozenset(f"{task} . {network}" for task, network in callers.networks),
        "ports_tcp": ports(Protocol.TCP),
        "ports_udp": ports(Protocol.UDP),
        "clients_tcp": clients(Protocol.TCP),
        "clients_udp": clients(Protocol.UDP),
        **(_link_contents(callers.links) if callers.links is not None else {}),
    }


def _link_contents(links: LinkCallers) -> Contents:
    return {
        "links": links.blocks,
        "open_imports": links.open,
        "import_tasks": frozenset(f"{called} . {task}" for called, task in links.tasks),
        "import_networks": frozenset(f"{vip} . {network}" for vip, network in links.networks),
    }


def _rules(config: GuardConfig, links: LinkCallers | None) -> str:
    """Renders the script that replaces the table with one that has empty sets."""
    cluster_networks = (config.mesh_network, *config.task_networks, config.vip_network)
    hosts = IPv4Network((0, config.task_subnet_prefix)).hostmask
    inside = ", ".join(cluster_networks)
    return _RULES.format(
        inside=inside,
        link_rules=_LINK_RULES.format(inside=inside, subnet=links.subnet) if links else "",
        from_link=f'iifname "{BORDER_INTERFACE}" accept\n    ' if links else "",
        to_link="ip daddr @links goto to_link\n    " if links else "",
        mesh=config.mesh_network,
        gateways="\n    ".join(
            f"ip saddr {network} ip saddr & {hosts} == {IPv4Address(1)} accept"
            for network in config.task_networks
        ),
        vips=config.vip_network,
        proxy_port=INBOUND_PORT,
    )


_TABLE, _PROTECTION = tuple(TABLE.split()), tuple(protection.TABLE.split())

# The counters are named for the reason of the drop:
# - outside: an external source sent to a cluster address.
# - forged: the source is a cluster address that does not belong to the sender.
# - callers: the sender may not call the task or import. The set `kept_from` counts this per task.
# - plaintext: the sender may call the task only with mutual TLS. `kept_from` counts this too.
# - clients: the published port does not allow the client.
# The original destination port has no type that can be concatenated with a protocol in a key, so
# each protocol has its own sets.
_RULES = """\
add table ip warren_guard
delete table ip warren_guard
table ip warren_guard {{
  counter outside {{ }}
  counter forged {{ }}
  counter callers {{ }}
  counter plaintext {{ }}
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
  set mtls_only {{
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
{link_rules}  chain to_proxy {{
    tcp dport {proxy_port} accept
    counter name plaintext add @kept_from {{ ip daddr counter }} drop
  }}
  chain to_task {{
    ip daddr . ip saddr @tasks accept
    ip daddr @open accept
    ip daddr . ip saddr @networks accept
    ip daddr . ip saddr @mtls_only goto to_proxy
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
    {gateways}
    {from_link}ct status dnat ct original ip daddr != {vips} goto to_port
    {to_link}ip daddr @guarded goto to_task
  }}
}}
"""
_LINK_RULES = """\
  set links {{
    type ipv4_addr
    flags interval
  }}
  set open_imports {{
    type ipv4_addr
  }}
  set import_tasks {{
    type ipv4_addr . ipv4_addr
  }}
  set import_networks {{
    type ipv4_addr . ipv4_addr
    flags interval
  }}
  chain to_link {{
    ip saddr != {{ {inside} }} counter name outside drop
    ip saddr != {subnet} accept
    ct original ip daddr @open_imports accept
    ct original ip daddr . ip saddr @import_tasks accept
    ct original ip daddr . ip saddr @import_networks accept
    counter name callers drop
  }}
"""
