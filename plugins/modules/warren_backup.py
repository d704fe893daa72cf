#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_backup
short_description: Back up a running Warren cluster
version_added: 0.1.0
description:
  - Writes the complete cluster state, including the CA and the secrets, to one file on the machine
    where the module runs. This file is sufficient to restore the cluster on new hosts.
  - The file is encrypted locally with a key derived from the passphrase, which never leaves this
    machine. The state is never written to disk unencrypted, either locally or on a manager.
  - The backup is a consistent snapshot that contains every change acknowledged before it. The
    cluster keeps accepting changes during the backup.
author:
  - The Warren authors (@warren)
options:
  dest:
    description:
      - Existing directory to write the backup to. The file is named C(CLUSTER-TIME.backup).
    type: path
    required: true
  name:
    description:
      - Name of the file in O(dest), instead of the generated one. It can replace only a cluster
        backup, and O(keep) is then ignored.
    type: str
    version_added: 0.4.0
  passphrase:
    description:
      - Passphrase that encrypts the backup, at least 8 characters long. The backup cannot be
        restored without it.
      - Defaults to the value of E(WARREN_BACKUP_PASSPHRASE).
    type: str
  passphrase_file:
    description: Path of a file that contains the passphrase, on the machine where the module runs.
    type: path
  keep:
    description:
      - Number of backups of this cluster to retain in O(dest), including the new one. Older backups
        are removed once the new one is complete. V(0) retains all.
    type: int
    default: 0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Every run creates a new backup.
seealso:
  - module: warren.core.warren_restore
"""

EXAMPLES = r"""
- name: Back up the cluster and retain the last seven backups
  warren.core.warren_backup:
    dest: /srv/backups
    passphrase_file: /root/warren-backup-passphrase
    keep: 7
  delegate_to: localhost
"""

RETURN = r"""
file:
  description: Path of the backup file that was written, or would be in check mode.
  returned: success
  type: str
backup:
  description:
    Metadata of the backup, with C(cluster), C(cluster_id), C(created_at), C(index), C(nodes),
    C(services), C(size_bytes) and C(sha256). Empty in check mode.
  returned: success
  type: dict
pruned:
  description: Paths of the older backups that were removed, or would be in check mode.
  returned: success
  type: list
  elements: str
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

from datetime import datetime, timezone
from functools import partial
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run
from ansible_collections.warren.core.plugins.module_utils.host import retention

try:
    from warren.bootstrap import backups
    from warren.model.errors import InvalidInput, NotFound
    from warren.model.services import Secret
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "dest": {"type": "path", "required": True},
            "name": {"type": "str"},
            "passphrase": {"type": "str", "no_log": True},
            "passphrase_file": {"type": "path", "no_log": False},
            "keep": {"type": "int", "default": 0},
        },
        mutually_exclusive=[("passphrase", "passphrase_file")],
    )
    run(module, lambda: back_up(module))


def back_up(module: WarrenModule) -> dict[str, Any]:
    """Writes a new backup and removes old ones beyond the retention count."""
    params = module.params
    directory, keep = Path(params["dest"]), params["keep"]
    if keep < 0:
        raise InvalidInput("must not be negative", path="keep")
    if not directory.is_dir():
        raise NotFound(f"directory {directory} does not exist")
    named = directory / params["name"] if params["name"] else None
    if named and named.exists() and named.stat().st_size:
        backups.check(named)
    if params["passphrase"]:
        passphrase = Secret(params["passphrase"])
    else:
        passphrase = backups.passphrase_from(params["passphrase_file"] or "")
    with module.client() as client:
        cluster = client.get_cluster()
        path = named or directory / backups.name_for(cluster.spec.name, datetime.now(timezone.utc))
        keep = 0 if named else keep
        old = retention.displaced(path, keep, partial(backups.superfluous, directory, cluster.id))
        metadata: dict[str, Any] = {}
        if not module.check_mode:
            metadata = backups.described(backups.save(client, path, passphrase))
            for each in old:
                each.unlink(missing_ok=True)
    return {
        "changed": True,
        "file": str(path),
        "backup": metadata,
        "pruned": [str(each) for each in old],
    }


if __name__ == "__main__":
    main()
