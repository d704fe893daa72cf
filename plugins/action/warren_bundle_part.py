# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the control node side of warren_bundle_part, which sends a host its missing files.

A bundle is tens of megabytes per host. An unchanged run therefore costs one module call, and a
changed agent costs one small file transfer.
"""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.plugins.action import ActionBase
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files, bundle_parts

MODULE = "warren.core.warren_bundle_part"


class ActionModule(ActionBase):
    _supports_check_mode = True
    _supports_async = False

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        result = super().run(tmp, task_vars)
        _dummy, arguments = self.validate_argument_spec(
            {
                "bundle": {"type": "path", "required": True},
                "release": {"type": "str", "required": True},
                "architecture": {"type": "str", "choices": ["amd64", "arm64"]},
                "path": {"type": "path", "default": "/opt/warren/bundle"},
            }
        )
        bundle = Path(arguments["bundle"])
        try:
            manifest = bundle_files.load_manifest(bundle)
            part = bundle_files.part(manifest, str(arguments["release"]), arguments["architecture"])
        except bundle_files.BundleError as error:
            raise AnsibleActionFail(str(error)) from None

        response = self._execute_module(MODULE, module_args=arguments, task_vars=task_vars)
        if response.get("failed"):
            return {**result, **response}
        remote_state = response["present"]
        missing = sorted(
            name
            for name, entry in part["files"].items()
            if remote_state["files"].get(name) != entry["sha256"]
        )
        changed = remote_state["digest"] != part["digest"]
        if changed and not self._task.check_mode:
            response = self._send(bundle / part["prefix"], part, missing, arguments, task_vars)
            if response.get("failed"):
                return {**result, **response}
        summary = {"sent": len(missing), "files": missing, "digest": part["digest"]}
        return {**result, "changed": changed, **summary}

    def _send(
        self,
        bundle: Path,
        part: dict[str, Any],
        missing: list[str],
        arguments: dict[str, Any],
        task_vars: dict[str, Any] | None,
    ) -> dict[str, Any]:
        remote = self._make_tmp_path()
        try:
            with tempfile.NamedTemporaryFile(prefix="warren-part-", suffix=".tar") as local:
                bundle_parts.pack(bundle, missing, local)
                local.flush()
                archive = self._connection._shell.join_path(remote, "part.tar")
                self._transfer_file(local.name, archive)
            sent = {**arguments, "part": part, "archive": archive}
            return self._execute_module(MODULE, module_args=sent, task_vars=task_vars)
        finally:
            self._remove_tmp_path(remote)
