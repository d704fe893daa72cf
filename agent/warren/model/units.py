"""Parses and formats sizes, durations and times: `256MiB`, `1.5GB`, `500ms`, `2m30s`.

The parsers raise ValueError with the accepted forms, and the manifest parser adds the path. The
formatters return the shortest exact form, so that values round-trip.
"""

import re
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import lru_cache
from typing import NewType

Bytes = NewType("Bytes", int)
"""A size in bytes, which manifests write as `256MiB`."""

_BYTES = {"": 1, "b": 1}
"""The multipliers by lower-case unit. All are powers of 1024, as in Docker."""
for _power, _letter in enumerate("kmgt", start=1):
    _BYTES |= dict.fromkeys((_letter, f"{_letter}b", f"{_letter}i", f"{_letter}ib"), 1024**_power)
_BYTES_TEXT = re.compile(r"\s*(\d+(?:\.\d+)?)\s*([A-Za-z]*)\s*")
_DURATIONS = {
    "ms": timedelta(milliseconds=1),
    "s": timedelta(seconds=1),
    "m": timedelta(minutes=1),
    "h": timedelta(hours=1),
    "d": timedelta(days=1),
}
_DURATION_PART = re.compile(r"(\d+(?:\.\d+)?)(ms|s|m|h|d)")
_TEXT_LENGTH_MAX = 100
"""The maximum input length. The patterns take quadratic time, and hold the GIL."""


def parse_bytes(value: object) -> int:
    """Returns the bytes for an integer, or for text such as `256MiB`, `1.5GB` or `512m`."""
    if isinstance(value, int) and not isinstance(value, bool):
        return value
    _require_short(value, "size")
    match = _BYTES_TEXT.fullmatch(value) if isinstance(value, str) else None
    if match is None or match[2].lower() not in _BYTES:
        raise ValueError(
            f"{value!r} is not a size; use a value such as 256MiB, 1.5GB or a number of bytes"
        )
    return int(Decimal(match[1]) * _BYTES[match[2].lower()])


def format_bytes(value: int) -> str:
    """Formats a size in the largest binary unit that divides it exactly, such as `256MiB`."""
    for unit in ("TiB", "GiB", "MiB", "KiB"):
        size = _BYTES[unit.lower()]
        if value and value % size == 0:
            return f"{value // size}{unit}"
    return f"{value}B" if value else "0"


def format_bytes_short(value: int) -> str:
    """Formats a rounded size for tables and messages, such as `1.2 GiB`."""
    for unit in ("TiB", "GiB", "MiB", "KiB"):
        size = _BYTES[unit.lower()]
        if value >= size:
            count = value / size
            return f"{count:.0f} {unit}" if count >= 100 else f"{count:.3g} {unit}"
    return f"{value} B"


def parse_duration(value: object) -> timedelta:
    """Parses a number of seconds, or text such as `500ms`, `10s`, `2m30s` or `1d`."""
    if isinstance(value, int | float) and not isinstance(value, bool):
        return timedelta(seconds=value)
    _require_short(value, "duration")
    text = value.strip() if isinstance(value, str) else ""
    if re.fullmatch(r"\d+(?:\.\d+)?", text):
        return timedelta(seconds=float(text))
    parts = _DURATION_PART.findall(text)
    if not parts or "".join(number + unit for number, unit in parts) != text:
        raise ValueError(
            f"{value!r} is not a duration; use a value such as 500ms, 10s, 2m30s or a number of "
            "seconds"
        )
    return sum((float(number) * _DURATIONS[unit] for number, unit in parts), timedelta())


def parse_time(text: str) -> datetime:
    """Parses a time such as `2026-06-01T12:00`, which is in UTC by default. Raises ValueError."""
    try:
        found = datetime.fromisoformat(text)
    except ValueError:
        raise ValueError(f"{text!r} is not a time such as 2026-06-01T12:00") from None
    return found.replace(tzinfo=UTC) if found.tzinfo is None else found.astimezone(UTC)


def format_time(value: datetime) -> str:
    """Formats a UTC time with millisecond precision: `2026-06-01T12:00:03.120Z`."""
    return value.isoformat(timespec="milliseconds").replace("+00:00", "Z")


@lru_cache(maxsize=256)
def format_duration(value: timedelta) -> str:
    """Formats a duration as `2m30s`, to millisecond precision. Zero is `0s`."""
    milliseconds = round(value / _DURATIONS["ms"])
    parts = []
    for unit in ("d", "h", "m", "s", "ms"):
        count, milliseconds = divmod(milliseconds, round(_DURATIONS[unit] / _DURATIONS["ms"]))
        if count:
            parts.append(f"{count}{unit}")
    return "".join(parts) or "0s"


def _require_short(value: object, noun: str) -> None:
    if isinstance(value, str) and len(value) > _TEXT_LENGTH_MAX:
        raise ValueError(f"is not a {noun}: it has more than {_TEXT_LENGTH_MAX} characters")
