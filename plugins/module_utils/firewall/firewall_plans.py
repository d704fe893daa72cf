# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defines what a node needs from a host firewall, and the steps that change one.

Each kind of firewall has a class that holds the firewall's current state and implements `Firewall`.
Its methods only plan: `warren_firewall` runs the steps, or shows them in check mode.
"""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
from ipaddress import IPv4Network
from pathlib import Path
from typing import NamedTuple, Protocol, Union

SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
TIMEOUT_SECONDS = 120
VRRP = "112"
"""The number of the IP protocol, because a host may lack /etc/protocols."""


class FirewallError(Exception):
    """A firewall's state could not be read or changed."""


class Needs(NamedTuple):
    """The traffic that a host must accept. Ports are (number, protocol) pairs."""

    address: str = ""
    """The address at which other nodes reach this host."""
    public_address: str = ""
    """The address at which clients and nodes in other networks reach it, if it has another."""
    ports: tuple[tuple[int, str], ...] = ()
    """The ports that nodes and API clients connect to at those addresses."""
    edge_ports: tuple[tuple[int, str], ...] = ()
    """The ports that clients connect to at any address."""
    mesh_interface: str = ""
    mesh_network: str = ""
    """The network whose hosts may connect to every port through the mesh interface."""
    task_networks: tuple[str, ...] = ()
    zones: tuple[str, ...] = ()
    """The firewalld zones in which to open the ports. If empty, they are detected."""
    kept_ports: tuple[tuple[int, str], ...] = ()
    """The ports whose rules are neither added nor removed, because another role manages them."""
    border_interface: str = ""
    """The interface of a border node's links. The agent's own rules restrict its traffic."""
    outgoing_ports: tuple[int, ...] = ()
    """The TCP ports of other hosts that this host connects to outside the mesh."""
    vrrp: bool = False
    """True if the host exchanges VRRP advertisements. keepalived checks their sources."""


class Command(NamedTuple):
    argv: tuple[str, ...]

    def __str__(self) -> str:
        return shlex.join(self.argv)


class File(NamedTuple):
    """Writes a file, or removes it if `content` is empty."""

    path: Path
    content: str
    is_internal: bool = False
    """True for Warren's own records, which `--diff` does not show."""


Step = Union[Command, File]


class Firewall(Protocol):
    def missing_commands(self, needs: Needs) -> list[str]:
        """Returns the commands with which an administrator allows what is still blocked."""

    def conflicts(self, needs: Needs) -> list[str]:
        """Describes the administrator's settings that block needed traffic. They stay in place."""

    def additions(self, needs: Needs) -> list[Step]:
        """Returns the steps that allow what is still blocked."""

    def removals(self, needs: Needs) -> list[Step]:
        """Returns the steps that remove the rules that Warren added and does not need."""


def is_installed(program: str) -> bool:
    return shutil.which(program, path=_environment()["PATH"]) is not None


def is_active(service: str) -> bool:
    """Returns True if the systemd service is running."""
    return _systemctl("is-active", service)


def is_enabled(service: str) -> bool:
    """Returns True if the systemd service starts at boot."""
    return _systemctl("is-enabled", service)


def _systemctl(question: str, service: str) -> bool:
    try:
        run("systemctl", question, "--quiet", f"{service}.service")
    except FirewallError:
        return False
    return True


def read(path: Path) -> str:
    """Returns the content of a file, or an empty string if it does not exist."""
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except FileNotFoundError:
        return ""
    except OSError as error:
        raise FirewallError(f"cannot read {path}: {error.strerror}") from error


def run(*argv: str) -> str:
    """Returns the untranslated output of a command that must succeed."""
    try:
        done = subprocess.run(
            argv,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
            env=_environment(),
            timeout=TIMEOUT_SECONDS,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise FirewallError(f"cannot run {shlex.join(argv)}: {error}") from error
    if done.returncode:
        reason = " ".join((done.stderr or done.stdout).split())
        raise FirewallError(f"{shlex.join(argv)} failed: {reason}")
    return done.stdout


def has_port(ranges: str, port: int) -> bool:
    """Returns True if a list such as `22,7440:7450` or `7440-7450` includes the port."""
    bounds = (each.replace("-", ":").split(":") for each in ranges.split(","))
    return any(
        each[0].isdigit() and each[-1].isdigit() and int(each[0]) <= port <= int(each[-1])
        for each in bounds
    )


def contains(outer: str, inner: str) -> bool:
    """Returns True if both are IPv4 networks or addresses, and the first includes the second."""
    try:
        return IPv4Network(inner, strict=False).subnet_of(IPv4Network(outer, strict=False))
    except ValueError:
        return False


def _environment() -> dict[str, str]:
    path = f"{os.environ.get('PATH', SYSTEM_PATH)}:{SYSTEM_PATH}"
    return {**os.environ, "PATH": path, "LC_ALL": "C", "LANGUAGE": "C"}
