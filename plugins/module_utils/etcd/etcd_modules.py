# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the etcd modules, which all report their changes as lines of text."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.etcd import etcd_cluster
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import EtcdError
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_quorum import Member

CLUSTER_OPTIONS = {
    "endpoints": {"type": "list", "elements": "str", "default": []},
    "wait_timeout": {"type": "int", "default": 60},
}


class Operation:
    """One call of a module, with the changes that it has made."""

    def __init__(self, module: AnsibleModule) -> None:
        self.module = module
        self.params: dict[str, Any] = module.params
        self.changes: list[str] = []

    def run(self, action: Callable[[Operation], dict[str, Any] | None]) -> None:
        """Runs the action, and exits with its result."""
        try:
            result = action(self) or {}
        except (EtcdError, OSError, ValueError) as error:
            self.module.fail_json(msg=str(error))
        diff = {"prepared": "\n".join(self.changes)}
        self.module.exit_json(changed=bool(self.changes), diff=diff, **result)

    def change(self, description: str) -> bool:
        """Records a change. Returns True if the caller must make it, and False in check mode."""
        self.changes.append(description)
        return not self.module.check_mode

    def retry(self, attempt: Callable[[], etcd_cluster.Result]) -> etcd_cluster.Result:
        seconds = 0 if self.module.check_mode else self.params["wait_timeout"]
        return etcd_cluster.retry(attempt, seconds)

    def members(self) -> list[Member]:
        return etcd_cluster.members(self.params["endpoints"])
