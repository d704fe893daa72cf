# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tells what a node's floating addresses are still waiting for."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

DOCUMENTATION = r"""
name: unsettled_addresses
short_description: List the floating addresses of a node that do not work yet
version_added: 0.4.0
author:
  - The Warren authors
description:
  - An address works if the node competes for it without a problem, and exactly one node holds it.
options:
  _input:
    description: All nodes, as returned by M(warren.core.warren_node_info).
    type: list
    elements: dict
    required: true
  name:
    description: The name of the node.
    type: str
    required: true
  wanted:
    description: The result of the filter P(warren.core.floating_addresses#filter).
    type: list
    elements: dict
    required: true
"""

EXAMPLES = r"""
- name: Check the floating addresses of m1
  ansible.builtin.assert:
    that: cluster.nodes | warren.core.unsettled_addresses('m1', wanted) == []
  vars:
    wanted: [{address: 192.0.2.10}]
"""

RETURN = r"""
_value:
  description: One line for each address that does not work.
  type: list
  elements: str
"""


def unsettled_addresses(
    nodes: Sequence[Mapping[str, Any]], name: str, wanted: Sequence[Mapping[str, Any]]
) -> list[str]:
    lines = []
    for address in (each["address"] for each in wanted):
        reports = {
            node["name"]: report
            for node in nodes
            for report in node["description"].get("floating_addresses", ())
            if report["address"] == address
            and node["state"] == "ready"
            and not node["silent_since"]
        }
        holders = sorted(holder for holder in reports if reports[holder]["held"])
        if name not in reports:
            lines.append(f"{name} does not report {address}: it and all managers need Warren 0.4")
        elif reports[name]["problem"] or reports[name]["pending"]:
            reason = reports[name]["problem"] or "keepalived or the takeover hook is still pending"
            lines.append(f"{address} on {name}: {reason}")
        elif len(holders) != 1:
            advice = ": allow VRRP (IP protocol 112) between them" if holders else ""
            lines.append(f"{address} is held by {' and '.join(holders) or 'no node'}{advice}")
    return lines


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"unsettled_addresses": unsettled_addresses}
