"""Judges the notifications of a run by what the test has done to the cluster. All is pure.

A subject is the object that a line of a message is about, such as `node w2`. The test's own record
is the evidence, and never the cluster's list of problems. Times are on the monotonic clock.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from tests.faults.soak.plan import Disturbance, Kind
from tests.harness.receivers import Received

DELAY = 10
"""The setting `delay`. With the default, faults would follow each other before an alert ends."""
ENDS_AFTER = 10 * DELAY
SLACK = 25
"""The seconds for an election, the notifier's interval and the delivery, on a busy machine."""
RESOLVED, OMITTED = "resolved", "omitted"

_LINE = re.compile(r"(critical|warning|resolved): (.*?)(?:: .*| \(after \w+\))")
_OMITTED = re.compile(r"and \d+ more; .*")
_SLOW_DISK = "its storage is slow"
"""A warning that a busy machine causes, and that can last for as long as the machine is busy."""
_OF_LEADERS = (Kind.LEADER_KILLED, Kind.LEADER_FROZEN)
_CUT_OFF = (Kind.LEADER_PARTITIONED, Kind.HOST_PARTITIONED, Kind.POWER_CUT)


@dataclass(frozen=True, slots=True, kw_only=True)
class Notice:
    """One line of a message."""

    at: float
    state: str
    """The severity, `RESOLVED`, or `OMITTED` for the last line of a message that is too long."""
    subject: str
    line: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Incident:
    """A time in which the subjects that match a regular expression could have a problem."""

    what: str
    subjects: str
    began: float
    ended: float

    def concerns(self, notice: Notice) -> bool:
        return bool(re.fullmatch(self.subjects, notice.subject))


def notices(messages: Iterable[Received]) -> list[Notice]:
    """Returns the lines of all messages. An unknown line has a subject that nothing explains."""
    found = []
    for message in messages:
        for line in message.body.splitlines():
            known = _LINE.fullmatch(line)
            other = OMITTED if _OMITTED.fullmatch(line) else "unknown"
            state, subject = known.groups() if known else (other, "")
            found.append(Notice(at=message.at, state=state, subject=subject, line=line))
    return found


def cause(fault: Disturbance, recovered: float, workloads: Sequence[str]) -> Incident:
    """Returns what a fault explains. `workloads` are those that can have a task on its host."""
    subjects = []
    if fault.kind in (*_OF_LEADERS, *_CUT_OFF):
        subjects += [f"manager {fault.host}"]
    if fault.kind not in (*_OF_LEADERS, Kind.TASK_KILLED, Kind.DRAIN):
        subjects += [f"node {fault.host}"]
    if fault.kind is Kind.PROXY_AND_DNS_KILLED:
        subjects += ["address .*"]
    if fault.kind not in _OF_LEADERS:
        subjects += [rf"(service|job|rollout|route|volume) {name}\b.*" for name in workloads]
    return Incident(
        what=str(fault), subjects="|".join(subjects), began=fault.began, ended=recovered
    )


def outages(
    fault: Disturbance, managers: Sequence[str], pinned: Iterable[str], node_down_after: float
) -> Iterator[Incident]:
    """Yields what a fault has taken out, each from the time at which the cluster can know it.

    `pinned` are the services whose data is on the fault's host. While one is being updated, the
    problem of its volume is sent instead.
    """
    if fault.kind not in _CUT_OFF:
        return
    waits = {f"manager {fault.host}": 0.0} if fault.host in managers else {}
    waits[f"node {fault.host}"] = node_down_after
    waits |= {rf"(service|volume) {name}\b.*": node_down_after for name in pinned}
    for subjects, wait in waits.items():
        yield Incident(
            what=str(fault), subjects=subjects, began=fault.began + wait, ended=fault.ended
        )


def due(found: Iterable[Incident]) -> list[Incident]:
    """Returns the outages that have lasted long enough to be notified."""
    return [each for each in found if each.ended - each.began > DELAY + SLACK]


def is_notified(outage: Incident, received: Iterable[Notice]) -> bool:
    """Returns True if an alert was sent during the outage, or was still open from before."""
    own = [each for each in received if outage.concerns(each) and _SLOW_DISK not in each.line]
    was_open = _open(each for each in own if each.at < outage.began)
    during = (each for each in own if outage.began <= each.at <= outage.ended + SLACK)
    return bool(was_open) or any(each.state != RESOLVED for each in during)


def unnotified(found: Iterable[Incident], received: Sequence[Notice]) -> list[str]:
    """Finds the outages that have outlasted the delay without an alert."""
    return [
        f"{each.what}: nothing about {each.subjects} in {each.ended - each.began:.0f} s"
        for each in due(found)
        if not is_notified(each, received)
    ]


def unresolved(received: Sequence[Notice]) -> list[str]:
    """Finds the alerts that are still open. A message that is too long may have resolved any."""
    omitted = max((each.at for each in received if each.state == OMITTED), default=0.0)
    return [
        f"never resolved: {each.line}"
        for each in _open(received).values()
        if each.at >= omitted and _SLOW_DISK not in each.line
    ]


def unexplained(causes: Sequence[Incident], received: Sequence[Notice]) -> list[str]:
    """Finds the problems that were sent although nothing had been done to their subject.

    An open alert changes its severity only when the higher one has ended, which takes longer.
    """
    found = []
    for position, notice in enumerate(received):
        if notice.state in (RESOLVED, OMITTED) or _SLOW_DISK in notice.line:
            continue
        late = SLACK + (ENDS_AFTER if notice.subject in _open(received[:position]) else 0)
        if not any(c.concerns(notice) and c.began <= notice.at <= c.ended + late for c in causes):
            found.append(notice.line)
    return found


def _open(received: Iterable[Notice]) -> Mapping[str, Notice]:
    last = {each.subject: each for each in received if each.subject}
    return {subject: each for subject, each in last.items() if each.state != RESOLVED}
