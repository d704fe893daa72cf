# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defines the arguments and node paths that warren_volume_backup and warren_volume_restore
share.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils.host import membership

if TYPE_CHECKING:
    from warren.bootstrap.volume_spool import Spool

SHARED: dict[str, Any] = {
    "volume": {"type": "dict", "required": True},
    "passphrase": {"type": "str", "no_log": True},
    "passphrase_file": {"type": "path", "no_log": False},
    "config": {"type": "path", "default": membership.CONFIG_PATH},
}
"""The user-facing options, which both the action plugins and the modules accept."""
PHASES = ["all", "stage", "commit", "discard"]
"""The parts of a restore that one call of warren_volume_restore can perform."""
ARGUMENTS: dict[str, Any] = {
    **SHARED,
    "number": {"type": "int", "default": 0},
    "key": {"type": "str", "no_log": True},
}


def volume_paths(params: dict[str, Any]) -> tuple[Spool, Path]:
    """Returns the volume's spool and its data directory on this node."""
    from warren.bootstrap import volume_places
    from warren.model.errors import FailedPrecondition

    config, volume = membership.read_config(params["config"]), params["volume"]
    member = membership.read_membership(params["config"])
    if member and member["name"] != volume["node"]:
        raise FailedPrecondition(
            f"volume {volume['name']} is on {volume['node']}, but this host is {member['name']}"
        )
    spool = volume_places.spool_of(config, volume["name"])
    return spool, config.volumes_dir / str(volume["directory"])
