"""Decides which links each peering has, which block each link uses, and whether it is up.

Every local border node gets a link to every border node of the peer. The acceptor allocates the
blocks and lists them in its catalog. The dialer copies those that are free on its side. While a
link lacks a block, the dialer lists the blocks of its other peerings, and the acceptor moves any
link that uses one. Two acceptors that choose the same block therefore settle in one more exchange.

A peer's catalog is untrusted: it can never take a block from another peering. It can claim another
peer's key, which gains it nothing (`drivers/border/peers.py`).
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from datetime import datetime
from functools import lru_cache
from ipaddress import IPv4Address, IPv4Network

from warren.core.federation import link_settings
from warren.core.federation.lifecycle import blocks_of_others, cluster_spec
from warren.model.catalogs import Catalog, CatalogLink
from warren.model.clusters import ClusterSpec
from warren.model.links import (
    BLOCK_PREFIX,
    BORDER_NODES_MAX,
    DEFAULT_LINK_NETWORK,
    BorderNode,
    Link,
    LinkReport,
    PeeringRole,
)
from warren.model.nodes import NodeState
from warren.model.peerings import LinkReports, Peering
from warren.state.cluster import ClusterState
from warren.state.commands import SetLinks

_BLOCK_SIZE = 1 << (32 - BLOCK_PREFIX)
_Pair = tuple[str, BorderNode]
"""The ID of a local border node, and a border node of the peer."""
_Owners = Mapping[str, str]
"""The name of the peering that uses each block."""


def decide(
    state: ClusterState, reports: Callable[[Peering], LinkReports], now: datetime
) -> tuple[SetLinks, ...]:
    """Returns a command for each peering whose links have to change."""
    if not state.peerings:
        return ()
    spec, local, owners = cluster_spec(state), border_nodes(state), _owners(state)
    if link_settings.network_problem(spec):
        local = ()
    commands = []
    for name, peering in sorted(state.peerings.items()):
        blocks = _blocks(spec, peering, _pairs(local, peering), owners)
        links = _links(state, peering, blocks, reports(peering), now)
        if links != peering.links:
            owners |= {link.block: name for link in links}
            commands.append(SetLinks(peering=name, cluster_id=peering.cluster_id, links=links))
    return tuple(commands)


def may_change(before: ClusterState, state: ClusterState) -> bool:
    """Returns whether `decide` may have a different result for `state`, given the same reports."""
    return (
        before.peerings is not state.peerings
        or before.cluster is not state.cluster
        or before.border_nodes() != state.border_nodes()
    )


def border_nodes(state: ClusterState) -> tuple[BorderNode, ...]:
    """Returns the border nodes for a catalog, sorted by name. A node that is down stays listed."""
    port = cluster_spec(state).effective_border_port
    return tuple(
        BorderNode(
            node_id=node.id,
            name=node.spec.name,
            public_key=node.description.border_key,
            endpoint=f"{node.spec.border_address or node.description.client_address}:{port}",
        )
        for node in state.border_nodes()
        if node.description.border_key
    )[:BORDER_NODES_MAX]


def catalog_links(peering: Peering) -> tuple[CatalogLink, ...]:
    """Returns the links for the catalog of an acceptor. A dialer lists none."""
    if peering.role is not PeeringRole.ACCEPTOR:
        return ()
    return tuple(
        CatalogLink(block=k.block, acceptor_node_id=k.node_id, dialer_node_id=k.remote.node_id)
        for k in peering.links
    )


def taken_blocks(state: ClusterState, peering: Peering) -> tuple[str, ...]:
    """Returns the blocks for the catalog of a dialer: those of other peerings, if it needs one."""
    if peering.role is not PeeringRole.DIALER or _has_all_links(state, peering):
        return ()
    return blocks_of_others(state, peering.spec.name)


def problems(state: ClusterState, peering: Peering) -> tuple[str, ...]:
    """Returns the reasons why the peering lacks links, each with what to change."""
    found = [
        *link_settings.border_problems(state),
        link_settings.network_problem(cluster_spec(state)),
    ]
    if peering.catalog is not None and not peering.catalog.border_nodes:
        found.append(
            f"{peering.spec.name} has no working border node; its operator must set "
            "warren_node_border: true for one or two hosts"
        )
    elif peering.catalog is not None and not _has_all_links(state, peering):
        found += _allocation_problems(state, peering, peering.catalog)
    return tuple(filter(None, found))


def _allocation_problems(state: ClusterState, peering: Peering, catalog: Catalog) -> Iterator[str]:
    name, spec, owners = peering.spec.name, cluster_spec(state), _owners(state)
    local = border_nodes(state)
    for remote in catalog.border_nodes:
        if _has_local_key(remote, local):
            yield f"border node {remote.name} of {name} has the key of another border node"
    taken = {*owners, *catalog.taken_blocks}
    if all(block in taken for block in _common_blocks(spec, catalog)):
        yield (
            f"link_network has no free /{BLOCK_PREFIX} block in both clusters: it is "
            f"{spec.effective_link_network} here and {_network_of(catalog)} in {name}; set the "
            "same or a larger network in both with: warren cluster update --link-network CIDR"
        )


def _has_all_links(state: ClusterState, peering: Peering) -> bool:
    if peering.catalog is None:
        return False
    local, remote = border_nodes(state), peering.catalog.border_nodes
    linked = {(link.node_id, link.remote.node_id) for link in peering.links}
    return all((own.node_id, other.node_id) in linked for own in local for other in remote)


def _owners(state: ClusterState) -> dict[str, str]:
    return {link.block: name for name, each in state.peerings.items() for link in each.links}


def _pairs(local: tuple[BorderNode, ...], peering: Peering) -> list[_Pair]:
    listed = peering.catalog.border_nodes[:BORDER_NODES_MAX] if peering.catalog is not None else ()
    by_key = {each.public_key: each for each in listed if not _has_local_key(each, local)}
    by_id = {each.node_id: each for each in by_key.values()}
    return [(own.node_id, remote) for own in local for remote in by_id.values()]


def _has_local_key(remote: BorderNode, local: tuple[BorderNode, ...]) -> bool:
    return any(remote.public_key == own.public_key for own in local)


def _blocks(
    spec: ClusterSpec, peering: Peering, pairs: list[_Pair], owners: _Owners
) -> Mapping[str, _Pair]:
    """Returns the pairs that can have a link, by block."""
    catalog, name = peering.catalog, peering.spec.name
    if catalog is None:
        return {}
    is_acceptor = peering.role is PeeringRole.ACCEPTOR
    if is_acceptor:
        known = {(k.node_id, k.remote.node_id): k.block for k in peering.links}
    else:
        known = {(k.dialer_node_id, k.acceptor_node_id): k.block for k in catalog.links}
    refused = frozenset(catalog.taken_blocks if is_acceptor else ())
    span = _common_span(spec, catalog)
    found: dict[str, _Pair] = {}

    def is_free(block: str) -> bool:
        return owners.get(block, name) == name and block not in refused and block not in found

    missing = []
    for pair in pairs:
        block = known.get((pair[0], pair[1].node_id), "")
        if _start_of(block) in span and is_free(block):
            found[block] = pair
        else:
            missing.append(pair)
    if is_acceptor:
        # A block that this peering has just released still has the reports of its former link.
        unused = (b for b in _common_blocks(spec, catalog) if b not in owners and is_free(b))
        found |= {block: pair for pair, block in zip(missing, unused, strict=False)}
    return found


def _links(
    state: ClusterState,
    peering: Peering,
    blocks: Mapping[str, _Pair],
    reports: LinkReports,
    now: datetime,
) -> tuple[Link, ...]:
    stored = {(k.block, k.node_id, k.remote.node_id): k for k in peering.links}
    links = []
    for block, (node_id, remote) in sorted(blocks.items()):
        link = stored.get((block, node_id, remote.node_id))
        if link is None:
            links.append(Link(block=block, node_id=node_id, remote=remote, since=now))
            continue
        up = _is_up(state, peering, link, reports.get(block))
        links.append(
            replace(link, remote=remote, up=up, since=link.since if up == link.up else now)
        )
    return tuple(links)


def _is_up(state: ClusterState, peering: Peering, link: Link, report: LinkReport | None) -> bool:
    """Without a report, a link keeps its state, so a new leader or agent changes nothing."""
    if peering.spec.paused or state.nodes[link.node_id].status.state is NodeState.DOWN:
        return False
    return link.up if report is None else report.up


def _common_blocks(spec: ClusterSpec, catalog: Catalog) -> Iterator[str]:
    """Yields the blocks that are in the link networks of both clusters, lowest first."""
    return (f"{IPv4Address(start)}/{BLOCK_PREFIX}" for start in _common_span(spec, catalog))


def _common_span(spec: ClusterSpec, catalog: Catalog) -> range:
    own, other = _span(spec.effective_link_network), _span(_network_of(catalog))
    return range(max(own.start, other.start), min(own.stop, other.stop), _BLOCK_SIZE)


def _network_of(catalog: Catalog) -> str:
    return catalog.link_network or DEFAULT_LINK_NETWORK


def _start_of(block: str) -> int:
    """Returns the first address of a block, or -1 if the text is not a block in standard form."""
    span = _span(block)
    return span.start if len(span) == 1 and block.endswith(f".0/{BLOCK_PREFIX}") else -1


@lru_cache(maxsize=1024)
def _span(text: str) -> range:
    """Returns the first address of each block in a network. Invalid text has no blocks."""
    try:
        network = IPv4Network(text)
    except ValueError:
        return range(0)
    if network.prefixlen > BLOCK_PREFIX:
        return range(0)
    return range(int(network.network_address), int(network.broadcast_address), _BLOCK_SIZE)
