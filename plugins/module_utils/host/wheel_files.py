# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Installs the files and the commands of a Python wheel, as pip does for a resolved package."""

from __future__ import annotations

import configparser
import re
import shutil
import zipfile
from pathlib import Path

_LIBRARY = re.compile(r"^[^/]+\.data/(purelib|platlib)/")
_OTHER_DATA = re.compile(r"[^/]+\.data/")
_SCRIPT = """#!{python}
import sys
from {module} import {imported}
if __name__ == "__main__":
    sys.exit({function}())
"""


def unpack(wheel: Path, site_packages: Path, commands: Path) -> None:
    """Unpacks the libraries of a wheel, and writes its console scripts into `commands`."""
    with zipfile.ZipFile(wheel) as archive:
        for member in archive.infolist():
            name = _LIBRARY.sub("", member.filename)
            if name.startswith("/") or ".." in name.split("/"):
                raise zipfile.BadZipFile(f"{name} is outside of the wheel")
            if member.is_dir() or _OTHER_DATA.match(name):
                continue
            target = site_packages / name
            target.parent.mkdir(parents=True, exist_ok=True)
            with archive.open(member) as source, target.open("wb") as file:
                shutil.copyfileobj(source, file, 1 << 20)
            if member.external_attr >> 16 & 0o111:
                target.chmod(0o755)
            if name.endswith(".dist-info/entry_points.txt") and name.count("/") == 1:
                _write_scripts(target, commands)


def _write_scripts(entry_points: Path, commands: Path) -> None:
    parser = configparser.ConfigParser(delimiters=["="], interpolation=None)
    parser.read(entry_points, encoding="utf-8")
    for name, target in parser.items("console_scripts") if "console_scripts" in parser else ():
        module, _colon, function = target.split()[0].partition(":")
        imported = function.partition(".")[0]
        text = _SCRIPT.format(
            python=commands / "python", module=module, imported=imported, function=function
        )
        (commands / name).write_text(text, encoding="utf-8")
        (commands / name).chmod(0o755)
