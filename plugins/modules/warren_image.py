#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_image
short_description: Push an image to a Warren cluster, without a registry
version_added: 0.3.0
description:
  - Sends an image from Docker, Podman, buildah or an archive to the cluster, which keeps it on two
    nodes. Only the layers that the cluster lacks are sent.
  - A service that names the image then runs it by digest, and no registry is asked. A push does not
    change running services. Apply them again to roll out the new image.
  - The source is read on the host where the module runs, which is usually the control node.
author:
  - The Warren authors (@warren)
options:
  name:
    description:
      - Name of the image in the cluster, such as V(shop:1.5). The default tag is V(latest).
      - With O(state=absent), this can also be a digest, which removes the image with all its names.
    type: str
    required: true
  state:
    description:
      - V(present) pushes the image. V(absent) removes the name, and with its last name the image.
      - An image cannot be removed while a service or one of its kept revisions needs it. The error
        lists them.
    type: str
    choices: [present, absent]
    default: present
  source:
    description:
      - Name or ID of a local image, or path of an OCI layout, an OCI archive or the output of
        C(docker save). Defaults to O(name).
    type: str
  builder:
    description:
      - Program that has the local image. Defaults to E(WARREN_BUILDER), or else to the first
        program that has it.
    type: str
    choices: [auto, docker, podman, buildah]
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The source is read and compared with the cluster, but nothing is sent.
      - Because the name does not move in check mode, a later task sees the rollout only if its
        service uses RV(reference) as the image, with C(pushed=true).
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_service
  - module: warren.core.warren_prune
  - module: warren.core.warren_images
    description: Imports the images of an offline bundle on one host.
"""

EXAMPLES = r"""
- name: Push an image that Docker or Podman has built
  warren.core.warren_image:
    name: shop:1.5
  register: shop

- name: Run that image
  warren.core.warren_service:
    name: shop
    image: "{{ shop.reference }}"
    pushed: true

- name: Push an archive
  warren.core.warren_image:
    name: tools:2
    source: dist/tools.tar

- name: Remove an old image
  warren.core.warren_image:
    name: shop:1.1
    state: absent
"""

RETURN = r"""
name:
  description: Name of the image in the cluster, with its tag.
  returned: success with O(state=present)
  type: str
  sample: shop:1.5
digest:
  description: Digest of the image.
  returned: success with O(state=present)
  type: str
reference:
  description: The name with the digest, which a service can use as its image.
  returned: success with O(state=present)
  type: str
previous_digest:
  description: Digest that the name referred to before, or empty if the name is new.
  returned: success with O(state=present)
  type: str
size:
  description: Size of the image in bytes.
  returned: success with O(state=present)
  type: int
sent_bytes:
  description: Bytes that were sent to the cluster. In check mode, the bytes that would be sent.
  returned: success with O(state=present)
  type: int
nodes:
  description: Names of the nodes that hold the image.
  returned: success with O(state=present)
  type: list
  elements: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description: The error class, such as V(InvalidInput), V(FailedPrecondition) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Name of the invalid option, if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.warren import WarrenModule, run

try:
    from warren.model.errors import InvalidInput
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "source": {"type": "str"},
            "builder": {"type": "str", "choices": ["auto", "docker", "podman", "buildah"]},
        }
    )
    run(module, lambda: absent(module) if module.params["state"] == "absent" else present(module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Pushes the image."""
    from warren.client import image_reports
    from warren.images.sources import open_image

    name, builder = module.params["name"], module.params["builder"] or ""
    source = module.params["source"] or name
    if source == "-":
        raise InvalidInput("a module has no standard input; give a path", path="source")
    with module.client() as client, open_image(source, builder=builder, name=name) as image:
        pushed = client.push_image(image, name, dry_run=module.check_mode)
    for warning in pushed.warnings:
        module.warn(warning)
    before = f"{pushed.name}@{pushed.previous_digest}\n" if pushed.previous_digest else ""
    after = f"{pushed.reference}\n"
    if pushed.changed and before == after:
        before, after = f"{before}copies: none\n", f"{after}copies: {', '.join(pushed.nodes)}\n"
    return {**image_reports.push(pushed), "diff": _diff(pushed.name, before, after)}


def absent(module: WarrenModule) -> dict[str, Any]:
    """Removes the name or the image."""
    name = module.params["name"]
    with module.client() as client:
        found = client.find_pushed_image(name)
        changed = client.delete_pushed_image(name, dry_run=module.check_mode)
    before = f"{name.partition('@')[0]}@{found.image.digest}\n" if found and changed else ""
    return {"changed": changed, "diff": _diff(name, before, "")}


def _diff(name: str, before: str, after: str) -> dict[str, str]:
    header = f"image {name}"
    return {"before_header": header, "after_header": header, "before": before, "after": after}


if __name__ == "__main__":
    main()
