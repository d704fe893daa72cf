#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_lease
short_description: Acquire or release a maintenance lease in a Warren cluster
version_added: 0.2.0
description:
  - A lease is a cluster-wide lock with one holder at a time. It prevents concurrent plays from
    taking down several hosts at once. Acquire it before taking a host down, and release it in an
    C(always) section.
  - A lease expires automatically. If a node that was drained under the lease is still drained or
    down at that time, the next play must wait for the node to return, or break the lease and give a
    reason.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the lease. Must be a DNS label.
    type: str
    default: maintenance
  state:
    description:
      - V(taken) acquires the lease, or renews it if O(claim) is set.
      - V(released) releases the lease. It is not an error if the lease has another holder by then.
    type: str
    choices: [taken, released]
    default: taken
  claim:
    description:
      The RV(claim) that was returned when the lease was acquired. Required if O(state=released).
    type: str
  reason:
    description: Purpose of the lease, which is shown to others who wait for it.
    type: str
    default: ""
  job:
    description:
      - URL of the CI job that acquires the lease. Defaults to the job URL from the environment
        variables of GitLab, GitHub or Jenkins.
    type: str
    default: ""
  valid:
    description:
      - Time from the last renewal until the lease expires. It should be longer than any single task
        of the play.
    type: str
    default: 30m
  break_because:
    description:
      If set, takes the lease from its current holder and records this text as the reason.
    type: str
    default: ""
  wait_timeout:
    description: Maximum time to wait while the lease has another holder, in seconds.
    type: float
    default: 0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - Does not acquire the lease or wait for it. Warns if the lease has another holder.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - The lease is not reentrant. Acquiring it a second time without O(claim) waits for the first
        claim to be released.
seealso:
  - module: warren.core.warren_node
"""

EXAMPLES = r"""
- name: Maintain one host at a time
  block:
    - name: Acquire the maintenance lease
      warren.core.warren_lease:
        reason: new kernel
        wait_timeout: 1800
      register: lease

    - name: Drain node w1
      warren.core.warren_node:
        name: w1
        availability: drain
        lease: "{{ lease.claim }}"
        wait: true
  always:
    - name: Release the lease
      warren.core.warren_lease:
        state: released
        claim: "{{ lease.claim }}"
      when: lease.claim is defined
"""

RETURN = r"""
claim:
  description:
    - Proof of holding the lease, to pass to O(claim) and to M(warren.core.warren_node). Empty in
      check mode.
  returned: success
  type: str
  sample: maintenance:812
lease:
  description:
    The lease. In check mode, the lease of the current holder. Empty if the lease is free.
  returned: success
  type: dict
unfinished:
  description: The nodes that are still drained or down. The lease is not free until they return.
  returned: with O(state=released)
  type: list
  elements: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(WaitFailed) if the lease has another holder, V(FailedPrecondition)
      or V(Unavailable).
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
    import os
    from datetime import timedelta

    from warren.client import lease_holding
    from warren.model.leases import LeaseView
    from warren.reports import cluster_reports
    from warren.state import leases
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "default": "maintenance"},
            "state": {"type": "str", "choices": ["taken", "released"], "default": "taken"},
            "claim": {"type": "str"},
            "reason": {"type": "str", "default": ""},
            "job": {"type": "str", "default": ""},
            "valid": {"type": "str", "default": "30m"},
            "break_because": {"type": "str", "default": ""},
            "wait_timeout": {"type": "float", "default": 0},
        },
        required_if=[("state", "released", ["claim"])],
    )
    run(module, lambda: {"taken": acquire, "released": release}[module.params["state"]](module))


def acquire(module: WarrenModule) -> dict[str, Any]:
    """Acquires the lease, or renews it if `claim` is set."""
    params = module.params
    valid = module.duration("valid")
    with module.client() as client:
        if module.check_mode:
            response = client.take_lease(params["name"], valid=valid, dry_run=True)
            if response.lease is not None and not params["claim"]:
                module.warn(leases.explain(response.lease))
            held = cluster_reports.lease(response.lease) if response.lease is not None else {}
            return {"changed": not params["claim"], "claim": params["claim"] or "", "lease": held}
        claim = module.claim("claim")
        if claim is not None:
            view = client.renew_lease(claim)
            return {
                "changed": False,
                "claim": params["claim"],
                "lease": cluster_reports.lease(view),
            }
        lease = lease_holding.take(
            client,
            params["name"],
            valid=valid,
            reason=params["reason"],
            job=params["job"] or lease_holding.job_of(os.environ),
            break_because=params["break_because"],
            timeout=timedelta(seconds=params["wait_timeout"]),
        )
    report = cluster_reports.lease(LeaseView(lease=lease))
    return {"changed": True, "claim": report["claim"], "lease": report}


def release(module: WarrenModule) -> dict[str, Any]:
    """Releases the lease."""
    claim = module.claim("claim")
    if claim is None or module.check_mode:
        return {"changed": claim is not None, "claim": "", "lease": {}, "unfinished": []}
    with module.client() as client:
        response = client.release_lease(claim)
    if response.unfinished:
        module.warn(
            f"the lease is not free until these nodes return to service: {response.unfinished}"
        )
    return {
        "changed": response.changed,
        "claim": "",
        "lease": {},
        "unfinished": list(response.unfinished),
    }


if __name__ == "__main__":
    main()
