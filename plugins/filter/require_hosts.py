# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fails a playbook whose inventory has none of its hosts."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from ansible import context
from ansible.errors import AnsibleFilterError

DOCUMENTATION = r"""
name: require_hosts
short_description: Require the inventory to have hosts for a play
version_added: 0.4.0
author:
  - The Warren authors
description:
  - Returns the host pattern unchanged, or fails if the inventory has no host in the groups that it
    names. Ansible would skip such a play and report success.
  - Use it in the C(hosts) keyword. A task on C(localhost) would be skipped with C(--limit).
  - It never fails with C(--syntax-check), C(--list-tasks) or C(--list-tags).
positional: groups, unless
options:
  _input:
    description: The host pattern of the play.
    type: str
    required: true
  groups:
    description: The groups of the inventory.
    type: dict
    required: true
  unless:
    description: Another group whose hosts are enough, because another play has work for them.
    type: str
"""

EXAMPLES = r"""
- name: Check the managers
  hosts: "{{ 'warren_managers' | warren.core.require_hosts(groups) }}"
  tasks:
    - name: Connect to the host
      ansible.builtin.ping:
"""

RETURN = r"""
_value:
  description: The host pattern.
  type: str
"""

_NAME = re.compile(r"[\w.-]+")
_RUNS_NOTHING = ("syntax", "listtasks", "listtags")


def require_hosts(pattern: str, groups: Mapping[str, Sequence[str]], unless: str = "") -> str:
    hosts, names = groups.get("all", ()), re.split(r"[:,]", str(pattern))
    # Only Ansible can tell what a pattern with wildcards matches.
    may_match = any(groups.get(n) or n in hosts or not _NAME.fullmatch(n) for n in names)
    if (hosts and may_match) or groups.get(unless) or any(map(context.CLIARGS.get, _RUNS_NOTHING)):
        return pattern
    raise AnsibleFilterError(
        f"the inventory has no hosts in {' or '.join(names)}, so nothing was done; "
        "pass your inventory with -i, such as -i inventory/mine"
    )


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"require_hosts": require_hosts}
