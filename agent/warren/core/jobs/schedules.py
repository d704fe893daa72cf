"""When a schedule's next run is due. Pure, but for the host's tables of time zones.

Only the leader asks, and puts the answer into the log: managers whose tables differ agree still.

When clocks change, a line that names its hours is neither left out nor run twice: what falls into
the missing hour is due right after it (several times become one), and what comes twice counts the
first time. A line whose hour begins with `*` follows the clock, as in Debian's cron.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from zoneinfo import ZoneInfo, available_timezones

from cronsim import CronSim, CronSimError

from warren.model.errors import InvalidInput

MISSED_MAX = 100
"""Missed times are counted so far, as a year of minutes would take seconds."""

_NAMED: Mapping[str, str] = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}
_OLD_ZONES: Mapping[str, str] = {
    "CET": "Europe/Berlin",
    "EST": "America/Panama",
    "EST5EDT": "America/New_York",
    "GB": "Europe/London",
    "MST": "America/Phoenix",
    "PST8PDT": "America/Los_Angeles",
    "US/Central": "America/Chicago",
    "US/Eastern": "America/New_York",
    "US/Mountain": "America/Denver",
    "US/Pacific": "America/Los_Angeles",
}
"""Names that Debian has only in tzdata-legacy, and what to write instead."""
_STEPS = (
    ("minute", 60, "use the hour field, as in '0 */2 * * *'"),
    ("hour", 24, "use the day field, as in '0 0 */2 * *'"),
    ("day of month", 31, "use the month field, as in '0 0 1 */2 *'"),
    ("month", 12, "a schedule repeats at least once a year"),
    ("day of week", 7, "name days of the month, as in '0 0 1,15 * *'"),
)
_ANY_DAY = datetime(2026, 1, 1)  # noqa: DTZ001 - the clock on a wall, wherever that is
_MINUTE = timedelta(minutes=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class Schedule:
    """A line of cron or a name such as `@daily`, and the zone in which it counts."""

    line: str
    time_zone: str = "UTC"


@dataclass(frozen=True, slots=True, kw_only=True)
class Due:
    """What has become due since somebody looked."""

    latest: datetime
    missed: int
    """Times before it, up to `MISSED_MAX`."""


def check_steps(line: str, path: str) -> None:
    """InvalidInput if a step is larger than its field: cron would read `*/90` minutes as hourly.

    The line has passed `check`.
    """
    for field, (name, size, instead) in zip(_five_fields(line).split(), _STEPS, strict=True):
        for step in re.findall(r"/(\d+)", field):
            if int(step) > size:
                message = f"{line!r} has a step of {step} in the {name} field, which has only "
                raise InvalidInput(f"{message}{size} values: {instead}", path=f"{path}.schedule")


def check(schedule: Schedule, path: str) -> None:
    """InvalidInput if it is no schedule, or one that never comes; `path` is that of its job."""
    _check_line(schedule.line, f"{path}.schedule")
    _check_zone(schedule.time_zone, f"{path}.time_zone")


def next_after(schedule: Schedule, moment: datetime) -> datetime | None:
    """The first time after `moment`, in UTC; None if there is none, or if this host cannot tell."""
    try:
        zone = ZoneInfo(schedule.time_zone)
        line = _five_fields(schedule.line)
        if line.split()[1].startswith("*"):
            return _by_the_clock(line, zone, moment)
        return _by_named_hours(line, zone, moment)
    except (CronSimError, LookupError, OSError, ValueError):
        return None


def upcoming(schedule: Schedule, moment: datetime) -> datetime | None:
    """Returns `next_after`, cached for a minute because the leader asks at every decision."""
    return _next_after_minute(schedule, moment.replace(second=0, microsecond=0))


@lru_cache(maxsize=4096)
def _next_after_minute(schedule: Schedule, minute: datetime) -> datetime | None:
    return next_after(schedule, minute)


def latest_due(schedule: Schedule, first: datetime, now: datetime) -> Due:
    """The latest time up to `now`, of which `first` is one. Never lists what was missed: a minutely
    job whose cluster was off for a year is found as quickly as any."""
    latest, beyond = first, now
    while (after := next_after(schedule, latest)) is not None and after <= now:
        latest = after
        middle = latest + (beyond - latest) / 2
        later = next_after(schedule, middle)
        if later is not None and later <= now:
            latest = later
        else:
            beyond = middle
    return Due(latest=latest, missed=count_between(schedule, first, latest))


def count_between(schedule: Schedule, first: datetime, latest: datetime) -> int:
    """Counts the scheduled times from `first` until just before `latest`, up to `MISSED_MAX`."""
    count, moment = 0, first
    while moment < latest and count < MISSED_MAX:
        count += 1
        moment = next_after(schedule, moment) or latest
    return count


def _by_the_clock(line: str, zone: ZoneInfo, moment: datetime) -> datetime | None:
    for found in CronSim(line, moment.astimezone(zone)):
        if (at := found.astimezone(UTC)) > moment:
            return at
    return None


def _by_named_hours(line: str, zone: ZoneInfo, moment: datetime) -> datetime | None:
    """Counts on a clock that nobody changes, and then looks when that time really is."""
    for found in CronSim(line, moment.astimezone(zone).replace(tzinfo=None)):
        wall = found
        while not _exists(wall, zone):
            wall += _MINUTE
        if (at := wall.replace(tzinfo=zone).astimezone(UTC)) > moment:
            return at
    return None


def _exists(wall: datetime, zone: ZoneInfo) -> bool:
    there = wall.replace(tzinfo=zone).astimezone(UTC).astimezone(zone)
    return there.replace(tzinfo=None, fold=0) == wall


def _five_fields(line: str) -> str:
    return _NAMED.get(line.strip().lower(), line)


_VALUES = {
    "minute": "0 to 59",
    "hour": "0 to 23",
    "day of month": "1 to 31",
    "month": "1 to 12, or JAN to DEC",
    "day of week": "0 to 7, or SUN to SAT",
}


def _check_line(line: str, path: str) -> None:
    if line.strip().startswith("@") and line.strip().lower() not in _NAMED:
        raise InvalidInput(f"{line!r} is none of {', '.join(_NAMED)}", path=path)
    parts = _five_fields(line).split()
    if len(parts) != 5:
        fields = "minute, hour, day of the month, month, day of the week"
        raise InvalidInput(f"{line!r} has {len(parts)} fields, not 5: {fields}", path=path)
    try:
        comes = next(CronSim(" ".join(parts), _ANY_DAY), None) is not None
    except CronSimError as error:
        if not _reads([*parts[:3], "*", parts[4]]) or not _reads(["0", "0", "*", parts[3], "*"]):
            what = str(error).removeprefix("Bad ").replace("-", " ")
            known = f": write {_VALUES[what]}" if what in _VALUES else ""
            message = f"{line!r} has a {what} that cron does not know{known}"
            raise InvalidInput(message, path=path) from error
        comes = False
    if not comes:
        raise InvalidInput(f"{line!r} never comes: there is no such day", path=path)


def _reads(parts: list[str]) -> bool:
    try:
        CronSim(" ".join(parts), _ANY_DAY)
    except CronSimError:
        return False
    return True


def _check_zone(name: str, path: str) -> None:
    try:
        ZoneInfo(name)
    except (LookupError, OSError, ValueError) as error:
        meant = _OLD_ZONES.get(name) or next(
            (known for known in sorted(available_timezones()) if known.lower() == name.lower()), ""
        )
        hint = f"write {meant}" if meant else "write one such as Europe/Berlin"
        raise InvalidInput(
            f"{name!r} is no time zone that is known here: {hint}", path=path
        ) from error
