"""The verdicts on a soak test's notifications, each with a record that fails it."""

import pytest
from warren.core.notifications.sightings import Timing
from warren.model.units import parse_duration

from tests.faults.soak import alerts
from tests.faults.soak.alerts import Incident, Notice
from tests.faults.soak.plan import Disturbance, Kind
from tests.harness.receivers import Received

DOWN = "critical: node m2: down: no heartbeat (since 2026-06-01 03:12 UTC)"
UP = "resolved: node m2 (after 1m)"
OMITTED = "and 3 more; run warren problems"
OUTAGE = Incident(what="power cut", subjects="node m2", began=100, ended=160)


def sent(*messages: tuple[float, str]) -> list[Notice]:
    return alerts.notices(Received("/hook/", body=body, at=at) for at, body in messages)


def a_fault(kind: Kind, seconds: float) -> Disturbance:
    return Disturbance(kind=kind, host="m2", began=100, ended=100 + seconds)


def test_an_alert_ends_when_the_notifier_ends_it() -> None:
    timing = Timing(parse_duration(f"{alerts.DELAY}s"))

    assert timing.ends_after.total_seconds() == alerts.ENDS_AFTER


def test_each_line_of_a_message_has_a_state_and_a_subject() -> None:
    lines = (
        DOWN,
        "warning: backup: failed (after 1m)",
        "resolved: backup (after 2m)",
        OMITTED,
        "?",
    )

    assert [(each.state, each.subject) for each in sent((1, "\n".join(lines)))] == [
        ("critical", "node m2"),
        ("warning", "backup"),
        ("resolved", "backup"),
        ("omitted", ""),
        ("unknown", ""),
    ]


@pytest.mark.parametrize(
    ("kind", "seconds", "subjects"),
    [
        (Kind.POWER_CUT, 30, []),
        (Kind.POWER_CUT, 60, ["manager m2"]),
        (Kind.HOST_PARTITIONED, 90, ["manager m2", "node m2", r"(service|volume) db\b.*"]),
        (Kind.DRAIN, 90, []),
    ],
)
def test_an_outage_is_due_once_it_could_be_detected_and_has_outlasted_the_delay(
    kind: Kind, seconds: float, subjects: list[str]
) -> None:
    found = alerts.outages(a_fault(kind, seconds), ["m2"], ["db"], node_down_after=45)

    assert [each.subjects for each in alerts.due(found)] == subjects


@pytest.mark.parametrize("at", [50, 120, 180])
def test_an_outage_is_notified_by_a_new_alert_or_by_one_that_is_still_open(at: float) -> None:
    assert alerts.unnotified([OUTAGE], sent((at, DOWN), (300, UP))) == []


@pytest.mark.parametrize(
    "messages",
    [
        (),
        ((10, DOWN), (90, UP)),
        ((200, DOWN),),
        ((120, UP),),
        ((120, DOWN.replace("m2", "m3")),),
        ((120, "warning: node m2: its storage is slow"),),
    ],
)
def test_an_outage_without_its_own_timely_alert_fails(messages: tuple) -> None:
    assert alerts.unnotified([OUTAGE], sent(*messages)) == [
        "power cut: nothing about node m2 in 60 s"
    ]


def test_the_last_line_about_each_subject_must_resolve_it() -> None:
    assert alerts.unresolved(sent((1, DOWN), (2, UP))) == []
    assert alerts.unresolved(sent((1, DOWN), (2, OMITTED))) == []
    assert alerts.unresolved(sent((1, DOWN), (2, UP), (3, DOWN))) == [f"never resolved: {DOWN}"]


def test_a_problem_must_be_sent_during_an_incident_of_its_subject() -> None:
    other = DOWN.replace("m2", "m3")

    assert alerts.unexplained([OUTAGE], sent((120, DOWN), (400, UP))) == []
    assert alerts.unexplained([OUTAGE], sent((120, other), (121, "?"))) == [other, "?"]
    assert alerts.unexplained([OUTAGE], sent((90, DOWN), (95, UP), (200, DOWN))) == [DOWN, DOWN]


def test_an_open_alert_may_change_until_it_would_end() -> None:
    milder = "warning: node m2: silent"

    assert alerts.unexplained([OUTAGE], sent((120, DOWN), (260, milder))) == []
    assert alerts.unexplained([OUTAGE], sent((120, DOWN), (300, milder))) == [milder]


@pytest.mark.parametrize(
    ("kind", "explained"),
    [
        (Kind.LEADER_FROZEN, ["manager m2"]),
        (Kind.TASK_KILLED, ["service db", "volume db-1"]),
        (Kind.WORKER_KILLED, ["node m2", "service db", "volume db-1"]),
        (Kind.POWER_CUT, ["manager m2", "node m2", "service db", "volume db-1"]),
    ],
)
def test_a_fault_explains_only_what_it_can_affect(kind: Kind, explained: list[str]) -> None:
    subjects = ["manager m2", "node m2", "service db", "volume db-1"]
    subjects += [
        "manager m1",
        "node m1",
        "service wiki",
        "backup db",
        "address 192.0.2.1",
        "cluster soak",
    ]
    received = sent(*((110, f"critical: {each}: broken") for each in subjects))

    cause = alerts.cause(a_fault(kind, 20), recovered=150, workloads=["db"])

    assert [each.subject for each in received if cause.concerns(each)] == explained
