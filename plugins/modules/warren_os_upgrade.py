#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_os_upgrade
short_description: Upgrade all packages of a host with apt or dnf
version_added: 0.3.0
description:
  - Runs C(apt-get upgrade --with-new-pkgs) or C(dnf upgrade), and reports whether the host needs a
    reboot. It needs no Python bindings of the package manager.
  - It neither drains the node nor reboots the host. The playbook C(warren.core.upgrade_os) does.
author:
  - The Warren authors (@warren)
options:
  refresh:
    description: Whether to download the package lists first. This also happens in check mode.
    type: bool
    default: true
  lock_timeout:
    description:
      - Seconds to wait for another process to release the package manager's lock.
      - dnf 4 waits for other dnf processes without a limit.
    type: int
    default: 600
attributes:
  check_mode:
    description: Can run in check mode and return changed status without upgrading anything.
    support: full
  diff_mode:
    description: Will return the names of the packages.
    support: full
"""

EXAMPLES = r"""
- name: List the pending upgrades
  warren.core.warren_os_upgrade:
  check_mode: true
  register: pending
"""

RETURN = r"""
packages:
  description: The packages that were upgraded or installed, or would be in check mode.
  returned: success
  type: list
  elements: str
reboot_required:
  description:
    - Whether a new kernel was installed since the last boot, or the package manager requests a
      reboot. In check mode, this does not include the effect of the pending upgrades.
  returned: success
  type: bool
"""

import platform

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import host_system, os_upgrades


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "refresh": {"type": "bool", "default": True},
            "lock_timeout": {"type": "int", "default": 600},
        },
        supports_check_mode=True,
    )
    name = host_system.package_manager()
    if name not in os_upgrades.BY_NAME:
        module.fail_json(msg="the host uses neither apt nor dnf: upgrade it with maintain.yml")
    manager = os_upgrades.BY_NAME[name](module.params["lock_timeout"])
    try:
        packages = manager.pending(refresh=module.params["refresh"])
        for failure in manager.failed_downloads:
            module.warn(f"upgrades may be missing, because a package list is outdated: {failure}")
        if packages and not module.check_mode:
            manager.upgrade()
        reboot = os_upgrades.has_new_kernel(platform.release()) or manager.requests_reboot()
    except (OSError, os_upgrades.UpgradeError) as error:
        module.fail_json(msg=str(error))
    module.exit_json(
        changed=bool(packages),
        packages=packages,
        reboot_required=reboot,
        diff={"prepared": "".join(f"upgrade {package}\n" for package in packages)},
    )


if __name__ == "__main__":
    main()
