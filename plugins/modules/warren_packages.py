#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_packages
short_description: Install Debian packages from an offline bundle or the host's repositories
version_added: 0.1.0
description:
  - With O(source), apt installs only from that directory and ignores the host's repositories. The
    host's apt sources, package lists and keys are not modified.
  - A package is skipped if it is installed in the same or a newer version, is on hold, or is
    provided by another package. For example, Docker's C(containerd.io) provides C(containerd).
  - Without O(source), the host's repositories are used, as with C(apt-get install).
  - Recommended packages are not installed.
  - The module never removes a package. If the installation would require that, it fails and names
    the packages, also in check mode.
author:
  - The Warren authors (@warren)
options:
  names:
    description: Names of the packages to install.
    type: list
    elements: str
    required: true
  optional:
    description:
      - Packages to install in the same transaction if possible. If that fails, only O(names) are
        installed, and the module warns.
      - The keys are the package names. A value tells the user what it means to lack the package.
    type: dict
    default: {}
    version_added: 0.3.0
  source:
    description: Directory that contains C(.deb) files and their C(Packages) index.
    type: path
  lock_timeout:
    description:
      - Maximum time to wait for other package installations on the host, such as those of
        cloud-init or unattended-upgrades, in seconds.
    type: int
    default: 600
    version_added: 0.2.0
attributes:
  check_mode:
    description: Can run in check mode and return changed status without installing.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Install containerd from the bundle
  warren.core.warren_packages:
    names: [containerd, containernetworking-plugins]
    source: /opt/warren/bundle/debs/trixie
"""

RETURN = r"""
installed:
  description: The requested packages that were installed or upgraded, or would be in check mode.
  returned: success
  type: list
  elements: str
versions:
  description:
    - The resulting installed version of each package in O(names), or of the package that provides
      it.
  returned: success
  type: dict
"""

import time
from functools import partial
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import apt, dpkg, packages


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "names": {"type": "list", "elements": "str", "required": True},
            "optional": {"type": "dict", "default": {}},
            "source": {"type": "path"},
            "lock_timeout": {"type": "int", "default": 600},
        },
        supports_check_mode=True,
    )
    names, optional = module.params["names"], module.params["optional"]
    source = Path(module.params["source"]) if module.params["source"] else None
    deadline = time.monotonic() + module.params["lock_timeout"]
    offered = dpkg.available_versions(source) if source else {}
    attempt = partial(packages.install, source=source, deadline=deadline, act=not module.check_mode)
    try:
        pending = packages.missing([*names, *optional], dpkg.packages(), offered)
        pending = packages.install_with_fallback(pending, optional, attempt, module.warn)
    except (apt.AptError, apt.RemovalRequired) as error:
        module.fail_json(msg=f"packages {', '.join(names)}: {error}")
    installed_packages = dpkg.find(names, dpkg.packages())
    versions = {name: package.version for name, package in installed_packages.items()}
    module.exit_json(changed=bool(pending), installed=pending, versions=versions)


if __name__ == "__main__":
    main()
