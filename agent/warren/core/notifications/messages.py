"""Compares the open problems with what a channel has been told, and writes the message for it.

A message is the difference between two states, so a channel that was unreachable gets only one.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.base import names
from warren.core.notifications.sightings import LEVELS, Key, Sighting, Sightings, Timing
from warren.core.problems.problem import Kind, Problem, Severity, format_minute
from warren.model.notifications import Alert, NotificationChannel, ReceiverStatus
from warren.model.units import format_duration
from warren.state.cluster import ClusterState

REPEAT_AFTER = timedelta(hours=4)
"""The time after which a critical alert is sent again, together with all other open ones."""
LINES_MAX = 20
LINE_LENGTH_MAX = 300

_KIND_ORDER = {kind.value: place for place, kind in enumerate(Kind)}
_MARKUP = re.compile(r"(?<!\w)@|\](?=\()")


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """A message for one channel."""

    title: str
    body: str
    severity: Severity = Severity.INFO
    """The highest severity in the body. Services show it as a color or a priority."""
    alerts: tuple[Alert, ...] = ()
    """The channel's open alerts once it has received the message."""


def due(
    state: ClusterState,
    channel: NotificationChannel,
    status: ReceiverStatus,
    sightings: Sightings,
    now: datetime,
    *,
    may_end: bool = True,
) -> Message | None:
    """Returns the message that the channel should get now, if any.

    Without `may_end`, the message neither resolves an alert nor lowers its severity.
    """
    told = {(each.kind, each.name): each for each in status.alerts}
    alerts, problems = {}, {}
    for alert, problem in _open_alerts(state, channel, told, sightings, now, may_end=may_end):
        alerts[alert.kind, alert.name], problems[alert.kind, alert.name] = alert, problem
    new = [key for key, alert in alerts.items() if alert != told.get(key)]
    old = [key for key, alert in alerts.items() if alert == told.get(key) and problems[key]]
    is_reminder = any(
        alerts[key].severity is Severity.CRITICAL and now - alerts[key].sent_at >= REPEAT_AFTER
        for key in old
    )
    repeated = old if is_reminder else []
    ended = [alert for key, alert in told.items() if key not in alerts]
    if not (new or repeated or ended or status.error):
        return None
    lines = [
        text for key in (*new, *repeated) for text in _lines(problems[key], channel, sightings)
    ]
    lines += [_resolved_line(each, sightings, now) for each in ended]
    if len(lines) > LINES_MAX:
        lines[LINES_MAX - 1 :] = [f"and {len(lines) - LINES_MAX + 1} more; run warren problems"]
    if status.failing_since is not None:
        lines.append(f"This channel was unreachable from {format_minute(status.failing_since)}.")
    counts = (
        names.count(len(new), "new problem") if new else "",
        f"{len(ended)} resolved" if ended else "",
        f"{len(alerts) - len(new)} still open" if len(alerts) > len(new) else "",
    )
    alerts |= {key: replace(alerts[key], sent_at=now) for key in repeated}
    severities = {alerts[key].severity for key in (*new, *repeated)}
    return Message(
        title=title(state, ", ".join(filter(None, counts)) or "no problems"),
        body="\n".join(lines),
        severity=next((each for each in LEVELS if each in severities), Severity.INFO),
        alerts=tuple(alerts.values()),
    )


def while_sending(status: ReceiverStatus, message: Message) -> ReceiverStatus:
    """Returns a status that is true whether or not the message arrives.

    Alerts that begin and end while a channel fails would pile up, so only the latest are kept.
    """
    before = {(each.kind, each.name): each for each in status.alerts}
    after = {(each.kind, each.name): each for each in message.alerts}
    same = {key for key in before.keys() & after if before[key].severity is after[key].severity}
    alerts, since = after | before, status.failing_since
    missed = [key for key, a in before.items() if key not in after and since and a.sent_at > since]
    for key in sorted(missed, key=lambda each: before[each].sent_at)[:-LINES_MAX]:
        del alerts[key]
    marked = (a if key in same else replace(a, unconfirmed=True) for key, a in alerts.items())
    return replace(status, alerts=tuple(marked))


