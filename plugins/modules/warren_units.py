#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_units
short_description: Enable and start several systemd units
version_added: 0.1.0
description:
  - Enables and starts several units in one module call, as M(ansible.builtin.systemd_service) does
    for one unit.
  - If a unit fails to start, the error includes its last journal lines.
author:
  - The Warren authors (@warren)
options:
  names:
    description: Names of the units, in the order in which to start them.
    type: list
    elements: str
    required: true
  started:
    description:
      Whether to start the units that are not running. If V(false), the units are only enabled.
    type: bool
    default: true
  daemon_reload:
    description: Whether to run C(systemctl daemon-reload) first.
    type: bool
    default: false
attributes:
  check_mode:
    description: Can run in check mode and return changed status without changing anything.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Enable and start the Warren daemons
  warren.core.warren_units:
    names: [warren-manager.service, warren-worker.service]
"""

RETURN = r"""
enabled:
  description: The units that were enabled, or would be in check mode.
  returned: success
  type: list
  elements: str
started:
  description: The units that were started, or would be in check mode.
  returned: success
  type: list
  elements: str
"""

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import units


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "names": {"type": "list", "elements": "str", "required": True},
            "started": {"type": "bool", "default": True},
            "daemon_reload": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    names = module.params["names"]
    if module.params["daemon_reload"] and not module.check_mode:
        module.run_command(["systemctl", "daemon-reload"], check_rc=True)
    states = units.unit_states(module, names)
    enable = [name for name in names if states[name].get("UnitFileState") != "enabled"]
    start = [name for name in names if states[name].get("ActiveState") not in units.RUNNING]
    for warning in units.warnings(states):
        module.warn(warning)
    start = start if module.params["started"] else []
    if not module.check_mode:
        if enable:
            module.run_command(["systemctl", "--quiet", "enable", *enable], check_rc=True)
        for name in start:
            if problem := units.failure(module, "start", name):
                module.fail_json(msg=problem)
    module.exit_json(changed=bool(enable or start), enabled=enable, started=start)


if __name__ == "__main__":
    main()
