"""Renders the parts of the balancer's nftables table that all layouts share.

A layout defines how a frontend maps to an endpoint: `nftables_ranges.py` uses interval maps,
`nftables_chains.py` one chain per frontend, and `nftables_linear.py` one rule per endpoint. This
module renders the rest: hooks, reject rules and masquerading.

If no endpoint was selected for a packet to a frontend, the filter hooks reject it immediately. If
the frontend does have endpoints, the packet is dropped instead. Kernels before 6.17 can briefly
miss an interval while it is being replaced, and a client retransmits a dropped first packet,
whereas a rejection is final.
"""

import hashlib
import pwd
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Protocol

from warren.drivers.balancer.plan import ANY_PORT, Distribution, Frontend, PlanDiff, Share
from warren.drivers.balancer.protocols import BalancerConfig
from warren.model.links import BORDER_INTERFACE
from warren.model.proxies import proxy_source

TABLE = "ip warren"
SOURCE_HASH = "jhash ip saddr mod 10000 seed 0x77617272"
"""The source hash. Its fixed seed makes all hosts choose the same endpoint for a client."""
_BATCH_SIZE = 500
"""The maximum number of elements per statement. nft 1.0.6 incorrectly splits a statement that
exceeds one netlink message, and the kernel then fails with `File exists` or `No buffer space
available`.
"""
_EXPORT_CHAINS = (
    ("exports", "nat hook prerouting priority -100", "virtual"),
    ("export_refusals", "filter hook forward priority 0", "unserved"),
)
"""The name, hook and target of the chains that only a host with links has."""


class Layout(Protocol):
    """A strategy for rendering the plan as nftables rules."""

    name: str

    def declarations(self) -> str:
        """Renders the table's maps and the chains `virtual` and `published`."""

    def flush(self) -> str:
        """Renders commands that empty the maps. An empty string means: recreate the table."""

    def adopt(self, chains: Collection[str], plan: Mapping[Frontend, Distribution]) -> None:
        """Makes the next change delete those of the table's chains that the plan does not use."""

    def change(self, changes: PlanDiff) -> str:
        """Renders the layout-specific commands that apply the changes."""


@dataclass(frozen=True, slots=True)
class Rules:
    """The script that replaces the table with one that has all rules and empty maps."""

    text: str
    contents: str
    """The name of the marker set. It is derived from the rules, so its presence proves that the
    table has these rules. Its element is the digest of the table's contents. (With 10,000 services,
    nft lists a set in 4 ms. Listing a chain or getting an element takes 400 ms, because nft then
    reads the whole table.)
    """


def rules(config: BalancerConfig, layout: Layout) -> Rules:
    """Renders the rules for the layout and the fixed part of the configuration."""
    chains = _changing_chains(fixed_part(config))
    text = _TABLE.format(
        declarations=layout.declarations(),
        vips=config.vip_network,
        **{name: "\n".join(f"    {rule}" for rule in each) for name, each in chains.items()},
        others=", ".join(("127.0.0.0/8", "169.254.0.0/16", *filter(None, (config.gateway,)))),
    )
    contents = f"contents_{hashlib.sha256(text.encode()).hexdigest()[:16]}"
    return Rules(f"{text}add set {TABLE} {contents} {{ type ipv6_addr; }}\n", contents)


def fixed_part(config: BalancerConfig) -> BalancerConfig:
    """Returns the configuration without the parts that `network_rules` can change."""
    return replace(
        config,
        extra_task_networks=(),
        export_network="",
        own_addresses=(),
        own_ports=(),
        ingress_user="",
    )


def network_rules(config: BalancerConfig) -> str:
    """Renders commands that rewrite the rules for task networks, exports and own addresses.

    The chains stay attached to their hooks, so every packet sees either the old or the new rules.
    """
    return _export_rules(config) + "".join(
        f"flush chain {TABLE} {name}\n"
        + "".join(f"add rule {TABLE} {name} {rule}\n" for rule in each)
        for name, each in _changing_chains(config).items()
    )


def flush(layout: Layout, contents: str) -> str:
    """Renders commands that empty the maps and sets of our table, except for `hairpin`."""
    if not (own := layout.flush()):
        return ""
    sets = ("served", "served_open", contents)
    common = (("map", "unmatched"), *(("set", name) for name in sets))
    return own + "".join(f"flush {kind} {TABLE} {name}\n" for kind, name in common)


