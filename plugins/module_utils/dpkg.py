# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What dpkg says of a host's packages: which are there, and which cannot be beside them."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

FIELDS = ("Package", "Version", "db:Status-Abbrev", "Provides", "Conflicts", "Breaks")


@dataclass(frozen=True)
class Installed:
    """A package that is installed."""

    name: str
    version: str
    held: bool
    """Whoever looks after the host wants it to stay as it is."""
    provides: frozenset[str]
    excludes: frozenset[str]
    """Packages that cannot be there beside it, in any version."""

    def older_than(self, version: str) -> bool:
        argv = ["dpkg", "--compare-versions", self.version, "lt", version]
        return subprocess.run(argv, check=False).returncode == 0


def packages() -> list[Installed]:
    """All that are installed."""
    asked = "--showformat=" + "|".join(f"${{{field}}}" for field in FIELDS) + "\n"
    done = subprocess.run(
        ["dpkg-query", "--show", asked], capture_output=True, text=True, check=False
    )
    return parse(done.stdout)


def parse(listing: str) -> list[Installed]:
    """The packages of a listing that are installed, held ones too."""
    rows = (line.split("|") for line in listing.splitlines())
    return [
        Installed(
            name=name,
            version=version,
            held=status[0] == "h",
            provides=frozenset(relation.split()[0] for relation in _relations(provides)),
            excludes=frozenset(
                relation for relation in _relations(f"{conflicts},{breaks}") if " " not in relation
            ),
        )
        for name, version, status, provides, conflicts, breaks in rows
        if status[1] == "i"  # the first letter is what is wanted, the second what is
    ]


def find(names: Iterable[str], there: Iterable[Installed]) -> dict[str, Installed]:
    """Each of these names that is installed: by itself, or by a package that provides it."""
    found = {each.name: each for each in there}
    provided = {name: each for each in found.values() for name in each.provides}
    return {name: {**provided, **found}[name] for name in names if name in {*provided, *found}}


def conflicts(names: Iterable[str], there: Iterable[Installed]) -> list[str]:
    """One line for each of these names that is not installed, and cannot be beside what is."""
    there = list(there)
    lacking = [name for name in names if name not in find(names, there)]
    return [
        f"its package {each.name} excludes {name}, which Warren needs, and Warren removes no "
        f"package: remove {each.name} yourself, or leave this host out"
        for name in lacking
        for each in there
        if name in each.excludes
    ]


def offers(source: Path) -> dict[str, str]:
    """Versions in the directory. In a check run before the first copy, there may be none."""
    try:
        index = (source / "Packages").read_text(encoding="utf-8")
    except OSError:
        return {}
    return dict(re.findall(r"^Package: (\S+)\n(?:.*\n)*?Version: (\S+)", index, re.MULTILINE))


def _relations(field: str) -> list[str]:
    """`a, b (<< 2)` is `a` and `b (<< 2)`."""
    return [relation.strip() for relation in field.split(",") if relation.strip()]
