"""Waits until a peering can carry traffic."""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from warren.model.errors import WaitFailed
from warren.model.links import PeeringRole
from warren.model.peerings import PeeringState, PeeringView

if TYPE_CHECKING:
    from warren.client import Client

_POLL_SECONDS = 0.2


def wait_linked(
    client: "Client", name: str, *, timeout: float, progress: Callable[[str], None] = lambda _: None
) -> PeeringView:
    """Returns the peering once the managers are connected and a link is up.

    `progress` gets each new reason for waiting. Raises WaitFailed with the last one.
    """
    deadline, reported = time.monotonic() + timeout, ""
    while reason := waiting_for(view := client.get_peering(name)):
        if view.state is PeeringState.PAUSED:
            raise WaitFailed(f"peering {name} is paused; run `warren peering resume {name}`")
        if time.monotonic() >= deadline:
            raise WaitFailed(f"peering {name} is not ready after {timeout:g}s: {reason}")
        if reason != reported:
            progress(reported := reason)
        time.sleep(_POLL_SECONDS)
    return view


def waiting_for(view: PeeringView) -> str:
    """Returns the reason why the peering cannot carry traffic, or an empty string if it can."""
    name = view.spec.name
    if view.state is PeeringState.CONNECTED and any(link.up for link in view.links):
        return ""
    if view.problems:
        return "; ".join(view.problems)
    if view.state is PeeringState.PENDING:
        return f"waiting for {name} to accept the invitation"
    if view.state is not PeeringState.CONNECTED:
        return f"waiting for a connection with the managers of {name}"
    if view.role is PeeringRole.DIALER and view.links and view.catalog is not None:
        endpoints = ", ".join(each.endpoint for each in view.catalog.border_nodes)
        return f"waiting for a link to {endpoints} (UDP)"
    return f"waiting for a link with a border node of {name}"
