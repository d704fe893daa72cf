"""Computes the links that are assigned to each border node, for `assignment.py`."""

from collections.abc import Mapping

from warren.model.links import BorderLink, BorderTable
from warren.model.peerings import Peering

BorderTables = Mapping[str, BorderTable]
"""The table of each node that has links, by node ID."""


def build(peerings: Mapping[str, Peering], before: BorderTables) -> BorderTables:
    """Returns the tables, reusing those of `before` that have not changed."""
    links: dict[str, list[BorderLink]] = {}
    for name, peering in peerings.items():
        for link in () if peering.spec.paused else peering.links:
            assigned = BorderLink(
                peering=name,
                role=peering.role,
                block=link.block,
                remote=link.remote,
                exports=peering.export_numbers,
                other_link_up=any(each.up for each in peering.links if each is not link),
            )
            links.setdefault(link.node_id, []).append(assigned)
    tables = {}
    for node_id, own in links.items():
        table = BorderTable(links=tuple(sorted(own, key=lambda link: link.block)))
        tables[node_id] = before[node_id] if before.get(node_id) == table else table
    return before if tables == before else tables


def blocks(table: BorderTable | None) -> tuple[str, ...]:
    """Returns the networks that the other nodes route to the table's node."""
    return tuple(link.block for link in table.links) if table is not None else ()
