"""`warren mesh`: checks the WireGuard mesh between the nodes."""

import argparse
from collections.abc import Sequence
from datetime import timedelta

from warren.cli import common
from warren.cli.common import Options, Subparsers
from warren.model.views import MeshLink, MeshNodeView, MeshView

_Table = tuple[Sequence[str], Sequence[Sequence[str]]]
"""The headers and the rows of a table."""
_NODE_HEADERS = ("FROM", "ADDRESS", "ENDPOINT", "MTU")


def register(subparsers: Subparsers, shared: argparse.ArgumentParser) -> None:
    """Registers the `mesh` commands."""
    commands = common.add_group(subparsers, "mesh", "inspect the WireGuard mesh between nodes")
    parser = common.add_command(
        commands, shared, "status", "test connectivity, latency and MTU between nodes", status
    )
    parser.add_argument(
        "node",
        nargs="*",
        metavar="NODE",
        help="test all links from and to these nodes (default: all links, or a sample of them in "
        "a large cluster)",
    )


def status(options: Options) -> int:
    """Probes the mesh, prints the results, and returns 1 if there are problems."""
    from warren.reports import mesh_reports

    with common.client(options) as client:
        view = client.measure_mesh(nodes=options.node, timeout=max(options.timeout, 20.0))
    table = _link_table if options.node else _sample_table if view.sampled else _matrix
    report = mesh_reports.mesh(view)
    common.show(options, report, *table(view))
    if view.sampled:
        hint = "" if options.node else "; to test all links of a node, run warren mesh status NODE"
        common.print_stderr(f"tested a sample of {len(view.links):,} links{hint}")
    if view.skipped:
        common.print_stderr(
            f"{len(view.skipped):,} of {len(view.nodes):,} nodes probed no peers, because their "
            "agents are too old to probe a sample"
        )
    for problem in report["problems"]:
        common.print_stderr(problem)
    return 1 if report["problems"] else 0


def _matrix(view: MeshView) -> _Table:
    """Returns a table with a row and a column for each node."""
    names = [node.name for node in view.nodes]
    links = {(link.source, link.target): link for link in view.links}
    rows = [
        (
            *_node_cells(node),
            *(_cell(view, links.get((node.name, other)), node.name == other) for other in names),
        )
        for node in view.nodes
    ]
    return (*_NODE_HEADERS, *(f"TO {name}" for name in names)), rows


def _sample_table(view: MeshView) -> _Table:
    """Returns a table that summarizes the outgoing links of each node."""
    by_source: dict[str, list[MeshLink]] = {}
    for link in view.links:
        by_source.setdefault(link.source, []).append(link)
    rows = []
    for node in view.nodes:
        links = by_source.get(node.name, [])
        reached = [link for link in links if link.reachable]
        slowest = max(reached or links, key=lambda link: link.latency, default=None)
        count = f"{len(reached)}/{len(links)}" if links else "?"
        rows.append((*_node_cells(node), count, _cell(view, slowest, is_itself=False)))
    return (*_NODE_HEADERS, "REACHED", "SLOWEST"), rows


def _link_table(view: MeshView) -> _Table:
    """Returns a table with a row for each link."""
    rows = [
        (link.source, link.target, link.endpoint, _cell(view, link, is_itself=False))
        for link in view.links
    ]
    return ("FROM", "TO", "ENDPOINT", "LATENCY"), rows


def _node_cells(node: MeshNodeView) -> tuple[str, ...]:
    return node.name, node.mesh.address, node.mesh.endpoint, str(node.mtu or "?")


def _cell(view: MeshView, link: MeshLink | None, is_itself: bool) -> str:
    """Formats a link's round-trip time, and its MTU if that is lower than the mesh MTU."""
    if is_itself:
        return "·"
    if link is None:
        return "?"
    if not link.reachable:
        return "-"
    text = f"{link.latency / timedelta(milliseconds=1):.1f}ms"
    return text if link.mtu >= view.mtu else f"{text} (mtu {link.mtu})"
