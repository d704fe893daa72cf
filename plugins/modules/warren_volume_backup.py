#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_volume_backup
short_description: Back up a local volume to an encrypted file on the control node
version_added: 0.1.0
description:
  - Implements one step of the C(backup-volume.yml) and C(backup-stack.yml) playbooks. Use those
    playbooks for backups. This module does not stop or notify the tasks that use the volume.
    M(warren.core.warren_volume_hold) does that.
  - Runs on the node that stores the volume, usually through C(delegate_to). The file is written
    atomically on the control node. It preserves ownership, permissions, timestamps, links, extended
    attributes, ACLs and sparse files.
  - The archive is created on the node, encrypted there with a key that is unique to it, and
    transferred in chunks of 32 MiB. The node stores at most three chunks at a time. The passphrase
    never leaves the control node.
author:
  - The Warren authors (@warren)
options:
  volume:
    description: The volume, as returned by M(warren.core.warren_volume_hold).
    type: dict
    required: true
  quiesce:
    description:
      Method that was used to quiesce the volume's tasks. With V(stop), it is an error if the volume
      changes while it is read.
    type: str
    choices: [stop, exec, none]
    required: true
  dest:
    description:
      - Existing directory on the control node to write the backup to. The file is named
        C(VOLUME-TIME.volume).
    type: path
    required: true
  passphrase:
    description:
      - Passphrase that encrypts the backup, at least 8 characters long. The backup cannot be
        restored without it. Defaults to the value of E(WARREN_BACKUP_PASSPHRASE) on the control
        node.
    type: str
  passphrase_file:
    description: Path of a file on the control node that contains the passphrase.
    type: path
  keep:
    description:
      - Number of backups of this volume to retain in O(dest), including the new one. Older backups
        are removed once the new one is complete. V(0) retains all.
    type: int
    default: 0
  skip_unused:
    description:
      - Whether to succeed without a file if nothing has been written to the volume yet. Missing
        data is always an error.
    type: bool
    default: false
    version_added: 0.4.0
  config:
    description: Path of the agent's configuration file on the node.
    type: path
    default: /etc/warren/warren.toml
  step:
    description: For internal use by the action plugin.
    type: str
    choices: [check, begin, piece, end, forget]
    default: check
  number:
    description: For internal use by the action plugin.
    type: int
    default: 0
  header:
    description: For internal use by the action plugin.
    type: str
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
      - Every run creates a new backup.
requirements:
  - The C(warren-cluster) Python package, on the control node and on the target node
notes:
  - Run this module as root with C(ansible_python_interpreter=/opt/warren/venv/bin/python).
seealso:
  - module: warren.core.warren_volume_hold
  - module: warren.core.warren_volume_restore
"""

EXAMPLES = r"""
- name: Back up a volume without quiescing its tasks
  warren.core.warren_volume_backup:
    volume: "{{ found.volume }}"
    quiesce: none
    dest: /srv/backups
  delegate_to: w1
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
"""

RETURN = r"""
file:
  description:
    Path of the backup file that was written, or would be in check mode. Empty for a volume that
    O(skip_unused) has skipped.
  returned: success
  type: str
backup:
  description:
    Metadata of the backup, with C(volume), C(node), C(services), C(quiesce), C(cluster),
    C(cluster_id), C(created_at), C(size_bytes) and C(sha256). Empty in check mode.
  returned: success
  type: dict
changed_while_read:
  description: Whether the volume changed while it was being read.
  returned: success
  type: bool
pruned:
  description: Paths of the older backups that were removed, or would be in check mode.
  returned: success
  type: list
  elements: str
"""

import base64
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.api.warren import require_warren, run
from ansible_collections.warren.core.plugins.module_utils.host import membership, volume_transfer


def main() -> None:
    """Runs the part of the backup that executes on the node."""
    module = AnsibleModule(
        {
            **volume_transfer.ARGUMENTS,
            "quiesce": {"type": "str", "choices": ["stop", "exec", "none"], "required": True},
            "dest": {"type": "path", "required": True},
            "keep": {"type": "int", "default": 0},
            "skip_unused": {"type": "bool", "default": False},
            "step": {
                "type": "str",
                "choices": ["check", "begin", "piece", "end", "forget"],
                "default": "check",
            },
            "header": {"type": "str"},
        },
        mutually_exclusive=[("passphrase", "passphrase_file")],
        supports_check_mode=True,
    )
    require_warren(module)
    run(module, lambda: run_step(module.params))


def run_step(params: dict[str, Any]) -> dict[str, Any]:
    """Performs one backup step and returns its result to the action plugin."""
    from warren.bootstrap import volume_transfers
    from warren.store import archives, volume_backup

    spool, directory = volume_transfer.volume_paths(params)
    may_skip = params["skip_unused"] and not params["volume"].get("has_held_data")
    if params["step"] == "check" and may_skip and not directory.exists():
        return {"changed": False, "unused": True}
    if params["step"] in ("check", "begin"):
        if hasattr(volume_transfers, "require_data"):
            volume_transfers.require_data(membership.read_config(params["config"]), directory)
        else:  # Older agents do not record which volumes have held data.
            volume_transfers.require_directory(directory)
    match params["step"]:
        case "begin":
            seal = archives.Seal(
                kind=volume_backup.KIND,
                header=base64.b64decode(params["header"]),
                key=base64.b64decode(params["key"]),
            )
            may_change = params["quiesce"] != "stop"
            volume_transfers.begin_packing(spool, directory, seal, may_change=may_change)
        case "piece":
            piece = spool.piece(params["number"])
            return {"changed": True, "piece": "" if piece is None else str(piece)}
        case "end":
            return {"changed": True, "changed_while_read": spool.wait_end().changed}
        case "forget":
            spool.remove()
    return {"changed": False}


if __name__ == "__main__":
    main()
