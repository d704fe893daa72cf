# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the control node side of warren_install, which sends a host what it asks for."""

from __future__ import annotations

import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.plugins.action import ActionBase
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_parts
from ansible_collections.warren.core.plugins.module_utils.host.component_steps import PART


class ActionModule(ActionBase):  # type: ignore[misc]
    _supports_check_mode = True
    _supports_async = False

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        result = super().run(tmp, task_vars)
        described = [each for each in self._task.args["components"] if each and "digest" in each]
        if {each["digest"] for each in described} <= {*self._task.args.get("current", ())}:
            return {**result, "changed": False, "changes": {}, "outdated": []}
        arguments = {
            "components": [{"name": each["name"], "steps": each["steps"]} for each in described]
        }
        response = self._execute_module(module_args=arguments, task_vars=task_vars)
        if "needs" in response:
            sources = {name: path for each in described for name, path in each["sources"].items()}
            remote = self._make_tmp_path()
            try:
                self._send(response["needs"], sources, remote)
                sent = {**arguments, "uploads": remote}
                response = self._execute_module(module_args=sent, task_vars=task_vars)
            finally:
                self._remove_tmp_path(remote)
        return {**result, **response, "_ansible_verbose_always": bool(response.get("changed"))}

    def _send(self, needs: Mapping[str, list[str]], sources: Mapping[str, str], to: str) -> None:
        for name, files in needs.items():
            target = self._connection._shell.join_path(to, name)
            if name != PART:
                self._transfer_file(self._loader.get_real_file(sources[name]), target)
                continue
            with tempfile.NamedTemporaryFile(prefix="warren-part-", suffix=".tar") as archive:
                bundle_parts.pack(Path(sources[name]), files, archive)
                archive.flush()
                self._transfer_file(archive.name, target)
