# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Groups hosts by their preflight results, to decide whether a cluster must be initialized.

Cached facts may predate the cluster, and trusting them would create a second one. A caller that is
about to initialize a cluster therefore passes the results of this run as `asked`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

DOCUMENTATION = r"""
name: hosts_by_answer
short_description: Group hosts by reachability and cluster membership
version_added: 0.1.0
author:
  - The Warren authors
description:
  - Reads the facts that M(warren.core.warren_preflight) gathered for each host. With O(asked), it
    ignores cached facts and uses only results from the current run.
options:
  _input:
    description: Names of hosts.
    type: list
    elements: str
    required: true
  hostvars:
    description: The variables of the hosts.
    type: dict
    required: true
  asked:
    description: Results of looping M(warren.core.warren_preflight) over additional hosts.
    type: list
    elements: dict
"""

EXAMPLES = r"""
- name: List the managers that did not respond
  ansible.builtin.debug:
    msg: "{{ (groups.warren_managers | warren.core.hosts_by_answer(hostvars)).silent }}"
"""

RETURN = r"""
_value:
  description:
    Lists of host names under C(members) (all cluster members), C(serving) (members with a running
    manager), C(bare) (hosts that are not members), C(silent) (hosts without facts) and
    C(unreachable) (silent hosts that Ansible could not connect to). C(clusters) maps each member to
    the name of its cluster.
  type: dict
"""


def hosts_by_answer(
    hosts: Sequence[str],
    hostvars: Mapping[str, Mapping[str, Any]],
    asked: Sequence[Mapping[str, Any]] | None = None,
) -> dict[str, Any]:
    results: dict[str, Mapping[str, Any]]
    if asked is None:
        results = {host: hostvars[host] for host in hosts}
    else:
        by_host = {answer["item"]: answer for answer in asked}
        results = {
            host: by_host.get(host, hostvars[host].get("__preflight_answer", {})) for host in hosts
        }
    facts = {host: results[host].get("ansible_facts", {}).get("warren_host") for host in hosts}
    known = {host: fact for host, fact in facts.items() if fact}
    members = [host for host, fact in known.items() if fact["member"]]
    return {
        "serving": [host for host in members if known[host]["serves"]],
        "members": members,
        "bare": [host for host in known if not known[host]["member"]],
        "silent": [host for host in hosts if host not in known],
        "unreachable": [host for host in hosts if results[host].get("unreachable")],
        "clusters": {host: known[host]["member"]["cluster"] for host in members},
    }


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"hosts_by_answer": hosts_by_answer}
