# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides whether the roles may install or upgrade Debian's HAProxy for the proxies of tasks.

Installing the package replaces haproxy.service, and upgrading it reloads that unit. Both would
disturb an HAProxy that the host runs for its own purposes.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host import runtimes
from ansible_collections.warren.core.plugins.module_utils.host.programs import output

PROGRAM = runtimes.TABLE["system"]["haproxy"]
UNUSED_STATES = ("", "masked", "generated")
"""systemd generates a unit from the init script that a removed package leaves behind."""


def is_used_by_host() -> bool:
    """Returns True if haproxy.service runs, starts at boot, or is not the package's unit."""
    argv = ["systemctl", "show", "--property=ActiveState,UnitFileState", "haproxy.service"]
    unit = dict(line.partition("=")[::2] for line in output(argv).splitlines())
    if unit.get("ActiveState") == "active":
        return True
    if unit.get("UnitFileState") == "disabled":
        return not Path(PROGRAM).exists()
    return unit.get("UnitFileState", "") not in UNUSED_STATES


def warnings(host: Mapping[str, Any]) -> list[str]:
    """Reports a host on which the package is missing and cannot be installed safely."""
    if host["runtime"]["name"] != "system" or not host["own_haproxy"] or PROGRAM in host["paths"]:
        return []
    return [
        "the host has its own haproxy.service, which Debian's package haproxy would replace, so "
        "the node gets no task with a proxy: install the package yourself, or set "
        "warren_node_proxies to false"
    ]