def change(layout: Layout, changes: PlanDiff, *, contents: str, marks: tuple[str, str]) -> str:
    """Renders the changes as one transaction.

    `marks` holds the old and the new marker; the old one is empty on the first load. Deletions come
    first, because new elements may reuse the same keys.

    Addresses stay in `hairpin`, which grows to the size of the node's subnet. The old rules may
    just have sent a task's packet back to it, and without masquerading, the connection would hang.
    """
    before, after = marks
    return "".join(
        (
            delete(contents, (before,) if before else ()),
            delete("served", _served(changes.before)),
            delete("served_open", _served_open(changes.before)),
            delete("unmatched", _unmatched(changes.before)),
            layout.change(changes),
            add("unmatched", _unmatched(changes.after)),
            add("served", _served(changes.after)),
            add("served_open", _served_open(changes.after)),
            add("hairpin", (f"{address} . {address}" for address in sorted(changes.local_after))),
            add(contents, (after,)),
        )
    )


def add(name: str, elements: Iterable[str], *, table: str = TABLE) -> str:
    """Renders `add element` statements. nft rejects an empty list, so that yields no statement."""
    return _elements(f"add element {table} {name}", elements)


def delete(name: str, elements: Iterable[str], *, table: str = TABLE) -> str:
    """Renders `delete element` statements. The elements must exist."""
    return _elements(f"delete element {table} {name}", elements)


def key(frontend: Frontend) -> str:
    """Returns the key of a frontend in maps and sets."""
    address, protocol, port = frontend
    parts = (address, protocol.value, "" if port == ANY_PORT else str(port))
    return " . ".join(filter(None, parts))


def target(share: Share) -> str:
    """Returns the DNAT target of a share."""
    return share.address if share.port == ANY_PORT else f"{share.address} . {share.port}"


def export_match(config: BalancerConfig) -> str:
    """Returns the match for a peer's packets to exports, or an empty string without links."""
    network = config.export_network
    return f'iifname "{BORDER_INTERFACE}" ip daddr {network}' if network else ""


def _export_rules(config: BalancerConfig) -> str:
    """Renders commands that add the chains for exports, or delete them if there are no links."""
    match, commands = export_match(config), []
    for name, hook, target in _EXPORT_CHAINS:
        chain = f"{TABLE} {name}"
        commands += [
            f"add chain {chain} {{ type {hook}; }}" if match else f"add chain {chain}",
            f"flush chain {chain}",
            f"add rule {chain} {match} goto {target}" if match else f"delete chain {chain}",
        ]
    return "".join(f"{command}\n" for command in commands)


def _changing_chains(config: BalancerConfig) -> dict[str, tuple[str, ...]]:
    return {**_task_chains(config, config.task_networks), "translated": tuple(_translated(config))}


def _translated(config: BalancerConfig) -> Iterator[str]:
    """Yields the rules for packets from this host and its tasks to its translated addresses.

    Other ports are left to the router, which may forward them to other hosts.
    """
    ports = ", ".join(map(str, config.own_ports))
    for address in config.own_addresses:
        if ports and config.gateway:
            yield f"ip daddr {address} tcp dport {{ {ports} }} dnat to {config.gateway}"
        yield f"ip daddr {address} goto published"


def _ingress_source(config: BalancerConfig) -> Iterator[str]:
    """Keeps a host-network task on an ingress node from taking the ingress for a local client."""
    if config.ingress_user and config.mesh_network:
        with suppress(KeyError):  # No ingress runs without its user.
            uid, source = (
                pwd.getpwnam(config.ingress_user).pw_uid,
                proxy_source(config.task_network),
            )
            yield f'oifname "lo" ip daddr {config.mesh_network} meta skuid {uid} snat to {source}'


