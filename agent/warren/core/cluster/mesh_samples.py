"""Chooses the links that a mesh check probes.

The number of links grows with the square of the number of nodes, so a large cluster is sampled.
The sample depends only on the nodes, so a repeated check finds the same problems.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from warren.model.errors import InvalidInput
from warren.model.nodes import Node, NodeRole

COMPLETE_NODES_MAX = 50
"""The number of nodes up to which all links are probed."""
FULL_PROBES_MAX = 10
"""The number of nodes in a larger cluster that may probe all their peers in one check."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshProbes:
    """The probes of one check."""

    targets: Mapping[str, frozenset[str]]
    """The names of the peers whose links are wanted, by the name of the probing node."""
    sampled: bool = False
    """True if the links are a sample of those that were requested."""
    skipped: tuple[str, ...] = ()
    """The nodes that are not asked, because their agents can only probe all peers."""


def choose(
    nodes: Sequence[Node],
    *,
    named: Collection[str],
    connected: Collection[str],
    older: Collection[str],
    cluster_size: int,
) -> MeshProbes:
    """Returns the probes among `nodes`, which are sorted by name. All collections hold names.

    With `named`, these are all links from and to the named nodes. `older` holds the nodes that
    probe all peers in the cluster whatever they are asked for.
    """
    names = frozenset(node.spec.name for node in nodes)
    is_large = len(nodes) > COMPLETE_NODES_MAX
    if is_large and len(named) > FULL_PROBES_MAX:
        message = (
            f"has {len(named)} names, but a check of more than {COMPLETE_NODES_MAX} nodes accepts "
            f"at most {FULL_PROBES_MAX}"
        )
        raise InvalidInput(message, path="nodes")
    managers = frozenset(n.spec.name for n in nodes if NodeRole.MANAGER in n.spec.roles)
    if named:
        targets = {name: names if name in named else frozenset(named) for name in names}
    elif is_large:
        peers = _ring_peers(sorted(names.intersection(connected)))
        targets = {name: managers.union(peers.get(name, ())) for name in names}
    else:
        targets = dict.fromkeys(names, names)
    skipped: list[str] = []
    if cluster_size > COMPLETE_NODES_MAX:
        by_priority = sorted(
            older, key=lambda name: (name not in named, name not in managers, name)
        )
        skipped = sorted(by_priority[FULL_PROBES_MAX:])
    return MeshProbes(
        targets={name: targets[name] - {name} for name in names.difference(skipped)},
        sampled=(is_large and not named) or bool(skipped),
        skipped=tuple(skipped),
    )


def _ring_peers(names: Sequence[str]) -> dict[str, list[str]]:
    """Returns four peers for each node, such that each link is probed in both directions.

    Two peers are adjacent in the order of names. The others are a third of the list away, and so
    are likely to be in another rack or zone.
    """
    far = len(names) // 3
    return {
        name: [names[(position + step) % len(names)] for step in (1, -1, far, -far)]
        for position, name in enumerate(names)
    }
