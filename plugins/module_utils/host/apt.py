# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Installs packages with apt, and never removes one.

Every installation is simulated first. On a freshly booted host, cloud-init, unattended-upgrades and
apt's timers can hold the locks for minutes, so this module waits for them.
"""

from __future__ import annotations

import os
import re
import subprocess
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

POLL_INTERVAL_S = 2.0

COMMON = (
    "APT::Install-Recommends=false",
    "Dpkg::Use-Pty=0",
    "Dpkg::Options::=--force-confold",
    "Dpkg::Options::=--force-confdef",
    # At worst, a power loss during provisioning means that the host must be provisioned again.
    "Dpkg::Options::=--force-unsafe-io",
)
ENVIRONMENT = {
    "LC_ALL": "C.UTF-8",
    "DEBIAN_FRONTEND": "noninteractive",
    "APT_LISTCHANGES_FRONTEND": "none",
    "NEEDRESTART_SUSPEND": "1",
}

# apt can be configured to wait for only one of its locks, and fails immediately on the others.
BUSY = re.compile(r"(Could not get lock .*|Unable to (?:acquire|lock) .*|.*locked by another.*)")

CLOUD_INIT = Path("/run/cloud-init")


class AptError(Exception):
    """Raised when apt fails. The message is a single user-facing line."""


class RemovalRequired(Exception):
    """Raised when an installation would remove packages. The message is a single user-facing
    line.
    """


@dataclass(frozen=True)
class InstallPlan:
    """The result of a simulated installation."""

    installs: tuple[str, ...]
    """The packages that would be installed, upgraded or configured."""
    removes: tuple[str, ...]


class Apt:
    """Runs apt-get with the given options, and waits for locks until a monotonic deadline."""

    def __init__(self, options: Sequence[str], deadline: float) -> None:
        self.options = options
        self.deadline = deadline

    def update(self) -> None:
        self._run("update")

    def plan(self, names: Iterable[str]) -> InstallPlan:
        """Simulates the installation. Raises an error if it would remove another package."""
        plan = parse(self._run("install", "--simulate", *names))
        if plan.removes:
            raise RemovalRequired(
                f"apt would remove {', '.join(plan.removes)} to install {', '.join(names)}, but "
                "Warren never removes packages: resolve the conflict manually, or exclude this "
                "host"
            )
        return plan

    def install(self, names: Iterable[str]) -> InstallPlan:
        plan = self.plan(names)
        if plan.installs:
            self._run("install", "--no-remove", *names)
        return plan

    def _run(self, verb: str, *arguments: str) -> str:
        argv = ["apt-get", "--quiet", "--yes", verb]
        for option in [*COMMON, *self.options]:
            argv += ["--option", option]
        return run([*argv, *arguments], self.deadline)


def parse(simulated: str) -> InstallPlan:
    """Parses the output of `apt-get --simulate`."""

    def named(verbs: str) -> tuple[str, ...]:
        found = re.findall(rf"^(?:{verbs}) ([^\s:]+)", simulated, re.MULTILINE)
        return tuple(dict.fromkeys(found))

    return InstallPlan(installs=named("Inst|Conf"), removes=named("Remv|Purg"))


def run(argv: Sequence[str], deadline: float) -> str:
    """Runs apt or dpkg and returns its stdout. Retries while another process holds a lock."""
    while True:
        done = subprocess.run(
            argv, capture_output=True, text=True, check=False, env={**os.environ, **ENVIRONMENT}
        )
        if not done.returncode:
            return done.stdout
        busy = BUSY.search(done.stderr)
        if not busy:
            raise AptError(reason(done.stderr + done.stdout) or f"{argv[0]}: {done.returncode}")
        if time.monotonic() > deadline:
            raise AptError(f"another process is still installing packages on this host: {busy[1]}")
        time.sleep(POLL_INTERVAL_S)


def reason(output: str) -> str:
    """Extracts the relevant lines from apt's output: unmet dependencies first, then errors."""
    lines = output.splitlines()
    errors = [line for line in lines if line.startswith(("E:", "dpkg: error"))]
    depends = [line.strip() for line in lines if "Depends:" in line]
    return "; ".join((depends + errors)[:4])


def wait_cloud_init(deadline: float) -> None:
    """Waits until cloud-init finishes, because it writes apt sources and installs packages."""
    while CLOUD_INIT.is_dir() and is_cloud_init_running():
        if time.monotonic() > deadline:
            raise AptError("cloud-init is still running on this host: see `cloud-init status`")
        time.sleep(POLL_INTERVAL_S)


def is_cloud_init_running() -> bool:
    """Returns True if cloud-init's final unit is running or queued."""
    argv = ["systemctl", "show", "--property=ActiveState,Job", "cloud-final.service"]
    state = subprocess.run(argv, capture_output=True, text=True, check=False).stdout
    return "ActiveState=activating" in state or bool(re.search(r"^Job=[1-9]", state, re.MULTILINE))
