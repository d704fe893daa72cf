# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Validates the storage engine settings of an inventory."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.lookup import answers

DOCUMENTATION = r"""
name: store_problems
short_description: Validate the storage engine settings of an inventory
version_added: 0.3.0
author:
  - The Warren authors
description:
  - Checks the variables of the managers and of the etcd hosts, without connecting to any host.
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
- name: Validate the storage settings
  ansible.builtin.assert:
    that: groups | warren.core.store_problems(hostvars) | length == 0
"""

RETURN = r"""
_value:
  description: One line for each problem.
  type: list
  elements: str
"""

Variables = Mapping[str, Any]

ENDPOINT = re.compile(r"https?://([\w.-]+|\[[0-9a-fA-F:]+\]):\d{1,5}")
PREFIX = re.compile(r"(?=.{,200}$)(/[\w.-]+)+/?", re.ASCII)
FILES = ("warren_etcd_ca_file", "warren_etcd_cert_file", "warren_etcd_key_file")
LOGIN = ("warren_etcd_username", "warren_etcd_password")
RANGES = {
    "warren_etcd_quota_bytes": (1 << 20, 1 << 40),
    "warren_etcd_lease_seconds": (0, 60),
    "warren_etcd_certificate_days": (1, 7300),
    "warren_etcd_election_timeout_ms": (100, 50000),
    "warren_etcd_client_port": (1024, 65535),
    "warren_etcd_peer_port": (1024, 65535),
}


def store_problems(
    groups: Mapping[str, Sequence[str]], hostvars: Mapping[str, Variables]
) -> list[str]:
    managers = [hostvars[name] for name in groups.get("warren_managers", ())]
    members = [hostvars[name] for name in groups.get("warren_etcd", ())]
    found = [
        f"{name} differs between the managers: set it for the group all"
        for name, default in (("warren_store", "raft"), ("warren_etcd_prefix", ""))
        if len({str(each.get(name, default)) for each in managers}) > 1
    ]
    for each in managers:
        found += _engine_problems(each)
        found += _group_problems(each) if members else _connection_problems(each)
    for each in (*managers, *members):
        found += _number_problems(each)
    return list(dict.fromkeys(found))


def _engine_problems(variables: Variables) -> Iterator[str]:
    if (engine := variables.get("warren_store", "raft")) not in ("raft", "etcd"):
        yield f"warren_store is {engine!r}: expected raft or etcd"
    if not PREFIX.fullmatch(prefix := str(variables.get("warren_etcd_prefix", "/warren"))):
        yield f"warren_etcd_prefix is {prefix!r}: expected a path, such as /warren/production"


def _group_problems(variables: Variables) -> Iterator[str]:
    for name in filter(variables.get, ("warren_etcd_endpoints", *FILES, *LOGIN)):
        yield f"{name} is for an existing etcd, but the group warren_etcd installs one: unset it"


def _connection_problems(variables: Variables) -> Iterator[str]:
    name = "warren_etcd_endpoints"
    endpoints = [str(each) for each in answers.read(name, variables.get(name), [])]
    if not endpoints and variables.get("warren_store") == "etcd":
        yield f"warren_store is etcd: set {name}, or add hosts to the group warren_etcd"
    for each in endpoints:
        if not ENDPOINT.fullmatch(each):
            yield f"{name} contains {re.sub('.*@', '...@', each)!r}: expected https://host:port"
        elif each.startswith("http:") and any(map(variables.get, FILES + LOGIN)):
            yield f"{name} contains {each!r}, but certificates and passwords require https"
    for first, second in (FILES[1:], LOGIN):
        if bool(variables.get(first)) != bool(variables.get(second)):
            yield f"{first} and {second} must be set together"
    for key in filter(variables.get, FILES):
        path = Path(str(variables[key])).expanduser()
        if not (os.access(path, os.R_OK) and path.is_file()):
            yield f"{key}: {path} is not a readable file on the control node"


def _number_problems(variables: Variables) -> Iterator[str]:
    for name, (lowest, highest) in RANGES.items():
        value = str(variables.get(name, lowest))
        if (name, value) == ("warren_etcd_quota_bytes", "0"):  # This selects the default.
            continue
        if not (value.isdecimal() and lowest <= int(value) <= highest):
            yield f"{name} is {value!r}: expected a whole number from {lowest} to {highest}"


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"store_problems": store_problems}
