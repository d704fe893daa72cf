# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Maps a cluster node to its inventory host."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.warren.core.plugins.filter.inventory_problems import inventory_node_name
from ansible_collections.warren.core.plugins.filter.node_name import node_name

DOCUMENTATION = r"""
name: host_of_node
short_description: Find the inventory host of a node
version_added: 0.1.0
author:
  - The Warren authors
description:
  - Searches the C(warren_managers) and C(warren_workers) groups for the host whose
    C(warren_node_name) matches the node. That variable defaults to the result of the
    P(warren.core.node_name#filter) filter for the host name.
options:
  _input:
    description: Name of the node.
    type: str
    required: true
  groups:
    description: The groups of the inventory.
    type: dict
    required: true
  hostvars:
    description: The variables of the hosts.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Check disk usage on the node that has the volume
  ansible.builtin.command: df /var/lib/warren-volumes
  delegate_to: "{{ found.volume.node | warren.core.host_of_node(groups, hostvars) }}"
  changed_when: false
"""

RETURN = r"""
_value:
  description: Name of the host.
  type: str
"""


def host_of_node(
    node: str, groups: Mapping[str, Sequence[str]], hostvars: Mapping[str, Mapping[str, Any]]
) -> str:
    members = [*groups.get("warren_managers", ()), *groups.get("warren_workers", ())]
    # Reading a host's variables is slow, and most nodes are named after their host.
    for host in sorted(dict.fromkeys(members), key=lambda host: node_name(host) != node):
        if inventory_node_name(host, hostvars[host]) == node:
            return host
    raise AnsibleFilterError(
        f"no inventory host in warren_managers or warren_workers matches node {node}: set "
        f"warren_node_name: {node} on its host"
    )


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"host_of_node": host_of_node}
