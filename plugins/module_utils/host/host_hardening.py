# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks a host's security settings for conflicts with Warren, for `warren_preflight`.

Warren never changes these settings. It reports them with the remedy.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.host.host_files import read
from ansible_collections.warren.core.plugins.module_utils.host.programs import output

PROGRAMS = "opt/warren"
FAPOLICYD_RULES = "/etc/fapolicyd/rules.d/15-warren.rules"
"""The number puts the file before fapolicyd's default rules that deny access."""


def fips_problems(root: Path = Path("/")) -> list[str]:
    if read(root / "proc/sys/crypto/fips_enabled").strip() != "1":
        return []
    return [
        "the host is in FIPS mode, but WireGuard and Warren's other cryptography are not FIPS "
        "validated: disable FIPS mode, or set warren_preflight_allow_fips to true to accept that"
    ]


def noexec_problems(root: Path = Path("/")) -> list[str]:
    """Reports that the file system which holds, or will hold, /opt/warren cannot run programs."""
    target = Path(os.path.realpath(root / PROGRAMS))
    existing = next(path for path in (target, *target.parents) if os.access(path, os.F_OK))
    if not os.statvfs(existing).f_flag & os.ST_NOEXEC:
        return []
    return [
        f"{existing} is mounted with noexec, but Warren runs its programs from /{PROGRAMS}: remove "
        f"that mount option, or mount a file system without it at /{PROGRAMS}"
    ]


def fapolicyd_problems(root: Path = Path("/")) -> list[str]:
    """Reports a running fapolicyd that would deny Warren's programs, which are in no package."""
    directory = root / "etc/fapolicyd"
    permissive = r"^\s*permissive\s*=\s*1\b"
    if (
        not os.access(directory, os.F_OK)
        or re.search(permissive, read(directory / "fapolicyd.conf"), re.MULTILINE)
        or output(["systemctl", "is-active", "fapolicyd.service"]).strip() != "active"
    ):
        return []
    # fapolicyd sees the paths of files with all links resolved.
    target = Path(os.path.realpath(root / PROGRAMS))
    programs = f"/{os.path.relpath(target, root)}/"
    rules = read(directory / "fapolicyd.rules") or read(directory / "compiled.rules")
    if _allows(rules, programs):
        return []
    return [
        f"fapolicyd would block Warren's programs. Run: echo 'allow perm=any all : dir={programs}' "
        f"> {FAPOLICYD_RULES} && fagenrules --load && systemctl restart fapolicyd"
    ]


def selinux_warnings(mode: str) -> list[str]:
    if mode != "enforcing":
        return []
    return [
        "SELinux is enforcing, and Warren is tested only with Debian's policy: Warren labels its "
        "files and keeps the mode, but SELinux does not confine tasks; if a service fails, look "
        "for denials with ausearch -m avc"
    ]


def _allows(rules: str, directory: str) -> bool:
    """Returns True if a rule allows the directory before one denies access for all processes."""
    for line in rules.splitlines():
        rule = " ".join(line.split())
        if re.match(r"deny\w* (perm=\w+ )?all :", rule):
            return False
        allowed = re.fullmatch(r"allow\w* perm=any all : (?:all|dir=(\S+))", rule)
        if allowed and directory.startswith(tuple((allowed[1] or "/").split(","))):
            return True
    return False
