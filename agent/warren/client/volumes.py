"""Removes volumes and waits until their nodes have deleted the data."""

import time
from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.model.errors import NotFound, WaitFailed

if TYPE_CHECKING:
    from warren.client import Client

REMOVE_TIMEOUT = timedelta(seconds=60)
_POLL_INTERVAL = 0.2


def remove(client: "Client", name: str, *, timeout: timedelta = REMOVE_TIMEOUT) -> bool:
    """Removes a volume and waits until it is gone. Returns True if it existed.

    Raises WaitFailed with the reason after `timeout`.
    """
    existed = client.delete_volume(name)
    return wait_gone(client, name, timeout=timeout) or existed


def wait_gone(client: "Client", name: str, *, timeout: timedelta) -> bool:
    """Waits until the node has deleted a removed volume. Returns True if it was still listed."""
    existed = False
    deadline = time.monotonic() + timeout.total_seconds()
    while True:
        try:
            view = client.get_volume(name, usage=False)
        except NotFound:
            return existed
        existed = True
        if not view.volume.removing:  # The volume has been created again.
            return existed
        if time.monotonic() > deadline:
            node = view.volume.node_name or "its driver"
            with suppress(NotFound):  # The usage has the driver's last error.
                view = client.get_volume(name)
            why = view.trouble or f"{node} has not deleted its data yet"
            raise WaitFailed(f"volume {name} is being removed: {why}")
        time.sleep(_POLL_INTERVAL)


# These names were released and remain as aliases.
PATIENCE = REMOVE_TIMEOUT
