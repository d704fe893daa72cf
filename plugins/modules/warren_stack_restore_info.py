#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_stack_restore_info
short_description: Verify the backup of a stack, and plan its restore
version_added: 0.4.0
description:
  - Implements the first step of the C(restore-stack.yml) playbook. Use that playbook to restore a
    stack. M(warren.core.warren_volume_restore) decrypts and restores each volume.
  - Checks that the backup has all of its files, and chooses a node for each volume. It warns about
    each volume that is only in the backup or only in the stack.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the stack or Compose project. It need not exist.
    type: str
    required: true
  src:
    description: Path of the backup, which is a directory whose name ends in C(.stack).
    type: path
    required: true
  node:
    description:
      - Node for the volumes that do not exist, or are not on a ready node.
      - The default is the node that had the volume, or else the only ready node. A volume on a node
        that is down moves only with this option.
    type: str
    default: ""
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_stack_backup
"""

EXAMPLES = r"""
- name: Show where the volumes of a backup would be restored
  warren.core.warren_stack_restore_info:
    name: shop
    src: /srv/backups/shop-20260601T120000Z.stack
"""

RETURN = r"""
volumes:
  description:
    The volumes of the backup. Each has its settings, its target C(node), its file as C(src), and
    the flags C(creates) and C(assigns), which say whether it must be created or assigned to that
    node.
  returned: success
  type: list
  elements: dict
kept:
  description: Names of the stack's volumes that are not in the backup.
  returned: success
  type: list
  elements: str
created_at:
  description: Time of the backup.
  returned: success
  type: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from dataclasses import asdict
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.bootstrap import stack_backups
    from warren.client import stacks
    from warren.core.volumes import stack_volumes
    from warren.model import manifest, units
    from warren.model.nodes import NodeState
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "src": {"type": "path", "required": True},
            "node": {"type": "str", "default": ""},
        }
    )
    run(module, lambda: plan(module))


def plan(module: WarrenModule) -> dict[str, Any]:
    """Verifies the backup, and compares it with the cluster."""
    stack, path = module.params["name"], Path(module.params["src"])
    backup = stack_backups.check(path, stack)
    with module.client() as client:
        services, views = stacks.specs(client, stack), client.list_volumes(usage=False)
        nodes = [view.node for view in client.list_nodes()]
    existing = {view.volume.spec.name: view for view in views}
    ready = {each.spec.name for each in nodes if each.status.state is NodeState.READY}
    specs = [each.spec for each in backup.volumes]
    targets = stack_volumes.targets(specs, existing, ready, module.params["node"])
    members = [view.volume.spec.name for view in stack_volumes.members(stack, services, views)]
    kept = [name for name in members if name not in targets]
    for name in kept:
        module.warn(f"volume {name} is not in the backup, and keeps its current data")
    for name, target in targets.items():
        if target.creates:
            module.warn(f"volume {name} is only in the backup, and is created on {target.node}")
    replaced = (existing[name] for name in targets if name in existing)
    for warning in stack_volumes.other_users(services, replaced):
        module.warn(warning)
    volumes = [
        {
            **manifest.to_dict(each.spec),
            **asdict(targets[each.spec.name]),
            "src": str(path / each.file),
        }
        for each in backup.volumes
    ]
    created_at = units.format_time(backup.created_at)
    return {"changed": False, "volumes": volumes, "kept": kept, "created_at": created_at}


if __name__ == "__main__":
    main()
