#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_rebalance
short_description: Rebalance the tasks of a Warren cluster after nodes join or return
version_added: 0.2.0
description:
  - Moves tasks to less loaded nodes, a few tasks per service at a time. A task is stopped once its
    replacement on the other node is ready.
  - The module does not move tasks of services with a rollout in progress, tasks that use a local
    volume, or tasks that would have to stop before their replacement starts.
author:
  - The Warren authors (@warren)
options:
  budget:
    description: Maximum number of tasks to move. Defaults to 10 percent of all tasks.
    type: int
  wait_timeout:
    description: Maximum time for a task to become ready on its new node, in seconds.
    type: float
    default: 300
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster reports which tasks would be moved.
  diff_mode:
    support: full
  idempotent:
    support: full
    details:
      - If more tasks should move than O(budget) allows, the next run moves more of them.
seealso:
  - module: warren.core.warren_node
"""

EXAMPLES = r"""
- name: Rebalance the tasks after nodes have returned
  warren.core.warren_rebalance:
"""

RETURN = r"""
moves:
  description: The tasks that were moved, or would be in check mode, in order.
  returned: success
  type: list
  elements: dict
  sample: [{service: web, task: web.3, source: w1, target: w4}]
budget:
  description: Maximum number of tasks that could be moved.
  returned: success
  type: int
waiting:
  description: The nodes that do not receive tasks yet, with the reason.
  returned: success
  type: list
  elements: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description: The error class, such as V(WaitFailed) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from datetime import timedelta

    from warren.client import rebalances
    from warren.model.errors import InvalidInput
    from warren.reports import node_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {"budget": {"type": "int"}, "wait_timeout": {"type": "float", "default": 300}}
    )
    run(module, lambda: rebalance(module))


def rebalance(module: WarrenModule) -> dict[str, Any]:
    """Moves tasks to less loaded nodes, up to the budget."""
    budget = module.params["budget"]
    if budget is not None and budget < 1:
        raise InvalidInput("must be at least 1", path="budget")
    with module.client() as client:
        if module.check_mode:
            done = client.rebalance(budget=budget or 0, dry_run=True)
        else:
            timeout = timedelta(seconds=module.params["wait_timeout"])
            done = rebalances.rebalance(client, budget=budget or 0, timeout=timeout)
    for warning in getattr(done, "warnings", ()):  # An older package lacks them.
        module.warn(warning)
    return {
        "changed": bool(done.moves),
        **node_reports.rebalanced(done),
        "diff": {
            "before_header": "task placement",
            "after_header": "task placement",
            "before": "".join(f"{move.task}: {move.source}\n" for move in done.moves),
            "after": "".join(f"{move.task}: {move.target}\n" for move in done.moves),
        },
    }


if __name__ == "__main__":
    main()
