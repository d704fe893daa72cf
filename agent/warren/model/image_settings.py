"""Defines the settings of an image that Docker applies, but containerd does not."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from warren.model.records import dataclass

TEXT_MAX = 32 * 1024
"""The maximum length of the check's command and the ports together. They are stored in the log."""
_DURATION_MAX = timedelta(days=365)
_RETRIES_MAX = 1_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageSettings:
    """The HEALTHCHECK and EXPOSE instructions of an image. Zero stands for Docker's default."""

    test: tuple[str, ...] = ()
    """The check as in Compose, starting with `CMD`, `CMD-SHELL` or `NONE`. Empty without one."""
    interval: timedelta = timedelta()
    timeout: timedelta = timedelta()
    start_period: timedelta = timedelta()
    retries: int = 0
    ports: tuple[str, ...] = ()
    """The exposed ports, such as `80/tcp`."""

    @property
    def fits(self) -> bool:
        """True if the settings are small enough to be stored."""
        return sum(len(each) + 1 for each in (*self.test, *self.ports)) <= TEXT_MAX


def from_config(config: Mapping[str, Any]) -> ImageSettings | None:
    """Reads the `config` object of an image, or returns None if it is malformed or too large."""
    check, ports = config.get("Healthcheck") or {}, config.get("ExposedPorts") or {}
    try:
        test = check.get("Test") or []
        found = ImageSettings(
            test=tuple(test),
            interval=_duration(check.get("Interval")),
            timeout=_duration(check.get("Timeout")),
            start_period=_duration(check.get("StartPeriod")),
            retries=min(max(int(check.get("Retries") or 0), 0), _RETRIES_MAX),
            ports=tuple(sorted(ports.keys())),
        )
        "".join((*found.test, *found.ports)).encode()  # Only text can be sent to a manager.
    except (AttributeError, OverflowError, TypeError, ValueError):
        return None
    return found if isinstance(test, list) and found.fits else None


def _duration(nanoseconds: Any) -> timedelta:
    return min(timedelta(microseconds=max(int(nanoseconds or 0), 0) // 1000), _DURATION_MAX)
