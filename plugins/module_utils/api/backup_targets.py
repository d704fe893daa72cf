# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defines the options of the modules for scheduled backups."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Any

ARGUMENTS: dict[str, dict[str, Any]] = {
    "repository": {"type": "str"},
    "password": {"type": "str", "no_log": True},
    "env": {"type": "dict", "no_log": True},
    "ca_certificate": {"type": "str"},
    "ssh_key": {"type": "str", "no_log": True},
    "known_hosts": {"type": "str"},
}


def parse_time(text: str | None, path: str) -> datetime | None:
    """Parses the option that selects a snapshot by its time."""
    from warren.model import units
    from warren.model.errors import InvalidInput

    try:
        return units.parse_time(text) if text else None
    except ValueError as error:
        raise InvalidInput(str(error), path=path) from None


def given(params: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the target's options that are set."""
    return {name: params[name] for name in ARGUMENTS if params[name] is not None}
