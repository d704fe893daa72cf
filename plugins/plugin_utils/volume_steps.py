# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provides the base action plugin for warren_volume_backup and warren_volume_restore."""

from __future__ import annotations

import contextlib
from typing import Any

from ansible.errors import AnsibleActionFail, AnsibleConnectionFailure
from ansible.plugins.action import ActionBase
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.host.volume_transfer import SHARED

try:
    from warren.bootstrap import backups
    from warren.model.errors import WarrenError
    from warren.model.services import Secret
except ImportError as error:
    imports.failed(error)


class VolumeAction(ActionBase):
    """An action plugin that calls its module on the node once for each step of a transfer."""

    _supports_check_mode = True
    _supports_async = False
    MODULE = ""
    ARGUMENTS: dict[str, Any] = {}

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        """Validates the arguments and runs the action. `warren` errors become one-line failures."""
        result = super().run(tmp, task_vars)
        _dummy, arguments = self.validate_argument_spec(
            {**SHARED, **self.ARGUMENTS},
            mutually_exclusive=[("passphrase", "passphrase_file")],
        )
        if imports.problem():
            raise AnsibleActionFail(imports.problem())
        self._given, self._task_vars = arguments, task_vars
        try:
            return {**result, **self.act(arguments)}
        except WarrenError as error:
            raise AnsibleActionFail(str(error)) from None
        except AnsibleConnectionFailure as error:
            # For an unreachable host, Ansible would skip the `always` that resumes the tasks.
            node = arguments["volume"]["node"]
            raise AnsibleActionFail(f"node {node} is unreachable: {error}") from None

    def act(self, arguments: dict[str, Any]) -> dict[str, Any]:
        """Performs the transfer. Subclasses implement this."""
        raise NotImplementedError

    def passphrase(self, arguments: dict[str, Any]) -> Secret:
        """Returns the passphrase from the option, the passphrase file, or the environment."""
        if arguments["passphrase"]:
            return Secret(arguments["passphrase"])
        return backups.passphrase_from(arguments["passphrase_file"] or "")

    def step(self, name: str, **more: Any) -> dict[str, Any]:
        """Runs one step on the node and returns its result."""
        given = {
            key: value for key, value in self._given.items() if not key.startswith("passphrase")
        }
        response = self._execute_module(
            self.MODULE, module_args={**given, "step": name, **more}, task_vars=self._task_vars
        )
        if response.get("failed"):
            raise AnsibleActionFail(str(response.get("msg") or response.get("module_stderr")))
        return response

    def discard_transfer(self) -> None:
        """Cleans up on the node. If the node is unreachable, the transfer there times out."""
        with contextlib.suppress(Exception):
            self.step("forget")
