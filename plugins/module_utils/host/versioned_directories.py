# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Switches a link between the installed versions of the agent or of the portable runtime."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

LOCK = Path("/run/lock/warren-install")


def prepare(link: Path) -> None:
    """Creates the parent directory, and makes new files readable regardless of root's umask.

    The IPv6 relay and the DNS server run as unprivileged users.
    """
    os.umask(0o022)
    link.parent.mkdir(parents=True, exist_ok=True)
    link.parent.chmod(link.parent.stat().st_mode | 0o011)


def activate(link: Path, version: Path) -> None:
    """Atomically points the link to the version, and removes all but it and the previous one."""
    # Daemons may still be running from the previous version.
    kept = (version.resolve(), link.resolve())
    new_link = link.with_name(f".{link.name}.new")
    new_link.unlink(missing_ok=True)
    new_link.symlink_to(version.name)
    new_link.replace(link)
    for other in link.parent.glob(f"{version.name.rpartition('-')[0]}-*"):
        if other.resolve() not in kept:
            shutil.rmtree(other, ignore_errors=True)
