"""Waits for the move of a volume, for the CLI and the Ansible module.

The cluster carries out the move, so it continues when the client is gone.
"""

import time
from collections.abc import Callable
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.client.readiness.progress import POLL_SECONDS, follow
from warren.model.errors import DeadlineExceeded, Unavailable, WaitFailed
from warren.model.volume_moves import MovePhase, VolumeMovePlan
from warren.model.volumes import Volume

if TYPE_CHECKING:
    from warren.client import Client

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
    name = plan.volumes[0]

    def inspect() -> Volume | str:
        volume = client.get_volume(name, usage=False).volume
        move = volume.move
        if move is None or move.id != plan.id:
            raise WaitFailed(f"volume {name} was changed by someone else during its move")
        if move.phase is MovePhase.DONE:
            return volume
        if not move.live:
            raise WaitFailed(f"volume {name} {move.summary}")
        return move.summary

    prefix = f"volume {name}"
    moved = follow(inspect, noun="move", prefix=prefix, timeout=timeout, on_progress=on_progress)
    return _wait_cleaned_up(client, moved)


def _wait_cleaned_up(client: "Client", volume: Volume) -> Volume:
    deadline = time.monotonic() + _CLEANUP_SECONDS
    while any(not each.is_incoming for each in volume.leftovers) and time.monotonic() < deadline:
        time.sleep(POLL_SECONDS)
        try:
            volume = client.get_volume(volume.spec.name, usage=False).volume
        except (Unavailable, DeadlineExceeded):
            break
    return volume
