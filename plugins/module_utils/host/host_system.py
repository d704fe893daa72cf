# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks a host's operating system, resources and programs, for `warren_preflight`.

A host is refused only for an ability that it lacks. The name of its system causes a warning at
most.
"""

from __future__ import annotations

import contextlib
import os
import platform
import re
import shutil
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import architectures
from ansible_collections.warren.core.plugins.module_utils.host import host_files, runtimes
from ansible_collections.warren.core.plugins.module_utils.host.programs import output

LINUX_MIN = (5, 10)
SYSTEMD_MIN = 247
AGENT_PYTHON_MIN = (3, 11)
KNOWN_VERSIONS = {
    "debian": r"12|13",
    "ubuntu": r"2[2-5]\.(04|10)|26\.04",
    "amzn": r"2023",
    "rhel": r"(9|10)(\.\d+)?",
    "rocky": r"(9|10)(\.\d+)?",
    "almalinux": r"(9|10)(\.\d+)?",
    "fedora": r"\d+",
    "opensuse-leap": r"16\.\d+",
}
"""The systems in docs/install/operating-systems.md, as patterns for VERSION_ID by ID of os-release.
"""
PACKAGE_MANAGERS = {"apt": "apt-get", "dnf": "dnf", "zypper": "zypper"}
NATIVE_PACKAGE_MANAGERS = {"debian": "apt", "ubuntu": "apt", "suse": "zypper"}
FEATURE_PROGRAMS = {
    "awk": "sizing the connection tracking table",
    "cp": "filling new volumes from images",
    "gzip": "volume backups",
    "kill": "reloading Warren's systemd units",
    "mount": "NFS volumes and filling new volumes from images",
    "umount": "NFS volumes and filling new volumes from images",
}
"""The host's programs that only one feature needs, with that feature."""
_ELF_32_BIT = b"\x7fELF\x01"


def describe(root: Path = Path("/")) -> dict[str, Any]:
    """Returns facts about the system, independent of Warren's requirements."""
    release = host_files.os_release(root)
    systemd = re.match(r"systemd (\d+)", output(["systemctl", "--version"]))
    memory = re.search(r"MemTotal:\s+(\d+) kB", host_files.read(root / "proc/meminfo"))
    return {
        "distribution": release.get("ID", ""),
        "version": release.get("VERSION_ID", ""),
        "release": release.get("VERSION_CODENAME", ""),
        "name": release.get("PRETTY_NAME") or platform.system(),
        "architecture": architectures.normalized(platform.machine()),
        "kernel": platform.release(),
        "systemd": int(systemd[1]) if systemd else 0,
        "python": platform.python_version(),
        "package_manager": package_manager(root),
        "nft": bool(find_program("nft", root)),
        "memory_mb": int(memory[1]) // 1024 if memory else 0,
        "disk_free_mb": _disk_free_mb(root / "var/lib"),
    }


def package_manager(root: Path = Path("/")) -> str:
    """Returns `apt`, `dnf`, `zypper` or an empty string.

    Distributions package each other's package managers, so the system's own is preferred.
    """
    release = host_files.os_release(root)
    family = f"{release.get('ID', '')} {release.get('ID_LIKE', '')}".split()
    native = [NATIVE_PACKAGE_MANAGERS[name] for name in family if name in NATIVE_PACKAGE_MANAGERS]
    candidates = (*native, "dnf", *PACKAGE_MANAGERS)
    return next((name for name in candidates if find_program(PACKAGE_MANAGERS[name], root)), "")


def find_program(name: str, root: Path = Path("/")) -> str:
    """Returns the path at which a systemd unit finds the host's program, or an empty string."""
    directories = (str(root / each.lstrip("/")) for each in runtimes.HOST_PATH.split(":"))
    return shutil.which(name, path=":".join(directories)) or ""


def problems(
    host: Mapping[str, Any], options: Mapping[str, Any], root: Path = Path("/")
) -> list[str]:
    """Reports what no node can work without."""
    found = []
    if os.geteuid() != 0:
        found.append("the module is not running as root: set ansible_become: true")
    if host["architecture"] not in architectures.SUPPORTED:
        found.append(
            f"architecture {host['architecture']} is not supported: install a 64-bit system for "
            "amd64 or arm64"
        )
    if host["runtime"]["name"] == "system" and _version(host["python"]) < AGENT_PYTHON_MIN:
        found.append(
            f"the host has Python {host['python']}, but the system runtime requires 3.11 or later: "
            "set ansible_python_interpreter to /usr/bin/python3"
        )
    if not (root / "run/systemd/system").is_dir():
        found.append("the init system is not systemd, which is required to run the agent")
    if not host["address"]:
        found.append(
            f"{options['advertise_address'] or 'the host'} has no reachable IPv4 address: "
            "set warren_advertise_address"
        )
    if host["memory_mb"] < options["min_memory_mb"]:
        found.append(
            f"the host has {host['memory_mb']} MiB of memory, but needs {options['min_memory_mb']} "
            "MiB"
        )
    if not host["member"] and host["disk_free_mb"] < options["min_disk_mb"]:
        free = host["disk_free_mb"]
        found.append(f"/var/lib has {free} MiB free, but needs {options['min_disk_mb']} MiB")
    return found


