# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the control node side of warren_volume_backup.

It creates the key, fetches the chunks and stores the backup file. The chunks are encrypted on the
node, so neither the plaintext nor the passphrase is ever in transit.
"""

from __future__ import annotations

import base64
import secrets
import tempfile
from collections.abc import Iterator
from datetime import datetime, timezone
from functools import partial
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.host import retention
from ansible_collections.warren.core.plugins.plugin_utils.volume_steps import VolumeAction

try:
    import warren
    from warren.bootstrap import backups, volume_backups
    from warren.model.errors import InvalidInput
    from warren.store import archives, volume_backup
except ImportError as error:
    imports.failed(error)


class ActionModule(VolumeAction):
    MODULE = "warren.core.warren_volume_backup"
    ARGUMENTS = {
        "quiesce": {"type": "str", "choices": ["stop", "exec", "none"], "required": True},
        "dest": {"type": "path", "required": True},
        "keep": {"type": "int", "default": 0},
        "skip_unused": {"type": "bool", "default": False},
    }

    def act(self, arguments: dict[str, Any]) -> dict[str, Any]:
        """Creates a backup file and prunes old backups beyond `keep`."""
        directory, keep, volume = Path(arguments["dest"]), arguments["keep"], arguments["volume"]
        if keep < 0:
            raise InvalidInput("must not be negative", path="keep")
        backups.require_directory(directory)
        passphrase, now = self.passphrase(arguments), datetime.now(timezone.utc)
        path = directory / volume_backups.name_for(volume["name"], now)
        prunable = partial(volume_backups.prunable, directory, volume["cluster_id"], volume["name"])
        old = retention.displaced(path, keep, prunable)
        if self.step("check").get("unused"):
            return {"file": "", "backup": {}, "changed_while_read": False, "pruned": []}
        metadata: dict[str, Any] = {}
        changed_while_read = False
        if not self._task.check_mode:
            head = volume_backup.VolumeHead(
                cluster=volume["cluster"],
                cluster_id=volume["cluster_id"],
                volume=volume["name"],
                node=volume["node"],
                services=tuple(sorted(volume["services"])),
                created_at=now,
                quiesce=arguments["quiesce"],
                warren=warren.__version__,
            )
            random_bytes = secrets.token_bytes(archives.CHANCE_BYTES)
            seal = volume_backup.new_seal(head, passphrase, chance=random_bytes)
            try:
                self.step("begin", header=_base64(seal.header), key=_base64(seal.key))
                checked = volume_backups.save(path, self._fetch_chunks())
                metadata = volume_backups.describe(checked)
                changed_while_read = self.step("end")["changed_while_read"]
            finally:
                self.discard_transfer()
            for each in old:
                each.unlink(missing_ok=True)
        return {
            "changed": True,
            "file": str(path),
            "backup": metadata,
            "changed_while_read": changed_while_read,
            "pruned": [str(each) for each in old],
        }

    def _fetch_chunks(self) -> Iterator[bytes]:
        """Yields the chunks in order. The node produces the next chunk while one is being
        fetched.
        """
        number = 0
        with tempfile.NamedTemporaryFile(prefix="warren-volume-") as local:
            while piece := self.step("piece", number=number)["piece"]:
                self._connection.fetch_file(piece, local.name)
                yield Path(local.name).read_bytes()
                number += 1


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()
