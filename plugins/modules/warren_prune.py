#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_prune
short_description: Remove unused images from the nodes of a Warren cluster
version_added: 0.2.0
description:
  - Removes container images that no task uses, that no service needs for a rollback, and that can
    be pulled from a registry again. Imported images are never removed.
  - Nodes do this automatically when their disk is full. Use this module to free the space earlier.
author:
  - The Warren authors (@warren)
options:
  nodes:
    description: Names of the nodes. If empty, all nodes are selected.
    type: list
    elements: str
    default: []
  wait_timeout:
    description: Maximum time to wait for the nodes to respond, in seconds.
    type: float
    default: 900.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The nodes report which images they would remove.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_node_info
    description: Lists images with O(warren.core.warren_node_info#module:images=true).
"""

EXAMPLES = r"""
- name: Remove unused images from all nodes
  warren.core.warren_prune:

- name: Free disk space on two nodes before a release
  warren.core.warren_prune:
    nodes: [edge1, edge2]
"""

RETURN = r"""
nodes:
  description:
    The result for each node, with the images that were removed, or would be in check mode.
  returned: always, unless a node does not exist
  type: list
  elements: dict
  sample:
    - node: w1
      images:
        - id: sha256:9f2c
          names: [registry.example/web:1.4]
          size_bytes: 48213044
          last_used: "2026-06-01T12:00:00Z"
          kept_for: ""
      disk: {total_bytes: 42949672960, available_bytes: 21474836480}
      freed_bytes: 132120576
      trouble: ""
freed_bytes:
  description: Total disk space freed on all nodes, in bytes.
  returned: success
  type: int
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(NotFound), V(FailedPrecondition) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail, run

try:
    from datetime import timedelta

    from warren.model.errors import FailedPrecondition
    from warren.reports import node_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "nodes": {"type": "list", "elements": "str", "default": []},
            "wait_timeout": {"type": "float", "default": 900.0},
        }
    )
    run(module, lambda: prune(module))


def prune(module: WarrenModule) -> dict[str, Any]:
    """Removes unused images from the given nodes."""
    timeout = timedelta(seconds=module.params["wait_timeout"])
    with module.client() as client:
        pruned = client.prune_images(
            module.params["nodes"], dry_run=module.check_mode, timeout=timeout
        )
        views = sorted(pruned, key=lambda view: view.node)
    nodes = [node_reports.node_images(view) for view in views]
    lines = [f"{view.node}: {_name(image)}\n" for view in views for image in view.images]
    result = {
        "changed": bool(lines),
        "nodes": nodes,
        "diff": {
            "before_header": "unused images",
            "after_header": "unused images",
            "before": "".join(lines),
            "after": "",
        },
    }
    errors = [f"{view.node}: {view.trouble}" for view in views if view.trouble]
    if errors:
        fail(module, FailedPrecondition("; ".join(errors)), **result)
    return {**result, "freed_bytes": sum(view.freed for view in views)}


def _name(image: Any) -> str:
    return ", ".join(image.names) or str(image.id)


if __name__ == "__main__":
    main()