def _open_alerts(
    state: ClusterState,
    channel: NotificationChannel,
    told: dict[tuple[str, str], Alert],
    sightings: Sightings,
    now: datetime,
    *,
    may_end: bool,
) -> Iterator[tuple[Alert, Problem | None]]:
    """Yields each alert that should be open, causes first, with its problem if that is known."""
    timing = Timing(state.notifications.effective_delay)
    objects = {*told, *(key[:2] for key, each in sightings.by_key.items() if each.open_since)}
    ordered = sorted(objects, key=lambda each: (_KIND_ORDER.get(each[0], 0), each))
    for level in (each for each in LEVELS if each.reaches(channel.severity)):
        for kind, name in [each for each in ordered if each in objects]:
            before, seen = told.get((kind, name)), sightings.by_key.get(Key(kind, name, level))
            was_told = before is not None and before.severity.reaches(level)
            if was_told and may_end and sightings.has_ended(Key(kind, name, level), timing, now):
                continue
            whole = Key(kind, name, channel.severity)
            is_same = before is not None and before.severity is level
            if before and is_same and not (seen and _is_outdated(before, seen, whole, sightings)):
                yield before, seen.problem if seen else None
            elif seen is not None and (was_told or _is_new(state, channel, seen)):
                since = before.since if before else seen.open_since or now
                alert = Alert(kind=kind, name=name, severity=level, since=since, sent_at=now)
                alert = replace(alert, problems=sightings.count(whole))
                yield alert, replace(seen.problem, severity=level)
            else:
                continue
            objects.remove((kind, name))


def _is_outdated(told: Alert, seen: Sighting, whole: Key, sightings: Sightings) -> bool:
    """Returns True if the channel may not know of an open problem of the alert's object."""
    return (told.unconfirmed and seen.open_since is not None) or sightings.has_grown(whole, told)


def _lines(
    first: Problem | None, channel: NotificationChannel, sightings: Sightings
) -> Iterator[str]:
    """Yields the line of an alert's problem, and those of the object's other current problems."""
    if first is None:
        return
    yield line(first)
    for each in sightings.of_object(Key(first.kind.value, first.name, channel.severity)):
        if each.present_since is not None and each.problem.message != first.message:
            yield line(each.problem)


def _is_new(state: ClusterState, channel: NotificationChannel, seen: Sighting) -> bool:
    return seen.open_since is not None and accepts(state, channel, seen.problem)


def accepts(state: ClusterState, channel: NotificationChannel, problem: Problem) -> bool:
    """Returns True if the problem is one for this channel."""
    is_own = (problem.kind, problem.name) == (Kind.NOTIFICATION, channel.secret)
    if is_own or not problem.severity.reaches(channel.severity):
        return False
    return not channel.stacks or any(each in channel.stacks for each in _stacks(state, problem))


def _stacks(state: ClusterState, problem: Problem) -> tuple[str, ...]:
    """Returns the stack and the owner of the problem's object.

    Kinds that the state does not store, such as rollouts, are named after a service or a volume.
    """
    if problem.kind in (Kind.CLUSTER, Kind.MANAGER, Kind.NODE):
        return ()
    stored = getattr(state, f"{problem.kind.value}s", None)
    name, is_inline, _ = problem.name.partition(".routes[")
    if isinstance(stored, Mapping) and not is_inline:
        found = stored.get(name)
    else:
        found = state.services.get(name) or state.volumes.get(name)
    spec, provenance = getattr(found, "spec", None), getattr(found, "provenance", None)
    return getattr(spec, "stack", ""), getattr(provenance, "owner", "")


def title(state: ClusterState, summary: str) -> str:
    """Returns the summary after the name of the cluster."""
    assert state.cluster is not None
    restored = " (restored copy)" if state.is_restored_copy else ""
    return f"{state.cluster.spec.name}{restored}: {summary}"


def line(problem: Problem) -> str:
    """Returns a problem as one line that is safe to post to a chat.

    The last log line is left out, because it may quote a secret that the task has as a file.
    """
    message = problem.message.partition("; last log line: ")[0]
    text = _as_text(f"{_subject(problem.kind.value, problem.name)}: {message}")
    since = f" (since {format_minute(problem.since)})" if problem.since else ""
    return f"{problem.severity.value}: {text}{since}"


def _resolved_line(alert: Alert, sightings: Sightings, now: datetime) -> str:
    seen = sightings.by_key.get(Key(alert.kind, alert.name, alert.severity))
    minutes = ((seen.seen_at if seen else now) - alert.since) // timedelta(minutes=1)
    length = format_duration(timedelta(minutes=max(minutes, 1)))
    return f"resolved: {_as_text(_subject(alert.kind, alert.name))} (after {length})"


def _subject(kind: str, name: str) -> str:
    return f"{kind.replace('_', ' ')} {name}".strip()


def _as_text(text: str) -> str:
    """Shortens the text, and breaks up mentions, tags and links, which some services interpret."""
    if len(text) > LINE_LENGTH_MAX:
        text = f"{text[: LINE_LENGTH_MAX - 1]}…"
    text = "".join(each if each.isprintable() else " " for each in text)
    text = text.replace("<", "\N{SINGLE LEFT-POINTING ANGLE QUOTATION MARK}")
    return _MARKUP.sub("\\g<0>\N{ZERO WIDTH SPACE}", text)
