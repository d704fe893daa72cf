"""Waits until a node is ready, and optionally until all of its subsystems work."""

import time
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.model.conditions import ConditionState, Subsystem
from warren.model.errors import DeadlineExceeded, Unavailable, WaitFailed
from warren.model.nodes import NodeState
from warren.model.views import NodeView

if TYPE_CHECKING:
    from warren.client import Client

_POLL_SECONDS = 0.3


def wait_ready(client: "Client", name: str, *, timeout: timedelta, conditions: bool) -> NodeView:
    """Returns the node once it is ready. Raises WaitFailed with the last reason otherwise."""
    seconds = timeout.total_seconds()
    deadline = time.monotonic() + seconds
    while True:
        try:
            view = client.get_node(name)
        except (Unavailable, DeadlineExceeded) as error:
            reason = error.message
        else:
            reason = _state_problem(view) or (condition_problems(view) if conditions else "")
            if not reason:
                return view
        if time.monotonic() > deadline:
            raise WaitFailed(f"node {name}: not ready after {seconds:g} s: {reason}")
        time.sleep(_POLL_SECONDS)


def condition_problems(view: NodeView) -> str:
    """Returns why the node's subsystems are not known to be healthy.

    The result is empty if they are healthy, or if the worker is too old to report conditions.
    """
    node = view.node
    problems = [each.summary for each in node.conditions if each.state is not ConditionState.OK]
    if problems:
        return "; ".join(problems)
    if view.conditions_stale:
        return "its worker has not reported its current conditions"
    reported = {each.subsystem for each in node.conditions}
    if reported and node.spec.edge and Subsystem.INGRESS not in reported:
        return "its worker has not reported the ingress condition"
    return ""


def _state_problem(view: NodeView) -> str:
    status = view.node.status
    if status.state is NodeState.READY:
        return ""
    return f"it is {status.state.value}" + (f" ({status.message})" if status.message else "")
