# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the control node side of warren_runtime, which sends a host its runtime."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.plugins.action import ActionBase
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files


class ActionModule(ActionBase):
    _supports_check_mode = True
    _supports_async = False
    module = "warren.core.warren_runtime"
    release = bundle_files.PORTABLE

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        result = super().run(tmp, task_vars)
        _dummy, arguments = self.validate_argument_spec(
            {
                "bundle": {"type": "path", "required": True},
                "architecture": {"type": "str", "choices": ["amd64", "arm64"], "required": True},
                "update": {"type": "bool", "default": True},
            }
        )
        bundle = Path(arguments["bundle"])
        try:
            manifest = bundle_files.load_manifest(bundle)
            prefix = bundle_files.prefix(manifest, self.release, arguments["architecture"])
        except bundle_files.BundleError as error:
            raise AnsibleActionFail(str(error)) from None
        name = f"{prefix}runtime/{self.release}/runtime.tar.gz"
        arguments = {**arguments, "entry": manifest["files"][name]}

        response = self._execute_module(self.module, module_args=arguments, task_vars=task_vars)
        if response.get("needs_archive"):
            response = self._send(bundle / name, arguments, task_vars)
        return {**result, **response}

    def _send(
        self, source: Path, arguments: dict[str, Any], task_vars: dict[str, Any] | None
    ) -> dict[str, Any]:
        remote = self._make_tmp_path()
        try:
            archive = self._connection._shell.join_path(remote, source.name)
            self._transfer_file(str(source), archive)
            sent = {**arguments, "archive": archive}
            return self._execute_module(self.module, module_args=sent, task_vars=task_vars)
        finally:
            self._remove_tmp_path(remote)
