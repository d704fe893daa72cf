#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_node_check
short_description: Test the nodes of a Warren cluster with a throwaway task
version_added: 0.4.0
description:
  - Starts a task on each node. The task writes to a volume, resolves a service's name and connects
    to it. It is then reached through a published port and from another node, and removed.
  - The task needs no image, and is not part of the cluster's state.
  - The module fails if a node does not pass, with the cause and the remedy. It never reports a
    change.
author:
  - The Warren authors (@warren)
options:
  nodes:
    description: Names of the nodes to check. By default, all nodes are checked.
    type: list
    elements: str
    default: []
  skip_unchanged:
    description:
      - Whether to skip a node that has passed, unless its worker has restarted, or its programs,
        its files in C(/etc) or the cluster's settings have changed since.
    type: bool
    default: false
  step_timeout:
    description: Time after which a step of the check fails.
    type: str
    default: 20s
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: partial
    details:
      - No task is started. The module fails only for a node that is not connected or too old.
  diff_mode:
    support: N/A
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_mesh_info
  - module: warren.core.warren_node_info
"""

EXAMPLES = r"""
- name: Check that all nodes can run services
  warren.core.warren_node_check:

- name: Check a node after its maintenance
  warren.core.warren_node_check:
    nodes: [w17]
"""

RETURN = r"""
checks:
  description:
    - The result of each node. C(outcome) is V(passed), V(failed), V(skipped), or V(unsupported) if
      the node's agent is too old. C(steps) lists the steps that ran.
  returned: if the nodes were found
  type: list
  elements: dict
  sample:
    - node: w1
      outcome: passed
      message: ""
      steps:
        - {name: start, error: ""}
        - {name: volume, error: ""}
      duration_s: 0.9
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class. It is V(FailedPrecondition) if a node failed, and V(Unsupported) if only the
      age of a node's agent or of the leader prevented a check.
  returned: failure
  type: str
path:
  description: Path of the invalid option, if the error concerns one.
  returned: failure
  type: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail, run

with contextlib.suppress(ImportError):  # module_utils/api/warren.py reports the error.
    from warren.client.calls import node_check_calls
    from warren.model.errors import FailedPrecondition, Unsupported


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "nodes": {"type": "list", "elements": "str", "default": []},
            "skip_unchanged": {"type": "bool", "default": False},
            "step_timeout": {"type": "str", "default": "20s"},
        }
    )
    run(module, lambda: check(module))


def check(module: WarrenModule) -> dict[str, Any]:
    """Checks the nodes, and fails the module unless each has passed or was skipped."""
    with module.client() as client:
        found = client.check_nodes(
            module.params["nodes"],
            step_timeout=module.duration("step_timeout"),
            skip_unchanged=module.params["skip_unchanged"],
            dry_run=module.check_mode,
        )
        checks = sorted(map(node_check_calls.report, found), key=lambda each: each["node"])
    problems = [each for each in checks if each["outcome"] not in ("passed", "skipped")]
    if problems:
        has_failed = any(each["outcome"] == "failed" for each in problems)
        message = ". ".join(f"{each['node']}: {each['message']}" for each in problems)
        fail(module, (FailedPrecondition if has_failed else Unsupported)(message), checks=checks)
    return {"changed": False, "checks": checks}


if __name__ == "__main__":
    main()
