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

import json
import platform
import shutil
import tarfile
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_images
from ansible_collections.warren.core.plugins.module_utils.bundle.image_names import full_name

NAME = "io.containerd.image.name"
PIN = "io.cri-containerd.pinned=pinned"
SANDBOX_PROGRAM = Path("/usr/bin/catatonit")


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
    program, address = module.params["ctr"], module.params["address"]
    ctr = [
        program,
        *(["--address", address] if address else []),
        "--namespace",
        module.params["namespace"],
        "images",
    ]
    desired = {
        full_name(archive_name): (archive, archive_name, digest)
        for archive in sorted(archive_directory(module).glob("*.tar"))
        for archive_name, digest in archive_images(archive).items()
    }
    is_running = shutil.which(program) and (not address or Path(address).exists())
    if module.check_mode and not is_running:
        module.exit_json(changed=True, imported=sorted(desired))
    listing = module.run_command([*ctr, "ls"], check_rc=True)[1]
    rows = [row for line in listing.splitlines()[1:] if len(row := line.split()) > 2]
    existing = {row[0]: row[2] for row in rows}
    # Only an image that was pulled can be pruned. A pull also names it by its digest.
    pulled = {digest for name, digest in existing.items() if "@" in name}
    prunable = {row[0] for row in rows if row[2] in pulled and PIN not in row[-1].split(",")}
    # A name that moves to another image in this run cannot be the source of a tag.
    names = {
        digest: name
        for name, digest in existing.items()
        if full_name(name) not in desired or desired[full_name(name)][2] == digest
    }
    missing = sorted(
        name for name in desired if existing.get(name) != desired[name][2] or name in prunable
    )
    if not module.check_mode:
        for name in missing:
            archive, archive_name, digest = desired[name]
            if digest not in names:
                module.run_command([*ctr, "import", str(archive)], check_rc=True)
            source = names.get(digest, archive_name)
            if source != name and existing.get(name) != digest:
                module.run_command([*ctr, "tag", "--force", source, name], check_rc=True)
            module.run_command([*ctr, "label", name, PIN], check_rc=True)
    module.exit_json(changed=bool(missing), imported=missing)


def archive_directory(module: AnsibleModule) -> Path:
    """Returns the directory with the archives to import, after building the sandbox image."""
    name = module.params["sandbox_image"]
    if not name:
        return Path(module.params["directory"])
    if not SANDBOX_PROGRAM.exists():
        if module.check_mode:
            module.exit_json(changed=True, imported=[full_name(name)])
        module.fail_json(
            msg=f"cannot build the sandbox image, because {SANDBOX_PROGRAM} is missing: "
            "reinstall the package catatonit"
        )
    directory = Path(module.tmpdir)
    bundle_images.write_sandbox(
        directory / "pause.tar", name, SANDBOX_PROGRAM, architectures.normalized(platform.machine())
    )
    return directory


def archive_images(archive: Path) -> dict[str, str]:
    """Returns the digest of each image in an OCI archive, by image name."""
    with tarfile.open(archive) as tar:
        content = tar.extractfile("index.json")
        manifests = json.load(content)["manifests"] if content else []
    return {entry["annotations"][NAME]: entry["digest"] for entry in manifests}


if __name__ == "__main__":
    main()
