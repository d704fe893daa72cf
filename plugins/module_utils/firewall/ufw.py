# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans the ufw rules of a node.

Rules are compared by what they allow, so a wider rule or an application profile counts. Rules that
deny are not evaluated, but they are never replaced. Warren's own rules carry a comment.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from ansible_collections.warren.core.plugins.module_utils.firewall import firewall_plans as plans
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    Needs,
    Step,
)

ANYWHERE = "0.0.0.0/0"
ACCEPTING = ("ACCEPT", "ufw-user-limit-accept")
COMMENT = "Managed by Warren"
STORED_COMMENT = f"comment={COMMENT.encode().hex()}"
STORED_RULES = Path("/etc/ufw/user.rules")
SETTINGS = Path("/etc/ufw/ufw.conf")


class Traffic(NamedTuple):
    """Packets that ufw must accept, and the command that makes it do so."""

    command: str
    """The command in the form in which `ufw show added` prints it."""
    chain: str = "INPUT"
    protocol: str = ""
    port: int = 0
    interface: str = ""
    source: str = ANYWHERE
    destination: str = ANYWHERE
    is_external: bool = False
    """True if the traffic arrives at the host's own address from hosts with unknown addresses."""


def is_on() -> bool:
    if not re.search(r"^ENABLED=yes", plans.read(SETTINGS), re.MULTILINE):
        return False
    # A ufw that is enabled but stopped leaves chains, but no jump to the user rules.
    loaded = plans.run("iptables", "--wait", "-S") if plans.is_installed("iptables") else ""
    return "-A ufw-before-input -j ufw-user-input" in loaded.splitlines()


def has_own_rules() -> bool:
    return plans.is_installed("ufw") and STORED_COMMENT in plans.read(STORED_RULES)


def load() -> Ufw:
    return Ufw(
        policies=plans.run("iptables", "--wait", "-S"),
        stored=plans.read(STORED_RULES),
        added=plans.run("ufw", "show", "added"),
    )


class Ufw(NamedTuple):
    policies: str
    """The output of `iptables -S`."""
    stored: str
    """The content of user.rules, in which each rule is a header followed by iptables rules."""
    added: str
    """The output of `ufw show added`."""

    def missing_commands(self, needs: Needs) -> list[str]:
        # Warren's own rules do not count as wider rules, because they may be about to be removed.
        blocks = (each for each in self.stored.split("### tuple ###") if STORED_COMMENT not in each)
        lines = (line.split() for block in blocks for line in block.splitlines())
        rules = [{words[i]: words[i + 1] for i in range(len(words) - 1)} for words in lines]
        missing = (
            traffic.command
            for traffic in required(needs)
            if f"-P {traffic.chain} DROP" in self.policies.splitlines()
            and traffic.command not in self._own()
            and not any(_accepts(rule, traffic) for rule in rules)
        )
        return list(dict.fromkeys(missing))

    def conflicts(self, needs: Needs) -> list[str]:
        denied = self._denied()
        return [
            f"the rule `{denied[command]}` blocks traffic that Warren needs: delete it"
            for command in self.missing_commands(needs)
            if command in denied
        ]

    def additions(self, needs: Needs) -> list[Step]:
        return [
            Command((*command.split(), "comment", COMMENT))
            for command in self.missing_commands(needs)
            if command not in self._denied()
        ]

    def removals(self, needs: Needs) -> list[Step]:
        kept = needs._replace(ports=(*needs.ports, *needs.kept_ports))
        needed = {traffic.command for traffic in required(kept)}
        return [
            Command((*command.replace("allow", "delete allow", 1).split(), "comment", COMMENT))
            for command in self._own()
            if command not in needed
        ]

    def _own(self) -> list[str]:
        return re.findall(rf"^(ufw (?:route )?allow .*) comment '{COMMENT}'$", self.added, re.M)

    def _denied(self) -> dict[str, str]:
        """Returns the rules that deny, by the `allow` command with which ufw would replace them."""
        pattern = r"^((ufw (?:route )?)(?:deny|reject)(.*?))(?: comment '.*')?$"
        return {
            f"{start}allow{re.sub(r' log(-all)?', '', match)}": rule
            for rule, start, match in re.findall(pattern, self.added, re.M)
        }


def required(needs: Needs) -> Iterator[Traffic]:
    for port, protocol in (*needs.ports, *needs.edge_ports):
        command = f"ufw allow {port}/{protocol}"
        own = needs.address or ANYWHERE
        yield Traffic(command, "INPUT", protocol, port, "", own, own, is_external=True)
    if needs.vrrp:
        own = needs.address or ANYWHERE
        yield Traffic(f"ufw allow to {own} proto vrrp", "INPUT", "vrrp", destination=own)
    if mesh := needs.mesh_network:
        command = f"ufw allow in on {needs.mesh_interface} from {mesh}"
        yield Traffic(command, interface=needs.mesh_interface, source=mesh, destination=mesh)
    if border := needs.border_interface:
        yield Traffic(f"ufw allow in on {border}", interface=border)
        yield Traffic(f"ufw route allow in on {border}", "FORWARD", interface=border)
        yield Traffic(f"ufw route allow out on {border}", "FORWARD")
    for network in needs.task_networks:
        names = f"ufw allow from {network} to any port 53"
        for protocol in ("udp", "tcp"):
            yield Traffic(names, "INPUT", protocol, 53, source=network, destination=network)
        yield Traffic(f"ufw route allow from {network}", "FORWARD", source=network)
        yield Traffic(f"ufw route allow to {network}", "FORWARD", destination=network)


def _accepts(rule: dict[str, str], traffic: Traffic) -> bool:
    if rule.get("-A") != f"ufw-user-{traffic.chain.lower()}" or rule.get("-j") not in ACCEPTING:
        return False
    ports = rule.get("--dport") or rule.get("--dports")
    if ports and not plans.has_port(ports, traffic.port):
        return False
    # If an administrator restricts one of Warren's ports to certain sources or interfaces, the rule
    # is assumed to cover the other hosts.
    is_deliberate = traffic.is_external and bool(ports)
    return (
        rule.get("-p", "all") in ("all", traffic.protocol)
        and not {"-o", "--sport", "--sports"} & rule.keys()
        and plans.contains(rule.get("-d", ANYWHERE), traffic.destination)
        and (is_deliberate or _accepts_origin(rule, traffic))
    )


def _accepts_origin(rule: dict[str, str], traffic: Traffic) -> bool:
    is_interface = rule.get("-i", traffic.interface) == traffic.interface
    return is_interface and plans.contains(rule.get("-s", ANYWHERE), traffic.source)
