"""The retry state of one call: its timeouts, and how a final failure is reported.

All attempts carry the same call ID, so the cluster applies the change once, however many attempts
arrive. An attempt's timeout is shorter than the call's, so that one unresponsive manager cannot use
up all the time.
"""

import time
import uuid
from typing import cast
from urllib.parse import quote

import grpc

from warren.api import methods, status
from warren.model.errors import (
    DeadlineExceeded,
    InternalError,
    OutcomeUnknown,
    Unavailable,
    WarrenError,
)

FIRST_ATTEMPT_TIMEOUT = 1.0
"""The timeout for the first attempt, in seconds. It doubles after each attempt that times out."""
_SLOW_METHODS = {"MoveStore": 60.0}
"""The timeouts for the first attempt of the methods that take longer on a healthy manager."""
_LONG_METHODS = {"PushImage": 35 * 60.0}
"""The timeouts for each attempt of the methods whose duration depends on the amount of data. The
call's own timeout then only limits the search for a manager that serves it.
"""
CHANGES = ("Apply", "Delete", "Create", "Promote", "Pause", "Resume", "Abort", "RollBack")
"""Name prefixes of some write methods, kept for compatibility. Use `api.methods` instead."""


class Attempts:
    """Tracks the attempts of one call for up to `timeout` seconds, or without limit if None.

    `duration` is the time that the request tells the manager to take. Each attempt waits that much
    longer.
    """

    def __init__(
        self,
        method: str,
        timeout: float | None,
        origin: str = "",
        duration: float = 0.0,
        *,
        dry_run: bool = False,
    ) -> None:
        self.method = method
        self._duration = duration
        self._origin = ((status.ORIGIN_KEY, quote(origin)),) if origin else ()
        self._is_write = methods.control(method).changes and not dry_run
        self._retryable = methods.control(method).repeatable
        self._deadline = None if timeout is None else time.monotonic() + timeout
        self._call_id = uuid.uuid4().hex
        self._spare_timeout = timeout if method in _LONG_METHODS else None
        self._count = 0
        self._attempt_timeout = _SLOW_METHODS.get(method, FIRST_ATTEMPT_TIMEOUT)
        self._maybe_done = False
        """True if an earlier attempt may have taken effect."""
        self._manager_error: WarrenError | None = None
        self.previous_refusal: WarrenError | None = None
        """The error that a manager returned for the previous attempt, if any."""

    def next_metadata(self) -> tuple[tuple[str, str], ...]:
        """Starts an attempt and returns its gRPC metadata."""
        self._count += 1
        self.previous_refusal, self._manager_error = self._manager_error, None
        count = str(self._count)
        return (status.CALL_KEY, self._call_id), (status.ATTEMPT_KEY, count), *self._origin

    def left(self) -> float | None:
        """Returns the seconds until the call's deadline, or None if it has none."""
        return None if self._deadline is None else max(0.001, self._deadline - time.monotonic())

    def patience(self) -> float | None:
        """Returns the timeout for the next attempt, in seconds."""
        left = self.left()
        if not self._retryable or left is None:
            return left
        if self.method in _LONG_METHODS:
            return _LONG_METHODS[self.method]
        return min(self._duration + self._attempt_timeout, left)

    def note(self, error: grpc.RpcError) -> WarrenError:
        """Records a failed attempt and returns its error as a `WarrenError`."""
        failure = status.error_from_rpc(error)
        if self._spare_timeout is not None and not isinstance(failure, DeadlineExceeded):
            # The search starts again once, because the first manager may have worked for long.
            self._deadline, self._spare_timeout = time.monotonic() + self._spare_timeout, None
        if status.is_from_manager(error):
            self._manager_error = failure
        if isinstance(failure, DeadlineExceeded):
            self._attempt_timeout *= 2
        no_response = not status.is_from_manager(error) and not never_sent(error)
        self._maybe_done |= no_response or isinstance(failure, OutcomeUnknown | InternalError)
        return failure

    def goes_on(self, error: grpc.RpcError, failure: WarrenError, pause: float) -> bool:
        """Returns True if the call can be retried and there is time left to do so."""
        if not isinstance(failure, Unavailable | DeadlineExceeded) and not failure.transient:
            return False
        left = self.left()
        if left is not None and left <= pause:
            return False
        return self._retryable or never_sent(error)

    def told(self, failure: WarrenError) -> WarrenError:
        """Returns the error for the whole call: OutcomeUnknown if a write may have succeeded."""
        lost = isinstance(failure, Unavailable | DeadlineExceeded | InternalError)
        if not (self._is_write and lost and self._maybe_done) or isinstance(
            failure, OutcomeUnknown
        ):
            return failure
        what = "the change was made" if self._retryable else "the operation was performed"
        return OutcomeUnknown(f"{failure.message}: whether {what} is unknown")


def never_sent(error: grpc.RpcError) -> bool:
    """Returns True if there was no connection, so the request cannot have reached a manager."""
    details = cast(grpc.Call, error).details() or ""
    return "failed to connect" in details and not status.is_from_manager(error)


# These names were released and remain as aliases.
FIRST_PATIENCE = FIRST_ATTEMPT_TIMEOUT
