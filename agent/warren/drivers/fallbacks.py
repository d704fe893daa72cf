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


@functools.lru_cache(maxsize=256)
def _report(effect: str, cause: str) -> None:
    log.warning("%s%s: %s", PREFIX, effect, cause)
