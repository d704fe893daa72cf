#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_volume_hold
short_description: Quiesce or resume the tasks that use volumes
version_added: 0.1.0
description:
  - Implements the steps before and after copying local volumes in the playbooks that back up and
    restore volumes and stacks. Use those playbooks for backups.
  - While a volume is held, its tasks are stopped and their replacements stay pending. The services
    are not changed.
  - Until all managers are upgraded, the services are scaled to zero instead, and their replica
    counts are saved in the volume labels C(warren.replicas-of/SERVICE). O(state=given_back) ends
    either kind of hold.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the volume. Either O(name) or O(names) is required.
    type: str
  names:
    description: Names of volumes whose tasks stop and start together.
    type: list
    elements: str
    version_added: 0.4.0
  group:
    description:
      Name for the holds of O(names). None of them ends by itself while any of the volumes is
      copied, and C(warren volume resume) ends them all.
    type: str
    default: ""
    version_added: 0.4.0
  state:
    description:
      - V(checked) checks whether the volume can be quiesced, and changes nothing.
      - V(held) stops the tasks that use the volume and waits until they have released it, or runs
        O(before) in each of them.
      - V(given_back) reverses V(held), even if that only partly completed. A service that was
        scaled in the meantime keeps its new replica count.
      - V(restoring) is V(held) for the time in which several volumes are replaced. Such a hold
        never ends by itself or by V(given_back), so that no task gets a mixture of old and restored
        volumes. V(restored) ends any hold.
    type: str
    choices: [checked, held, given_back, restoring, restored]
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
      C(directory) (the name of the volume's directory), C(cluster), C(cluster_id) and
      C(has_held_data).
  returned: success, with O(name)
  type: dict
volumes:
  description: All volumes in the form of RV(volume), by name.
  returned: success
  type: dict
  version_added: 0.4.0
replicas:
  description: The normal replica count of each service that uses the volume.
  returned: success
  type: dict
  sample: {pg: 1}
output:
  description: Output of the command, by task name.
  returned: success
  type: dict
  version_added: 0.4.0
said:
  description: The former name of RV(output).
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

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.client import Client, volume_holding
    from warren.client.volume_holding import Holding, Quiesce
    from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
    from warren.reports import volume_reports
except ImportError as error:
    imports.failed(error)

ENDING = ("given_back", "restored")


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str"},
            "names": {"type": "list", "elements": "str"},
            "group": {"type": "str", "default": ""},
            "state": {
                "type": "str",
                "choices": ["checked", "held", "given_back", "restoring", "restored"],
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
        },
        mutually_exclusive=[("name", "names")],
        required_one_of=[("name", "names")],
    )
    run(module, lambda: run_step(module))


def run_step(module: WarrenModule) -> dict[str, Any]:
    """Performs the step that `state` selects."""
    params, quiesce = module.params, Quiesce(module.params["quiesce"])
    check_commands(params, quiesce)
    state, changed, output = params["state"], False, dict[str, str]()
    with module.client() as client:
        holdings, cluster = list(find(client, params)), client.get_cluster()
        if state in ENDING:
            changed, output = resume(module, client, holdings, quiesce)
        else:
            check(params, holdings, quiesce)
            if state != "checked":
                changed, output = hold(module, client, holdings, quiesce)
    volumes = {
        each.name: {
            **volume_reports.report(each.view),
            "directory": each.view.volume.directory,
            "has_held_data": each.view.volume.has_held_data,
            "cluster": cluster.spec.name,
            "cluster_id": cluster.id,
        }
        for each in holdings
    }
    return {
        "changed": changed,
        **({"volume": volumes[params["name"]]} if params["name"] is not None else {}),
        "volumes": volumes,
        "replicas": {name: count for each in holdings for name, count in each.replicas.items()},
        "output": output,
        "said": output,
    }


def find(client: Client, params: dict[str, Any]) -> Iterator[Holding]:
    """Yields the volumes. One that has been removed does not keep the others from resuming."""
    if params["name"] is not None:
        yield volume_holding.find(client, params["name"])
    for name in params["names"] or ():
        try:
            yield volume_holding.find(client, name)
        except NotFound:
            if params["state"] not in ENDING:
                raise


def check(params: dict[str, Any], holdings: list[Holding], quiesce: Quiesce) -> None:
    """Raises FailedPrecondition unless all volumes can be quiesced."""
    for each in holdings:
        volume_holding.check(each, quiesce, exclusive=params["exclusive"])
        if quiesce is not Quiesce.STOP:
            volume_holding.check_stored(each)
        if each.scales and (
            params["state"] == "restoring" or (params["exclusive"] and holdings[1:])
        ):
            raise FailedPrecondition(
                "some managers are too old to restore several volumes together: upgrade the "
                "cluster, or restore each volume separately"
            )


def check_commands(params: dict[str, Any], quiesce: Quiesce) -> None:
    """Raises InvalidInput unless commands are given exactly when `quiesce` is `exec`."""
    given = [name for name in ("before", "after") if params[name]]
    if quiesce is Quiesce.EXEC and not given:
        raise InvalidInput("is required with quiesce exec, unless after is set", path="before")
    if quiesce is not Quiesce.EXEC and given:
        raise InvalidInput("is only valid with quiesce exec", path=given[0])
    if quiesce is Quiesce.EXEC and len(params["names"] or [params["name"]]) > 1:
        raise InvalidInput("must be a single volume with quiesce exec", path="names")


def hold(
    module: WarrenModule, client: Client, holdings: list[Holding], quiesce: Quiesce
) -> tuple[bool, dict[str, str]]:
    """Quiesces the volumes. Returns whether anything changed, and the command output by task."""
    params, restoring = module.params, module.params["state"] == "restoring"
    if quiesce is not Quiesce.STOP:
        return run_hook(module, client, holdings, "before")
    for each in holdings:
        for warning in () if each.scales else client.hold_volume(each.name, dry_run=True):
            module.warn(warning)
    if not module.check_mode:
        volume_holding.stop_all(
            client,
            holdings,
            timeout=timedelta(seconds=params["stop_timeout"]),
            hold_timeout=timedelta(seconds=params["hold_timeout"]),
            group=params["group"],
            restoring=restoring,
        )
    if restoring:
        return not all(each.is_restoring for each in holdings), {}
    return any(each.stopped if each.scales else not each.view.volume.hold for each in holdings), {}


def resume(
    module: WarrenModule, client: Client, holdings: list[Holding], quiesce: Quiesce
) -> tuple[bool, dict[str, str]]:
    """Resumes the tasks. Returns whether anything changed, and the command output by task."""
    if quiesce is not Quiesce.STOP:
        return run_hook(module, client, holdings, "after")
    ending = []
    for each in holdings:
        if each.is_restoring and module.params["state"] != "restored":
            module.warn(each.view.trouble)
        else:
            ending.append(each)
    if not module.check_mode:
        timeout = timedelta(seconds=module.params["wait_timeout"])
        volume_holding.start_all(client, ending, timeout=timeout, warn=module.warn)
    return any(each.is_held for each in ending), {}


def run_hook(
    module: WarrenModule, client: Client, holdings: list[Holding], option: str
) -> tuple[bool, dict[str, str]]:
    """Runs the `before` or `after` command in every task, if that option is set."""
    words = module.params[option]
    if not words or not holdings or module.check_mode:
        return bool(words), {}
    timeout = timedelta(seconds=module.params["command_timeout"])
    return True, volume_holding.run(client, holdings[0], words, timeout=timeout)


if __name__ == "__main__":
    main()
