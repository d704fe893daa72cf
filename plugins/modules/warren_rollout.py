#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_rollout
short_description: Promote, pause, abort or roll back a rollout in a Warren cluster
version_added: 0.1.0
description:
  - Controls a rollout that M(warren.core.warren_service) started, or rolls a service back to an
    earlier revision, and then waits for the outcome.
  - The module stops waiting when the rollout is complete, is waiting for promotion, or has switched
    all traffic and only retains the old tasks for the grace period. It fails if the rollout is
    rolled back or paused, unless O(state) requested that.
author:
  - The Warren authors (@warren)
options:
  service:
    description: Name of the service.
    type: str
    required: true
  rollout_id:
    description:
      - Act only on the rollout with this ID, as returned in
        RV(warren.core.warren_service#module:rollout_id). Defaults to the service's latest rollout.
    type: str
  state:
    description:
      - V(promoted) continues a rollout that is waiting for promotion. A canary advances to its next
        step, and a blue/green rollout switches traffic.
      - V(paused) freezes the tasks and the traffic split until the rollout is resumed or aborted.
      - V(resumed) continues a paused rollout. Earlier failures no longer count against it.
      - V(aborted) rolls a rollout in progress back to the revision that it started from.
      - V(rolled_back) does the same. If the rollout has already finished, it rolls the service back
        to an earlier revision.
      - V(attached) changes nothing and only waits.
    type: str
    choices: [promoted, paused, resumed, aborted, rolled_back, attached]
    default: attached
  step:
    description:
      - Canary step to advance from. If the rollout is already past this step, nothing changes,
        which makes the promotion idempotent. Only valid with O(state=promoted).
    type: int
  full:
    description: Whether to promote through all remaining steps. Only valid with O(state=promoted).
    type: bool
    default: false
  weight:
    description:
      - Percentage of the traffic, from 0 to 100, at which to hold a canary instead of advancing it.
        It can be higher or lower than the current share, and lasts until the next promotion.
      - Only valid with O(state=promoted), and without O(step) and O(full).
    type: int
    version_added: 0.4.0
  revision:
    description:
      - Retained revision to roll back to. Defaults to the previous good revision. If omitted and
        the service's last change was a rollback, nothing changes. Only valid with
        O(state=rolled_back).
    type: int
  reason:
    description:
      - Reason to record with the rollout. Only valid with O(state=aborted) or O(state=rolled_back).
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.wait
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run, which validates the request.
  diff_mode:
    support: full
    details:
      - Shows the change to the rollout and, for a rollback, its plan.
  idempotent:
    support: partial
    details:
      - Each promotion advances a canary by one manual step, unless O(step), O(full) or O(weight)
        is set.
seealso:
  - module: warren.core.warren_service
  - module: warren.core.warren_rollout_info
"""

EXAMPLES = r"""
- name: Promote the canary of web past its first step
  warren.core.warren_rollout:
    service: web
    state: promoted
    step: 1

- name: Send a quarter of the traffic to the canary of web until it is promoted
  warren.core.warren_rollout:
    service: web
    state: promoted
    weight: 25

- name: Wait for a rollout that an earlier job started
  warren.core.warren_rollout:
    service: web
    rollout_id: "{{ rollout_id }}"  # from set_stats in an earlier job
    state: attached
    wait_timeout: 1800

- name: Test the new revision of web and abort the rollout on failure
  block:
    - name: Send a request to the service
      ansible.builtin.uri:
        url: http://web.example/version
        return_content: true
      register: answer

    - name: Check the response time
      ansible.builtin.assert:
        that: answer.elapsed < 2
  rescue:
    - name: Abort the rollout
      warren.core.warren_rollout:
        service: web
        state: aborted
        reason: "{{ ansible_failed_result.msg }}"

- name: Roll web back to revision 4
  warren.core.warren_rollout:
    service: web
    state: rolled_back
    revision: 4
"""

RETURN = r"""
rollout:
  description: Current status of the rollout. In check mode, the status that it would have.
  returned: always, unless the module fails before reading it
  type: dict
  contains:
    id:
      description: ID of the rollout.
      type: str
      returned: always
    state:
      description:
        - One of V(running), V(waiting) (for promotion), V(paused) and V(rolling_back), or one of
          the final states V(complete), V(rolled_back) and V(superseded).
      type: str
      returned: always
    ended:
      description: Whether the rollout is in a final state.
      type: bool
      returned: always
    decided:
      description:
        Whether the rollout has finished, or has switched all traffic to the new tasks and only the
        grace period remains.
      type: bool
      returned: always
    reason:
      description:
        - Reason why the rollout was paused, rolled back or superseded, including the failed task
          and its last log line.
      type: str
      returned: always
    failed:
      description: Whether the new revision failed. An abort by a user does not count as a failure.
      type: bool
      returned: always
    from_revision:
      description: The last good revision, which is the target of a rollback.
      type: int
      returned: always
    to_revision:
      description: The new revision.
      type: int
      returned: always
    rollback:
      description: Whether this rollout is a rollback to an earlier revision that a user requested.
      type: bool
      returned: always
    strategy:
      description: The update strategy, one of V(rolling), V(blue_green) or V(canary).
      type: str
      returned: always
    phase:
      description:
        - The current phase. V(replace) replaces tasks in batches, V(surge) waits for the new set of
          tasks to become ready, V(trial) runs the smoke check, V(switched) sends all traffic to the
          new set, and V(step) is a canary step.
      type: str
      returned: always
    step:
      description: Current canary step, as a position in RV(rollout.steps) that starts at 1.
      type: int
      returned: always
    steps:
      description: All canary steps, each with C(weight), C(duration) and C(manual).
      type: list
      elements: dict
      returned: always
    weight:
      description:
        Percentage of the traffic that goes to the new revision. Null while neither revision
        receives traffic.
      type: int
      returned: always
    held_weight:
      description: The percentage that O(weight) has set. Null if the canary follows its steps.
      type: int
      returned: always
      version_added: 0.4.0
    pinned:
      description:
        The sources that O(warren.core.warren_service#module:update.pin) currently routes to the new
        revision.
      type: list
      elements: str
      returned: always
    pinned_clients:
      description: The same sources, followed by the pinned headers and cookies.
      type: list
      elements: str
      returned: always
      version_added: 0.3.0
    tasks_new:
      description: Number of tasks of the new revision, of which RV(rollout.ready_new) are ready.
      type: int
      returned: always
    ready_new:
      description: Number of ready tasks of the new revision.
      type: int
      returned: always
    tasks_old:
      description: Number of tasks of other revisions, of which RV(rollout.ready_old) are ready.
      type: int
      returned: always
    ready_old:
      description: Number of ready tasks of other revisions.
      type: int
      returned: always
    served:
      description:
        Number of replicas that have a ready task of any revision, out of RV(rollout.replicas).
      type: int
      returned: always
    replicas:
      description: Desired number of tasks of the service.
      type: int
      returned: always
    min_healthy:
      description: Minimum number of tasks that stay ready during the rollout.
      type: int
      returned: always
    waiting_for:
      description: Description of what the rollout is waiting for.
      type: str
      returned: always
    failing:
      description: The failing tasks that count against the new revision.
      type: list
      elements: dict
      returned: always
      sample:
        - {name: web.1, id: web-1-k3x7q, node: m2, message: exit code 1, last_log: "KeyError: X"}
rollout_id:
  description:
    ID of the rollout. A rollback to an earlier revision is a separate rollout with its own ID.
  returned: always, unless the module fails before reading it
  type: str
  sample: web-r5-k3x7q
plan:
  description:
    The planned task changes of a rollback to an earlier revision, as lines of text. In check mode,
    also the remaining steps after any other action.
  returned: on success, and if waiting fails
  type: list
  elements: str
summary:
  description: One line on the service's tasks and its active rollout, after the action.
  returned: success, except in check mode
  type: str
  sample: "web: changed, 3 of 3 tasks running"
  version_added: 0.4.0
logs:
  description:
    - The last log lines of the tasks that caused the rollout to fail. They are also included in
      C(msg).
  returned: when the rollout failed
  type: list
  elements: dict
  sample: [{name: web.1, node: m2, lines: ["KeyError: DATABASE_URL"]}]
exposure:
  description: What the change makes reachable or readable, one line each.
  returned: if there is any
  type: list
  elements: str
  version_added: 0.4.0
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(NotFound), V(FailedPrecondition), V(Unavailable) or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Name of the invalid option, if the error concerns one.
  returned: failure
  type: str
"""

from ansible_collections.warren.core.plugins.module_utils.api.rollouts import execute
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)

STATES = ("promoted", "paused", "resumed", "aborted", "rolled_back", "attached")
ONLY_WITH = {
    "step": ("promoted",),
    "full": ("promoted",),
    "weight": ("promoted",),
    "revision": ("rolled_back",),
    "reason": ("aborted", "rolled_back"),
}


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "service": {"type": "str", "required": True},
            "rollout_id": {"type": "str"},
            "state": {"type": "str", "choices": list(STATES), "default": "attached"},
            "step": {"type": "int"},
            "full": {"type": "bool", "default": False},
            "weight": {"type": "int"},
            "revision": {"type": "int"},
            "reason": {"type": "str"},
            **WAIT_ARGUMENTS,
        }
    )
    module.require_state(ONLY_WITH, even_zero=("weight",))
    run(module, lambda: execute(module))


if __name__ == "__main__":
    main()
