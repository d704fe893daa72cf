#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_volume
short_description: Manage volumes in a Warren cluster
version_added: 0.1.0
description:
  - Creates, updates, moves or removes a volume. A volume is a persistent directory that outlives
    the tasks that mount it. Services reference it by name in
    O(warren.core.warren_service#module:mounts).
  - A volume with the V(local) driver is stored on one node, and tasks that mount it run only there.
    This is the node where the volume is first used, unless O(node) is set.
  - Nothing is created on a node until a task needs the volume.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the volume. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates or updates the volume.
      - V(absent) removes the volume and all its data, and waits until the data is deleted. A volume
        cannot be removed while services use it. The error lists those services.
      - V(released) unbinds the volume from its node, so that the next task starts with an empty
        volume. If O(node) is set, the volume is bound to that node instead and uses any data that
        is already there. The data on the old node is not deleted. Use this state when a node is
        permanently lost.
    type: str
    choices: [present, absent, released]
    default: present
  driver:
    description:
      - Volume driver, either V(local), V(nfs) or a custom driver that is installed on the nodes.
        Defaults to V(local). Immutable.
    type: str
  options:
    description:
      - Options of the driver. The V(nfs) driver accepts C(server), C(path) and C(options).
      - Immutable, except that the C(size) of a resizable driver, such as V(loop), can be increased.
    type: dict
  node:
    description:
      - Name of the node that stores a local volume. It can only be changed with O(move=true) or
        O(state=released).
    type: str
  copy:
    description:
      - With O(state=released), the ID of a copy on O(node) to use in place of the volume's missing
        data. M(warren.core.warren_volume_info) returns the copies that the nodes have found.
    type: str
    version_added: 0.4.0
  move:
    description:
      - With O(state=present), whether to move the volume and its data to O(node) if it is on
        another node. The data is copied while the volume's tasks run. The tasks then stop briefly,
        and are replaced on O(node).
      - Other local volumes that these tasks mount move as well.
      - If the move fails, the volume stays in use on its old node.
    type: bool
    default: false
    version_added: 0.3.0
  uid:
    description: User ID that owns the directory when it is created. Immutable.
    type: int
  gid:
    description: Group ID that owns the directory when it is created. Immutable.
    type: int
  mode:
    description:
      Permissions of the directory when it is created, as a quoted octal string. Defaults to
      V(0755). Immutable.
    type: str
  shared:
    description:
      - Whether several tasks may write to the volume concurrently. If not, a service that writes to
        it is limited to one task, and an update stops the old task first.
    type: bool
  labels:
    description: Labels of the volume. Replaces all current labels.
    type: dict
  backup:
    description:
      - The settings for scheduled off-site backups, or V({}) for none. Replaces all current ones.
      - C(target) names a M(warren.core.warren_backup_target). One of C(before.job) and C(live) is
        required. The other keys are C(schedule), C(time_zone), C(keep), C(deadline), C(copy_of)
        and C(restore_test).
    type: dict
    version_added: 0.4.0
  expected_version:
    description:
      - Fail unless the volume still has this C(expected_version), as returned earlier in
        RV(volume). V(0) disables the check.
    type: int
    default: 0
  wait_timeout:
    description:
      - Maximum time to wait for a removal or a move to finish, in seconds. Defaults to 60 for a
        removal, and to 3600 for a move. Both continue after a timeout.
    type: int
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run.
  diff_mode:
    support: full
  idempotent:
    support: full
    details:
      - O(state=released) without O(node) changes nothing if the volume is not bound to a node.
seealso:
  - module: warren.core.warren_volume_info
  - module: warren.core.warren_service
"""

EXAMPLES = r"""
- name: Create a volume for the database
  warren.core.warren_volume:
    name: pg-data
    uid: 999
    gid: 999
    mode: "0700"

- name: Mount the volume in the database service
  warren.core.warren_service:
    name: pg
    image: registry.example/postgres:16
    mounts:
      - {source: pg-data, target: /var/lib/postgresql/data}

- name: Create a shared NFS volume
  warren.core.warren_volume:
    name: uploads
    driver: nfs
    options: {server: 192.0.2.30, path: /export/uploads}
    shared: true

- name: Move the database and its data to another node
  warren.core.warren_volume:
    name: pg-data
    node: w2
    move: true

- name: Release a volume from a lost node so that it starts empty on another one
  warren.core.warren_volume:
    name: pg-data
    state: released

- name: Remove an unused volume and its data
  warren.core.warren_volume:
    name: old-data
    state: absent
"""

RETURN = r"""
volume:
  description:
    - The volume, as M(warren.core.warren_volume_info) returns it. In check mode, the volume before
      the change.
  returned: success
  type: dict
changes:
  description: The fields that changed.
  returned: success
  type: list
  elements: dict
plan:
  description: What the change means for the volume's backups, such as the time of the next one.
  returned: success with O(state=present)
  type: list
  elements: str
  version_added: 0.4.0
moved:
  description:
    - The move, with C(source), C(target), the C(volumes) that move together, the C(tasks) that
      stop, and the C(size) in bytes. Also returned in check mode.
  returned: when O(move=true) changes the node of the volume
  type: dict
  version_added: 0.3.0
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

from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import volumes
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {
                "type": "str",
                "choices": ["present", "absent", "released"],
                "default": "present",
            },
            "driver": {"type": "str"},
            "options": {"type": "dict"},
            "node": {"type": "str"},
            "copy": {"type": "str"},
            "move": {"type": "bool", "default": False},
            "uid": {"type": "int"},
            "gid": {"type": "int"},
            "mode": {"type": "str"},
            "shared": {"type": "bool"},
            "labels": {"type": "dict"},
            "backup": {"type": "dict"},
            "expected_version": {"type": "int", "default": 0},
            "wait_timeout": {"type": "int"},
        },
        required_if=[("move", True, ["node"])],
    )
    run(module, lambda: reconcile(module))


def reconcile(module: WarrenModule) -> dict[str, Any]:
    """Creates, updates, moves, releases or removes the volume."""
    if module.params["copy"] and module.params["state"] != "released":
        module.fail_json(msg="copy: requires state=released", error="InvalidInput", path="copy")
    if module.params["move"]:
        return volumes.moved(module)
    match module.params["state"]:
        case "absent":
            return volumes.absent(module)
        case "released":
            return volumes.released(module)
        case _:
            return volumes.present(module)


if __name__ == "__main__":
    main()
