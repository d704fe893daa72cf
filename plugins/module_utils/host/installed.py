# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gathers facts about the packages, units and files that the roles install, for `warren_preflight`.

These facts let a playbook skip a module for a package or a unit that is up to date.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host import dpkg
from ansible_collections.warren.core.plugins.module_utils.host.programs import output

PACKAGES = (
    *("ca-certificates", "conntrack", "containerd", "containernetworking-plugins", "crun"),
    *("catatonit", "haproxy", "iproute2", "nftables", "python3-venv", "unbound"),
    *("wireguard-go", "wireguard-tools"),
)
UNITS = (
    *("containerd.service", "warren-dns.service", "warren-edge.service", "warren-manager.service"),
    *("warren-resolver.path", "warren-wireguard.service", "warren-worker.service"),
    "warren-containerd.service",
)
PATHS = (
    *("/etc/resolv.conf", "/run/systemd/resolve/stub-resolv.conf", "/usr/sbin/haproxy"),
    *("/usr/sbin/unbound", "/var/lib/unbound/warren", "/var/lib/warren/edge/current"),
    *("/var/lib/warren-dns", "/etc/warren/etcd.toml", "/etc/warren-etcd"),
    "/etc/systemd/system/warren-keepalived.service",
)


def describe(packages: list[dpkg.InstalledPackage]) -> dict[str, Any]:
    """Returns package versions, enabled units, enabled units that are running, and file
    metadata.
    """
    enabled = _units("UnitFileState", "enabled")
    return {
        "packages": {name: each.version for name, each in dpkg.find(PACKAGES, packages).items()},
        "enabled": sorted(enabled),
        "running": sorted(enabled & _units("ActiveState", "active")),
        "paths": {name: _path(Path(name)) for name in PATHS if os.access(name, os.F_OK)},
        "volume_drivers": _volume_drivers(),
    }


def _volume_drivers() -> dict[str, list[str]]:
    """Returns the driver programs that the agent role installed, and those of them in use."""
    markers = Path("/etc/warren/volume-drivers").glob(".*.managed")
    managed = sorted(path.stem[1:] for path in markers)
    table = Path("/proc/self/mounts").read_text("utf-8", "replace") if managed else ""
    mounted = [name for name in managed if f" /run/warren-mounts/drivers/{name}/" in table]
    return {"managed": managed, "mounted": mounted}


def _units(key: str, value: str) -> set[str]:
    """Returns the units whose property has this value. systemd prints one block per unit, in
    order.
    """
    blocks = output(["systemctl", "show", f"--property=Id,{key}", *UNITS]).split("\n\n")
    return {name for name, lines in zip(UNITS, blocks) if f"{key}={value}" in lines.split()}


def _path(path: Path) -> dict[str, Any]:
    owner = ""
    with contextlib.suppress(KeyError):  # The UID or GID may have no name.
        owner = f"{path.owner()}:{path.group()}"
    return {
        "target": str(path.resolve()),
        "owner": owner,
        "mode": f"{path.stat().st_mode & 0o7777:04o}",
        "writable": os.access(path, os.W_OK),
    }
