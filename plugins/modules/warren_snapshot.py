#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_snapshot
short_description: Take, test or restore an off-site snapshot in a Warren cluster
version_added: 0.4.0
description:
  - Runs a scheduled backup or its restore test now, or replaces a volume's data with a snapshot.
  - The cluster carries out the run, so it continues after a timeout.
author:
  - The Warren authors (@warren)
options:
  volume:
    description: Name of the volume. Without it, the module backs up or tests the cluster's state.
    type: str
    default: ""
  state:
    description:
      - V(taken) runs a backup, and V(tested) a restore test. They follow a run that is in progress,
        or fail during one if O(wait=false).
      - V(restored) fetches a snapshot, stops the volume's tasks briefly, and B(deletes the volume's
        current data).
      - V(canceled) cancels the run that is in progress.
    type: str
    choices: [taken, tested, restored, canceled]
    default: taken
  create:
    description: With V(taken), whether to create a new repository in place of one that is gone.
    type: bool
    default: false
  snapshot:
    description: With V(restored), the ID of the snapshot or its start. The default is the latest.
    type: str
    default: ""
  at:
    description:
      With V(restored), selects the latest snapshot before this time, such as V(2026-06-01T03:00).
      The default time zone is UTC.
    type: str
  node:
    description: With V(restored), the new node of a volume whose node is lost, or that has none.
    type: str
    default: ""
  source:
    description: With V(restored), another volume whose snapshots to use. It need not exist.
    type: str
    default: ""
  target:
    description: With V(restored), the backup target, if it is not that of the volume.
    type: str
    default: ""
  wait:
    description: Whether to wait for the run to succeed.
    type: bool
    default: true
  wait_timeout:
    description: Maximum time to wait, in seconds.
    type: int
    default: 21600
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run. That of a restore opens the repository.
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Every run takes, tests or restores a snapshot.
seealso:
  - module: warren.core.warren_snapshot_info
  - module: warren.core.warren_backup_target
"""

EXAMPLES = r"""
- name: Back up the uploads before a migration
  warren.core.warren_snapshot:
    volume: uploads

- name: Restore them on another node
  warren.core.warren_snapshot:
    volume: uploads
    state: restored
    node: w2
"""

RETURN = r"""
run:
  description:
    - The run, with C(action), C(phase), C(node), C(snapshot), C(message), C(started_at) and
      C(ended_at).
  returned: success
  type: dict
tasks:
  description: The names of the tasks that a restore stops.
  returned: success
  type: list
  elements: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition), V(Unavailable)
      or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import backup_targets
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.client.readiness import backups
    from warren.model.errors import InvalidInput
    from warren.reports import backup_reports
except ImportError as error:
    imports.failed(error)

SELECTORS = ("snapshot", "node", "source", "target")


def main() -> None:
    """Runs the module."""
    states = ["taken", "tested", "restored", "canceled"]
    module = WarrenModule(
        {
            **{name: {"type": "str", "default": ""} for name in ("volume", *SELECTORS)},
            "state": {"type": "str", "choices": states, "default": "taken"},
            "create": {"type": "bool", "default": False},
            "at": {"type": "str"},
            "wait": {"type": "bool", "default": True},
            "wait_timeout": {"type": "int", "default": 21600},
        }
    )
    run(module, lambda: perform(module))


def perform(module: WarrenModule) -> dict[str, Any]:
    """Starts or cancels the run, and waits for it."""
    params, dry_run = module.params, module.check_mode
    name, state = params["volume"], params["state"]
    for option in (*SELECTORS, "at"):
        if params[option] and state != "restored":
            raise InvalidInput("requires state=restored", path=option)
    timeout = timedelta(seconds=params["wait_timeout"])
    with module.client() as client:
        if state == "canceled":
            plan = client.cancel_backup(name, dry_run=dry_run)
        elif state == "restored":
            at = backup_targets.parse_time(params["at"], "at")
            selected = {option: params[option] for option in SELECTORS}
            plan = client.restore_volume(name, at=at, **selected, dry_run=dry_run)
        else:
            how = {"test": state == "tested", "create": params["create"], "waits": params["wait"]}
            plan = backups.start(client, name, **how, dry_run=dry_run, timeout=timeout)
        for warning in plan.warnings:
            module.warn(warning)
        found = plan.run
        if params["wait"] and state != "canceled" and not dry_run:
            found = backups.wait(client, plan, timeout=timeout)
            if found.message:
                module.warn(found.message)
    report = backup_reports.run(found) if found is not None else {}
    return {"changed": plan.changed, "run": report, "tasks": list(plan.tasks)}


if __name__ == "__main__":
    main()
