#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_outage_plan
short_description: Assert that a Warren cluster survives the loss of nodes
version_added: 0.4.0
description:
  - Predicts what happens if some nodes, any one node, or the nodes with one value of a label are
    lost, and fails if the cluster would not survive that. It changes nothing.
  - Without O(nodes), O(label) or O(each), it plans the outages in the cluster's
    C(survive_loss_of), or those of each node.
author:
  - The Warren authors (@warren)
options:
  nodes:
    description: Names of the nodes that are lost together.
    type: list
    elements: str
  label:
    description: Label of the nodes that are lost together, such as V(zone=a).
    type: str
  each:
    description:
      - Key of a node label, to plan one outage for each of its values, or V(node) to plan one for
        each node.
    type: str
  fail_on:
    description: Least impact that fails the task.
    type: str
    choices: [down, degraded, interrupted, never]
    default: down
  ignore:
    description: Names of services, volumes or other objects that never fail the task.
    type: list
    elements: str
    default: []
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_cluster
"""

EXAMPLES = r"""
- name: Assert that the cluster survives the loss of any one zone
  warren.core.warren_outage_plan:
    each: zone
    ignore: [reports-db]

- name: Read what the loss of w1 would do
  warren.core.warren_outage_plan:
    nodes: [w1]
    fail_on: never
  register: plan
"""

RETURN = r"""
survives:
  description:
    - Whether no effect reaches O(fail_on). With V(never), whether nothing stays down.
  returned: success, or if an effect reaches O(fail_on)
  type: bool
failure:
  description: The first effect that the cluster does not survive, or an empty string.
  returned: success, or if an effect reaches O(fail_on)
  type: str
outages:
  description: The outages, each with its effects, worst first.
  returned: success, or if an effect reaches O(fail_on)
  type: list
  elements: dict
  sample:
    - name: zone=a
      nodes: [m1, w1]
      survives: true
      replaced_tasks: 4
      intact: [quorum, ingress]
      effects:
        - impact: degraded
          kind: volume
          name: pg-1
          message: stranded on w1; its last backup is 3h old
          remedy: after the outage, run warren volume restore pg-1 --node NODE
          ready_tasks: null
          backed_up_at: "2026-06-01T09:00:00+00:00"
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
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail, run

try:
    from warren.model.errors import FailedPrecondition, InvalidInput
    from warren.model.outage_plans import Impact
    from warren.reports import outage_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    choices = ["down", "degraded", "interrupted", "never"]
    module = WarrenModule(
        {
            "nodes": {"type": "list", "elements": "str"},
            "label": {"type": "str"},
            "each": {"type": "str"},
            "fail_on": {"type": "str", "choices": choices, "default": "down"},
            "ignore": {"type": "list", "elements": "str", "default": []},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the plan, as a failure if the cluster does not survive."""
    given, never_fails = module.params, module.params["fail_on"] == "never"
    for name in ("nodes", "label", "each"):
        if given[name] is not None and not given[name]:  # An empty group must not mean any node.
            raise InvalidInput("must not be empty; omit it for the default", path=name)
    with module.client() as client:
        plan = client.plan_outage(
            given["nodes"] or (),
            label=given["label"] or "",
            each=given["each"] or "",
            fail_on=Impact.DOWN if never_fails else Impact(given["fail_on"]),
            ignore=given["ignore"],
        )
    report = outage_reports.report(plan)
    for warning in report.pop("warnings"):
        module.warn(warning)
    if plan.failure and not never_fails:
        fail(module, FailedPrecondition(plan.failure), **report)
    return {"changed": False, **report}


if __name__ == "__main__":
    main()
