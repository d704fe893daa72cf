# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the volume drivers that a new environment of the agent would lose, for `warren_venv`."""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path

_RECORD = ".driver-packages"
"""The file that lists the packages with drivers that an environment was created with."""
_GROUP = re.compile(r"^\[warren\.volume_drivers\]", re.MULTILINE)


def record(environment: Path) -> None:
    """Records the drivers of a new environment. Any later one was installed by hand."""
    (environment / _RECORD).write_text("\n".join(sorted(_with_drivers(environment))), "utf-8")


def installed_by_hand(environment: Path, *, besides: Iterable[str]) -> list[str]:
    """Returns the names of the packages with drivers that were added to the environment."""
    path = environment / _RECORD
    recorded = path.read_text("utf-8").split() if path.exists() else []
    return sorted(_with_drivers(environment) - {*recorded, *map(name_of, besides)})


def name_of(package: str) -> str:
    """Returns the normalized name in a requirement, or in the path of a wheel."""
    if is_wheel(package):
        package = Path(package).name.partition("-")[0]
    name = re.split(r"[^\w.-]", package.strip(), maxsplit=1)[0]
    return re.sub(r"[-_.]+", "-", name).lower()


def is_wheel(package: str) -> bool:
    """Returns True for the path of a wheel, and False for a requirement."""
    return package.startswith("/") and package.endswith(".whl")


def _with_drivers(environment: Path) -> set[str]:
    files = environment.glob("lib/python*/site-packages/*-info/entry_points.txt")
    found = (path for path in files if _GROUP.search(path.read_text("utf-8", "replace")))
    return {name_of(path.parent.stem.partition("-")[0]) for path in found}
