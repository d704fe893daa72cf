#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_job
short_description: Run a job in a Warren cluster
version_added: 0.2.0
description:
  - Starts a run of a job and waits for it to finish. If the run fails, the module fails and reports
    the run's last log lines.
  - Define the job first, using M(warren.core.warren_service) with
    O(warren.core.warren_service#module:mode=job). Defining a job does not run it.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the job.
    type: str
    required: true
  state:
    description:
      - V(started) starts a run.
      - V(attached) waits for a run that was started earlier.
      - V(cancelled) stops a run. A finished run is not changed.
    type: str
    choices: [started, attached, cancelled]
    default: started
  run:
    description:
      - Number of the run. Defaults to the latest run. Only valid with O(state=attached) or
        O(state=cancelled).
    type: int
  env:
    description:
      Environment variables for this run, in addition to those of the job. Only valid with
      O(state=started).
    type: dict
  args:
    description:
      Arguments for this run, which replace those of the job. Only valid with O(state=started).
    type: list
    elements: str
  key:
    description:
      - Idempotency key of the run, for example a version number. Only valid with O(state=started).
      - If the job's history has a run with this key, the module returns the result of that run
        instead of starting a new one. Repeating a play therefore does not run the job twice.
      - C(job.history) sets how many finished runs the cluster retains.
    type: str
  reason:
    description:
      Reason for the cancellation, which is recorded with the run. Only valid with
      O(state=cancelled).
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
      - The cluster performs a dry run, which validates the request. It cannot predict whether the
        run would succeed.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - Every call starts a new run, unless O(key) is set.
seealso:
  - module: warren.core.warren_service
"""

EXAMPLES = r"""
- name: Define a job that migrates the database
  warren.core.warren_service:
    name: migrate
    image: registry.example/web:1.7
    mode: job
    command: [/app/migrate]
    job: {backoff_limit: 0, deadline: 30m}

- name: Migrate the database to version {{ version }}
  warren.core.warren_job:
    name: migrate
    args: [up, --to, "{{ version }}"]
    key: "{{ version }}"

- name: Start a backup without waiting for it
  warren.core.warren_job:
    name: backup
    env: {KIND: full}
    wait: false
  register: backup

- name: Wait for the backup to finish
  warren.core.warren_job:
    name: backup
    run: "{{ backup.run_number }}"
    state: attached
    wait_timeout: 7200

- name: Cancel the latest backup run
  warren.core.warren_job:
    name: backup
    state: cancelled
    reason: the disk is needed

- name: Update web to 1.8 after running the migration job with that version
  warren.core.warren_service:
    name: web
    image: registry.example/web:1.8
    update:
      before: {job: migrate}
"""

RETURN = r"""
run_number:
  description: Number of the run. In check mode, the number that it would get.
  returned: always, unless the module fails before a run exists
  type: int
  sample: 12
exit_code:
  description:
    Exit code of the last process that failed. V(0) if the run succeeded, and null while it is
    running.
  returned: always, unless the module fails before a run exists
  type: int
logs:
  description: The last log lines of the run. If the run failed, they are also included in C(msg).
  returned: always, unless the module fails before a run exists
  type: list
  elements: str
run:
  description: Current status of the run. Empty if O(state=cancelled) found no run.
  returned: always, unless the module fails before a run exists
  type: dict
  contains:
    state:
      description: State of the run, one of V(running), V(succeeded), V(failed) or V(cancelled).
      type: str
      returned: always
    reason:
      description: Reason why the run failed or was canceled.
      type: str
      returned: always
    seconds:
      description: Duration of the run in seconds. Null while it is running.
      type: float
      returned: always
    successes:
      description: Number of tasks that have succeeded, out of RV(run.completions).
      type: int
      returned: always
    completions:
      description: Number of tasks that must succeed.
      type: int
      returned: always
    failures:
      description: Number of task failures.
      type: int
      returned: always
    tasks:
      description:
        - The retained tasks of the run, in the same format as in
          RV(warren.core.warren_service_info#module:services).
      type: list
      elements: dict
      returned: always
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class. V(WaitFailed) if the run failed, was canceled or timed out.
  returned: failure
  type: str
path:
  description: Name of the invalid option, if the error concerns one.
  returned: failure
  type: str
"""

from ansible_collections.warren.core.plugins.module_utils.api.jobs import execute
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)

ONLY_WITH = {
    "run": ("attached", "cancelled"),
    "env": ("started",),
    "args": ("started",),
    "key": ("started",),
    "reason": ("cancelled",),
}


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {
                "type": "str",
                "choices": ["started", "attached", "cancelled"],
                "default": "started",
            },
            "run": {"type": "int"},
            "env": {"type": "dict"},
            "args": {"type": "list", "elements": "str"},
            "key": {"type": "str", "no_log": False},
            "reason": {"type": "str"},
            **WAIT_ARGUMENTS,
        }
    )
    module.require_state(ONLY_WITH)
    run(module, lambda: execute(module))


if __name__ == "__main__":
    main()
