#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_bundle_part
short_description: Copy the files that a host needs from an offline bundle
version_added: 0.1.0
description:
  - Copies the packages, wheels and images for the host's Debian release from a bundle on the
    control node to the host.
  - Only missing or changed files are transferred, in a single archive. Each file is verified on the
    host.
  - This module has a corresponding action plugin, which runs on the control node.
author:
  - The Warren authors (@warren)
options:
  bundle:
    description: Directory of the bundle on the control node.
    type: path
    required: true
  release:
    description: Codename of the host's Debian release, or V(portable) for the portable runtime.
    type: str
    required: true
  architecture:
    description: Debian architecture name of the host. Defaults to the bundle's first architecture.
    type: str
    choices: [amd64, arm64]
    version_added: 0.3.0
  path:
    description: Destination directory on the host.
    type: path
    default: /opt/warren/bundle
  part:
    description: Manifest of the files that the host needs. For internal use by the action plugin.
    type: dict
  archive:
    description:
      Archive of the files that the host is missing. For internal use by the action plugin.
    type: path
attributes:
  check_mode:
    description: Can run in check mode and return changed status without sending anything.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Copy the bundle files for Debian 13 to the host
  warren.core.warren_bundle_part:
    bundle: /srv/warren-bundle
    release: trixie
"""

RETURN = r"""
sent:
  description: Number of files that were transferred, or would be in check mode.
  returned: success
  type: int
files:
  description: Names of those files.
  returned: success
  type: list
  elements: str
  version_added: 0.3.0
digest:
  description: Digest of the host's part of the bundle.
  returned: success
  type: str
"""

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files, bundle_parts
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_files import BundleError
from ansible_collections.warren.core.plugins.module_utils.host import versioned_directories


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "bundle": {"type": "path", "required": True},
            "release": {"type": "str", "required": True},
            "architecture": {"type": "str", "choices": list(architectures.SUPPORTED)},
            "path": {"type": "path", "default": "/opt/warren/bundle"},
            "part": {"type": "dict"},
            "archive": {"type": "path"},
        },
        supports_check_mode=True,
    )
    directory = Path(module.params["path"])
    try:
        if not module.params["archive"]:
            module.exit_json(changed=False, present=bundle_parts.local_state(directory))
        with bundle_files.locked(versioned_directories.LOCK):
            bundle_parts.receive(directory, module.params["part"], Path(module.params["archive"]))
    except BundleError as error:
        module.fail_json(msg=str(error))
    module.exit_json(changed=True)


if __name__ == "__main__":
    main()
