# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades a host's packages with apt or dnf, and decides whether the host needs a reboot.

Pending upgrades come from a simulation of the real command. A list of newer versions would include
held, phased and uninstallable packages, and the node would be drained for them on every run.
"""

from __future__ import annotations

import abc
import os
import re
import subprocess
import time
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.host.host_files import read

LOCK_RETRY_SECONDS = 2
_LOCKED = re.compile(r"Could not get lock|(obtain rpm|create) transaction lock")
_DNF_SKIPPED = re.compile(r"(?:Failed to download metadata|There are no enabled repositories).*")
_DNF_SECTION = re.compile(r"^(?:Upgrading|Installing)[a-z /]*:\n((?: .*\n)+)", re.MULTILINE)


class UpgradeError(Exception):
    """A package manager failed."""


class PackageManager(abc.ABC):
    """Runs the commands of a package manager, and waits while another process holds its lock."""

    def __init__(self, lock_timeout: int) -> None:
        self._lock_timeout = lock_timeout
        self.failed_downloads: list[str] = []

    @abc.abstractmethod
    def pending(self, *, refresh: bool) -> list[str]:
        """Returns the names of the packages that `upgrade` would upgrade or install."""

    @abc.abstractmethod
    def upgrade(self) -> None:
        """Installs the pending packages."""

    @abc.abstractmethod
    def requests_reboot(self) -> bool:
        """Returns True if an installed package has asked for a reboot."""

    def _run(self, *argv: str, expected: str = "") -> str:
        """Returns a command's output. It fails unless it exits with 0 or prints `expected`."""
        code, output = self._attempt(*argv)
        if code and not (expected and re.search(expected, output)):
            reason = " ".join(" ".join(output.strip().splitlines()[-5:]).split())
            raise UpgradeError(f"{' '.join(argv)} failed with exit code {code}: {reason}")
        return output

    def _attempt(self, *argv: str) -> tuple[int, str]:
        # apt-get update and dnf 5 fail at once if they cannot get their lock.
        deadline = time.monotonic() + self._lock_timeout
        while True:
            done = subprocess.run(
                argv,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                errors="replace",
                env={
                    **os.environ,
                    "DEBIAN_FRONTEND": "noninteractive",
                    "LANGUAGE": "",
                    "LC_ALL": "C.UTF-8",
                },
                check=False,
            )
            if not (done.returncode and _LOCKED.search(done.stdout)) or time.monotonic() > deadline:
                return done.returncode, done.stdout
            time.sleep(LOCK_RETRY_SECONDS)


class Apt(PackageManager):
    def pending(self, *, refresh: bool) -> list[str]:
        if refresh:
            # apt-get exits with 0 if it cannot reach a repository.
            output = self._run("apt-get", "-q", "update")
            self.failed_downloads = re.findall(r"^W: (Failed to fetch .*)", output, re.MULTILINE)
        output = self._run("apt-get", "-q", "--simulate", "--with-new-pkgs", "upgrade")
        return re.findall(r"^Inst (\S+)", output, re.MULTILINE)

    def upgrade(self) -> None:
        keep_files = ("-oDpkg::Options::=--force-confdef", "-oDpkg::Options::=--force-confold")
        self._run("apt-get", "-q", "-y", *keep_files, "--with-new-pkgs", "upgrade")

    def requests_reboot(self) -> bool:
        return Path("/run/reboot-required").exists()


class Dnf(PackageManager):
    """Supports dnf 4 and dnf 5."""

    def pending(self, *, refresh: bool) -> list[str]:
        argv = ("dnf", "--assumeno", *(["--refresh"] if refresh else []), "upgrade")
        output = self._run(*argv, expected="Operation aborted|no enabled repositories")
        # dnf continues without a repository that has `skip_if_unavailable`.
        self.failed_downloads = _DNF_SKIPPED.findall(output)
        if "Operation aborted" not in output:
            return []
        # Further indented lines continue a long row, or name a package that is replaced.
        names = re.findall(r"^ (\S+)", "".join(_DNF_SECTION.findall(output)), re.MULTILINE)
        if not names:
            raise UpgradeError(f"cannot find the packages in the output of dnf: {output[-500:]}")
        return names

    def upgrade(self) -> None:
        self._run("dnf", "--assumeyes", "upgrade")

    def requests_reboot(self) -> bool:
        # The exit code is also 1 if the plugin is not installed.
        return "Reboot is required" in self._attempt("dnf", "needs-restarting", "-r")[1]


BY_NAME: dict[str, type[PackageManager]] = {"apt": Apt, "dnf": Dnf}


def has_new_kernel(running: str, root: Path = Path("/")) -> bool:
    """Returns True if a kernel that is no older than the running one was installed since the boot.

    A kernel that was there at the last boot does not count. The boot loader did not choose it, for
    example because it is for other hardware, so another reboot would not either.
    """
    images = [
        *((path.name.partition("-")[2], path) for path in root.glob("boot/vmlinuz-*")),
        *((path.parent.name, path) for path in root.glob("lib/modules/*/vmlinuz")),
    ]
    return any(
        _numbers(version) >= _numbers(running) and path.lstat().st_ctime > _booted_at(root)
        for version, path in images
    )


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]


def _booted_at(root: Path) -> float:
    """Returns the start time of the init process, which is also correct in a container."""
    kernel_start = re.findall(r"^btime (\d+)", read(root / "proc/stat"), re.MULTILINE)
    ticks = read(root / "proc/1/stat").rpartition(")")[2].split()[19:20]
    if not kernel_start or not ticks:
        return 0
    return int(kernel_start[0]) + int(ticks[0]) / os.sysconf("SC_CLK_TCK")
