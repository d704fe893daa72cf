# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provides the base action plugin for the modules that call the cluster API.

A module that would run on the control node runs in a fork of the Ansible process, which avoids
starting another interpreter and repeating imports for each task. On other hosts, or if the user
selects another interpreter, the module is transferred and executed as usual.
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

NEWEST_TESTED = (2, 22)
"""The newest ansible-core version that is tested with forking, which relies on its internals. Newer
versions execute modules as usual.
"""


class ForkingAction(NormalAction):
    """An action plugin that runs the module entry point `main`."""

    main: Callable[[], None]

    def _execute_module(
        self, *, task_vars: dict[str, Any] | None = None, wrap_async: bool = False, **more: Any
    ) -> dict[str, Any]:
        variables = task_vars or {}
        if wrap_async or not self._can_fork(variables):
            return super()._execute_module(task_vars=variables, wrap_async=wrap_async, **more)
        arguments, environment = dict(self._task.args), {}
        self._update_module_args(self._task.action, arguments, variables)
        self._compute_environment_string(environment)
        texts = {name: str(value) for name, value in environment.items()}
        texts = {"WARREN_PLAYBOOK": _playbook(), **texts}
        output = forked.call(type(self).main, arguments, texts)
        result = self._parse_returned_data(output, forked.PROFILE)
        if not isinstance(result, dict):  # This applies to ansible-core 2.21 and later.
            result.remove_internal_keys()
            return result.as_result_dict(for_round_trip=True)
        clean.remove_internal_keys(result)
        for stream in {"stdout", "stderr"} & result.keys():
            result.setdefault(f"{stream}_lines", (result[stream] or "").splitlines())
        return result

    def _can_fork(self, variables: dict[str, Any]) -> bool:
        """Returns True if the module would run locally, as this user, and with the default or
        current interpreter.
        """
        if tuple(map(int, ansible_version.split(".")[:2])) > NEWEST_TESTED:
            return False
        if imports.problem() or self._connection.transport != "local" or self._connection.become:
            return False
        if self._task.delegate_to:
            variables = variables["ansible_delegated_vars"][self._task.delegate_to]
        chosen = constants.config.get_config_value("INTERPRETER_PYTHON", variables=variables)
        python = self._templar.template(chosen) or "auto"
        return python == sys.executable or python.startswith("auto")


class ApiAction(ForkingAction):
    """An action plugin for a module that calls the cluster API."""

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        """Runs the module, with numbers that YAML would alter restored to their source text."""
        self._task.args = as_typed(self._task.args)
        for option in ("show_values", "fail_on_exposure"):
            value = self._templar.template((task_vars or {}).get(f"warren_{option}", ""))
            if value and not self._task.action.endswith("warren_context"):  # It calls no API.
                self._task.args.setdefault(option, value)
        return super().run(tmp, task_vars)


def _playbook() -> str:
    """Returns the playbook names that identify the origin of a change. Ad hoc commands have
    none.
    """
    named = context.CLIARGS.get("args")
    return ", ".join(Path(each).name for each in named) if isinstance(named, tuple) else ""
