#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_runtime
short_description: Install the portable runtime from a bundle
version_added: 0.3.0
description:
  - The portable runtime contains Python, containerd, runc, crun, the CNI plugins, unbound, HAProxy
    and WireGuard's tools, with all libraries that they need.
  - Each version has its own directory next to C(/opt/warren/runtime), which is a symbolic link to
    the current one. The link changes only after the new programs have started on this host. All
    versions except the current and the previous one are removed.
  - The module creates the users of unbound and HAProxy. It restarts nothing.
  - This module has a corresponding action plugin, which transfers the runtime if the host needs it.
author:
  - The Warren authors (@warren)
options:
  bundle:
    description: Directory of a bundle on the control node that was built for V(portable).
    type: path
    required: true
  architecture:
    description: Debian architecture name of the host.
    type: str
    choices: [amd64, arm64]
    required: true
  update:
    description:
      - Whether to replace an installed runtime that differs from the bundle's.
      - If V(false), it is replaced only if this version of Warren cannot use it.
    type: bool
    default: true
  entry:
    description: The runtime's entry in the manifest. For internal use by the action plugin.
    type: dict
  archive:
    description: The transferred runtime. For internal use by the action plugin.
    type: path
attributes:
  check_mode:
    description: Can run in check mode and return changed status without installing.
    support: full
  diff_mode:
    description: Shows the runtime's ID, date and package versions before and after.
    support: full
"""

EXAMPLES = r"""
- name: Install the portable runtime
  warren.core.warren_runtime:
    bundle: /srv/warren-bundle
    architecture: amd64
"""

RETURN = r"""
ansible_facts:
  description:
    - The host's runtime after the run, under the key C(warren_portable_runtime).
    - It has the C(id), the date of its security updates in C(updated), and package C(versions).
  returned: success
  type: dict
"""

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import portable_runtime, runtimes
from ansible_collections.warren.core.plugins.module_utils.host.system_users import (
    add_user,
    has_user,
)


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "bundle": {"type": "path", "required": True},
            "architecture": {"type": "str", "choices": ["amd64", "arm64"], "required": True},
            "update": {"type": "bool", "default": True},
            "entry": {"type": "dict"},
            "archive": {"type": "path"},
        },
        supports_check_mode=True,
    )
    entry = module.params["entry"]
    archive = Path(module.params["archive"]) if module.params["archive"] else None
    before = runtimes.installed_portable()
    after = portable_runtime.desired(before, entry["runtime"], update=module.params["update"])
    missing_users = [name for name in portable_runtime.USERS if not has_user(name)]
    if not module.check_mode:
        if not archive and not runtimes.installed_portable(Path(after["directory"])):
            module.exit_json(changed=False, needs_archive=True)
        for name in missing_users:
            add_user(module, name)
        try:
            if after != before and (warning := portable_runtime.install(after, archive, entry)):
                module.warn(warning)
        except (portable_runtime.InstallError, OSError) as error:
            module.fail_json(msg=str(error))
    module.exit_json(
        changed=after != before or bool(missing_users),
        diff={"before": before, "after": after},
        ansible_facts={"warren_portable_runtime": after},
    )


if __name__ == "__main__":
    main()
