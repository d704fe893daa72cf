# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the control node side of warren_volume_restore.

It verifies the backup file and uploads it in chunks. The chunks are decrypted on the node, so
neither the plaintext nor the passphrase is ever in transit.
"""

from __future__ import annotations

import base64
import contextlib
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host.volume_transfer import PHASES
from ansible_collections.warren.core.plugins.plugin_utils.volume_steps import VolumeAction

with contextlib.suppress(ImportError):  # plugin_utils/volume_steps.py reports the error.
    from warren.bootstrap import volume_backups, volume_spool


class ActionModule(VolumeAction):
    MODULE = "warren.core.warren_volume_restore"
    ARGUMENTS = {
        "src": {"type": "path", "required": True},
        "phase": {"type": "str", "choices": PHASES, "default": "all"},
    }

    def act(self, arguments: dict[str, Any]) -> dict[str, Any]:
        """Replaces the contents of the volume with those of the backup file."""
        path = Path(arguments["src"])
        if arguments["phase"] in ("commit", "discard"):
            if not self._task.check_mode:
                self.step(arguments["phase"])
            return {"changed": True}
        checked = volume_backups.check(path, self.passphrase(arguments))
        if checked.seal is None:
            raise AssertionError("a backup that was verified with its passphrase must have a key")
        replaced = self.step("check")["exists"]
        if not self._task.check_mode:
            key = base64.b64encode(checked.seal.key).decode()
            try:
                self.step("begin", key=key)
                self._upload(path)
                self.step("finish")
            finally:
                self.discard_transfer()
        return {
            "changed": True,
            "backup": volume_backups.describe(checked),
            "replaced": replaced,
        }

    def _upload(self, path: Path) -> None:
        number = 0
        with tempfile.NamedTemporaryFile(prefix="warren-volume-") as local:
            for number, piece in enumerate(_pieces(path), start=1):
                place = self.step("place", number=number - 1)["place"]
                Path(local.name).write_bytes(piece)
                self._transfer_file(local.name, place)
                self.step("put", number=number - 1)
        self.step("end", number=number)


def _pieces(path: Path) -> Iterator[bytes]:
    with path.open("rb") as file:
        while piece := file.read(volume_spool.PIECE_BYTES):
            yield piece
