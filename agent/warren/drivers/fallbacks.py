"""Logs that a driver does less than it should, because this host or its unit prevents more.

A node that is set up as Warren expects logs no such line, and a test on hosts asserts that.
"""

import functools
import logging
from collections.abc import Iterator
from contextlib import contextmanager

log = logging.getLogger(__name__)

PREFIX = "fallback: "


def report(effect: str, cause: str | Exception) -> None:
    """Logs a warning, once for each effect and cause."""
    _report(effect, str(cause))


@contextmanager
def on_os_error(effect: str) -> Iterator[None]:
    """Suppresses and reports an OSError. A missing file or process is normal, and not reported."""
    try:
        yield
    except (FileNotFoundError, ProcessLookupError):
        pass
    except OSError as error:
        report(effect, error.strerror or error)


@functools.lru_cache(maxsize=256)
def _report(effect: str, cause: str) -> None:
    log.warning("%s%s: %s", PREFIX, effect, cause)
