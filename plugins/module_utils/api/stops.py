# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stops, starts and restarts services, for warren_service and warren_compose."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.views import ServiceView

ACTIONS = {"stopped": "stop", "started": "start", "restarted": "restart"}
"""The function of `warren.client.stops` for each state."""


def act(module: WarrenModule, client: Client, views: Sequence[ServiceView]) -> dict[str, Any]:
    """Brings the services into the module's `state`, and returns the result."""
    try:
        from warren.client import stops
    except ImportError as error:
        module.fail_json(msg=imports.advice(error))
    action = getattr(stops, ACTIONS[module.params["state"]])
    settings = stops.Settings(
        dry_run=module.check_mode,
        wait=module.params["wait"],
        wait_timeout=timedelta(seconds=module.params["wait_timeout"]),
        on_warning=module.warn,
    )
    planned = action(client, views, settings)
    return {
        "changed": any(each.changed for each in planned),
        "services": [each.to_dict() for each in planned],
        "summary": [each.line(settings) for each in planned],
        "diff": {"prepared": "".join(f"{line}\n" for each in planned for line in each.plan)},
    }