def version_problems(host: Mapping[str, Any], root: Path = Path("/")) -> list[str]:
    """Reports a system that is too old or has 32-bit programs. An unknown version is accepted."""
    found = []
    if () < _version(host["kernel"]) < LINUX_MIN:
        found.append(
            f"the host runs Linux {host['kernel']}, but Warren requires 5.10 or later: upgrade the "
            "kernel"
        )
    if 0 < host["systemd"] < SYSTEMD_MIN:
        found.append(
            f"the host has systemd {host['systemd']}, but Warren requires {SYSTEMD_MIN} or later: "
            "upgrade the operating system"
        )
    if host["architecture"] in architectures.SUPPORTED and _is_32_bit(root / "bin/sh"):
        found.append(
            "the host has a 64-bit kernel, but its programs are 32-bit: install the 64-bit edition "
            "of the operating system"
        )
    return found


def program_problems(host: Mapping[str, Any], root: Path = Path("/")) -> list[str]:
    """Reports missing programs that the portable runtime needs and does not include."""
    if host["runtime"]["name"] != "portable":
        return []
    found = []
    if not host["nft"] and not host["package_manager"]:
        found.append(
            "the host has no nft, and no apt, dnf or zypper to install it with: install the "
            "package nftables"
        )
    if not find_program("useradd", root):
        found.append(
            "the host has no useradd, which creates the users of Warren's services: install the "
            "package shadow-utils, shadow or passwd"
        )
    return found


def program_warnings(root: Path = Path("/")) -> list[str]:
    """Warns of each missing program or data file that only one feature needs."""
    missing = {name: use for name, use in FEATURE_PROGRAMS.items() if not find_program(name, root)}
    tar = find_program("tar", root)
    if not tar or "GNU tar" not in output([tar, "--version"]):
        missing["GNU tar"] = "volume backups"
    if not (root / "usr/share/zoneinfo").is_dir():
        missing["tzdata"] = "the time zones of job schedules"
    return [f"{name} is missing: install it for {use}" for name, use in missing.items()]


def nft_warnings(host: Mapping[str, Any]) -> list[str]:
    """Warns that a host with the portable runtime will need its package repositories."""
    if host["runtime"]["name"] != "portable" or host["nft"] or not host["package_manager"]:
        return []
    return [
        f"the host has no nft, so {host['package_manager']} will install nftables from the host's "
        "repositories: if it cannot reach them, install that package first"
    ]


def system_warnings(host: Mapping[str, Any], releases: Collection[str]) -> list[str]:
    """Warns of a system that is not documented."""
    versions = KNOWN_VERSIONS.get(host["distribution"])
    if versions and re.fullmatch(versions, host["version"]):
        return []
    if host["distribution"] == "debian" and host["release"] in releases:
        return []
    return [
        f"{host['name']} is not a system that Warren knows: it is accepted if it passes the other "
        "checks, so test it before you rely on it"
    ]


def directory_problems(directories: Iterable[Path]) -> list[str]:
    """Reports directories that are symbolic links. systemd allows links only in their parent
    paths.
    """
    return [
        f"{directory} is a symbolic link to {directory.readlink()}, which prevents systemd from "
        "starting the daemons: replace it with a directory and mount the disk there"
        for directory in directories
        if directory.is_symlink()
    ]


def _version(text: str) -> tuple[int, ...]:
    """Returns the major and minor version at the start of the text, or an empty tuple."""
    match = re.match(r"(\d+)\.(\d+)", text)
    return (int(match[1]), int(match[2])) if match else ()


def _is_32_bit(program: Path) -> bool:
    with contextlib.suppress(OSError), program.open("rb") as file:
        return file.read(len(_ELF_32_BIT)) == _ELF_32_BIT
    return False


def _disk_free_mb(path: Path) -> int:
    with contextlib.suppress(OSError):
        return shutil.disk_usage(path).free >> 20
    return 0
