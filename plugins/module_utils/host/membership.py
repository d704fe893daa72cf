# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads this host's cluster membership, for the modules that run on nodes."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports

try:
    from warren import config as configuration
    from warren.bootstrap import node_files
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from warren.bootstrap.node_files import Membership
    from warren.config import Config

CONFIG_PATH = "/etc/warren/warren.toml"


def read_config(path: str = CONFIG_PATH) -> Config:
    """Returns the agent configuration on this host, or the defaults if there is none."""
    return configuration.load(Path(path))


def read_membership(path: str = CONFIG_PATH) -> dict[str, Any]:
    """Returns this host's membership, or an empty dictionary if it is not a member."""
    membership = node_files.read_membership(read_config(path))
    return report(membership) if membership else {}


def report(membership: Membership) -> dict[str, Any]:
    """Returns the membership as a module result, without its secret."""
    return {
        "cluster": membership.cluster,
        "cluster_id": membership.cluster_id,
        "name": membership.name,
        "node_id": membership.node_id,
        "roles": [role.value for role in membership.roles],
        "mesh_address": membership.mesh_address,
        "managers": [manager.api for manager in membership.managers],
    }


def store_arguments(config_path: str, engine: str | None, *, check: bool = False) -> dict[str, Any]:
    """Returns the keyword arguments that create or restore a cluster on a storage engine.

    Raft needs none, so it also works with an agent that has no other engine. With `check`, this
    raises the error that creating the log would raise.
    """
    if engine in (None, "raft"):
        return {}
    from warren.model.errors import FailedPrecondition

    try:
        from warren.bootstrap.founding import check_store
        from warren.model.stores import StoreEngine
    except ImportError as error:
        raise FailedPrecondition(
            f"the agent on this host does not support {engine}; install a newer release"
        ) from error
    if check:
        check_store(read_config(config_path), StoreEngine(engine))
    return {"store": StoreEngine(engine)}
