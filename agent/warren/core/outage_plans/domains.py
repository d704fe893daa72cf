"""Selects the nodes of each outage that a request asks about."""

from collections.abc import Mapping, Sequence

from warren.core.base import names
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.node_constraints import LABEL
from warren.model.nodes import Node
from warren.model.outage_plans import ANY_NODE, domain_of
from warren.state.cluster import ClusterState

Domains = Mapping[str, Sequence[Node]]
"""The nodes that are lost together, by the name of the outage."""

OUTAGES_MAX = 250
"""The number of outages in one plan. Each one makes the scheduler visit all nodes."""
_NAMED_MAX = 10


def select(state: ClusterState, *, nodes: Sequence[str], label: str, each: str) -> Domains:
    """Returns the outages of a request, by default those that the cluster must survive."""
    if sum(map(bool, (nodes, label, each))) > 1:
        raise InvalidInput("give only one of nodes, label and each")
    if nodes:
        found = {node.spec.name: node for node in map(state.require_node, nodes)}
        return {listed(list(found)): tuple(found.values())}
    if not label:
        assert state.cluster is not None, "a plan is made for an initialized cluster"
        return of_each(state, each or state.cluster.spec.survive_loss_of or ANY_NODE)
    key, has_value, value = (part.strip() for part in label.partition("="))
    if not has_value:
        raise InvalidInput(f"must be KEY=VALUE; for any one value, use each {key}", path="label")
    known = _grouped(state, LABEL + key.removeprefix(LABEL))
    name = f"{key.removeprefix(LABEL)}={value.removeprefix('=').strip()}"
    if name not in known:
        raise NotFound(f"no node has the label {name}; there are {listed(list(known))}")
    return {name: known[name]}


def of_each(state: ClusterState, domain: str) -> Domains:
    """Returns an outage for each node, or for each value of a label, unless there are too many."""
    found = _grouped(state, domain)
    if len(found) > OUTAGES_MAX:
        raise FailedPrecondition(
            f"that is {len(found):,} outages, and a plan has at most {OUTAGES_MAX}; "
            "use a label that groups the nodes, such as their rack"
        )
    return found


def _grouped(state: ClusterState, domain: str) -> Domains:
    nodes = sorted(state.nodes.values(), key=lambda node: node.spec.name)
    key = domain.removeprefix(LABEL)
    if domain != ANY_NODE and not any(key in node.spec.labels for node in nodes):
        known = sorted({each for node in nodes for each in node.spec.labels})
        raise NotFound(f"no node has the label {key}; use {listed([ANY_NODE, *known], 'or')}")
    found: dict[str, list[Node]] = {}
    for node in nodes:
        found.setdefault(domain_of(node, domain), []).append(node)
    return dict(sorted(found.items()))


def listed(items: Sequence[str], conjunction: str = "and") -> str:
    """Formats a list, and counts the items that would make it too long."""
    if len(items) > _NAMED_MAX:
        items = [*items[: _NAMED_MAX - 1], f"{len(items) - _NAMED_MAX + 1} more"]
    return names.format_list(items, conjunction)
