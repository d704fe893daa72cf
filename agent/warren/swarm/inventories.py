"""What Ansible's inventory gets with each host that joins Warren."""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from warren.swarm import constraints
from warren.swarm.clusters import Node, Swarm

_MANAGERS = 3
"""From that many hosts on, so many are managers, so that one of them may fail."""


def addition(swarm: Swarm, joined: Sequence[Node], paths: Sequence[str]) -> Iterator[str]:
    """The lines for the last of these hosts, and for those that become managers with it. `paths`
    are those of hosts that services mount."""
    if managers := new_managers(joined):
        yield "warren_managers:"
        yield "  hosts:"
        yield from (f"    {node.name}:" for node in managers)
    yield "warren_workers:"
    yield "  hosts:"
    yield f"    {joined[-1].name}: {_flow(_variables(swarm, joined[-1]))}"
    if len(joined) == 1 and paths:
        yield "all:"
        yield "  vars:"
        yield f"    warren_bind_paths: {json.dumps(list(paths))}  # which services mount"


def new_managers(joined: Sequence[Node]) -> Sequence[Node]:
    """Those that become managers when the last of these hosts joins."""
    return {1: joined[:1], _MANAGERS: joined[1:_MANAGERS]}.get(len(joined), ())


def _variables(swarm: Swarm, node: Node) -> dict[str, Any]:
    labels = constraints.labels_in_warren(swarm, node)
    found: dict[str, Any] = {"ansible_host": node.address or node.hostname}
    return found | ({"warren_node_labels": labels} if labels else {})


def _flow(values: Mapping[str, Any]) -> str:
    """In one line, as YAML, of which JSON is a part."""
    inner = (
        f"{key}: {_flow(value) if isinstance(value, dict) else json.dumps(value)}"
        for key, value in values.items()
    )
    return f"{{{', '.join(inner)}}}"
