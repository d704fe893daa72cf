# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the state of systemd units, and starts them."""

from __future__ import annotations

from collections.abc import Sequence

from ansible.module_utils.basic import AnsibleModule

RUNNING = ("active", "activating", "reloading")


def unit_states(module: AnsibleModule, names: Sequence[str]) -> dict[str, dict[str, str]]:
    """Returns the state of each unit. systemctl prints one paragraph per unit, in order."""
    if not names:
        return {}
    properties = "--property=LoadState,ActiveState,SubState,UnitFileState,InvocationID"
    _rc, output, _err = module.run_command(["systemctl", "show", properties, *names], check_rc=True)
    paragraphs = output.strip().split("\n\n")
    return {
        name: dict(line.split("=", 1) for line in paragraph.splitlines())
        for name, paragraph in zip(names, paragraphs)
    }


def warnings(states: dict[str, dict[str, str]]) -> list[str]:
    """Reports the units that keep failing. A later task may repair them, so it is no failure."""
    return [
        f"{name} has failed and is waiting for a restart; see journalctl -u {name}"
        for name, state in states.items()
        if state.get("SubState") == "auto-restart"
    ]


def failure(module: AnsibleModule, verb: str, name: str) -> str:
    """Starts, restarts or reloads a unit. Returns why that failed, or an empty string."""
    code, _out, error = module.run_command(["systemctl", verb, name])
    if not code:
        return ""
    journal = ["journalctl", "--unit", name, "--lines=3", "--output=cat", "--no-pager"]
    _rc, log_text, _err = module.run_command(journal)
    reason = " / ".join(log_text.split("\n")).strip(" /") or error.strip()
    return f"{name} failed to {verb.replace('-', ' ')}: {reason}"
