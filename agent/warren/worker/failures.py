"""Converts any exception into an error that the worker can report to a user."""

import logging

from warren.model.errors import DriverError, WarrenError

log = logging.getLogger(__name__)


def reportable(error: Exception, action: str) -> WarrenError:
    """Returns the error to report. An unexpected one is also logged, with its traceback."""
    if isinstance(error, WarrenError):
        return error
    if isinstance(error, OSError) and str(error):
        return DriverError(str(error))
    log.error("%s failed unexpectedly", action, exc_info=error)
    return DriverError(f"internal error: {type(error).__name__}: {error}".removesuffix(": "))


def message_of(error: WarrenError) -> str:
    """Returns the message as valid UTF-8, which protobuf requires and a file name may not be."""
    return str(error).encode(errors="replace").decode()
