# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans the iptables rules that exempt tasks from Docker's policy of dropping forwarded packets.

The rules that accept go at the end of the FORWARD chain, where they replace only the policy. In
DOCKER-USER, they would also bypass Docker's isolation and the administrator's rules. A unit loads
them each time that Docker starts, with the `iptables` program that Docker uses, too.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from ansible_collections.warren.core.plugins.module_utils.firewall import firewall_plans as plans
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    File,
    Needs,
    Step,
)

SCRIPT = Path("/etc/warren/docker-forwarding.sh")
UNIT = Path("/etc/systemd/system/warren-docker-forwarding.service")
UNIT_LINK = UNIT.parent / "docker.service.wants" / UNIT.name
ACCEPTING, ISOLATING = "WARREN-FORWARD", "WARREN-ISOLATION"
DROP_POLICY = "-P FORWARD DROP"

UNIT_TEXT = f"""\
# Written by Warren.
[Unit]
Description=Forwarding rules for Warren's tasks on a host with Docker
After=docker.service

[Service]
Type=oneshot
ExecStart=/bin/sh {SCRIPT}

[Install]
WantedBy=docker.service
"""
_SCRIPT_TEXT = """\
# Written by Warren. {unit} runs this script after each start of Docker.
set -e
iptables-restore --wait --noflush << END
*filter
:{accepting} - [0:0]
:{isolating} - [0:0]
{accept}
-A {isolating} -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j RETURN
COMMIT
END
# This chain drops packets to Docker's bridges. Docker 28 and later also drop them by themselves.
if iptables --wait -S DOCKER-ISOLATION-STAGE-2 > /dev/null 2>&1; then
{isolate}
fi
iptables --wait -C FORWARD -j {isolating} 2> /dev/null || iptables --wait -I FORWARD -j {isolating}
# The old jump is deleted after the new one is appended, so that no packet is dropped.
iptables --wait -A FORWARD -j {accepting}
while [ "$(iptables --wait -S FORWARD | grep -c -e '-j {accepting}$')" -gt 1 ]; do
  iptables --wait -D FORWARD -j {accepting}
done
"""
_KEEP_POLICY = f"""\
# Docker sets this policy only if it turns on IP forwarding, but Warren has done that earlier.
iptables --wait {DROP_POLICY}
"""


def is_on() -> bool:
    """Returns True if Docker is installed as a service, even if it is not running."""
    if not (plans.is_installed("dockerd") and plans.is_installed("iptables")):
        return False
    return "=loaded" in plans.run("systemctl", "show", "--property=LoadState", "docker.service")


def has_own_rules() -> bool:
    return SCRIPT.exists() or UNIT.exists()


def load() -> Docker:
    return Docker(
        listing=plans.run("iptables", "--wait", "-S") if plans.is_installed("iptables") else "",
        script=plans.read(SCRIPT),
        unit=plans.read(UNIT),
        is_enabled=UNIT_LINK.is_symlink(),
        is_running=plans.is_active("docker"),
    )


def script(networks: Iterable[str], *, keeps_policy: bool) -> str:
    networks = sorted(networks)
    return _SCRIPT_TEXT.format(
        unit=UNIT.name,
        accepting=ACCEPTING,
        isolating=ISOLATING,
        accept="\n".join(f"-A {ACCEPTING} {rule}" for rule in _accepting_rules(networks)),
        isolate="\n".join(
            f"  iptables --wait -A {ISOLATING} {_matches(network)[0]} -j DOCKER-ISOLATION-STAGE-2"
            for network in networks
        ),
    ) + (_KEEP_POLICY if keeps_policy else "")


class Docker(NamedTuple):
    listing: str
    """The output of `iptables -S`."""
    script: str = ""
    unit: str = ""
    is_enabled: bool = False
    is_running: bool = True

    def missing_commands(self, needs: Needs) -> list[str]:
        lines = self.listing.splitlines()
        present = {line.split(" ", 2)[-1] for line in lines}
        return [
            f"iptables -A FORWARD {rule}"
            for rule in _accepting_rules(_forwarded(needs))
            if DROP_POLICY in lines and rule not in present
        ]

    def conflicts(self, needs: Needs) -> list[str]:  # noqa: ARG002 - required by the protocol
        return []

    def additions(self, needs: Needs) -> list[Step]:
        if not needs.task_networks:
            return []
        networks = {*self._networks(), *_forwarded(needs)}
        steps: list[Step] = []
        if self.unit != UNIT_TEXT or not self.is_enabled:
            steps = [File(UNIT, UNIT_TEXT), Command(("systemctl", "enable", UNIT.name))]
        # A stopped Docker can leave its policy behind.
        is_needed = self.is_running or DROP_POLICY in self.listing
        is_lost = is_needed and not self._is_loaded(networks)
        if self.script != self._script(networks):
            steps.insert(0, File(SCRIPT, self._script(networks)))
        return [*steps, _LOAD] if is_lost or (steps and is_needed) else steps

    def removals(self, needs: Needs) -> list[Step]:
        if needs.task_networks:
            if self._networks() <= set(_forwarded(needs)):
                return []
            reload = [_LOAD] if f"-N {ACCEPTING}" in self.listing else []
            return [File(SCRIPT, self._script(_forwarded(needs))), *reload]
        lines = self.listing.splitlines()
        commands = [("systemctl", "disable", UNIT.name)] if self.unit else []
        for chain in (ACCEPTING, ISOLATING):
            jumps = lines.count(f"-A FORWARD -j {chain}")
            commands += [("iptables", "--wait", "-D", "FORWARD", "-j", chain)] * jumps
            if f"-N {chain}" in lines:
                commands += [("iptables", "--wait", verb, chain) for verb in ("-F", "-X")]
        files = (path for path, text in ((UNIT, self.unit), (SCRIPT, self.script)) if text)
        return [*map(Command, commands), *(File(path, "") for path in files)]

    def _is_loaded(self, networks: Iterable[str]) -> bool:
        lines = self.listing.splitlines()
        forward = [line for line in lines if line.startswith("-A FORWARD ")]
        return (
            all(f"-A {ACCEPTING} {rule}" in lines for rule in _accepting_rules(networks))
            and f"-A FORWARD -j {ISOLATING}" in forward
            and forward[-1] == f"-A FORWARD -j {ACCEPTING}"
        )

    def _networks(self) -> set[str]:
        return set(re.findall(rf"^-A {ACCEPTING} -[si] (\S+)", self.script, re.M))

    def _script(self, networks: Iterable[str]) -> str:
        was_dropping = not self.is_running and DROP_POLICY in self.script
        return script(networks, keeps_policy=was_dropping or DROP_POLICY in self.listing)


_LOAD = Command(("systemctl", "start", UNIT.name))


def _forwarded(needs: Needs) -> list[str]:
    """Returns the networks whose packets are forwarded. Links are named by their interface."""
    return [*needs.task_networks, *filter(None, [needs.border_interface])]


def _accepting_rules(networks: Iterable[str]) -> list[str]:
    return [f"{match} -j ACCEPT" for network in networks for match in _matches(network)]


def _matches(network: str) -> list[str]:
    """Returns the options that match the packets from a network, and those to it."""
    return [
        f"{side} {network}" for side in (("-s", "-d") if network[0].isdigit() else ("-i", "-o"))
    ]
