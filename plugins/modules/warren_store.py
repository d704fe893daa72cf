#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_store
short_description: Move a running Warren cluster to another storage engine
version_added: 0.3.0
description:
  - Moves the cluster state between the managers' embedded Raft log and etcd. No daemon or task
    restarts, and writes wait until the move is complete.
  - All managers must be up. For etcd, each of them needs C(/etc/warren/etcd.toml). The playbook
    C(move-store.yml) writes that file and then calls this module.
  - If the move is interrupted, run the module again.
author:
  - The Warren authors (@warren)
options:
  engine:
    description: Storage engine that the cluster should use.
    type: str
    choices: [raft, etcd]
    required: true
  wait_timeout:
    description: Maximum time to wait for the move, in seconds.
    type: float
    default: 120.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - Every manager verifies that it can use the engine.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_cluster_info
"""

EXAMPLES = r"""
- name: Store the cluster state in etcd
  warren.core.warren_store:
    engine: etcd
"""

RETURN = r"""
before:
  description: The engine that the cluster used before the module ran.
  returned: success
  type: str
after:
  description: The engine that the cluster uses now, or would use in check mode.
  returned: success
  type: str
managers:
  description: Names of the managers that verified the engine.
  returned: success
  type: list
  elements: str
prefix:
  description: The key prefix of a move to etcd, or an empty string.
  returned: success
  type: str
paused:
  description: Time for which writes had to wait.
  returned: success
  type: str
  sample: 350ms
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.client import store_moves
    from warren.model.stores import StoreEngine
    from warren.reports import cluster_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "engine": {"type": "str", "choices": ["raft", "etcd"], "required": True},
            "wait_timeout": {"type": "float", "default": 120.0},
        }
    )
    run(module, lambda: move(module))


def move(module: WarrenModule) -> dict[str, Any]:
    """Moves the cluster to the engine, unless it already uses it."""
    with module.client() as client:
        moved = client.move_store(
            StoreEngine(module.params["engine"]),
            dry_run=module.check_mode,
            timeout=timedelta(seconds=module.params["wait_timeout"]),
        )
    for warning in store_moves.warnings(moved):
        module.warn(warning)
    prefix = f"prefix: {moved.prefix}\n" if moved.changed and moved.prefix else ""
    return {
        **cluster_reports.store_moved(moved),
        "msg": store_moves.summary(moved, dry_run=module.check_mode),
        "diff": {
            "before_header": "store",
            "after_header": "store",
            "before": f"engine: {moved.before.value}\n",
            "after": f"engine: {moved.after.value}\n{prefix}",
        },
    }


if __name__ == "__main__":
    main()
