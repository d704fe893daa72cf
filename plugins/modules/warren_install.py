#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_install
short_description: Install the components that the roles have described on a host
version_added: 0.4.0
description:
  - Applies the results of M(warren.core.warren_component) in one module call. If the host lacks
    files of the bundle, they are sent, and the module is called once more.
  - The portable runtime, the bundle and the packages come first. The other steps follow in their
    order. Units are enabled, restarted and started last, so a failed step restarts nothing.
  - The host remembers what must follow a change. The run after a failed one finishes it.
  - This module is for Warren's roles. Its options can change in any release.
author:
  - The Warren authors (@warren)
options:
  components:
    description: The results of M(warren.core.warren_component). Other elements are ignored.
    type: list
    elements: raw
    required: true
  current:
    description:
      - The digests that M(warren.core.warren_preflight) has just returned as C(current_components).
        If they include all of O(components), the module does not connect to the host.
    type: list
    elements: str
    default: []
  uploads:
    description: The directory with the files that were sent. The action plugin sets it.
    type: path
attributes:
  check_mode:
    description: Can run in check mode and return changed status without changing anything.
    support: full
  diff_mode:
    description: Will return the difference of each file, package and unit.
    support: full
"""

EXAMPLES = r"""
- name: Install the DNS server
  warren.core.warren_install:
    components: ["{{ __dns_component }}"]
"""

RETURN = r"""
changes:
  description: What was changed, or would be in check mode, for each component that has changes.
  returned: always
  type: dict
  sample: {dns: "package unbound, /etc/systemd/system/warren-dns.service"}
outdated:
  description:
    - The units that the playbook must restart, because a step with C(outdates) has changed
      something since they started. Later runs return them too, until they are restarted.
  returned: success
  type: list
  elements: str
"""

import contextlib
import json
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import (
    component_record,
    component_steps,
    components,
    dpkg,
    managed_files,
    versioned_directories,
)

LOCK = Path("/run/lock/warren-components")


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "components": {"type": "list", "elements": "raw", "required": True},
            "current": {"type": "list", "elements": "str", "default": []},
            "uploads": {"type": "path"},
        },
        supports_check_mode=True,
    )
    steps = {each["name"]: json.loads(each["steps"]) for each in module.params["components"]}
    with contextlib.nullcontext() if module.check_mode else bundle_files.locked(LOCK):
        if not (module.check_mode or module.params["uploads"]):
            needs = component_steps.needs([step for each in steps.values() for step in each])
            if needs:
                module.exit_json(changed=False, needs=needs)
        result = install(module, steps)
    (module.fail_json if "msg" in result else module.exit_json)(**result)


def install(module: AnsibleModule, steps: dict[str, Any]) -> dict[str, Any]:
    """Returns the module's result, which has a message if a step has failed."""
    run = component_steps.Run(module, not module.check_mode, dpkg.packages())
    run.uploads = Path(module.params["uploads"] or run.uploads)
    installation = components.Installation(run, steps)
    subjects: dict[str, list[str]] = {}
    result: dict[str, Any] = {"diff": []}
    try:
        if run.act:
            versioned_directories.prepare(component_record.PATH)
        for name, change in installation.changes():
            subjects.setdefault(name, []).append(change[0])
            if module._diff:
                result["diff"].append(managed_files.build_diff(*change))
        result["outdated"] = installation.outdated
    except components.ERRORS as error:
        result["msg"] = str(error)
    for warning in run.warnings:
        module.warn(warning)
    changes = {name: ", ".join(each) for name, each in subjects.items()}
    return {**result, "changed": bool(changes), "changes": changes}


if __name__ == "__main__":
    main()
