#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_node_info
short_description: Get information about the nodes of a Warren cluster
version_added: 0.1.0
description:
  - Returns one node or all nodes.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the node. If omitted, all nodes are returned.
    type: str
  images:
    description:
      - Whether to also list the container images on each node. If a node does not respond, its list
        is empty and C(trouble) gives the reason.
    type: bool
    default: false
  usage:
    description:
      - Whether to also return the last hour of CPU, memory, network, requests and errors of each
        host. This takes one request for each of them.
    type: bool
    default: false
    version_added: 0.3.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.selectors
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_node
  - module: warren.core.warren_prune
"""

EXAMPLES = r"""
- name: Wait until all nodes are ready
  warren.core.warren_node_info:
  register: cluster
  until: cluster.nodes | rejectattr('state', 'eq', 'ready') | length == 0
  retries: 30
  delay: 1

- name: List the images on w1 and the reasons why they are retained
  warren.core.warren_node_info:
    name: w1
    images: true
  register: w1
"""

RETURN = r"""
exists:
  description: Whether any node was found.
  returned: success
  type: bool
nodes:
  description:
    - The matching nodes. Empty if there is no node with that name.
    - C(conditions) reports the state of each subsystem of a node (V(starting), V(ok) or V(failing))
      and the reason. It is empty if the agent is too old to report conditions.
    - C(description.host_runtime) has the C(name) of the node's runtime (V(system) or V(portable)).
      For a portable runtime, it also has the C(id) and the time when it was last C(updated), or a
      C(message) that says why the agent cannot read them.
    - C(description.devices.groups) lists the node's GPUs and other counted devices by C(kind), with
      their C(names) and the reason why they are C(withheld) from tasks, if any.
      C(description.devices.problems) lists the errors in its CDI specs, and C(reserved.devices) has
      the number in use by kind.
    - C(description.floating_addresses) has each floating C(address) of an ingress node, whether it
      is C(held) by the node and C(since) when, and the node's C(problem) with it, if any.
    - With O(images=true), C(images) has the same format as a node's entry in the result of
      M(warren.core.warren_prune).
    - With O(usage=true), C(usage) has the output of C(warren usage -o json). Each list in its
      C(series) has a value for every 30 seconds up to C(end), or null if nothing was measured.
  returned: success
  type: list
  elements: dict
  sample:
    - name: m1
      id: k3x7qabcde
      roles: [manager, worker]
      labels: {zone: north}
      availability: active
      state: ready
      conditions:
        - {subsystem: mesh, state: ok, since: "2026-06-01T12:00:00Z", message: ""}
      leader: true
      reachable: true
      tasks: 3
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    SELECTOR_ARGUMENTS,
    WarrenModule,
    run,
)

with contextlib.suppress(ImportError):  # module_utils/api/warren.py reports the error.
    from warren.reports import node_reports, usage_history_reports


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            **objects.INFO_ARGUMENTS,
            **SELECTOR_ARGUMENTS,
            "images": {"type": "bool", "default": False},
            "usage": {"type": "bool", "default": False},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the requested nodes."""
    with module.client() as client:
        views = objects.find(module, client, "node")
        nodes = [node_reports.report(view) for view in views]
        if nodes and module.params["images"]:
            listed = client.list_images([node["name"] for node in nodes])
            images = {view.node: node_reports.node_images(view) for view in listed}
            nodes = [{**node, "images": images[node["name"]]} for node in nodes]
        if module.params["usage"]:
            for node in nodes:
                history = client.get_usage_history(node=node["name"])
                node["usage"] = usage_history_reports.history(history)
    return {"changed": False, "exists": bool(nodes), "nodes": nodes}


if __name__ == "__main__":
    main()
