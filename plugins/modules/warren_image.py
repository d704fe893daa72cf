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
      - With O(state=pruned), this is a name without a tag, such as V(shop), and omitting it prunes
        all repositories. The other states require it.
    type: str
  state:
    description:
      - V(present) pushes the image. V(absent) removes the name, and with its last name the image.
      - An image cannot be removed while a service or one of its kept revisions needs it. The error
        lists them.
      - V(pruned) removes the images that nothing needs, except for those that O(keep) or
        O(older_than) protects.
    type: str
    choices: [present, absent, pruned]
    default: present
  keep:
    description: With O(state=pruned), the number of newest images that stay in each repository.
    type: int
    default: 10
    version_added: 0.4.0
  older_than:
    description: With O(state=pruned), images that were pushed more recently than this stay.
    type: str
    default: 1d
    version_added: 0.4.0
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

- name: Remove all but the five newest versions of an image
  warren.core.warren_image:
    name: shop
    state: pruned
    keep: 5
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
  description: Bytes that were sent to the cluster, or would be in check mode, before compression.
  returned: success with O(state=present)
  type: int
nodes:
  description: Names of the nodes that hold the image.
  returned: success with O(state=present)
  type: list
  elements: str
removed:
  description: The images that were removed, or would be in check mode, as in C(warren image ls).
  returned: success with O(state=pruned)
  type: list
  elements: dict
  version_added: 0.4.0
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
from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.model.errors import InvalidInput
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    states = {"present": present, "absent": absent, "pruned": pruned}
    module = WarrenModule(
        {
            "name": {"type": "str"},
            "state": {"type": "str", "choices": list(states), "default": "present"},
            "keep": {"type": "int", "default": 10},
            "older_than": {"type": "str", "default": "1d"},
            "source": {"type": "str"},
            "builder": {"type": "str", "choices": ["auto", "docker", "podman", "buildah"]},
        },
        required_if=[("state", "present", ["name"]), ("state", "absent", ["name"])],
    )
    run(module, lambda: states[module.params["state"]](module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Pushes the image."""
    from warren.images.sources import open_image
    from warren.reports import image_reports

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


def pruned(module: WarrenModule) -> dict[str, Any]:
    """Removes old images."""
    from warren.reports import image_reports

    name = module.params["name"]
    with module.client() as client:
        views = client.prune_pushed_images(
            () if name is None else (name,),
            keep=module.params["keep"],
            older_than=module.duration("older_than"),
            dry_run=module.check_mode,
        )
    before = "".join(f"{view.image.label}@{view.image.digest}\n" for view in views)
    removed = image_reports.pruned(views)
    return {"changed": bool(views), "removed": removed, "diff": _diff(name or "list", before, "")}


def _diff(name: str, before: str, after: str) -> dict[str, str]:
    return objects.diff(f"image {name}", (before, after))


if __name__ == "__main__":
    main()
