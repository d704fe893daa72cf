#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_security_check
short_description: Check a Warren cluster for unsafe settings
version_added: 0.3.0
description:
  - Checks the managers, credentials, nodes, services and routes of a cluster, as
    C(warren security check) does. It needs the role C(viewer), and changes nothing in the cluster.
  - With O(hosts), it also evaluates the facts of hosts, as in C(warren.core.audit).
  - It fails if there is a new finding of severity O(fail_on) or higher, or if a check could not run
    because of an error. It writes its files first.
author:
  - The Warren authors (@warren)
options:
  fail_on:
    description:
      - Lowest severity of a new finding that fails the task. With V(never), errors of single checks
        do not fail it either.
    type: str
    choices: [high, medium, low, never]
    default: high
  baseline:
    description: File with the accepted findings, which never fail the task.
    type: path
  write_baseline:
    description:
      - File in which to accept all current findings. Its reasons are kept, as are its entries for
        checks that did not run.
    type: path
  reports:
    description:
      - Files to write the report to. Each name must end with C(.html), C(.json) or C(.txt).
    type: list
    elements: path
    default: []
  isolation:
    description:
      - Whether to test that the managers refuse a client without a certificate, and to return
        RV(probes).
    type: bool
    default: false
  hosts:
    description:
      - The registered result of M(warren.core.warren_security_facts) for each host, by name.
      - With this option, the hosts are evaluated even if the cluster does not respond.
    type: dict
attributes:
  check_mode:
    support: full
    details:
      - All checks run, but no file is written.
  diff_mode:
    support: full
    details:
      - Shows the changes to O(write_baseline).
  idempotent:
    support: full
    details:
      - Only a change to O(write_baseline) counts as a change. A report does not.
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
seealso:
  - module: warren.core.warren_security_facts
"""

EXAMPLES = r"""
- name: Fail on findings that the baseline does not accept
  warren.core.warren_security_check:
    baseline: security-baseline.yml
    fail_on: medium
    reports: [security.html]
"""

RETURN = r"""
report:
  description: The report, in the format of C(warren security check -o json).
  returned: when the checks ran
  type: dict
  sample:
    schema: 1
    result: failed
    summary: {high: 1, medium: 0, low: 0, accepted: 0, fixed: 0, errors: 0}
    findings:
      - {check: SVC-01, severity: high, object: service agent, accepted: false}
lines:
  description: The report as text.
  returned: when the checks ran
  type: list
  elements: str
probes:
  description: The isolation tests for M(warren.core.warren_security_facts).
  returned: when the checks ran
  type: list
  elements: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput) or V(Unavailable). It is V(FailedPrecondition) if the
      report fails the task.
  returned: failure
  type: str
path:
  description: Path of the invalid field or file, if the error concerns one.
  returned: failure
  type: str
"""

import contextlib
from dataclasses import asdict
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail, run

try:
    from warren.core.security import isolation
    from warren.core.security.checks import Result
    from warren.core.security.facts import ClusterFacts
    from warren.model.errors import FailedPrecondition, InvalidInput, WarrenError
    from warren.security import baselines, collection, formats
    from warren.security import run as security
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "fail_on": {
                "type": "str",
                "choices": ["high", "medium", "low", "never"],
                "default": "high",
            },
            "baseline": {"type": "path"},
            "write_baseline": {"type": "path"},
            "reports": {"type": "list", "elements": "path", "default": []},
            "isolation": {"type": "bool", "default": False},
            "hosts": {"type": "dict"},
        }
    )
    run(module, lambda: check(module))


def check(module: WarrenModule) -> dict[str, Any]:
    """Runs the checks and writes the files. Fails the module if the report is a failure."""
    params = module.params
    request = security.Request(
        fail_on=params["fail_on"],
        baseline=Path(params["baseline"]) if params["baseline"] else None,
        write_baseline=Path(params["write_baseline"]) if params["write_baseline"] else None,
        reports=[Path(each) for each in params["reports"]],
        isolation=params["isolation"],
    )
    baseline = security.prepare(request)
    if not all(isinstance(each, dict) for each in (params["hosts"] or {}).values()):
        raise InvalidInput("each value must be a result of warren_security_facts", path="hosts")
    facts, probed = read_cluster(module)
    report = security.evaluate(request, baseline, facts, probed, params["hosts"])
    subjects = isolation.plan(facts) if request.isolation else ()
    result = {
        "changed": False,
        "report": formats.to_data(report),
        "lines": formats.to_text(report).splitlines(),
        "probes": [asdict(probe) for subject in subjects for probe in subject.probes],
    }
    if request.write_baseline:
        before, after = "", baselines.text_of(report.baseline)
        with contextlib.suppress(FileNotFoundError):
            before = request.write_baseline.read_text(encoding="utf-8", errors="replace")
        result.update(changed=before != after, diff={"before": before, "after": after})
    if not module.check_mode:
        security.write(request, report)
    if report.is_failure:
        fail(module, FailedPrecondition(formats.summary(report)), **result)
    return result


def read_cluster(module: WarrenModule) -> tuple[ClusterFacts, tuple[Result, ...]]:
    """Returns the cluster's facts, and the results of the API's isolation test."""
    with_probes = module.params["isolation"]
    try:
        with module.client() as client:
            facts = collection.read(client, with_tasks=with_probes)
            return facts, security.probe_api(client, facts) if with_probes else ()
    except WarrenError as error:
        if module.params["hosts"] is None:
            raise
        return ClusterFacts(now=datetime.now(UTC), errors={"cluster": str(error)}), ()


if __name__ == "__main__":
    main()
