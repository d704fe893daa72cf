# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans the setting that keeps NetworkManager away from the interfaces of the mesh and of tasks."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from ansible_collections.warren.core.plugins.module_utils.firewall import firewall_plans as plans
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    File,
    Needs,
    Step,
)

SETTINGS = Path("/etc/NetworkManager/conf.d/warren.conf")
TASK_INTERFACES = "veth????????"
"""The names that the CNI plugin generates. Docker's and hand-made ones are shorter."""


def is_on() -> bool:
    """Returns True if NetworkManager is installed, because it may be started later."""
    return plans.is_installed("NetworkManager")


def has_own_rules() -> bool:
    return SETTINGS.exists()


def load() -> NetworkManager:
    return NetworkManager(plans.read(SETTINGS), is_running=plans.is_active("NetworkManager"))


class NetworkManager(NamedTuple):
    settings: str
    is_running: bool = True

    def missing_commands(self, needs: Needs) -> list[str]:  # noqa: ARG002 - it blocks no traffic
        return []

    def conflicts(self, needs: Needs) -> list[str]:  # noqa: ARG002 - it blocks no traffic
        return []

    def additions(self, needs: Needs) -> list[Step]:
        if not needs.mesh_interface:
            return []
        names = [needs.mesh_interface, *([TASK_INTERFACES] if needs.task_networks else [])]
        names += filter(None, [needs.border_interface])
        devices = ";".join(f"interface-name:{name}" for name in names)
        # `+=` keeps the devices that other files list.
        return self._write(f"# Written by Warren.\n[keyfile]\nunmanaged-devices+={devices}\n")

    def removals(self, needs: Needs) -> list[Step]:
        return [] if needs.mesh_interface else self._write("")

    def _write(self, settings: str) -> list[Step]:
        if settings == self.settings:
            return []
        reload = [Command(("nmcli", "general", "reload", "conf"))] if self.is_running else []
        return [File(SETTINGS, settings), *reload]
