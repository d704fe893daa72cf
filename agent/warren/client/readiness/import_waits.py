"""Waits until a peer serves an import."""

import time
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.model import units
from warren.model.errors import WaitFailed
from warren.model.imports import ImportView

if TYPE_CHECKING:
    from warren.client import Client
from warren.reports.import_reports import problems

_POLL_SECONDS = 0.1


def wait_served(client: "Client", name: str, timeout: timedelta) -> ImportView:
    """Returns the import once one of its peers can serve it. Raises WaitFailed with the reasons."""
    deadline = time.monotonic() + timeout.total_seconds()
    while not (view := client.get_import(name)).peering:
        if time.monotonic() >= deadline:
            waited = units.format_duration(timeout)
            raise WaitFailed(f"no peer serves import {name} after {waited}: {problems(view)}")
        time.sleep(_POLL_SECONDS)
    return view
