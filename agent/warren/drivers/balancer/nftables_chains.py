"""Implements the second layout: one chain for each frontend, selected by a verdict map.

It is used on kernels that do not support the `ranges` layout, and loads more slowly (one rule and
one map per frontend). Up to Linux 6.2, a chain cannot be deleted right after the map element that
refers to it, so the empty chain stays until a later change.

The `ranges` layout uses this one for its large frontends.
"""

from collections.abc import Collection, Iterator, Mapping

from warren.drivers.balancer import nftables_text as text
from warren.drivers.balancer.plan import ANY_PORT, SHARES, Distribution, Frontend, PlanDiff, Share

_PREFIX = "to_"
_MAP_TYPES = {
    "virtual": "ipv4_addr . inet_proto . inet_service",
    "open": "ipv4_addr . inet_proto",
    "published": "inet_proto . inet_service",
}
MAPS = tuple(f"{kind}_chains" for kind in _MAP_TYPES)
"""The verdict maps that lead to the chains, one for each kind of frontend."""
MAP_DECLARATIONS = "".join(
    f"  map {kind}_chains {{\n    type {key} : verdict\n  }}\n" for kind, key in _MAP_TYPES.items()
)


class ChainsLayout:
    """The `chains` layout."""

    name = "chains"

    def __init__(self) -> None:
        self._unreferenced: tuple[str, ...] = ()
        """The chains that the previous change left unreferenced."""

    def declarations(self) -> str:
        return MAP_DECLARATIONS + _CHAINS

    def flush(self) -> str:
        self._unreferenced = ()
        return ""

    def adopt(self, chains: Collection[str], plan: Mapping[Frontend, Distribution]) -> None:
        used = {_name(frontend) for frontend, balance in plan.items() if balance.shares}
        self._unreferenced = tuple(c for c in chains if c.startswith(_PREFIX) and c not in used)

    def change(self, changes: PlanDiff) -> str:
        removed = {f: balance for f, balance in changes.before.items() if balance.shares}
        desired = {f: balance for f, balance in changes.after.items() if balance.shares}
        used = set(map(_name, desired))
        unused = [name for name in self._unreferenced if name not in used]
        self._unreferenced = tuple(_name(f) for f in removed if f not in desired)
        new = [f for f in desired if f not in removed]
        old = [f for f in removed if f not in desired]
        return "".join(
            (
                *(f"delete chain {text.TABLE} {name}\n" for name in unused),
                *_verdict_updates("delete", old),
                *(f"add chain {text.TABLE} {_name(f)}\n" for f in new),
                # After a reload, a chain that seems new may have the rules of an earlier plan.
                *(f"flush chain {text.TABLE} {_name(f)}\n" for f in (*removed, *new)),
                *(
                    rule
                    for frontend, balance in desired.items()
                    for rule in self._rules(frontend, balance)
                ),
                *_verdict_updates("add", new),
            )
        )

    def statements(self, shares: tuple[Share, ...], *, by_source: bool) -> Iterator[str]:
        """Yields the part of each rule that selects an endpoint. One of them always matches."""
        if not by_source and _is_even(shares):
            # Intervals would slow down every update, before which nft reads all such maps.
            parts = ", ".join(f"{index} : {text.target(s)}" for index, s in enumerate(shares))
            yield f"dnat ip to numgen random mod {len(shares)} map {{ {parts} }}"
            return
        number = text.SOURCE_HASH if by_source else "numgen random mod 10000"
        parts = ", ".join(f"{s.first}-{s.last} : {text.target(s)}" for s in shares)
        yield f"dnat ip to {number} map {{ {parts} }}"

    def _rules(self, frontend: Frontend, balance: Distribution) -> Iterator[str]:
        """Yields the chain's rules: first for pinned sources, then for all other clients."""
        networks = ", ".join(balance.pinned)
        variants = ((f"ip saddr {{ {networks} }} ", balance.pinned_shares), ("", balance.shares))
        for source_match, shares in variants if networks else variants[1:]:
            for statement in self.statements(shares, by_source=balance.by_source):
                yield (
                    f"add rule {text.TABLE} {_name(frontend)} {source_match}meta l4proto "
                    f"{frontend.protocol.value} {statement}\n"
                )


def _is_even(shares: tuple[Share, ...]) -> bool:
    """Returns True if there are several shares, and they are those of equal weights."""
    count = len(shares)
    return count > 1 and all(s.first == SHARES * index // count for index, s in enumerate(shares))


def _verdict_updates(verb: str, frontends: list[Frontend]) -> Iterator[str]:
    write = text.add if verb == "add" else text.delete
    virtual = [f for f in frontends if f.address]
    yield write("virtual_chains", (_verdict_element(f) for f in virtual if f.port != ANY_PORT))
    yield write("open_chains", (_verdict_element(f) for f in virtual if f.port == ANY_PORT))
    yield write("published_chains", (_verdict_element(f) for f in frontends if not f.address))


def _verdict_element(frontend: Frontend) -> str:
    return f"{text.key(frontend)} : goto {_name(frontend)}"


def _name(frontend: Frontend) -> str:
    return f"{_PREFIX}{frontend.address or 'host'}_{frontend.protocol.value}_{frontend.port}"


_CHAINS = """\
  chain virtual {
    ip daddr . ip protocol . th dport vmap @virtual_chains
    ip daddr . ip protocol vmap @open_chains
  }
  chain published {
    ip protocol . th dport vmap @published_chains
  }
"""
