"""Waits for the move of a volume, for the CLI and the Ansible module.

The cluster carries out the move, so it continues when the client is gone.
"""

import time
from collections.abc import Callable
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.model.errors import DeadlineExceeded, Unavailable, WaitFailed
from warren.model.units import format_duration
from warren.model.volume_moves import MovePhase, VolumeMovePlan, milestone
from warren.model.volumes import Volume

if TYPE_CHECKING:
    from warren.client import Client

_POLL_INTERVAL = 0.2
_CLEANUP_SECONDS = 10.0
"""The time to wait for the old copy to be deleted. The cluster deletes it in any case."""


def wait(
    client: "Client",
    plan: VolumeMovePlan,
    *,
    timeout: timedelta | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
) -> Volume:
    """Waits until the move is done, and returns the volume.

    Raises WaitFailed if the move fails or is canceled, and after `timeout`.
    """
    name, started, reported = plan.volumes[0], time.monotonic(), ""
    while True:
        try:
            volume = client.get_volume(name, usage=False).volume
        except (Unavailable, DeadlineExceeded) as error:
            progress = f"cannot be inspected: {error.message}"
        else:
            move = volume.move
            if move is None or move.id != plan.id:
                raise WaitFailed(f"volume {name} was changed by someone else during its move")
            if move.phase is MovePhase.DONE:
                return _wait_cleaned_up(client, volume)
            if not move.live:
                raise WaitFailed(f"volume {name} {move.summary}")
            progress = move.summary
        if milestone(progress) != milestone(reported):
            reported = progress
            on_progress(f"volume {name} {progress}")
        if timeout is not None and time.monotonic() > started + timeout.total_seconds():
            after = format_duration(timeout)
            raise WaitFailed(f"the move continues after {after}: volume {name} {progress}")
        time.sleep(_POLL_INTERVAL)


def _wait_cleaned_up(client: "Client", volume: Volume) -> Volume:
    deadline = time.monotonic() + _CLEANUP_SECONDS
    while any(not each.is_incoming for each in volume.leftovers) and time.monotonic() < deadline:
        time.sleep(_POLL_INTERVAL)
        try:
            volume = client.get_volume(volume.spec.name, usage=False).volume
        except (Unavailable, DeadlineExceeded):
            break
    return volume