def _task_chains(config: BalancerConfig, networks: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
    """Returns the rules of the chains that depend on the task networks.

    The following traffic is masqueraded:
    - from a task to itself;
    - from a published port to another host, because the reply must return through this host;
    - from any client other than a task to a virtual IP's endpoint on another host;
    - from tasks to external networks.

    A balanced connection that is masqueraded cannot continue without its conntrack entry, because
    it would get another source port. If the node forwards the connection, it resets it. The
    endpoint would not always do so: if it has a socket with that port in TIME_WAIT, it sends an
    ACK, and the client keeps waiting.
    """
    mesh, vips = f'"{config.mesh_interface}"', config.vip_network
    not_from_task = " ".join(f"ip saddr != {network}" for network in networks)
    not_to_task = " ".join(f"ip daddr != {network}" for network in networks)
    balanced = (
        "ct status dnat ip saddr . ip daddr @hairpin",
        f"ct status dnat oifname {mesh} ct original ip daddr != {vips}",
        f"ct status dnat oifname {mesh} {not_from_task}",
    )
    masqueraded = (
        *balanced,
        *(f"ip saddr {network} {not_to_task} oifname != {mesh}" for network in networks),
    )
    clamped = (f"oifname {mesh}", *(f"ip daddr {network}" for network in networks))
    return {
        "postrouting": (
            *(f"{match} masquerade fully-random" for match in masqueraded),
            *_ingress_source(config),
        ),
        "forward": (
            *(f"ct state new tcp flags & syn == 0 {match} goto refuse" for match in balanced),
            *(f"{match} tcp flags syn tcp option maxseg size set rt mtu" for match in clamped),
        ),
    }


def _elements(statement: str, elements: Iterable[str]) -> str:
    every = tuple(elements)
    return "".join(
        f"{statement} {{\n  {text}\n}}\n"
        for text in (",\n  ".join(some) for some in _batches(every))
    )


def _batches(elements: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    for first in range(0, len(elements), _BATCH_SIZE):
        yield elements[first : first + _BATCH_SIZE]


def _served(balances: Mapping[Frontend, Distribution]) -> Iterable[str]:
    served = (f for f, balance in balances.items() if f.address and balance.shares)
    return (key(f) for f in served if f.port != ANY_PORT)


def _served_open(balances: Mapping[Frontend, Distribution]) -> Iterable[str]:
    served = (f for f, balance in balances.items() if f.address and balance.shares)
    return (key(f) for f in served if f.port == ANY_PORT)


def _unmatched(balances: Mapping[Frontend, Distribution]) -> Iterable[str]:
    return (
        f"{key(f)} : {'drop' if balance.shares else 'goto refuse'}"
        for f, balance in balances.items()
        if not f.address
    )


# The reject rule for published ports matches only new connections, because the host's outgoing
# connections may use any source port. `served` is looked up twice, because a transaction between
# two lookups may move a frontend from `served_open` to it.
_TABLE = """\
add table ip warren
delete table ip warren
table ip warren {{
{declarations}
  set served {{
    type ipv4_addr . inet_proto . inet_service
  }}
  set served_open {{
    type ipv4_addr . inet_proto
  }}
  map unmatched {{
    type inet_proto . inet_service : verdict
  }}
  set hairpin {{
    type ipv4_addr . ipv4_addr
  }}
  chain prerouting {{
    type nat hook prerouting priority dstnat; policy accept;
    ip daddr {vips} goto virtual
    ip daddr {{ {others} }} return
    fib daddr type local goto published
    goto translated
  }}
  chain output {{
    type nat hook output priority -100; policy accept;
    ip daddr {vips} goto virtual
    ip daddr {{ {others} }} return
    fib daddr type local goto published
    goto translated
  }}
  chain translated {{
{translated}
  }}
  chain postrouting {{
    type nat hook postrouting priority srcnat; policy accept;
{postrouting}
  }}
  chain input {{
    type filter hook input priority filter; policy accept;
    ip daddr {vips} goto unserved
    ip daddr {{ {others} }} return
    ct state new ip protocol . th dport vmap @unmatched
  }}
  chain output_refusals {{
    type filter hook output priority filter; policy accept;
    ip daddr {vips} goto unserved
  }}
  chain forward_refusals {{
    type filter hook forward priority filter; policy accept;
    ip daddr {vips} goto unserved
  }}
  chain unserved {{
    ip daddr . ip protocol . th dport @served drop
    ip daddr . ip protocol @served_open drop
    ip daddr . ip protocol . th dport @served drop
    goto refuse
  }}
  chain refuse {{
    meta l4proto tcp reject with tcp reset
    reject with icmp type port-unreachable
  }}
  chain forward {{
    type filter hook forward priority mangle; policy accept;
{forward}
  }}
}}
"""
