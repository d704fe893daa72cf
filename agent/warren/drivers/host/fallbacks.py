"""Logs that a driver does less than it should, because this host or its unit prevents more.

A node that is set up as Warren expects logs no such line, and a test on hosts asserts that.
"""

import functools
import logging

log = logging.getLogger(__name__)

PREFIX = "fallback: "


def report(effect: str, cause: str | Exception) -> None:
    """Logs a warning, once for each effect and cause."""
    _report(effect, str(cause))


class on_os_error:  # noqa: N801 - it is used like contextlib.suppress
    """Suppresses and reports an OSError. A missing file or process is normal, and not reported."""

    def __init__(self, effect: str) -> None:
        self._effect = effect

    def __enter__(self) -> None:
        return

    def __exit__(self, kind: object, error: BaseException | None, _: object) -> bool:
        if not isinstance(error, OSError):
            return False
        if not isinstance(error, FileNotFoundError | ProcessLookupError):
            report(self._effect, error.strerror or error)
        return True


@functools.lru_cache(maxsize=256)
def _report(effect: str, cause: str) -> None:
    log.warning("%s%s: %s", PREFIX, effect, cause)
