# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads a host's configuration and /proc files, which may be missing, unreadable or malformed."""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Iterator
from pathlib import Path

_TOML_TABLE = re.compile(r"^\s*\[", re.MULTILINE)
_TOML_STRING = re.compile(
    r"""^\s*["']?([\w-]+)["']?\s*=\s*("(?:[^"\\\n]|\\.)*"|'[^'\n]*')""", re.MULTILINE
)


def read(path: Path) -> str:
    """Returns the text of a file, or an empty string if it cannot be read."""
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""


def open_files(process: Path) -> Iterator[str]:
    """Yields the targets of the file descriptors in a process's directory in /proc."""
    with contextlib.suppress(OSError):  # The process can exit, or close a file, at any time.
        for descriptor in (process / "fd").iterdir():
            with contextlib.suppress(OSError):
                yield str(descriptor.readlink())


def os_release(root: Path = Path("/")) -> dict[str, str]:
    """Returns the fields of os-release. Lines that are not assignments are ignored."""
    text = read(root / "etc/os-release") or read(root / "usr/lib/os-release")
    fields = re.findall(r"""^\s*(\w+)=(["']?)(.*?)\2\s*$""", text, re.MULTILINE)
    return {name: re.sub(r"\\(.)", r"\1", value) for name, _quote, value in fields}


def toml_strings(path: Path) -> dict[str, str]:
    """Returns the top-level string values of a TOML file. Python 3.9 has no TOML parser."""
    found = {}
    for key, value in _TOML_STRING.findall(_TOML_TABLE.split(read(path))[0]):
        with contextlib.suppress(ValueError):
            found[key] = value[1:-1] if value[0] == "'" else json.loads(value)
    return found
