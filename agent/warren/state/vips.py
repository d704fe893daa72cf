"""Finds free virtual IPs. Services and imports share one pool, and each name has one address.

The search starts at a hash of the name. A removed service's address is therefore unlikely to be
reused while clients and caches still have it, and a recreated service usually gets its previous
address. `apply` uses the search for imports, so its result must never change.
"""

import zlib
from collections.abc import Iterator
from ipaddress import IPv4Network

from warren.state.cluster import ClusterState


def free(state: ClusterState, name: str) -> Iterator[str]:
    """Yields the free addresses, in the order in which the name should take them."""
    assert state.cluster is not None, "addresses exist only in a cluster"
    pool = IPv4Network(state.cluster.spec.vip_network)
    first = 1 if pool.prefixlen < 31 else 0
    count = pool.num_addresses - 2 * first
    of_services, of_imports = state.vips(), {each.vip for each in state.imports.values()}
    if len(of_services) + sum(vip not in of_services for vip in of_imports) >= count:
        return
    start = zlib.crc32(name.encode()) % count
    for step in range(count):
        vip = str(pool[first + (start + step) % count])
        if vip not in of_services and vip not in of_imports:
            yield vip


def needed(state: ClusterState) -> int:
    """Returns the number of names that have or need an address."""
    return len(state.services) + sum(name not in state.services for name in state.imports)
