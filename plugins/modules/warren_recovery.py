#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_recovery
short_description: Inspect or replace the log of a stopped manager
version_added: 0.1.0
description:
  - Implements the steps of the C(recover.yml) playbook. Use that playbook when a cluster has
    permanently lost its quorum or its data in etcd.
  - Runs on a manager whose daemon is stopped, and operates directly on its files. Nothing is
    deleted. A replaced log is kept as C(/var/lib/warren/raft.before-TIME).
author:
  - The Warren authors (@warren)
options:
  state:
    description:
      - V(inspected) reports the state of the log and changes nothing.
      - V(alone) rewrites the log so that this manager is the only Raft member. A cluster that used
        etcd continues on Raft.
      - V(set_aside) moves the log aside, so that the manager replicates it from the other managers
        when it starts.
    type: str
    choices: [inspected, alone, set_aside]
    default: inspected
  removed:
    description: Node IDs of the managers that must never rejoin with their existing state.
    type: list
    elements: str
    default: []
  config:
    description: Path of the agent's configuration file on this host.
    type: path
    default: /etc/warren/warren.toml
extends_documentation_fragment:
  - warren.core.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
requirements:
  - python >= 3.11
  - The C(warren-cluster) Python package, from the C(agent) directory of this collection
notes:
  - Run this module as root with C(ansible_python_interpreter=/opt/warren/venv/bin/python).
"""

EXAMPLES = r"""
- name: Inspect the log of this manager
  warren.core.warren_recovery:
  register: found
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
"""

RETURN = r"""
log:
  description:
    - State of the log on disk before any change, as C(warren-manager --inspect) prints it.
    - C(engine) is the storage engine. On etcd, C(store_error) says why the manager cannot use etcd,
      and is empty if it can.
  returned: success
  type: dict
  sample:
    name: m1
    node_id: k3x7qabcde
    has_log: true
    term: 4
    last_index: 1723
    last_term: 4
    committed_index: 1700
    members: [{node_id: k3x7qabcde, address: "10.86.0.1:7445", voter: true}]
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

from datetime import datetime, timezone
from inspect import signature
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.api.warren import require_warren, run
from ansible_collections.warren.core.plugins.module_utils.host import membership


def main() -> None:
    """Runs the module."""
    module = AnsibleModule(
        {
            "state": {
                "type": "str",
                "choices": ["inspected", "alone", "set_aside"],
                "default": "inspected",
            },
            "removed": {"type": "list", "elements": "str", "default": []},
            "config": {"type": "path", "default": membership.CONFIG_PATH},
        },
        supports_check_mode=True,
    )
    require_warren(module)
    run(module, lambda: run_step(module))


def run_step(module: AnsibleModule) -> dict[str, Any]:
    """Inspects the log and then performs the step that `state` selects."""
    from warren.bootstrap import recover  # Its dependencies are only installed on nodes.

    config = membership.read_config(module.params["config"])
    state, now = module.params["state"], datetime.now(timezone.utc)
    found = recover.report(recover.inspect(config))
    removed, changed = module.params["removed"], False
    mode = {"dry_run": True} if module.check_mode else {}
    if mode and "dry_run" not in signature(recover.set_aside).parameters:
        changed = would_change(state, removed, found)
    elif state == "alone":
        changed = recover.stand_alone(config, removed, now, **mode)
    elif state == "set_aside":
        changed = recover.set_aside(config, now, **mode)
    return {"changed": changed, "log": found}


def would_change(state: str, removed: list[str], log: dict[str, Any]) -> bool:
    """Predicts the result of a step for older agents, which have no dry run."""
    from warren.model.errors import FailedPrecondition

    if state != "alone":
        return state == "set_aside" and bool(log["has_log"] or log["trouble"])
    if not log["has_log"]:
        raise FailedPrecondition(log["trouble"] or f"{log['name']} has no log to recover from")
    return not log["alone"] or not set(removed) <= set(log["removed"])


if __name__ == "__main__":
    main()
