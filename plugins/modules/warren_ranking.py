#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_ranking
short_description: Rank and exclude nodes for the placement of tasks in a Warren cluster
version_added: 0.3.0
description:
  - Writes or removes a ranking, which has scores for nodes and excludes others. New tasks of the
    services that name it in C(placement.ranking) are placed accordingly.
  - A ranking never moves a running task, and starts no rollout.
  - Each run replaces the whole ranking, so omitted options get their defaults, and starts its
    validity period again.
  - A ranking is written at most once a second. An earlier write waits for the rest of that second.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the ranking. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates, replaces or renews the ranking.
      - V(absent) removes the ranking, also if services still follow it.
    type: str
    choices: [present, absent]
    default: present
  scores:
    description:
      - Scores by node name, for at most 2,000 nodes. Higher is better, and a node that is not
        listed has 0.
    type: dict
  exclude:
    description:
      - Reasons why nodes get no new tasks, by node name. A pending task shows the reason, which is
        one line of at most 100 bytes.
    type: dict
  valid:
    description:
      - Time after which the ranking expires unless it is written again, from V(2s) to V(30d).
    type: str
    default: 10m
  expected_version:
    description:
      - Fail unless the ranking still has this C(expected_version), as returned earlier in
        RV(ranking). V(0) disables the check. A renewal does not change the version.
    type: int
    default: 0
  lease:
    description:
      - The C(claim) from M(warren.core.warren_lease). The write fails if the lease has been lost.
      - Only valid with O(state=present).
    type: str
    version_added: 0.4.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - Check mode does not renew the ranking.
  diff_mode:
    support: full
  idempotent:
    support: full
    details:
      - A run with the same options only renews the ranking, and reports no change. It reports a
        change if the ranking had expired.
seealso:
  - module: warren.core.warren_ranking_info
  - module: warren.core.warren_service
"""

EXAMPLES = r"""
- name: Prefer the nodes with cheap power
  warren.core.warren_ranking:
    name: cheap-power
    scores: {w1: 90, w2: 10}
    exclude: {w3: on battery}
    valid: 10m

- name: Remove a ranking
  warren.core.warren_ranking:
    name: cheap-power
    state: absent
"""

RETURN = r"""
ranking:
  description:
    - The ranking, as M(warren.core.warren_ranking_info) returns it. In check mode, it includes the
      changes that would be made.
  returned: success
  type: dict
changes:
  description: The fields that changed.
  returned: success
  type: list
  elements: dict
plan:
  description: The pending tasks that get a node because of the change.
  returned: success
  type: list
  elements: str
  sample: ["web.1  +task on w1"]
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(FailedPrecondition), V(Conflict) or
      V(Unavailable).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(power.scores.w1), if the error concerns one.
  returned: failure
  type: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

with contextlib.suppress(ImportError):  # module_utils/api/warren.py reports the error.
    from warren.model import manifest
    from warren.model.rankings import RankingSpec
    from warren.reports import change_reports, ranking_reports

SPEC_ARGUMENTS = {
    "name": {"type": "str", "required": True},
    "scores": {"type": "dict"},
    "exclude": {"type": "dict"},
    "valid": {"type": "str", "default": "10m"},
}


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            **SPEC_ARGUMENTS,
            **objects.STATE_ARGUMENTS,
            "lease": {"type": "str"},
        }
    )
    module.require_state({"lease": ["present"]})
    run(module, lambda: absent(module) if module.params["state"] == "absent" else present(module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Creates, replaces or renews the ranking."""
    given = {name: module.params[name] for name in SPEC_ARGUMENTS}
    spec = manifest.parse(RankingSpec, given, "ranking")[0]
    with module.client() as client:
        applied = client.apply_ranking(
            spec,
            expected_version=module.params["expected_version"],
            dry_run=module.check_mode,
            lease=module.claim("lease"),
        )
    for warning in applied.warnings:
        module.warn(warning)
    return {
        "changed": applied.changed,
        "plan": list(applied.plan),
        "diff": objects.diff(f"ranking {spec.name}", changed_lines(applied.changes), applied.plan),
        "ranking": ranking_reports.report(applied.view),
        "changes": change_reports.changes(applied.changes),
    }


def absent(module: WarrenModule) -> dict[str, Any]:
    """Deletes the ranking if it exists."""
    return objects.absent(module, "ranking", ranking={}, plan=[])


if __name__ == "__main__":
    main()
