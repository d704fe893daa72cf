# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provides the Python libraries that only the build of the portable runtime needs.

They replace gpgv, dpkg and readelf, which a control node such as macOS lacks. They are installed
into the cache, as pip does with build dependencies, so the control node's environment is unchanged.
"""

from __future__ import annotations

import importlib
import shutil
import sys
import sysconfig
from pathlib import Path

from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.bundle.bundle_debs import run

REQUIREMENTS = ("pyelftools>=0.32,<1", "pysequoia>=0.1.36,<0.2", "python-debian>=1,<2")


def activate(cache: Path) -> None:
    """Makes the libraries importable, and installs them first if the cache lacks them."""
    key = bundle_files.digest_of([REQUIREMENTS, sysconfig.get_config_var("EXT_SUFFIX")])
    directory = cache / f"tools-{key[:12]}"
    with bundle_files.locked(cache / "tools.lock"):
        if not directory.is_dir():
            _install(directory)
        if str(directory) not in sys.path:
            sys.path.insert(0, str(directory))
            importlib.invalidate_caches()


def _install(directory: Path) -> None:
    part = directory.with_suffix(".part")
    shutil.rmtree(part, ignore_errors=True)
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "install", "--quiet"]
    try:
        run([*pip, "--only-binary=:all:", "--no-compile", f"--target={part}", *REQUIREMENTS])
    except bundle_files.BundleError as error:
        raise bundle_files.BundleError(
            f"bundle: cannot install the tools that build the portable runtime: {error}"
        ) from None
    part.rename(directory)
