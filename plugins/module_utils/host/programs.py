# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs programs that may not be installed on a host."""

from __future__ import annotations

import contextlib
import os
import subprocess
from typing import IO

from ansible_collections.warren.core.plugins.module_utils.host import runtimes


def output(argv: list[str], stdin: IO[str] | None = None) -> str:
    """Returns a program's stdout, or an empty string if it cannot be started or times out."""
    environment = {**os.environ, "PATH": runtimes.search_path()}
    with contextlib.suppress(OSError, subprocess.TimeoutExpired):
        done = subprocess.run(
            argv,
            stdin=stdin,
            capture_output=True,
            text=True,
            errors="replace",
            check=False,
            timeout=20,
            env=environment,
        )
        return done.stdout
    return ""
