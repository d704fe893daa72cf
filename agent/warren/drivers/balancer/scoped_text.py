"""Renders the nftables table for port ranges and for ports on one address.

It has one rule per frontend and one per endpoint, as in the `linear` layout, so every supported nft
accepts it. Its NAT hooks run just before those of the main table, which still masquerades the
connections and rejects those to a virtual IP that nothing translated.

The kernel routes a packet with a loopback address to a task only with `route_localnet`. That
setting would let neighbors and tasks reach every loopback service of the host whenever these rules
are missing (CVE-2020-8558), so it stays off. Instead, a connection from loopback is translated to
the gateway address, and its packets carry that address while the kernel routes them:

    request  output: the source is set to the gateway, routed, and then translated (SNAT)
    reply    prerouting: the destination is translated back, and set to the gateway for routing;
             input: the destination is restored

Only the output hook starts such a connection, so no packet from outside the host can.
"""

from collections.abc import Iterable, Iterator, Sequence

from warren.drivers.balancer.nftables_linear import LinearLayout
from warren.drivers.balancer.nftables_text import export_match
from warren.drivers.balancer.protocols import BalancerConfig
from warren.drivers.balancer.scoped_plan import ScopedFrontend
from warren.model import port_spans
from warren.model.services import Protocol

TABLE = "ip warren_ports"
CONTENTS = "contents"
"""The name of the set that holds the digest of the rules."""
_LOOPBACK = "127.0.0.0/8"


def rules(config: BalancerConfig, frontends: Sequence[ScopedFrontend]) -> str:
    """Renders the script that replaces all rules. The chains stay attached to their hooks."""
    chains: dict[str, list[str]] = {}
    lists: dict[str, list[str]] = {
        name: [] for name in ("virtual", "published", "loopback", "clients", "refusals")
    }
    for number, frontend in enumerate(frontends):
        chains[chain_name(number)] = list(_balancing(frontend))
        for name, rule in _dispatch(config, frontend, chain_name(number)):
            lists[name].append(rule)
    exports = export_match(config)
    own = f"ip daddr {_set(config.own_addresses)}"
    destinations = ["fib daddr type local", *([own] if config.own_addresses else [])]
    hooks = _HOOKS.format(
        clients="\n    ".join(f"{each} jump clients" for each in destinations),
        published="\n    ".join(f"{each} goto published" for each in destinations),
        exports=f"{exports} goto virtual\n    " if exports else "",
        vips=config.vip_network,
        loopback=_LOOPBACK,
        others=_set((_LOOPBACK, "169.254.0.0/16", *filter(None, [config.gateway]))),
    )
    if config.gateway:
        hooks += _LOOPBACK_HOOKS.format(loopback=_LOOPBACK, gateway=config.gateway)
    body = "".join(_chain(name, each) for name, each in (chains | lists).items())
    # nft 0.9.8 crashes if the block of a table that was just added declares a set.
    return (
        f"add table {TABLE}\nflush table {TABLE}\ntable {TABLE} {{\n{body}{hooks}}}\n"
        f"add set {TABLE} {CONTENTS} {{ type ipv6_addr; }}\n"
    )


def chain_name(number: int) -> str:
    """Returns the name of the chain of the frontend at this position."""
    return f"to_{number}"


def _dispatch(
    config: BalancerConfig, frontend: ScopedFrontend, chain: str
) -> Iterator[tuple[str, str]]:
    """Yields the rules that recognize the frontend's connections, each with its chain."""
    match, is_served = _match(config, frontend), bool(frontend.distribution.shares)
    if frontend.is_virtual:
        yield "virtual", f"{match} goto {chain}"
    elif port_spans.is_loopback(frontend.span.address):
        if is_served and config.gateway:
            yield "loopback", f"{match} ip saddr set {config.gateway} goto {chain}"
    else:
        yield "published", f"{match} goto {chain}"
        if frontend.clients is not None:
            others = f"ip saddr != {_set(frontend.clients)} " if frontend.clients else ""
            yield "clients", f"{match} {others}drop"
        if not is_served:
            reset = " with tcp reset" if frontend.span.protocol is Protocol.TCP else ""
            yield "refusals", f"{match} reject{reset}"


def _match(config: BalancerConfig, frontend: ScopedFrontend) -> str:
    first, last, protocol, address = frontend.span
    parts = [f"ip daddr {address}"] if address else []
    if not address and config.mesh_network:
        # Nodes listen on arbitrary ports of their mesh address, for example to move a volume.
        parts.append(f"ip daddr != {config.mesh_network}")
    parts.append(f"{protocol.value} dport {port_spans.format_range(first, last)}")
    if frontend.held:
        parts.append(f"{protocol.value} dport != {_set(map(str, sorted(frontend.held)))}")
    return " ".join(parts)


def _balancing(frontend: ScopedFrontend) -> Iterator[str]:
    """Yields the rules that select an endpoint: first for pinned sources, then for all others."""
    balance, protocol = frontend.distribution, f"meta l4proto {frontend.span.protocol.value}"
    variants = [(f"ip saddr {_set(balance.pinned)} ", balance.pinned_shares)]
    for source, shares in (*(variants if balance.pinned else ()), ("", balance.shares)):
        for statement in LinearLayout().statements(shares, by_source=balance.by_source):
            yield f"{source}{protocol} {statement}"


def _chain(name: str, statements: Iterable[str]) -> str:
    body = "".join(f"    {each}\n" for each in statements)
    return f"  chain {name} {{\n{body}  }}\n"


def _set(elements: Iterable[str]) -> str:
    return f"{{ {', '.join(elements)} }}"


_HOOKS = """\
  chain prerouting {{
    type nat hook prerouting priority -101; policy accept;
    {exports}ip daddr {vips} goto virtual
    ip daddr {others} return
    {clients}
    {published}
  }}
  chain output {{
    type nat hook output priority -101; policy accept;
    ip daddr {vips} goto virtual
    ip saddr {loopback} ip daddr {loopback} goto loopback
    ip daddr {others} return
    {published}
  }}
  chain input {{
    type filter hook input priority 0; policy accept;
    ip daddr {others} return
    ct state new goto refusals
  }}
"""
# The chain `loopback` sets the source of a connection's first packet, and `loopback_requests` that
# of the later ones. Conntrack (-200) has seen the real source by then, and NAT (-100) has not.
_LOOPBACK_HOOKS = """\
  chain loopback_requests {{
    type filter hook output priority -150; policy accept;
    ip saddr {loopback} ct direction original ct status dnat ct reply ip daddr {gateway} \
ip saddr set {gateway}
  }}
  chain loopback_source {{
    type nat hook postrouting priority 99; policy accept;
    ip saddr {gateway} ct status dnat ct original ip saddr {loopback} snat to {gateway}
  }}
  chain loopback_replies {{
    type filter hook prerouting priority -90; policy accept;
    ip daddr {loopback} ct direction reply ct status dnat ct reply ip daddr {gateway} \
ip daddr set {gateway}
  }}
  chain loopback_delivery {{
    type filter hook input priority 110; policy accept;
    ip daddr {gateway} ct direction reply ct status dnat ct original ip saddr {loopback} \
ip daddr set ct original ip saddr
  }}
"""
