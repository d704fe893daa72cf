# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Validates that an inventory describes a cluster, using only its groups and variables."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible_collections.warren.core.plugins.filter import floating_addresses as floating
from ansible_collections.warren.core.plugins.filter.node_name import node_name
from ansible_collections.warren.core.plugins.lookup.answers import BOOLEANS

DOCUMENTATION = r"""
name: inventory_problems
short_description: Validate that an inventory describes a cluster
version_added: 0.1.0
author:
  - The Warren authors
description:
  - Checks only groups and variables, so it does not connect to any host, and C(--limit) has no
    effect.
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
- name: Validate the inventory
  ansible.builtin.assert:
    that: groups | warren.core.inventory_problems(hostvars) | length == 0
"""

RETURN = r"""
_value:
  description: One line for each problem.
  type: list
  elements: str
"""

BORDER_NODES_MAX = 2
LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
DNS_LABEL = re.compile(LABEL)
OCTET = r"(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])"
TEXTS = {
    "warren_public_address": (re.compile(rf"({OCTET}(\.{OCTET}){{3}})?"), "an IPv4 address"),
    "warren_wireguard_interface": (
        re.compile(r"[A-Za-z0-9_+@.][A-Za-z0-9_+@.-]{0,14}"),
        "at most 15 letters, digits and . _ + @ -",
    ),
    "warren_cluster_dns_domain": (
        re.compile(rf"{LABEL}(\.{LABEL})*"),
        "a DNS name, such as warren.internal",
    ),
    "warren_conntrack_max": (re.compile(r"auto|0|[1-9][0-9]{0,8}"), "auto or a number of entries"),
}
"""The variables that roles write to systemd units and host settings before the cluster can validate
them.
"""
NUMBERS = {
    "warren_image_prune_begin": ("a percentage", 0),
    "warren_image_prune_end": ("a percentage", 0),
    "warren_image_pulls_at_once": ("a number", 1),
    "warren_sandbox_reserve": ("a number", 0),
}
"""The description and minimum of each numeric variable. The maximum is always 100."""


def inventory_problems(
    groups: Mapping[str, Sequence[str]], hostvars: Mapping[str, Mapping[str, Any]]
) -> list[str]:
    managers = list(groups.get("warren_managers", ()))
    hosts = list(dict.fromkeys([*managers, *groups.get("warren_workers", ())]))
    names = {host: inventory_node_name(host, hostvars[host]) for host in hosts}
    addresses = {host: str(hostvars[host].get("ansible_host", host)) for host in hosts}
    return [
        *_manager_problems(managers, hostvars),
        *_edge_problems(groups, hosts),
        *_floating_problems(groups, hostvars, names),
        *_border_problems(hosts, hostvars),
        *_name_problems(names),
        *(
            f"node name {line}: set warren_node_name on all but one of them"
            for line in duplicates(names)
        ),
        *(f"address {line}" for line in duplicates(addresses)),
        *_number_problems({host: hostvars[host] for host in hosts}),
        *_text_problems({host: hostvars[host] for host in hosts}),
    ]


def inventory_node_name(host: str, variables: Mapping[str, Any]) -> str:
    """Returns the host's node name, computed the same way as `warren_node_name` in the roles."""
    return str(variables.get("warren_node_name", node_name(host)))


def duplicates(values: Mapping[str, str]) -> list[str]:
    """Returns `value is used by host, host` for each value that several hosts share."""
    return [
        f"{value} is used by {', '.join(host for host in values if values[host] == value)}"
        for value, count in Counter(values.values()).items()
        if count > 1
    ]


def _manager_problems(
    managers: Sequence[str], hostvars: Mapping[str, Mapping[str, Any]]
) -> list[str]:
    count = len(managers)
    if count == 0:
        return ["warren_managers: the group has no hosts: a cluster needs 1, 3 or 5 managers"]
    # On etcd, the managers form no quorum, so each one adds to the failures that are tolerated.
    uses_etcd = any(hostvars[host].get("warren_store") == "etcd" for host in managers)
    if count % 2 == 0 and not uses_etcd:
        return [
            f"warren_managers: {count} managers ({', '.join(managers)}): an even number tolerates "
            f"no more failures than {count - 1}, and adds a host that can fail: use 1, 3 or 5"
        ]
    return []


