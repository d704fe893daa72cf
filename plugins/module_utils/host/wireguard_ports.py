# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the UDP ports of a host's WireGuard interfaces, for `warren_preflight`."""

from __future__ import annotations

from ansible_collections.warren.core.plugins.module_utils.host.programs import output


def owners(own_interfaces: tuple[str, ...], own_key: str) -> dict[int, str]:
    """Describes the interface on each port, with "" for Warren's own. Empty without `wg`.

    The mesh interface is also recognized by its public key, because its name can be changed.
    """
    keys = _show("public-key")
    return {
        int(port): ""
        if name in own_interfaces or keys.get(name) == own_key
        else f"the WireGuard interface {name}"
        for name, port in _show("listen-port").items()
    }


def _show(field: str) -> dict[str, str]:
    lines = output(["wg", "show", "all", field]).splitlines()
    return dict(line.split("\t", 1) for line in lines if "\t" in line)
