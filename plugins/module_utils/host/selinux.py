# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads SELinux's mode on a host, and gives files their default labels. It never changes the mode.

A file that is renamed or unpacked into place keeps the label that it was created with, and confined
programs such as NetworkManager cannot read a file with the wrong label.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path


def mode(root: Path = Path("/")) -> str:
    """Returns `enforcing`, `permissive` or `disabled`."""
    try:
        enforce = (root / "sys/fs/selinux/enforce").read_bytes()
    except OSError:
        return "disabled"
    return "enforcing" if enforce.strip() == b"1" else "permissive"


def relabel(paths: Iterable[str | Path], *, recursive: bool = False) -> str:
    """Gives the paths their default labels, if SELinux is enabled. Missing paths are ignored.

    A symbolic link is labeled itself, but with `recursive`, its target is. Returns a warning for
    the user if that fails, and an empty string otherwise.
    """
    names = [os.path.realpath(path) if recursive else str(path) for path in paths]
    if not names or mode() == "disabled":
        return ""
    failed = f"cannot set the SELinux labels of {', '.join(names)}"
    program = shutil.which("restorecon") or shutil.which("restorecon", path="/usr/sbin:/sbin")
    if program is None:
        return f"{failed}: install the package policycoreutils, and run restorecon on them"
    argv = [program, "-i", *(["-R"] if recursive else []), "--", *names]
    done = subprocess.run(argv, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode:
        return f"{failed}: {done.stderr.strip() or f'restorecon exited with {done.returncode}'}"
    return ""
