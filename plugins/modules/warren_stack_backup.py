#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_stack_backup
short_description: Plan and complete the backup of a stack's volumes
version_added: 0.4.0
description:
  - Implements the steps of the C(backup-stack.yml) playbook that concern the backup as a whole. Use
    that playbook for backups. M(warren.core.warren_volume_backup) copies each volume.
  - A stack's volumes are those that it owns, and those that its services mount.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the stack or Compose project.
    type: str
    required: true
  state:
    description:
      - V(begun) lists the volumes, and creates a hidden directory for their copies in O(path).
      - V(complete) checks that the volumes are still held, turns the hidden directory into the
        backup, and removes older backups.
      - V(discarded) removes the hidden directory, if it still exists.
    type: str
    choices: [begun, complete, discarded]
    default: begun
  path:
    description:
      For O(state=begun), an existing directory to store backups in. Otherwise, the RV(backup) that
      this state has returned.
    type: path
    required: true
  exclude:
    description: Names of volumes to leave out.
    type: list
    elements: str
    default: []
  copies:
    description:
      For O(state=complete), the result of M(warren.core.warren_volume_backup) for each volume that
      has a node, by the volume's name.
    type: dict
    default: {}
  keep:
    description:
      Number of backups of this stack to retain, including the new one. V(0) retains all.
    type: int
    default: 0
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
    support: none
    details:
      - Every run with O(state=begun) starts a new backup.
seealso:
  - module: warren.core.warren_stack_restore_info
"""

EXAMPLES = r"""
- name: List the volumes that a backup of the stack would contain
  warren.core.warren_stack_backup:
    name: shop
    path: /srv/backups
  check_mode: true
"""

RETURN = r"""
backup:
  description: Path of the backup when it is complete.
  returned: success
  type: str
partial:
  description: Path of the hidden directory. In check mode, it is the directory that contains it.
  returned: success, with O(state=begun)
  type: str
volumes:
  description:
    Names of the volumes to copy. With O(state=complete), those that are in the backup, which omits
    the volumes that have never been used.
  returned: success, unless O(state=discarded)
  type: list
  elements: str
pruned:
  description: Paths of the older backups that were removed, or would be in check mode.
  returned: success, with O(state=complete)
  type: list
  elements: str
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

from dataclasses import replace
from datetime import datetime, timezone
from functools import partial
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run
from ansible_collections.warren.core.plugins.module_utils.host import retention

try:
    from warren.bootstrap import backups, stack_backups
    from warren.client import Client, stacks, volume_holding
    from warren.core.volumes import stack_volumes
    from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
    from warren.model.views import VolumeView
    from warren.model.volumes import HOLD_LABEL
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    states = ["begun", "complete", "discarded"]
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": states, "default": "begun"},
            "path": {"type": "path", "required": True},
            "exclude": {"type": "list", "elements": "str", "default": []},
            "copies": {"type": "dict", "default": {}},
            "keep": {"type": "int", "default": 0},
        }
    )
    run(module, lambda: run_step(module))


def run_step(module: WarrenModule) -> dict[str, Any]:
    """Performs the step that `state` selects."""
    path = Path(module.params["path"])
    if module.params["keep"] < 0:
        raise InvalidInput("must not be negative", path="keep")
    if module.params["state"] == "discarded":
        exists = stack_backups.partial(path).exists()
        if not module.check_mode:
            stack_backups.discard(path)
        return {"changed": exists, "backup": str(path)}
    with module.client() as client:
        return (begin if module.params["state"] == "begun" else complete)(module, client, path)


def begin(module: WarrenModule, client: Client, directory: Path) -> dict[str, Any]:
    """Lists the volumes, says what the backup omits, and creates the partial backup."""
    backups.require_directory(directory)
    volumes, warnings = select(client, module.params)
    for warning in warnings:
        module.warn(warning)
    path = stack_backups.path_for(directory, module.params["name"], datetime.now(timezone.utc))
    if not module.check_mode:
        stack_backups.begin(path)
    return {
        "changed": True,
        "backup": str(path),
        "partial": str(directory if module.check_mode else stack_backups.partial(path)),
        "volumes": [view.volume.spec.name for view in volumes],
    }


def complete(module: WarrenModule, client: Client, path: Path) -> dict[str, Any]:
    """Completes the backup if it has every volume from one moment, and prunes older ones."""
    stack, copies, cluster_id = (
        module.params["name"],
        module.params["copies"],
        client.get_cluster().id,
    )
    copied = []
    for view in select(client, module.params)[0]:
        name = view.volume.spec.name
        if not module.check_mode:
            volume_holding.check_still_held(volume_holding.find(client, name))
        if view.volume.node_name and name not in copies:
            raise FailedPrecondition(f"volume {name} is new in the stack: run the backup again")
        if view.volume.node_name and copies[name]["file"]:
            copied.append(view)
        else:
            module.warn(f"the backup omits volume {name}, which has never been used")
    if not copied:
        raise FailedPrecondition(f"no volume of stack {stack} has been used yet")
    prunable = partial(stack_backups.prunable, path.parent, cluster_id, stack)
    outdated = retention.displaced(path, module.params["keep"], prunable)
    if not module.check_mode:
        manifest = stack_backups.StackManifest(
            stack=stack,
            cluster_id=cluster_id,
            created_at=datetime.now(timezone.utc),
            volumes=tuple(saved(view, copies[view.volume.spec.name]) for view in copied),
        )
        stack_backups.complete(path, manifest)
        stack_backups.prune(path, stack, outdated)
    return {
        "changed": True,
        "backup": str(path),
        "volumes": [view.volume.spec.name for view in copied],
        "pruned": [str(each) for each in outdated],
    }


def select(client: Client, params: dict[str, Any]) -> tuple[list[VolumeView], list[str]]:
    """Returns the volumes to back up, and warnings. Fails instead of omitting one unasked."""
    stack, excluded = params["name"], params["exclude"]
    services = stacks.specs(client, stack)
    members = stack_volumes.members(stack, services, client.list_volumes(usage=False))
    if not services and not members:
        raise NotFound(f"stack {stack} not found")
    for name in sorted(set(excluded) - {view.volume.spec.name for view in members}):
        raise InvalidInput(f"stack {stack} has no volume {name}", path="exclude")
    volumes = [view for view in members if view.volume.spec.name not in excluded]
    for spec in (view.volume.spec for view in volumes if not view.volume.is_directory):
        raise FailedPrecondition(
            f"volume {spec.name} uses driver {spec.driver}, which does not support backups: to "
            f"back up the stack without it, add -e stack_exclude={','.join((*excluded, spec.name))}"
        )
    if not volumes:
        raise FailedPrecondition(f"stack {stack} has no volumes to back up")
    omitted = stack_volumes.host_paths(services)
    return volumes, [*omitted, *stack_volumes.other_users(services, volumes)]


def saved(view: VolumeView, copy: dict[str, Any]) -> stack_backups.SavedVolume:
    """Returns the manifest's entry for a volume."""
    spec = view.volume.spec
    labels = {key: text for key, text in spec.labels.items() if not key.startswith(HOLD_LABEL)}
    return stack_backups.SavedVolume(
        spec=replace(spec, node=view.volume.node_name, labels=labels),
        file=Path(copy["file"]).name,
        sha256=copy["backup"]["sha256"],
    )


if __name__ == "__main__":
    main()
