# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reports the progress of a build. A module has no output of its own while it runs."""

from __future__ import annotations

from collections.abc import Callable

listeners: list[Callable[[str], None]] = []
"""The functions that get each line. The action plugin adds one if it runs the module itself."""


def report(text: str) -> None:
    for listener in listeners:
        listener(f"bundle: {text}")
