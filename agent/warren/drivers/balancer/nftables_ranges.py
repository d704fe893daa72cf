"""Implements the preferred layout: interval maps from `frontend . number` to an endpoint.

Load balancing takes three rules regardless of the number of services, and an update lists only the
intervals to delete and add. Some maps use a random number, and the others hash the client's
address.

The kernel copies an entire interval map on every change. Virtual IPs are therefore sharded across
several maps by their low bits, which makes updates several times faster with 10,000 services.

Frontends with pinned sources have their own maps. These are consulted after the regular maps, so
connections to other frontends never reach them. A set lists the pinned clients and selects one of
two maps. Virtual IPs that accept every port come last, in maps without a port in the key. (A single
map with the client in its key does not work: nft loses the field types of a five-part key, and then
rejects a number in the last field.)

One endpoint more or less shifts most intervals of its frontend, and replacing each takes time in
proportion to the size of the shared map. A large frontend therefore has its own chain, as in the
`chains` layout. It moves between the two forms in one transaction.
"""

from collections.abc import Collection, Iterator, Mapping
from ipaddress import IPv4Address

from warren.drivers.balancer import nftables_chains
from warren.drivers.balancer import nftables_text as text
from warren.drivers.balancer.plan import ANY_PORT, Distribution, Frontend, PlanDiff, Share

SHARDS = 16
LARGE = 16
"""The number of intervals from which a frontend has its own chain. A lower one does not pay,
because every update and every load gets slower with the number of such chains.
"""
_KEYS = {
    "open": "ip daddr . ip protocol",
    "virtual": "ip daddr . ip protocol . th dport",
    "published": "ip protocol . th dport",
}
"""The lookup key for each kind of frontend."""
_SHARDED_KINDS = ("open", "virtual")
"""The kinds that are sharded across several maps."""
_CHAIN_KINDS = {
    **{f"{kind}_{part}": kind for kind in _SHARDED_KINDS for part in range(SHARDS)},
    "published": "published",
    **{f"{group}_{kind}": kind for kind in _KEYS for group in ("pinned", "others")},
}
"""The kind of frontend in each chain. Each of these chains has two maps."""
_RANDOM = "numgen random mod 10000"
_SELECTORS = {"chance": _RANDOM, "source": text.SOURCE_HASH}
_Elements = dict[str, dict[str, None]]
"""The ordered elements of each map and set."""


class RangesLayout:
    """The `ranges` layout."""

    name = "ranges"

    def __init__(self) -> None:
        self._large = nftables_chains.ChainsLayout()

    def declarations(self) -> str:
        # The comment changes the marker, so that a table with another threshold is replaced.
        large = f"  # own chains from {LARGE} intervals\n{nftables_chains.MAP_DECLARATIONS}"
        maps = "".join(map(_map, _maps()))
        sets = "".join(map(_set, _KEYS))
        return f"{large}{maps}{sets}{''.join(map(_chains, _KEYS))}"

    def flush(self) -> str:
        self._large.flush()
        maps = (f"flush map {text.TABLE} {name}\n" for name in (*_maps(), *nftables_chains.MAPS))
        sets = (f"flush set {text.TABLE} {_clients(kind)}\n" for kind in _KEYS)
        return "".join((*maps, *sets))

    def adopt(self, chains: Collection[str], plan: Mapping[Frontend, Distribution]) -> None:
        self._large.adopt(chains, _large(plan))

    def change(self, changes: PlanDiff) -> str:
        """Renders only the elements that differ, so unchanged intervals stay in place."""
        large = PlanDiff(before=_large(changes.before), after=_large(changes.after))
        before, after = _elements(changes.before), _elements(changes.after)
        deleted = (
            text.delete(name, (e for e in elements if e not in after.get(name, {})))
            for name, elements in before.items()
        )
        added = (
            text.add(name, (e for e in elements if e not in before.get(name, {})))
            for name, elements in after.items()
        )
        return "".join((*deleted, self._large.change(large), *added))


def _large(balances: Mapping[Frontend, Distribution]) -> dict[Frontend, Distribution]:
    return {frontend: balance for frontend, balance in balances.items() if _is_large(balance)}


def _is_large(balance: Distribution) -> bool:
    return len(balance.shares) + len(balance.pinned_shares) >= LARGE


def _maps() -> list[str]:
    return [f"{chain}_by_{selector}" for chain in _CHAIN_KINDS for selector in _SELECTORS]


