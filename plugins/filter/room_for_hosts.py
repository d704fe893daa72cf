# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that a cluster's networks have room for the hosts that are about to join."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from ipaddress import IPv4Network
from typing import Any

from ansible_collections.warren.core.plugins.filter.inventory_problems import inventory_node_name

DOCUMENTATION = r"""
name: room_for_hosts
short_description: Check that the networks of a cluster have room for new hosts
version_added: 0.3.0
author:
  - The Warren authors
description:
  - Compares the number of nodes after the hosts have joined with the capacity of the task and mesh
    networks. Uses the facts that M(warren.core.warren_preflight) gathered for each host.
options:
  _input:
    description: Names of the reachable hosts.
    type: list
    elements: str
    required: true
  hostvars:
    description: The variables of the hosts.
    type: dict
    required: true
  task_networks:
    description: The task network and the extra task networks.
    type: list
    elements: str
    required: true
  task_subnet_prefix:
    description: Prefix length of each node's task subnet.
    type: int
    required: true
  mesh_network:
    description: The network of the nodes' mesh addresses.
    type: str
    required: true
  nodes:
    description:
      Nodes of the cluster, as returned by M(warren.core.warren_node_info), if they are known.
    type: list
    elements: dict
    default: []
"""

EXAMPLES = r"""
- name: Check that the networks have room for the hosts
  ansible.builtin.assert:
    that: room.problems | length == 0
  vars:
    room: >-
      {{ ansible_play_hosts | warren.core.room_for_hosts(
           hostvars, task_networks=['10.88.0.0/14'], task_subnet_prefix=24,
           mesh_network='10.86.0.0/16') }}
"""

RETURN = r"""
_value:
  description:
    - A list of C(problems) with the networks that are too small, and a list of C(notes) with those
      that will be at least 80% full. Both are empty if no host joins.
  type: dict
"""

WARNING_PERCENT = 80


def room_for_hosts(
    hosts: Sequence[str],
    hostvars: Mapping[str, Mapping[str, Any]],
    *,
    task_networks: Sequence[str],
    task_subnet_prefix: int | str,
    mesh_network: str,
    nodes: Sequence[Mapping[str, Any]] = (),
) -> dict[str, list[str]]:
    members, new = {node["name"] for node in nodes}, set()
    for host in hosts:
        variables = hostvars[host]
        if member := variables["ansible_facts"]["warren_host"]["member"]:
            members.add(member["name"])
        else:
            new.add(inventory_node_name(host, variables))
    found: dict[str, list[str]] = {"problems": [], "notes": []}
    if new <= members:
        return found
    needed = len(members | new)
    size = 2 ** (32 - int(task_subnet_prefix))
    subnets = sum(IPv4Network(each).num_addresses // size for each in task_networks)
    mesh = IPv4Network(mesh_network)
    addresses = mesh.num_addresses - (2 if mesh.prefixlen < 31 else 0)
    for name, capacity, remedy in (
        ("task", subnets, "add a network to warren_cluster_extra_task_networks"),
        ("mesh", addresses, "warren_cluster_mesh_network is fixed when the cluster is created"),
    ):
        if needed * 100 >= capacity * WARNING_PERCENT:
            found["problems" if needed > capacity else "notes"].append(
                f"the cluster would have {needed} nodes, and its {name} network has room for "
                f"{capacity}: {remedy}"
            )
    return found


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"room_for_hosts": room_for_hosts}
