# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defines the files of an etcd member that Warren has installed, and runs its programs.

They are separate from a node's files, so that resetting a node does not affect its etcd member.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

USER = "warren-etcd"
UNIT = "warren-etcd.service"
PROGRAMS = Path("/opt/warren-etcd/current")
CONFIG = Path("/etc/warren-etcd")
STATE = Path("/var/lib/warren-etcd")
DATA = STATE / "data"
RECORD = CONFIG / "member.json"
"""The URLs and configuration of the last start. It is outside STATE, which may be unmounted."""
FIRST_START = Path("/run/warren-etcd-first-start.env")
"""The settings that create or join a cluster. Without this file, etcd cannot start without data."""


class EtcdError(Exception):
    """Raised when an operation fails or is unsafe. The message is a single user-facing line."""


def has_data() -> bool:
    return any(DATA.glob("member/wal/*.wal"))


def read(path: Path) -> str:
    """Returns the text of a file, or an empty string only if it is known not to exist."""
    try:
        return path.read_text(encoding="utf-8")
    except FileNotFoundError:
        return ""


def read_record() -> dict[str, str]:
    return dict(json.loads(read(RECORD) or "{}"))


def write(path: Path, text: str, mode: int = 0o644) -> None:
    """Replaces a file atomically and durably. Its group is that of etcd."""
    with tempfile.NamedTemporaryFile("w", dir=path.parent, prefix=".new-", delete=False) as draft:
        draft.write(text)
        draft.flush()
        shutil.chown(draft.name, group=USER)
        os.fchmod(draft.fileno(), mode)
        os.fsync(draft.fileno())
    Path(draft.name).replace(path)


def unit_property(name: str) -> str:
    return run("systemctl", "show", "--value", f"--property={name}", UNIT).strip()


def run(program: str | Path, *arguments: str | Path, stdin: str = "") -> str:
    """Returns the output of a command. The host's ETCDCTL and proxy variables do not apply."""
    done = subprocess.run(
        [program, *arguments],
        input=stdin,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
        env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "OPENSSL_CONF": os.devnull},
    )
    if done.returncode:
        reason = done.stderr.strip().rpartition("\n")[2].removeprefix("Error: ")
        raise EtcdError(f"{Path(program).name} failed: {reason or f'exit code {done.returncode}'}")
    return done.stdout
