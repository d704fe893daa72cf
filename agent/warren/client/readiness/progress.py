"""Follows an operation that the cluster carries out, and that continues without the client."""

import time
from collections.abc import Callable
from datetime import timedelta
from typing import TypeVar

from warren.model.errors import DeadlineExceeded, Unavailable, WaitFailed
from warren.model.units import format_duration
from warren.model.volume_moves import milestone

POLL_SECONDS = 0.2
R = TypeVar("R")


def follow(
    inspect: Callable[[], R | str],
    *,
    noun: str,
    prefix: str,
    timeout: timedelta | None,
    on_progress: Callable[[str], None],
) -> R:
    """Polls `inspect`, which returns the progress as text until it has the result.

    Reports each milestone after `prefix`. Raises WaitFailed after `timeout`.
    """
    started, reported = time.monotonic(), ""
    while True:
        try:
            progress = inspect()
        except (Unavailable, DeadlineExceeded) as error:
            progress = f"cannot be inspected: {error.message}"
        if not isinstance(progress, str):
            return progress
        if milestone(progress) != milestone(reported):
            reported = progress
            on_progress(f"{prefix} {progress}")
        if timeout is not None and time.monotonic() > started + timeout.total_seconds():
            after = format_duration(timeout)
            raise WaitFailed(f"the {noun} continues after {after}: {prefix} {progress}")
        time.sleep(POLL_SECONDS)
