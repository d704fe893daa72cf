"""Waits for a rotation of the identity CA."""

import time
from collections.abc import Callable
from datetime import timedelta

from warren.client.calls.identity_calls import IdentityCalls
from warren.model.errors import DeadlineExceeded, Unavailable, WaitFailed
from warren.model.identity_ca import IdentityCaPhase, IdentityCaView
from warren.model.units import format_duration
from warren.reports.identity_reports import rotation_status

_POLL_INTERVAL = 0.3


def wait_rotated(
    client: IdentityCalls,
    *,
    overlap: timedelta,
    timeout: timedelta,
    on_progress: Callable[[str], None] = lambda _: None,
) -> IdentityCaView:
    """Waits until no rotation is in progress, and returns the CA.

    If `overlap` does not fit within `timeout`, this returns once all tasks trust the new CA. Raises
    WaitFailed with the nodes that are behind. The cluster continues the rotation.
    """
    deadline, shown = time.monotonic() + timeout.total_seconds(), ""
    while True:
        try:
            view = client.get_identity_ca()
        except (Unavailable, DeadlineExceeded) as error:
            reason = error.message
        else:
            is_trusted = view.phase is IdentityCaPhase.TRUST and not view.nodes_left
            if view.phase is IdentityCaPhase.STABLE or (is_trusted and overlap >= timeout):
                return view
            reason = rotation_status(view)
            if reason != shown:
                on_progress(shown := reason)
        if time.monotonic() > deadline:
            raise WaitFailed(
                f"identity CA rotation not finished after {format_duration(timeout)}: {reason}"
            )
        time.sleep(_POLL_INTERVAL)
