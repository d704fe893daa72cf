#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_problems_info
short_description: List everything in a Warren cluster that needs attention
version_added: 0.4.0
description:
  - Returns the problems that the dashboard's overview shows, most urgent first. It works without a
    quorum.
author:
  - The Warren authors (@warren)
options:
  fail_on:
    description: Least urgent severity that fails the task.
    type: str
    choices: [critical, warning, info, never]
    default: never
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_cluster
"""

EXAMPLES = r"""
- name: Deploy only to a healthy cluster
  warren.core.warren_problems_info:
    fail_on: critical
"""

RETURN = r"""
problems:
  description: The problems. C(since) is null if the cluster does not record when one began.
  returned: success, or if a problem reaches O(fail_on)
  type: list
  elements: dict
  sample:
    - severity: critical
      kind: node
      name: w2
      message: "down: no heartbeat from its worker"
      since: "2026-06-01T12:00:00+00:00"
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
    from warren.model.errors import FailedPrecondition
    from warren.reports import problem_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    choices = ["critical", "warning", "info", "never"]
    module = WarrenModule({"fail_on": {"type": "str", "choices": choices, "default": "never"}})
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the problems, as a failure if one is urgent enough."""
    with module.client() as client:
        found = client.list_problems()
    problems = [problem_reports.report(each) for each in found]
    if failing := problem_reports.failing(found, module.params["fail_on"]):
        first, more = failing[0], f" (and {len(failing) - 1} more)" if failing[1:] else ""
        error = FailedPrecondition(f"{first.kind} {first.name}: {first.message}{more}")
        fail(module, error, problems=problems)
    return {"changed": False, "problems": problems}


if __name__ == "__main__":
    main()
