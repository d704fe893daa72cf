"""Drains a node and waits until it is empty, for the CLI and the Ansible modules.

The cluster moves tasks according to the rules of their services, however long that takes. The wait
has a timeout, after which it reports the services that block the drain.
"""

import time
from collections.abc import Callable
from datetime import timedelta

from warren.client.answers import NodeApplied
from warren.client.client import Client
from warren.model.errors import DeadlineExceeded, Unavailable, WaitFailed
from warren.model.image_names import with_short_digests
from warren.model.leases import LeaseClaim
from warren.model.nodes import Availability, NodeSpec, NodeState
from warren.model.units import format_duration
from warren.model.views import Departure, NodeView
from warren.model.volume_moves import milestone

_POLL_INTERVAL = 0.3
"""The polling interval, in seconds."""
_LEASE_RENEW_INTERVAL = 60.0
"""The interval at which the lease is renewed, in seconds."""


def set_availability(
    client: Client,
    name: str,
    wanted: Availability,
    lease: LeaseClaim | None = None,
    deadline: timedelta | None = None,
) -> Availability:
    """Sets a node's availability and returns the previous value.

    For a drain, `deadline` is the time after which the remaining tasks are stopped regardless.
    """
    return apply_availability(
        client, name, wanted, lease=lease, deadline=deadline
    ).before.availability


def apply_availability(
    client: Client,
    name: str,
    wanted: Availability,
    *,
    lease: LeaseClaim | None = None,
    deadline: timedelta | None = None,
    move_volumes: bool | None = None,
    dry_run: bool = False,
) -> NodeApplied:
    """Sets a node's availability and returns the manager's full response."""
    return client.apply_node(
        name,
        NodeSpec(name=name, availability=wanted),
        ("availability",),
        lease=lease,
        drain_deadline=deadline,
        move_volumes=move_volumes,
        dry_run=dry_run,
    )


def warnings(applied: NodeApplied) -> tuple[str, ...]:
    """Returns the warnings about tasks that stop without a replacement, and about lost data."""
    pinned = (
        f"{each.service} will be missing {each.tasks} task{'s' if each.tasks > 1 else ''} while "
        f"{applied.after.name} is drained: {each.reason}"
        + ("; set move_volumes to move it too" if each.reason.startswith("volume ") else "")
        for each in applied.pinned
    )
    return *pinned, *applied.warnings


def wait_drained(
    client: Client,
    name: str,
    *,
    timeout: timedelta,
    lease: LeaseClaim | None = None,
    on_progress: Callable[[str], None] | None = None,
    require_up: bool = False,
) -> NodeView:
    """Waits until a draining node has no tasks left, including tasks that are stopping.

    Raises WaitFailed after `timeout`, listing what blocks the drain; the node stays drained.
    `on_progress` receives each entry of that list when it is new or has changed.

    A node that goes down has no tasks either, because they count as lost. The wait then fails at
    once with `require_up`, or if the node still has volumes to move.
    """
    started = renewed = time.monotonic()
    reason, reported = "", set[str]()
    was_up = False
    while True:
        try:
            view = client.get_node(name)
            if lease is not None and time.monotonic() > renewed + _LEASE_RENEW_INTERVAL:
                client.renew_lease(lease)
                renewed = time.monotonic()
        except (Unavailable, DeadlineExceeded) as error:
            reason = error.message
        else:
            if view.node.status.state is NodeState.DOWN:
                _check_down_node(name, view, must_be_up=require_up and was_up)
            else:
                was_up = True
            reason = describe_remaining_tasks(view)
            if not reason:
                return view
            entries = {milestone(each): each for each in _remaining(view)}
            for key, entry in entries.items():
                if on_progress is not None and key not in reported:
                    on_progress(entry)
            reported = set(entries)
        if time.monotonic() > started + timeout.total_seconds():
            raise WaitFailed(f"{name}: not drained after {format_duration(timeout)}: {reason}")
        time.sleep(_POLL_INTERVAL)


def _check_down_node(name: str, view: NodeView, *, must_be_up: bool) -> None:
    advice = "check its host, and drain it again when it is ready"
    if must_be_up:
        raise WaitFailed(f"{name}: went down during the drain; {advice}")
    if volumes := ", ".join(each.volume for each in view.departures if each.volume):
        raise WaitFailed(f"{name}: is down, so its volumes cannot move: {volumes}; {advice}")


def describe_remaining_tasks(view: NodeView) -> str:
    """Describes the remaining tasks, such as `web has 2 tasks (…)`. Returns "" if there are
    none.
    """
    return "; ".join(_remaining(view))


def _remaining(view: NodeView) -> list[str]:
    if view.departures:
        return [with_short_digests(_describe(each)) for each in view.departures]
    return [f"{view.tasks} tasks"] if view.tasks else []  # Older managers report only a count.


def _describe(departure: Departure) -> str:
    if not departure.service:
        return departure.reason
    tasks = f"{departure.service} has {departure.tasks} task{'s' if departure.tasks > 1 else ''}"
    return f"{tasks} ({departure.reason})" if departure.reason else tasks


# These names were released and remain as aliases.
in_the_way = describe_remaining_tasks
