#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_snapshot_info
short_description: List the off-site snapshots of a volume in a Warren cluster
version_added: 0.4.0
description:
  - Has a node read the volume's repository. M(warren.core.warren_volume_info) returns the times of
    the last backup and restore test without that.
author:
  - The Warren authors (@warren)
options:
  volume:
    description: Name of the volume.
    type: str
    required: true
  source:
    description: Another volume whose snapshots to list. It need not exist.
    type: str
    default: ""
  target:
    description: The backup target, if it is not that of the volume.
    type: str
    default: ""
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_snapshot
"""

EXAMPLES = r"""
- name: List the snapshots of the uploads
  warren.core.warren_snapshot_info:
    volume: uploads
  register: uploads
"""

RETURN = r"""
snapshots:
  description:
    - The snapshots, oldest first, each with C(id), C(created_at), C(series), C(size), and the bytes
      that it C(added) to the repository.
  returned: success
  type: list
  elements: dict
series:
  description: The series that the volume writes. Retention deletes no snapshot of another one.
  returned: success
  type: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition), V(Unavailable)
      or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.reports import backup_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "volume": {"type": "str", "required": True},
            "source": {"type": "str", "default": ""},
            "target": {"type": "str", "default": ""},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Lists the snapshots."""
    params = module.params
    with module.client() as client:
        found, series = client.list_snapshots(
            params["volume"], source=params["source"], target=params["target"]
        )
    return {
        "changed": False,
        "snapshots": list(map(backup_reports.snapshot, found)),
        "series": series,
    }


if __name__ == "__main__":
    main()
