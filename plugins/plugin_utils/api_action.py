# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The control node's half of the modules that speak to the API.

Where a module would run on the control node, it runs in a fork of Ansible's own process. That needs
no other Python, and nothing has to be imported again in each task. Everywhere else, and with
another Python that the user names, it is sent to the host as any module is.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ansible import constants, context
from ansible.plugins.action.normal import ActionModule as NormalAction
from ansible.release import __version__ as ansible_version
from ansible.vars import clean
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.plugin_utils import forked
from ansible_collections.warren.core.plugins.plugin_utils.typed import as_typed

NEWEST_TRIED = (2, 22)
"""A fork needs inner parts of ansible-core. With a newer one, modules are sent as usual."""


class ApiAction(NormalAction):
    """An action whose module is `main`."""

    main: Callable[[], None]

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        """Numbers reach the module as they were typed."""
        self._task.args = as_typed(self._task.args)
        return super().run(tmp, task_vars)

    def _execute_module(
        self, *, task_vars: dict[str, Any] | None = None, wrap_async: bool = False, **more: Any
    ) -> dict[str, Any]:
        variables = task_vars or {}
        if wrap_async or not self._is_here(variables):
            return super()._execute_module(task_vars=variables, wrap_async=wrap_async, **more)
        arguments, environment = dict(self._task.args), {}
        self._update_module_args(self._task.action, arguments, variables)
        self._compute_environment_string(environment)
        texts = {name: str(value) for name, value in environment.items()}
        texts = {"WARREN_PLAYBOOK": _playbook(), **texts}
        printed = forked.call(type(self).main, arguments, texts)
        result = self._parse_returned_data(printed, forked.PROFILE)
        if not isinstance(result, dict):  # from ansible-core 2.21 on
            result.remove_internal_keys()
            return result.as_result_dict(for_round_trip=True)
        clean.remove_internal_keys(result)
        for stream in {"stdout", "stderr"} & result.keys():
            result.setdefault(f"{stream}_lines", (result[stream] or "").splitlines())
        return result

    def _is_here(self, variables: dict[str, Any]) -> bool:
        """Whether the module would run on this machine, as this user, and in no other Python that
        somebody chose."""
        if tuple(map(int, ansible_version.split(".")[:2])) > NEWEST_TRIED:
            return False
        if imports.problem() or self._connection.transport != "local" or self._connection.become:
            return False
        if self._task.delegate_to:
            variables = variables["ansible_delegated_vars"][self._task.delegate_to]
        chosen = constants.config.get_config_value("INTERPRETER_PYTHON", variables=variables)
        python = self._templar.template(chosen) or "auto"
        return python == sys.executable or python.startswith("auto")


def _playbook() -> str:
    """Whoever looks for what changed the cluster gets its name. A single task has none."""
    named = context.CLIARGS.get("args")
    return ", ".join(Path(each).name for each in named) if isinstance(named, tuple) else ""
