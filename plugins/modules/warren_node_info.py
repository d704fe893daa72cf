#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_node_info
short_description: Read nodes of a Warren cluster
version_added: 0.1.0
description:
  - Reads one node or all of them.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the node. Without it, all nodes.
    type: str
  images:
    description:
      - Ask the nodes for their container images, too. One that does not answer has none, and says
        why in C(trouble).
    type: bool
    default: false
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

- name: Read which images w1 has, and why they stay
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
    - The nodes. Empty when there is no node of that name.
    - C(conditions) of a node says for each subsystem whether it is V(starting), V(ok) or
      V(failing), and why. It is empty if the agent is too old to report conditions.
    - With O(images=true), C(images) of a node is what M(warren.core.warren_prune) returns of one.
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
  description: Seconds that it took.
  returned: always
  type: float
error:
  description:
    - Class of the error, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: The field that is wrong, such as V(web.ports[0].target), where one is.
  returned: failure
  type: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.warren import (
    INFO_ARGUMENTS,
    WarrenModule,
    find,
    run,
)

with contextlib.suppress(ImportError):  # told by module_utils/warren.py
    from warren.client import reports


def main() -> None:
    """Entry point."""
    module = WarrenModule({**INFO_ARGUMENTS, "images": {"type": "bool", "default": False}})
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """The nodes as they are."""
    with module.client() as client:
        views = find(module, client.get_node, client.list_nodes, lambda view: view.node.spec)
        nodes = [reports.node(view) for view in views]
        if nodes and module.params["images"]:
            listed = client.list_images([node["name"] for node in nodes])
            images = {view.node: reports.node_images(view) for view in listed}
            nodes = [{**node, "images": images[node["name"]]} for node in nodes]
    return {"changed": False, "exists": bool(nodes), "nodes": nodes}


if __name__ == "__main__":
    main()
