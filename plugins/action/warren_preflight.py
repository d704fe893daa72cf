# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the control node side of warren_preflight, which checks the host's clock skew.

The host reads its clock at some point between the request and the response. Only the offset from
that interval counts as skew, so a slow connection is never mistaken for a wrong clock.

It also explains why the module did not run on a host whose Python is missing or too old.
"""

from __future__ import annotations

import re
import time
from typing import Any

from ansible.plugins.action import ActionBase
from ansible_collections.warren.core.plugins.plugin_utils import preloading

PYTHON_MIN = (3, 9)
NOT_FOUND = 127

preloading.preload()  # Every playbook that installs something starts with this action.


class ActionModule(ActionBase):
    _supports_check_mode = True
    _supports_async = False

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        result = super().run(tmp, task_vars)
        sent_at = time.time()
        response = self._execute_module(task_vars=task_vars)
        received_at = time.time()
        host = (task_vars or {}).get("inventory_hostname", "the host")
        if response.get("failed") or "time" not in response:
            if problem := self._python_problem(task_vars or {}):
                return {
                    **result,
                    "failed": True,
                    "msg": f"{host}: {problem}",
                    "problems": [problem],
                }
            return {**result, **response}
        skew = difference(response.pop("time"), sent_at, received_at)
        allowed = float(self._task.args.get("max_clock_skew", 5))
        if abs(skew) > allowed:
            response["problems"].append(
                f"the clock is {abs(skew):.0f} s {'ahead of' if skew > 0 else 'behind'} the "
                f"control node's, but the limit is {allowed:g} s: synchronize the clocks, because "
                "certificates and leases depend on them"
            )
        response["ansible_facts"]["warren_host"]["clock_skew"] = round(skew, 1)
        if response["problems"]:
            response |= {"failed": True, "msg": f"{host}: {'; '.join(response['problems'])}"}
        return {**result, **response}

    def _python_problem(self, task_vars: dict[str, Any]) -> str:
        """Asks the host's interpreter for its version, which works without any module."""
        interpreter = self._templar.template(task_vars.get("ansible_python_interpreter", "auto"))
        if interpreter.startswith("auto"):
            facts = task_vars.get("ansible_facts", {})
            interpreter = facts.get("discovered_interpreter_python", "/usr/bin/python3")
        done = self._low_level_execute_command(f"{interpreter} -V", sudoable=False)
        return python_problem(interpreter, done["rc"], done["stdout"] + done["stderr"])


def python_problem(interpreter: str, code: int, output: str) -> str:
    """Returns the problem that the result of `python -V` shows, or an empty string."""
    version = re.search(r"Python ((\d+)\.(\d+)\S*)", output)
    if version and (int(version[2]), int(version[3])) < PYTHON_MIN:
        found = f"is Python {version[1]}"
    elif code == NOT_FOUND:
        found = "does not exist"
    else:
        return ""
    return (
        f"{interpreter} {found}, but Warren requires Python 3.9 or later: install it, and set "
        "ansible_python_interpreter if Ansible does not find it"
    )


def difference(read: float, sent_at: float, received_at: float) -> float:
    """Returns the minimum skew of a clock that was read between two times. Positive means ahead."""
    if read > received_at:
        return read - received_at
    return min(0.0, read - sent_at)
