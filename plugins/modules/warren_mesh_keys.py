#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_mesh_keys
short_description: Rotate the mesh keys of a Warren cluster
version_added: 0.1.0
description:
  - Requests new WireGuard keys for nodes and waits until they are in use. The cluster rotates one
    node at a time without packet loss. The rotation continues if the leader changes or the module
    is interrupted.
  - Private keys are generated on each host and never leave it.
author:
  - The Warren authors (@warren)
options:
  nodes:
    description: Names of the nodes. If empty, all nodes are selected.
    type: list
    elements: str
    default: []
  max_age:
    description:
      - Rotate only keys that are older than this, for example V(90d). V(0s) rotates all.
    type: str
    default: 0s
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.wait
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - With O(max_age=0s), every run rotates the keys.
seealso:
  - module: warren.core.warren_mesh_info
"""

EXAMPLES = r"""
- name: Rotate all mesh keys that are older than 90 days
  warren.core.warren_mesh_keys:
    max_age: 90d

- name: Rotate the mesh key of node w1
  warren.core.warren_mesh_keys:
    nodes: [w1]
"""

RETURN = r"""
nodes:
  description: Names of the nodes whose keys were rotated, or would be in check mode.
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

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)

try:
    from datetime import timedelta

    from warren.client import rotations
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "nodes": {"type": "list", "elements": "str", "default": []},
            "max_age": {"type": "str", "default": "0s", "no_log": False},
            **WAIT_ARGUMENTS,
        }
    )
    run(module, lambda: rotate(module))


def rotate(module: WarrenModule) -> dict[str, Any]:
    """Rotates the mesh keys of the given nodes that are older than `max_age`."""
    max_age = module.duration("max_age")
    with module.client() as client:
        names = client.rotate_keys(
            module.params["nodes"], older_than=max_age, dry_run=module.check_mode
        )
        if names and module.params["wait"] and not module.check_mode:
            timeout = timedelta(seconds=module.params["wait_timeout"])
            rotations.wait_rotated(client, names, timeout=timeout)
    return {"changed": bool(names), "nodes": list(names)}


if __name__ == "__main__":
    main()
