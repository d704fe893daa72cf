# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs warren_bundle in a fork of Ansible, from where it can show the progress of a build."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_progress
from ansible_collections.warren.core.plugins.modules import warren_bundle
from ansible_collections.warren.core.plugins.plugin_utils.api_action import ForkingAction


class ActionModule(ForkingAction):
    @staticmethod
    def main() -> None:
        # Standard output may be a callback plugin's JSON.
        bundle_progress.listeners.append(partial(Display().display, stderr=True))
        warren_bundle.main()

    def _can_fork(self, variables: dict[str, Any]) -> bool:
        """Leaves relative paths to the connection, which chooses the directory that they are in."""
        arguments = self._task.args
        images = [each for each in arguments.get("images") or () if isinstance(each, dict)]
        paths = [arguments.get(name) for name in ("path", "agent", "cache")]
        paths += [each.get("archive") for each in images]
        is_absolute = all(Path(str(each)).expanduser().is_absolute() for each in paths if each)
        return is_absolute and super()._can_fork(variables)
