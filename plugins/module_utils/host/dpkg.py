# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Queries dpkg for a host's installed packages and their conflicts."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

FIELDS = ("Package", "Version", "db:Status-Abbrev", "Provides", "Conflicts", "Breaks")


@dataclass(frozen=True)
class InstalledPackage:
    """An installed package."""

    name: str
    version: str
    held: bool
    """True if the administrator has put the package on hold."""
    provides: frozenset[str]
    excludes: frozenset[str]
    """The packages that conflict with this one in every version."""

    def older_than(self, version: str) -> bool:
        argv = ["dpkg", "--compare-versions", self.version, "lt", version]
        return subprocess.run(argv, check=False).returncode == 0


def packages() -> list[InstalledPackage]:
    """Returns all installed packages, or none on a host without dpkg."""
    show_format = "--showformat=" + "|".join(f"${{{field}}}" for field in FIELDS) + "\n"
    argv = ["dpkg-query", "--show", show_format]
    try:
        done = subprocess.run(argv, capture_output=True, text=True, errors="replace", check=False)
    except FileNotFoundError:
        return []
    return parse(done.stdout)


def parse(listing: str) -> list[InstalledPackage]:
    """Returns the installed packages in a dpkg-query listing, including held ones."""
    rows = (line.split("|") for line in listing.splitlines())
    return [
        InstalledPackage(
            name=name,
            version=version,
            held=status[0] == "h",
            provides=frozenset(relation.split()[0] for relation in _relations(provides)),
            excludes=frozenset(
                relation for relation in _relations(f"{conflicts},{breaks}") if " " not in relation
            ),
        )
        for name, version, status, provides, conflicts, breaks in rows
        if status[1] == "i"  # Letter 0 is the desired state, letter 1 the actual one.
    ]


def find(
    names: Iterable[str], installed: Iterable[InstalledPackage]
) -> dict[str, InstalledPackage]:
    """Maps each installed name to its package, or to the package that provides it."""
    found = {each.name: each for each in installed}
    provided = {name: each for each in found.values() for name in each.provides}
    return {name: {**provided, **found}[name] for name in names if name in {*provided, *found}}


def conflicts(names: Iterable[str], installed: Iterable[InstalledPackage]) -> list[str]:
    """Returns one line for each missing package that conflicts with an installed one."""
    installed = list(installed)
    missing = [name for name in names if name not in find(names, installed)]
    return [
        f"the installed package {each.name} conflicts with {name}, which Warren needs, and Warren "
        f"never removes packages: remove {each.name} manually, or exclude this host"
        for name in missing
        for each in installed
        if name in each.excludes
    ]


def available_versions(source: Path) -> dict[str, str]:
    """Returns the package versions in a repository directory.

    In check mode, the directory may not have been copied yet.
    """
    try:
        index = (source / "Packages").read_text(encoding="utf-8")
    except OSError:
        return {}
    return dict(re.findall(r"^Package: (\S+)\n(?:.*\n)*?Version: (\S+)", index, re.MULTILINE))


def _relations(field: str) -> list[str]:
    """Splits a relationship field, such as `a, b (<< 2)` into `a` and `b (<< 2)`."""
    return [relation.strip() for relation in field.split(",") if relation.strip()]