def _edge_problems(groups: Mapping[str, Sequence[str]], hosts: Sequence[str]) -> list[str]:
    return [
        f"warren_edges: {host} is not a node: add it to warren_workers as well"
        for host in groups.get("warren_edges", ())
        if host not in hosts
    ]


def _floating_problems(
    groups: Mapping[str, Sequence[str]],
    hostvars: Mapping[str, Mapping[str, Any]],
    names: Mapping[str, str],
) -> list[str]:
    if not any(hostvars[host].get(floating.VARIABLE) for host in names):
        return []
    answers = {host: str(hostvars[host].get("warren_ingress")).strip().lower() for host in names}
    grouped = groups.get("warren_edges", ())
    edges = [host for host in names if BOOLEANS.get(answers[host], host in grouped)]
    if not edges:
        return [f"{floating.VARIABLE} is set, but no host is in warren_edges"]
    try:
        lists = [floating.floating_addresses(hostvars[h].get(floating.VARIABLE)) for h in edges]
    except AnsibleError as error:
        return [error.message]
    # The interface and the preference may differ by host.
    shared = [sorted((each["address"], each["router_id"]) for each in own) for own in lists]
    if others := [host for host, own in zip(edges, shared, strict=True) if own != shared[0]]:
        return [f"{floating.VARIABLE} differs on {edges[0]} and {others[0]}: set it for all hosts"]
    choices = {"", *(name.lower() for host in edges for name in (host, names[host]))}
    preferred = {each["prefer"] for own in lists for each in own}
    hooks = {str(hostvars[host].get("warren_ingress_takeover_hook") or "") for host in edges}
    return [
        *(
            f"{floating.VARIABLE}: prefer names {name}, which is not an ingress node"
            for name in sorted(preferred - choices)
        ),
        *(
            f"warren_ingress_takeover_hook: {path} is not a file on the control node"
            for path in sorted(hooks - {""})
            if not Path(path).expanduser().is_file()
        ),
    ]


def _border_problems(hosts: Sequence[str], hostvars: Mapping[str, Mapping[str, Any]]) -> list[str]:
    answers = {
        host: str(hostvars[host].get("warren_node_border")).strip().lower() for host in hosts
    }
    borders = [host for host in hosts if BOOLEANS.get(answers[host])]
    if len(borders) <= BORDER_NODES_MAX:
        return []
    return [
        f"warren_node_border is true for {len(borders)} hosts ({', '.join(borders[:5])}"
        f"{', ...' if borders[5:] else ''}): a cluster has at most {BORDER_NODES_MAX} border nodes"
    ]


def _name_problems(names: Mapping[str, str]) -> list[str]:
    return [
        f"node name {name!r} of {host} is not a DNS label (a-z, 0-9 and -, at most 63 "
        f"characters): set warren_node_name{_suggestion(name)} on the host"
        for host, name in names.items()
        if not DNS_LABEL.fullmatch(name)
    ]


def _number_problems(hosts: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Returns the numeric values that an agent would reject at startup."""
    return [
        f"{name} of {host} is {variables[name]}: expected {expected} from {minimum} to 100"
        for host, variables in hosts.items()
        for name, (expected, minimum) in NUMBERS.items()
        if name in variables and not minimum <= _number(variables[name], minimum) <= 100
    ]


def _text_problems(hosts: Mapping[str, Mapping[str, Any]]) -> list[str]:
    return [
        f"{name} of {host} is {variables[name]!r}: expected {expected}"
        for host, variables in hosts.items()
        for name, (pattern, expected) in TEXTS.items()
        if name in variables and not pattern.fullmatch(str(variables[name]))
    ]


def _number(value: Any, fallback: int) -> int:
    """Returns the value as an integer, or the fallback. The role reports non-numeric values."""
    try:
        return int(value)
    except (TypeError, ValueError):
        return fallback


def _suggestion(name: str) -> str:
    """Returns `: name` with a valid replacement for the name, or an empty string if there is
    none.
    """
    proposal = node_name(name)
    return f": {proposal}" if DNS_LABEL.fullmatch(proposal) else ""


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"inventory_problems": inventory_problems}