def _map(name: str) -> str:
    # Source-hash maps are also declared with numgen, because `nft list` in version 1.0.6 crashes on
    # a map that is declared with jhash.
    kind = _CHAIN_KINDS[name.partition("_by_")[0]]
    target = "ip daddr" if kind == "open" else "ip daddr . th dport"
    return (
        f"  map {name} {{\n"
        f"    typeof {_KEYS[kind]} . {_RANDOM} : {target}\n"
        "    flags interval\n"
        "  }\n"
    )


def _set(kind: str) -> str:
    return (
        f"  set {_clients(kind)} {{\n"
        f"    typeof ip saddr . {_KEYS[kind]}\n"
        "    flags interval\n"
        "  }\n"
    )


def _clients(kind: str) -> str:
    """Returns the name of the set that holds pairs of pinned source and frontend."""
    return f"pinned_clients_{kind}"


def _chains(kind: str) -> str:
    """Renders all chains for one kind of frontend. Each chain follows its jump targets."""
    chains = [chain for chain in _CHAIN_KINDS if _CHAIN_KINDS[chain] == kind]
    ends = [chain for chain in chains if _is_pinning_target(chain)]
    others = [chain for chain in chains if chain not in ends]
    spread = _dispatch_chain(kind) if kind in _SHARDED_KINDS else ""
    return "".join((*map(_chain, ends), _pinning_chain(kind), *map(_chain, others), spread))


def _chain(chain: str) -> str:
    kind = _CHAIN_KINDS[chain]
    rules = (
        f"    meta l4proto {{ tcp, udp }} dnat ip to {_KEYS[kind]} . {number} "
        f"map @{chain}_by_{selector}\n"
        for selector, number in _SELECTORS.items()
    )
    fallthrough = "" if _is_pinning_target(chain) else f"    goto trials_{kind}\n"
    if chain == "others_virtual":
        fallthrough = "    goto open\n"
    large = _large_rule(kind) if chain == kind else ""
    return f"  chain {chain} {{\n{large}{''.join(rules)}{fallthrough}  }}\n"


def _large_rule(kind: str) -> str:
    """Renders the first rule for a kind of frontend, which leads to the chain of a large one."""
    return f"    {_KEYS[kind]} vmap @{kind}_chains\n"


def _pinning_chain(kind: str) -> str:
    """Renders the chain for frontends with pinned sources."""
    rule = f"    ip saddr . {_KEYS[kind]} @{_clients(kind)} goto pinned_{kind}\n"
    return f"  chain trials_{kind} {{\n{rule}    goto others_{kind}\n  }}\n"


def _is_pinning_target(chain: str) -> bool:
    return chain.startswith(("pinned_", "others_"))


def _dispatch_chain(kind: str) -> str:
    """Renders the chain that dispatches a virtual IP to its shard."""
    verdicts = ", ".join(f"0.0.0.{part} : goto {kind}_{part}" for part in range(SHARDS))
    rule = f"    ip daddr & 0.0.0.{SHARDS - 1} vmap {{ {verdicts} }}\n"
    return f"  chain {kind} {{\n{_large_rule(kind)}{rule}  }}\n"


def _elements(balances: Mapping[Frontend, Distribution]) -> _Elements:
    found: _Elements = {}
    for frontend, balance in balances.items():
        if _is_large(balance):
            continue
        key, kind = text.key(frontend), _CHAIN_KINDS[_chain_name(frontend)]
        selector = "source" if balance.by_source else "chance"
        if balance.pinned:
            clients = (f"{network} . {key}" for network in balance.pinned)
            found.setdefault(_clients(kind), {}).update(dict.fromkeys(clients))
            _put(found, f"pinned_{kind}_by_{selector}", key, balance.pinned_shares)
            _put(found, f"others_{kind}_by_{selector}", key, balance.shares)
        else:
            _put(found, f"{_chain_name(frontend)}_by_{selector}", key, balance.shares)
    return found


def _put(found: _Elements, name: str, key: str, shares: tuple[Share, ...]) -> None:
    found.setdefault(name, {}).update(dict.fromkeys(_intervals(key, shares)))


def _chain_name(frontend: Frontend) -> str:
    if not frontend.address:
        return "published"
    kind = "open" if frontend.port == ANY_PORT else "virtual"
    return f"{kind}_{int(IPv4Address(frontend.address)) % SHARDS}"


def _intervals(key: str, shares: tuple[Share, ...]) -> Iterator[str]:
    for share in shares:
        yield f"{key} . {share.first}-{share.last} : {text.target(share)}"
