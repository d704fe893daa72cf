#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_mesh_info
short_description: Test the mesh connectivity of a Warren cluster
version_added: 0.1.0
description:
  - Makes all nodes concurrently probe every other node through the mesh, and returns the results.
  - For each pair of nodes, reports reachability, round-trip time, path MTU and the age of the last
    WireGuard handshake.
  - With more than 50 nodes, each node probes only the managers and four other nodes, and
    RV(sampled) is true. Use O(nodes) to test all links of particular nodes.
  - With O(label_selectors), only the matching nodes and the links between them are tested.
author:
  - The Warren authors (@warren)
options:
  nodes:
    description:
      - Names of the nodes whose incoming and outgoing links are all tested. No other links are
        tested.
      - With more than 50 nodes, the list can have at most 10 names.
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  timeout:
    description: Timeout for each API call, in seconds. Probing takes up to 16 seconds.
    type: float
    default: 20.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.selectors
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_mesh_keys
  - module: warren.core.warren_node_info
"""

EXAMPLES = r"""
- name: Check that all nodes can reach each other
  warren.core.warren_mesh_info:
  register: mesh
  failed_when: mesh.problems | length > 0

- name: Test the links between the nodes of one zone
  warren.core.warren_mesh_info:
    label_selectors: [zone=north]

- name: Test all links of one node
  warren.core.warren_mesh_info:
    nodes: [w17]
"""

RETURN = r"""
mtu:
  description: MTU that all nodes use in the mesh.
  returned: success
  type: int
  sample: 1420
nodes:
  description:
    - The nodes. If a node returned no results, C(trouble) gives the reason. C(mtu) is the largest
      mesh MTU that the node's underlay network supports.
  returned: success
  type: list
  elements: dict
  sample:
    - name: m1
      state: ready
      address: 10.86.0.1
      subnet: 10.88.0.0/24
      endpoint: 10.77.0.11:51820
      public_key: Xk0pG…=
      rotating: false
      mtu: 1420
      trouble: ""
links:
  description:
    - The links, one from each probing node to each of its targets. C(latency_ms) is omitted if
      there was no response, and C(handshake_age_s) if there has never been a handshake.
  returned: success
  type: list
  elements: dict
  sample:
    - source: m1
      target: m2
      reachable: true
      latency_ms: 0.412
      mtu: 1420
      handshake_age_s: 31.5
      endpoint: 10.77.0.12:51820
      received_bytes: 10144
      sent_bytes: 9820
problems:
  description: The problems found in the mesh, one sentence each. Empty if the mesh is healthy.
  returned: success
  type: list
  elements: str
  sample: ["nothing comes from m1 to m3 through the mesh (endpoint 10.77.0.13:51820)"]
sampled:
  description: Whether RV(links) is only a sample of the links.
  returned: success
  type: bool
skipped_nodes:
  description:
    - Names of the nodes that probed no peers, because their agents are too old to probe a sample.
      Other nodes still probe them.
  returned: success
  type: list
  elements: str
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

from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    SELECTOR_ARGUMENTS,
    WarrenModule,
    label_matcher,
    run,
)

with contextlib.suppress(ImportError):  # module_utils/api/warren.py reports the error.
    from warren.reports import mesh_reports


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "nodes": {"type": "list", "elements": "str", "default": []},
            "timeout": {"type": "float", "default": 20.0},
            **SELECTOR_ARGUMENTS,
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Probes the mesh and returns the results for the selected nodes."""
    matches = label_matcher(module)
    nodes, among = module.params["nodes"], []
    with module.client() as client:
        if module.params["label_selectors"]:
            specs = [each.node.spec for each in client.list_nodes()]
            # An empty list would select all nodes, but no node has an empty name.
            among = [spec.name for spec in specs if matches(spec.labels)] or [""]
        view = client.measure_mesh(nodes=nodes, among=among, timeout=module.params["timeout"])
    return {"changed": False, **mesh_reports.mesh(view)}


if __name__ == "__main__":
    main()
