"""Generates the Ansible inventory entries for each host that joins Warren."""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from warren.swarm import constraints
from warren.swarm.clusters import Swarm, SwarmNode

_MANAGERS = 3
"""The number of managers once there are that many hosts, so that one manager can fail."""


def addition(
    swarm: Swarm,
    joined: Sequence[SwarmNode],
    paths: Sequence[str],
    *,
    host_network: bool = False,
    is_edge: bool = False,
) -> Iterator[str]:
    """Yields the inventory lines for the last joined host, and for any new managers.

    `paths` are the host paths that services mount. `host_network` is True if one uses that.
    """
    if managers := new_managers(joined):
        yield "warren_managers:"
        yield "  hosts:"
        yield from (f"    {node.name}:" for node in managers)
    yield "warren_workers:"
    yield "  hosts:"
    yield f"    {joined[-1].name}: {_flow(_variables(swarm, joined[-1]))}"
    if is_edge:
        yield from ("warren_edges:", "  hosts:", f"    {joined[-1].name}:")
    if len(joined) == 1 and (paths or host_network):
        yield "all:"
        yield "  vars:"
    if len(joined) == 1 and host_network:
        yield "    warren_allow_host_network: true  # a service uses the host network"
    if len(joined) == 1 and paths:
        yield f"    warren_bind_paths: {json.dumps(list(paths))}  # host paths that services mount"


def new_managers(joined: Sequence[SwarmNode]) -> Sequence[SwarmNode]:
    """Returns the hosts that become managers when the last host in `joined` joins."""
    return {1: joined[:1], _MANAGERS: joined[1:_MANAGERS]}.get(len(joined), ())


def _variables(swarm: Swarm, node: SwarmNode) -> dict[str, Any]:
    labels = constraints.labels_in_warren(swarm, node)
    found: dict[str, Any] = {"ansible_host": node.address or node.hostname}
    return found | ({"warren_node_labels": labels} if labels else {})


def _flow(values: Mapping[str, Any]) -> str:
    """Formats a mapping in YAML flow style. Values are written as JSON, which is valid YAML."""
    inner = (
        f"{key}: {_flow(value) if isinstance(value, dict) else json.dumps(value)}"
        for key, value in values.items()
    )
    return f"{{{', '.join(inner)}}}"
