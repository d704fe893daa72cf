#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_volume_info
short_description: Get information about volumes in a Warren cluster
version_added: 0.1.0
description:
  - Returns one volume or all volumes, each with its node, its size, and the services and tasks that
    use it.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the volume. If omitted, all volumes are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.selectors
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_volume
"""

EXAMPLES = r"""
- name: Get information about the database volume
  warren.core.warren_volume_info:
    name: pg-data
  register: found

- name: Show node, path and size
  ansible.builtin.debug:
    msg: "{{ item.name }} is on {{ item.node }} at {{ item.path }} ({{ item.size }} bytes)"
  loop: "{{ found.volumes }}"
"""

RETURN = r"""
exists:
  description: Whether any volume was found.
  returned: success
  type: bool
volumes:
  description:
    - The matching volumes. Empty if there is no volume with that name. C(path) and C(size) (in
      bytes) are reported by the node, and are empty if it does not respond or the directory does
      not exist yet.
    - C(move) is the current or last move, and C(leftover_nodes) are the nodes that have yet to
      delete a copy that a move left behind.
    - C(data_missing) is true if the volume has held data, and its node lacks the data or has left
      the cluster (C(node_left)). C(copies) then has the C(node) and C(id) of each directory that
      may have the data, and C(trouble) names the ways out.
    - C(held) is true while a backup or restore keeps the volume's tasks stopped.
  returned: success
  type: list
  elements: dict
  sample:
    - name: pg-data
      driver: local
      options: {}
      node: w1
      uid: 999
      gid: 999
      mode: "0700"
      shared: false
      labels: {}
      id: 5k2ha
      removing: false
      move: null
      leftover_nodes: []
      services: [pg]
      tasks: [pg.1]
      path: /var/lib/warren-volumes/pg-data.5k2ha
      size: 41943040
      capacity: null
      local: true
      node_left: false
      data_missing: false
      copies: []
      held: false
      trouble: ""
      expected_version: 1204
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

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    SELECTOR_ARGUMENTS,
    WarrenModule,
)


def main() -> None:
    """Runs the module."""
    objects.run_info(WarrenModule({**objects.INFO_ARGUMENTS, **SELECTOR_ARGUMENTS}), "volume")


if __name__ == "__main__":
    main()
