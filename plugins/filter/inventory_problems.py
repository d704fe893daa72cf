# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What stands against an inventory becoming a cluster, told from its variables alone."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from ansible_collections.warren.core.plugins.filter.node_name import node_name

DOCUMENTATION = r"""
name: inventory_problems
short_description: What stands against an inventory becoming a cluster
version_added: 0.1.0
author:
  - The Warren authors
description:
  - Looks at groups and variables only. So it needs no host, and C(--limit) makes no difference.
options:
  _input:
    description: The groups of the inventory.
    type: dict
    required: true
  hostvars:
    description: The variables of the hosts.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Inventory describes a cluster
  ansible.builtin.assert:
    that: groups | warren.core.inventory_problems(hostvars) | length == 0
"""

RETURN = r"""
_value:
  description: One line for each problem.
  type: list
  elements: str
"""

LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
DNS_LABEL = re.compile(LABEL)
TEXTS = {
    "warren_wireguard_interface": (
        re.compile(r"[A-Za-z0-9_+@.][A-Za-z0-9_+@.-]{0,14}"),
        "at most 15 letters, digits and . _ + @ -",
    ),
    "warren_cluster_dns_domain": (
        re.compile(rf"{LABEL}(\.{LABEL})*"),
        "a DNS name, such as warren.internal",
    ),
}
"""What roles write into units and settings of the host, before the cluster could refuse it."""
NUMBERS = {
    "warren_image_prune_begin": ("a percentage", 0),
    "warren_image_prune_end": ("a percentage", 0),
    "warren_image_pulls_at_once": ("a number", 1),
    "warren_sandbox_reserve": ("a number", 0),
}
"""What is wanted, and the least; the most is 100."""


def inventory_problems(
    groups: Mapping[str, Sequence[str]], hostvars: Mapping[str, Mapping[str, Any]]
) -> list[str]:
    managers = list(groups.get("warren_managers", ()))
    hosts = list(dict.fromkeys([*managers, *groups.get("warren_workers", ())]))
    names = {host: name_of(host, hostvars[host]) for host in hosts}
    addresses = {host: str(hostvars[host].get("ansible_host", host)) for host in hosts}
    return [
        *_manager_problems(managers),
        *_edge_problems(groups, hosts),
        *_name_problems(names),
        *(f"node name {line}: set warren_node_name for all but one" for line in shared(names)),
        *(f"address {line}" for line in shared(addresses)),
        *_number_problems({host: hostvars[host] for host in hosts}),
        *_text_problems({host: hostvars[host] for host in hosts}),
    ]


def name_of(host: str, variables: Mapping[str, Any]) -> str:
    """The name that the inventory gives the host's node, as the roles' warren_node_name has it."""
    return str(variables.get("warren_node_name", node_name(host)))


def shared(values: Mapping[str, str]) -> list[str]:
    """`value is that of host, host` for each value that more than one host has."""
    return [
        f"{value} is that of {', '.join(host for host in values if values[host] == value)}"
        for value, count in Counter(values.values()).items()
        if count > 1
    ]


def _manager_problems(managers: Sequence[str]) -> list[str]:
    count = len(managers)
    if count == 0:
        return ["warren_managers: no hosts: a cluster has 1, 3 or 5 managers"]
    if count % 2 == 0:
        return [
            f"warren_managers: {count} managers ({', '.join(managers)}): an even number survives "
            f"no more failures than {count - 1} and has more that can fail: use 1, 3 or 5"
        ]
    return []


def _edge_problems(groups: Mapping[str, Sequence[str]], hosts: Sequence[str]) -> list[str]:
    return [
        f"warren_edges: {host} is no node: put it into warren_workers, too"
        for host in groups.get("warren_edges", ())
        if host not in hosts
    ]


def _name_problems(names: Mapping[str, str]) -> list[str]:
    return [
        f"node name {name!r} of {host} is not a DNS label (a-z, 0-9 and -, at most 63): set "
        f"warren_node_name{_proposal(name)} for it"
        for host, name in names.items()
        if not DNS_LABEL.fullmatch(name)
    ]


def _number_problems(hosts: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Of what an agent would refuse when it starts."""
    return [
        f"{name} of {host} is {variables[name]}: want {wanted}, from {least} to 100"
        for host, variables in hosts.items()
        for name, (wanted, least) in NUMBERS.items()
        if name in variables and not least <= _number(variables[name], least) <= 100
    ]


def _text_problems(hosts: Mapping[str, Mapping[str, Any]]) -> list[str]:
    return [
        f"{name} of {host} is {variables[name]!r}: want {wanted}"
        for host, variables in hosts.items()
        for name, (pattern, wanted) in TEXTS.items()
        if name in variables and not pattern.fullmatch(str(variables[name]))
    ]


def _number(value: Any, otherwise: int) -> int:
    """Text that is no number is told by the role."""
    try:
        return int(value)
    except (TypeError, ValueError):
        return otherwise


def _proposal(name: str) -> str:
    """What would do in the place of this name, if it can be told."""
    proposal = node_name(name)
    return f": {proposal}" if DNS_LABEL.fullmatch(proposal) else ""


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"inventory_problems": inventory_problems}
