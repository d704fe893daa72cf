#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_volume_restore
short_description: Restore a local volume from a backup
version_added: 0.1.0
description:
  - Implements one step of the C(restore-volume.yml) and C(restore-stack.yml) playbooks. Use those
    playbooks to restore volumes.
  - Runs on the node that stores or will store the volume, usually through C(delegate_to). The
    backup is on the control node, and is fully verified there before the node is contacted.
  - The node decrypts the backup with a key that is unique to that file, unpacks it next to the
    volume, verifies it again, and then replaces the volume atomically. A failure before that point
    leaves the volume unchanged. After it, the previous content is lost.
  - Fails while a process on the node is using the volume.
author:
  - The Warren authors (@warren)
options:
  volume:
    description: The volume, as returned by M(warren.core.warren_volume_hold).
    type: dict
    required: true
  src:
    description: Path of the backup on the control node.
    type: path
    required: true
  passphrase:
    description:
      - Passphrase of the backup. Defaults to the value of E(WARREN_BACKUP_PASSPHRASE) on the
        control node.
    type: str
  passphrase_file:
    description: Path of a file on the control node that contains the passphrase.
    type: path
  phase:
    description:
      - V(all) restores the volume.
      - V(stage) only unpacks the backup next to the volume. V(commit) then replaces the volume with
        what was staged from the same O(src), and V(discard) deletes it. This lets you stage several
        volumes before you replace any of them, and needs an agent of 0.4.0 or later.
    type: str
    choices: [all, stage, commit, discard]
    default: all
    version_added: 0.4.0
  config:
    description: Path of the agent's configuration file on the node.
    type: path
    default: /etc/warren/warren.toml
  step:
    description: For internal use by the action plugin.
    type: str
    choices: [check, begin, place, put, end, finish, commit, discard, forget]
    default: check
  number:
    description: For internal use by the action plugin.
    type: int
    default: 0
  key:
    description: For internal use by the action plugin.
    type: str
extends_documentation_fragment:
  - warren.core.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Every run restores the volume again.
requirements:
  - The C(warren-cluster) Python package, on the control node and on the target node
notes:
  - Run this module as root with C(ansible_python_interpreter=/opt/warren/venv/bin/python).
seealso:
  - module: warren.core.warren_volume_hold
  - module: warren.core.warren_volume_backup
"""

EXAMPLES = r"""
- name: Restore a volume from a backup
  warren.core.warren_volume_restore:
    volume: "{{ found.volume }}"
    src: /srv/backups/pg-data-20260601T120000Z.volume
  delegate_to: w1
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
"""

RETURN = r"""
backup:
  description: Metadata of the backup, as M(warren.core.warren_volume_backup) returns it.
  returned: success, with O(phase=all) or O(phase=stage)
  type: dict
replaced:
  description: Whether the volume's directory already existed on the node.
  returned: success, with O(phase=all) or O(phase=stage)
  type: bool
"""

import base64
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.api.warren import require_warren, run
from ansible_collections.warren.core.plugins.module_utils.host import volume_transfer


def main() -> None:
    """Runs the part of the restore that executes on the node."""
    module = AnsibleModule(
        {
            **volume_transfer.ARGUMENTS,
            "src": {"type": "path", "required": True},
            "phase": {"type": "str", "choices": volume_transfer.PHASES, "default": "all"},
            "step": {
                "type": "str",
                "choices": [
                    "check",
                    "begin",
                    "place",
                    "put",
                    "end",
                    "finish",
                    "commit",
                    "discard",
                    "forget",
                ],
                "default": "check",
            },
        },
        mutually_exclusive=[("passphrase", "passphrase_file")],
        supports_check_mode=True,
    )
    require_warren(module)
    run(module, lambda: run_step(module.params))


def run_step(params: dict[str, Any]) -> dict[str, Any]:
    """Performs one restore step and returns its result to the action plugin."""
    from warren.bootstrap import volume_transfers
    from warren.model.errors import FailedPrecondition

    spool, directory = volume_transfer.volume_paths(params)
    if params["phase"] != "all" and not hasattr(volume_transfers, "stage"):
        raise FailedPrecondition(
            f"the agent on {params['volume']['node']} is too old to restore several volumes "
            "together: upgrade the cluster, or restore each volume separately"
        )
    match params["step"]:
        case "check":
            return {"changed": False, "exists": directory.is_dir()}
        case "begin":
            volume_transfers.begin_unpacking(spool, directory, base64.b64decode(params["key"]))
        case "place":
            return {"changed": True, "place": str(spool.place_for(params["number"]))}
        case "put":
            spool.put(params["number"])
        case "end":
            spool.place_for(params["number"])
            spool.put_end(params["number"])
        case "finish" if params["phase"] == "stage":
            volume_transfers.stage(spool, directory, params["src"])
        case "commit":
            volume_transfers.commit(spool, directory, params["src"])
        case "discard":
            volume_transfers.discard(directory)
        case "finish":
            volume_transfers.finish_unpacking(spool, directory)
        case "forget":
            spool.remove()
    return {"changed": False}


if __name__ == "__main__":
    main()
