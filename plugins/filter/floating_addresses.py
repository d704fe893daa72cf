# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses `warren_ingress_addresses` into the settings of one ingress node."""

from __future__ import annotations

import ipaddress
import re
import zlib
from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.warren.core.plugins.lookup import answers

DOCUMENTATION = r"""
name: floating_addresses
short_description: Parse the floating addresses of the ingress nodes
version_added: 0.4.0
author:
  - The Warren authors
description:
  - Validates C(warren_ingress_addresses), and fills in the defaults.
options:
  _input:
    description: The addresses, each as text or as a mapping with the key C(address).
    type: raw
    required: true
  names:
    description: The host name and the node name of the host, by which an address can prefer it.
    type: list
    elements: str
    default: []
  hook:
    description: The path of the takeover hook, if there is one.
    type: str
    default: ""
"""

EXAMPLES = r"""
- name: Print the router ID of an address
  ansible.builtin.debug:
    msg: "{{ (['192.0.2.10'] | warren.core.floating_addresses)[0].router_id }}"
"""

RETURN = r"""
_value:
  description:
    The C(address), C(interface), C(router_id), C(prefer), C(preferred) and C(has_hook) of each one.
  type: list
  elements: dict
"""

VARIABLE = "warren_ingress_addresses"
KEYS = ("address", "interface", "router_id", "prefer")
ROUTER_ID_MAX = 255
INTERFACE = re.compile(r"[A-Za-z0-9_.-]{0,15}")


def floating_addresses(value: Any, names: Any = (), hook: Any = "") -> list[dict[str, Any]]:
    entries = answers.read(VARIABLE, value, [])
    try:
        found = [_entry(entry) for entry in entries]
        _check_distinct(found)
    except ValueError as error:
        raise AnsibleFilterError(f"{VARIABLE}: {error}") from None
    own = {str(name).lower() for name in names}
    return [{**each, "preferred": each["prefer"] in own, "has_hook": bool(hook)} for each in found]


def _entry(entry: Any) -> dict[str, Any]:
    given = entry if isinstance(entry, Mapping) else {"address": entry}
    if unknown := sorted(map(str, given.keys() - set(KEYS))):
        raise ValueError(f"unknown key {unknown[0]}: the keys are {', '.join(KEYS)}")
    texts = {key: "" if given.get(key) is None else str(given[key]).strip() for key in KEYS}
    address = _address(texts["address"])
    # The default depends on nothing else, so that a change of the list moves no other address.
    router_id = texts["router_id"] or str(zlib.crc32(address.encode()) % ROUTER_ID_MAX + 1)
    if not (router_id.isdecimal() and 1 <= int(router_id) <= ROUTER_ID_MAX):
        raise ValueError(f"the router_id of {address} is {router_id!r}: expected 1 to 255")
    if not INTERFACE.fullmatch(texts["interface"]):
        raise ValueError(f"{texts['interface']!r} is not the name of an interface")
    parsed = {"address": address, "router_id": int(router_id), "prefer": texts["prefer"].lower()}
    return {**texts, **parsed}


def _address(text: str) -> str:
    if "/" in text or "%" in text:
        raise ValueError(f"write {text!r} without a prefix length or zone")
    try:
        address = ipaddress.ip_address(text)
    except ValueError:
        raise ValueError(f"{text!r} is not an IP address") from None
    special = (address.is_loopback, address.is_link_local, address.is_multicast)
    if any((*special, address.is_unspecified, address.is_reserved)):
        raise ValueError(f"{address} is not an address that clients can connect to")
    return str(address)


def _check_distinct(entries: list[dict[str, Any]]) -> None:
    for position, entry in enumerate(entries):
        for other in entries[:position]:
            if entry["address"] == other["address"]:
                raise ValueError(f"{entry['address']} is listed twice")
            if entry["router_id"] == other["router_id"]:
                raise ValueError(
                    f"{other['address']} and {entry['address']} have the same router_id "
                    f"{entry['router_id']}: set another one for the new address"
                )


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"floating_addresses": floating_addresses}
