#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_firewall
short_description: Allow Warren's traffic in the host's firewall
version_added: 0.3.0
description:
  - Adds the rules that a host needs to whichever of firewalld, ufw, iptables, nftables and Docker
    it uses, and tells NetworkManager not to manage Warren's interfaces.
  - Also adds plain iptables and nftables rules to the file from which the host loads its firewall.
    If it cannot add them, it warns with the commands.
  - Removes only rules that it has added, and never reloads firewalld.
author:
  - The Warren authors (@warren)
options:
  state:
    description:
      - V(present) adds the missing rules, and removes none.
      - V(pruned) removes the rules that the other options do not call for, and adds none.
      - V(absent) removes all of Warren's rules, even from a firewall that is turned off.
    type: str
    choices: [present, pruned, absent]
    default: present
  managed:
    description:
      - Whether to change firewall rules. If V(false), the missing ones are returned in
        RV(missing). NetworkManager is configured in both cases.
    type: bool
    default: true
  address:
    description: Address at which other nodes reach this host. It selects the firewalld zone.
    type: str
    default: ""
  public_address:
    description: Address at which clients reach this host, if it differs. It selects a further zone.
    type: str
    default: ""
    version_added: 0.4.0
  tcp_ports:
    description: TCP ports to open.
    type: list
    elements: int
    default: []
  kept_tcp_ports:
    description: TCP ports whose rules are not removed, even with O(state=absent).
    type: list
    elements: int
    default: []
  outgoing_tcp_ports:
    description: TCP ports of other hosts that this host connects to outside the mesh.
    type: list
    elements: int
    default: []
    version_added: 0.4.0
  udp_ports:
    description: UDP ports to open.
    type: list
    elements: int
    default: []
  edge:
    description: Whether to open ports 80 and 443.
    type: bool
    default: false
  vrrp:
    description: Whether to allow VRRP (IP protocol 112), which floating addresses need.
    type: bool
    default: false
    version_added: 0.4.0
  border_port:
    description:
      - UDP port for the links of a border node, or V(0) on other hosts. Traffic through the
        interface of the links is allowed too, because the agent's own rules restrict it.
    type: int
    default: 0
  mesh_interface:
    description: Name of the mesh interface.
    type: str
    default: warren0
  mesh_network:
    description: Network whose hosts may connect to every port through the mesh interface.
    type: str
    default: ""
  task_networks:
    description: Networks whose packets are forwarded, and which may query the host's DNS server.
    type: list
    elements: str
    default: []
  zones:
    description: The firewalld zones in which to open the ports. If empty, they are detected.
    type: list
    elements: str
    default: []
attributes:
  check_mode:
    description: Can run in check mode and return changed status without changing anything.
    support: full
  diff_mode:
    description: Will return the commands and the difference of each file.
    support: full
"""

EXAMPLES = r"""
- name: Allow the traffic of a worker
  warren.core.warren_firewall:
    udp_ports: [51820]
    mesh_network: 10.86.0.0/16
    task_networks: [10.88.0.0/14]
"""

RETURN = r"""
commands:
  description: The commands that were run, or would be in check mode.
  returned: success
  type: list
  elements: str
missing:
  description: The commands that add the missing rules, if O(managed=false).
  returned: success
  type: list
  elements: str
prunable:
  description: Whether O(state=pruned) has rules to remove.
  returned: success
  type: bool
"""

import os
import tempfile
from ipaddress import IPv4Network
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.firewall import firewall_plans as plans
from ansible_collections.warren.core.plugins.module_utils.firewall import firewalls
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    File,
    FirewallError,
    Needs,
    Step,
)


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "state": {
                "type": "str",
                "choices": ["present", "pruned", "absent"],
                "default": "present",
            },
            "address": {"type": "str", "default": ""},
            "kept_tcp_ports": {"type": "list", "elements": "int", "default": []},
            "udp_ports": {"type": "list", "elements": "int", "default": []},
            "edge": {"type": "bool", "default": False},
            "border_port": {"type": "int", "default": 0},
            **firewalls.OPTIONS,
        },
        supports_check_mode=True,
    )
    needs = Needs() if module.params["state"] == "absent" else firewalls.needs_of(module.params)
    kept = tuple((port, "tcp") for port in module.params["kept_tcp_ports"])
    needs = needs._replace(kept_ports=kept)
    for network in filter(None, (needs.mesh_network, *needs.task_networks)):
        try:
            IPv4Network(network)
        except ValueError as error:
            module.fail_json(msg=f"{network} is not an IPv4 network: {error}")
    result: dict[str, Any] = {
        "changed": False,
        "commands": [],
        "missing": [],
        "prunable": False,
        "diff": [],
    }
    errors = []
    for name, kind in firewalls.KINDS.items():
        try:
            for step in plan(module, kind, needs, result):
                apply(module, step, result)
        except (FirewallError, OSError) as error:
            errors.append(f"cannot configure {name}: {error}")
    if result["commands"]:
        result["diff"].append({"prepared": "\n".join(result["commands"])})
    if errors:
        module.fail_json(msg="; ".join(errors), **result)
    module.exit_json(**result)


def plan(
    module: AnsibleModule, kind: firewalls.Kind, needs: Needs, result: dict[str, Any]
) -> list[Step]:
    """Returns the steps for one program, and adds to the result what is left to do."""
    state = module.params["state"]
    if state == "absent":
        return kind.load().removals(needs) if kind.has_own_rules() else []
    if not kind.is_on():
        return []
    firewall = kind.load()
    if kind.is_firewall and not module.params["managed"]:
        result["missing"] += firewall.missing_commands(needs)
        return []
    if state == "pruned":
        return list(firewall.removals(needs))
    for conflict in firewall.conflicts(needs):
        module.warn(conflict)
    result["prunable"] |= bool(firewall.removals(needs))
    return list(firewall.additions(needs))


def apply(module: AnsibleModule, step: Step, result: dict[str, Any]) -> None:
    if isinstance(step, Command):
        if not module.check_mode:
            plans.run(*step.argv)
        result["commands"].append(str(step))
    else:
        texts = {"before": plans.read(step.path), "after": step.content}
        if not module.check_mode:
            write(module, step)
        if not step.is_internal:
            headers = dict.fromkeys(("before_header", "after_header"), str(step.path))
            result["diff"].append(texts | headers)
    result["changed"] = True


def write(module: AnsibleModule, file: File) -> None:
    if not file.content:
        file.path.unlink(missing_ok=True)
        return
    file.path.parent.mkdir(parents=True, exist_ok=True)
    handle, draft = tempfile.mkstemp(dir=file.path.parent, prefix=f".{file.path.name}.")
    with os.fdopen(handle, "w", encoding="utf-8") as opened:
        opened.write(file.content)
    is_new = not file.path.exists()
    module.atomic_move(draft, str(file.path))  # This sets the SELinux label, and keeps the mode.
    if is_new:
        file.path.chmod(0o644)


if __name__ == "__main__":
    main()
