#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_images
short_description: Import the images of an offline bundle, or a sandbox image, into containerd
version_added: 0.1.0
description:
  - Imports every OCI archive in a directory into the containerd namespace that tasks use. The
    images are pinned so that image garbage collection does not remove them, because there may be no
    registry to pull them from again.
  - Images are tagged with the fully qualified names that the container runtime looks up. For
    example, V(nginx:1.27) becomes C(docker.io/library/nginx:1.27). An image that already exists
    under another name gets this name as an additional tag.
author:
  - The Warren authors (@warren)
options:
  directory:
    description:
      - Directory on the host that contains the OCI archives.
      - Either this option or O(sandbox_image) is required.
    type: path
  sandbox_image:
    description:
      - Name of a sandbox (pause) image to build on the host and import. It runs the host's
        C(/usr/bin/catatonit), which Debian's package C(catatonit) installs.
    type: str
    version_added: 0.4.0
  namespace:
    description: The containerd namespace to import into.
    type: str
    default: k8s.io
  ctr:
    description: Name or path of containerd's client.
    type: str
    default: ctr
    version_added: 0.3.0
  address:
    description: Path of containerd's socket. If omitted, the client uses its default.
    type: path
    version_added: 0.3.0
attributes:
  check_mode:
    description: Can run in check mode and return changed status without importing.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Import the images of the bundle
  warren.core.warren_images:
    directory: /opt/warren/bundle/images

- name: Build and import the sandbox image
  warren.core.warren_images:
    sandbox_image: warren.local/pause:1
"""

RETURN = r"""
imported:
  description:
    Fully qualified names of the images that were imported, tagged or pinned, or would be in check
    mode.
  returned: success
  type: list
  elements: str
"""

import shutil

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import images


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "directory": {"type": "path"},
            "sandbox_image": {"type": "str"},
            "namespace": {"type": "str", "default": "k8s.io"},
            "ctr": {"type": "str", "default": "ctr"},
            "address": {"type": "path"},
        },
        required_one_of=[("directory", "sandbox_image")],
        mutually_exclusive=[("directory", "sandbox_image")],
        supports_check_mode=True,
    )
    try:
        imported = images.import_images(module, module.params, act=not module.check_mode)
    except images.ImageError as error:
        module.fail_json(msg=str(error))
    # In check mode, neither the bundle nor containerd may be there yet.
    is_pending = module.check_mode and not shutil.which(module.params["ctr"])
    module.exit_json(changed=bool(imported) or is_pending, imported=imported)


if __name__ == "__main__":
    main()
