# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the state of AppArmor on a host, for `warren_preflight`."""

from __future__ import annotations

from pathlib import Path

PROFILE = "warren-default"


def describe(root: Path = Path("/")) -> dict[str, bool]:
    """Reports whether AppArmor is enabled, usable by containerd, and has Warren's profile
    loaded.
    """
    try:
        listing = (root / "sys/kernel/security/apparmor/profiles").read_text(errors="replace")
    except OSError:
        return {"enabled": False, "usable": False, "loaded": False}
    return {
        "enabled": True,
        "usable": (root / "sbin/apparmor_parser").exists(),
        "loaded": f"{PROFILE} (enforce)" in listing.splitlines(),
    }


def warnings(state: dict[str, bool]) -> list[str]:
    """Warns if the parser is missing.

    Warren does not install it, because its package also confines the host's own programs.
    """
    if state["usable"] or not state["enabled"]:
        return []
    return [
        "AppArmor is enabled but apparmor_parser is missing, so AppArmor does not confine tasks: "
        "install the package apparmor and run site.yml again"
    ]
