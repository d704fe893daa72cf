#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_volume_hold
short_description: Quiesce or resume the tasks that use a volume
version_added: 0.1.0
description:
  - Implements the steps before and after copying a local volume in the C(backup-volume.yml) and
    C(restore-volume.yml) playbooks. Use those playbooks for backups.
  - While a volume is held, its tasks are stopped and their replacements stay pending. The services
    are not changed.
  - Until all managers are upgraded, the services are scaled to zero instead, and their replica
    counts are saved in the volume labels C(warren.replicas-of/SERVICE). O(state=given_back) ends
    either kind of hold.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the volume.
    type: str
    required: true
  state:
    description:
      - V(checked) checks whether the volume can be quiesced, and changes nothing.
      - V(held) stops the tasks that use the volume and waits until they have released it, or runs
        O(before) in each of them.
      - V(given_back) reverses V(held), even if that only partly completed. A service that was
        scaled in the meantime keeps its new replica count.
    type: str
    choices: [checked, held, given_back]
    default: checked
  quiesce:
    description:
      - V(stop) stops the tasks that mount the volume. The task of a job is left to finish.
      - V(exec) runs O(before) and O(after) in the tasks that use the volume. The tasks keep
        running.
      - V(none) does nothing.
    type: str
    choices: [stop, exec, none]
    default: stop
  before:
    description:
      - Command and arguments to run for O(state=held), without a shell. The module fails if the
        command fails.
    type: list
    elements: str
    default: []
  after:
    description:
      Command and arguments to run for O(state=given_back), without a shell. The module fails if the
      command fails.
    type: list
    elements: str
    default: []
  exclusive:
    description:
      - Whether to require that no task uses the volume while it is held, as a restore does.
      - Otherwise, the module fails if the volume's data is missing.
    type: bool
    default: false
  command_timeout:
    description: Timeout for each command, in seconds.
    type: float
    default: 300
  stop_timeout:
    description: Maximum time to wait for the tasks to stop, in seconds.
    type: float
    default: 120
  hold_timeout:
    description:
      - Time after O(stop_timeout) at which the hold ends by itself, in seconds. V(0) means never.
      - The hold is extended while M(warren.core.warren_volume_backup) or
        M(warren.core.warren_volume_restore) copies the volume.
    type: float
    default: 0
    version_added: 0.4.0
  wait_timeout:
    description: Maximum time to wait for the services to run again, in seconds.
    type: float
    default: 300
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - The O(before) and O(after) commands are executed on every run.
seealso:
  - module: warren.core.warren_volume_backup
  - module: warren.core.warren_volume_restore
"""

EXAMPLES = r"""
- name: Quiesce a volume while taking a snapshot
  block:
    - name: Stop the tasks that use the volume
      warren.core.warren_volume_hold:
        name: pg-data
        state: held
    - name: Take the snapshot
      ansible.builtin.command: snapshot-of-yours pg-data
      delegate_to: w1
      changed_when: true
  always:
    - name: Start the tasks again
      warren.core.warren_volume_hold:
        name: pg-data
        state: given_back
"""

RETURN = r"""
volume:
  description:
    - The volume before the change, as M(warren.core.warren_volume_info) returns it. It also has
      C(directory) (the name of the volume's directory), C(cluster) and C(cluster_id).
  returned: success
  type: dict
replicas:
  description: The normal replica count of each service that uses the volume.
  returned: success
  type: dict
  sample: {pg: 1}
said:
  description: Output of the command, by task name.
  returned: success
  type: dict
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

from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.client import Client, volume_holding
    from warren.client.volume_holding import Holding, Quiesce
    from warren.model.errors import InvalidInput
    from warren.reports import volume_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {
                "type": "str",
                "choices": ["checked", "held", "given_back"],
                "default": "checked",
            },
            "quiesce": {"type": "str", "choices": ["stop", "exec", "none"], "default": "stop"},
            "before": {"type": "list", "elements": "str", "default": []},
            "after": {"type": "list", "elements": "str", "default": []},
            "exclusive": {"type": "bool", "default": False},
            "command_timeout": {"type": "float", "default": 300},
            "stop_timeout": {"type": "float", "default": 120},
            "hold_timeout": {"type": "float", "default": 0},
            "wait_timeout": {"type": "float", "default": 300},
        }
    )
    run(module, lambda: run_step(module))


def run_step(module: WarrenModule) -> dict[str, Any]:
    """Performs the step that `state` selects."""
    params, quiesce = module.params, Quiesce(module.params["quiesce"])
    check_commands(params, quiesce)
    with module.client() as client:
        holding = volume_holding.find(client, params["name"])
        cluster = client.get_cluster()
        changed, output = False, {}
        match params["state"]:
            case "given_back":
                changed, output = resume(module, client, holding, quiesce)
            case state:
                volume_holding.check(holding, quiesce, exclusive=params["exclusive"])
                if quiesce is not Quiesce.STOP:
                    volume_holding.check_stored(holding)
                if state == "held":
                    changed, output = hold(module, client, holding, quiesce)
    volume = {
        **volume_reports.report(holding.view),
        "directory": holding.view.volume.directory,
        "cluster": cluster.spec.name,
        "cluster_id": cluster.id,
    }
    return {
        "changed": changed,
        "volume": volume,
        "replicas": dict(holding.replicas),
        "said": output,
    }


def check_commands(params: dict[str, Any], quiesce: Quiesce) -> None:
    """Raises InvalidInput unless commands are given exactly when `quiesce` is `exec`."""
    given = [name for name in ("before", "after") if params[name]]
    if quiesce is Quiesce.EXEC and not given:
        raise InvalidInput("is required with quiesce exec, unless after is set", path="before")
    if quiesce is not Quiesce.EXEC and given:
        raise InvalidInput("is only valid with quiesce exec", path=given[0])


def hold(
    module: WarrenModule, client: Client, holding: Holding, quiesce: Quiesce
) -> tuple[bool, dict[str, str]]:
    """Quiesces the volume. Returns whether anything changed, and the command output by task."""
    params = module.params
    if quiesce is Quiesce.STOP:
        for warning in () if holding.scales else client.hold_volume(params["name"], dry_run=True):
            module.warn(warning)
        if not module.check_mode:
            timeout = timedelta(seconds=params["stop_timeout"])
            hold_timeout = timedelta(seconds=params["hold_timeout"])
            volume_holding.stop(client, holding, timeout=timeout, hold_timeout=hold_timeout)
        return bool(holding.stopped) if holding.scales else not holding.view.volume.hold, {}
    return run_hook(module, client, holding, "before")


def resume(
    module: WarrenModule, client: Client, holding: Holding, quiesce: Quiesce
) -> tuple[bool, dict[str, str]]:
    """Resumes the tasks. Returns whether anything changed, and the command output by task."""
    if quiesce is Quiesce.STOP:
        if not module.check_mode:
            timeout = timedelta(seconds=module.params["wait_timeout"])
            volume_holding.start(client, holding, timeout=timeout)
        return holding.is_held, {}
    return run_hook(module, client, holding, "after")


def run_hook(
    module: WarrenModule, client: Client, holding: Holding, option: str
) -> tuple[bool, dict[str, str]]:
    """Runs the `before` or `after` command in every task, if that option is set."""
    words = module.params[option]
    if not words or module.check_mode:
        return bool(words), {}
    timeout = timedelta(seconds=module.params["command_timeout"])
    return True, volume_holding.run(client, holding, words, timeout=timeout)


if __name__ == "__main__":
    main()
