"""Judges what a run has recorded. Each function is pure, and returns one line per failure."""

import itertools
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass

from warren.model.backups import BackupPhase, BackupRun

from tests.faults.soak import trends
from tests.faults.soak.trends import Sample, Trend

DAEMONS = ("warren-manager", "warren-worker", "containerd", "warren-edge", "warren-dns")
_RESTART = re.compile(r"systemd\[1\]: ([\w-]+)\.service: Scheduled restart job")
_TRACEBACK = re.compile(r"Traceback \(most recent call last\)|Fatal Python error|\]: panic: ")


@dataclass(frozen=True, slots=True, kw_only=True)
class Write:
    """A record that was sent to an application once. It may be stored even if unacknowledged."""

    record: str
    sent_at: float
    acknowledged_at: float | None = None


def lost_records(
    writes: Mapping[str, Sequence[Write]], stored: Mapping[str, Sequence[str]]
) -> list[str]:
    """Finds the tasks that lack an acknowledged record, have one twice, or acknowledged none."""
    found = []
    for task, own in writes.items():
        counts = Counter(stored[task])
        acknowledged = [each.record for each in own if each.acknowledged_at]
        if not acknowledged:
            found.append(f"{task} acknowledged no write")
        if lost := [record for record in acknowledged if record not in counts]:
            found.append(f"{task} lacks {len(lost)} of {len(acknowledged)} records, from {lost[0]}")
        found += [f"{task} has {record} {n} times" for record, n in counts.items() if n > 1]
    return found


def wrong_restore(
    writes: Sequence[Write], restored: Sequence[str], copied: tuple[float, float]
) -> list[str]:
    """Finds how restored records differ from those at any time in which the backup ran."""
    before = {w.record for w in writes if w.acknowledged_at and w.acknowledged_at < copied[0]}
    possible = {each.record for each in writes if each.sent_at <= copied[1]}
    differences = {"lacks": before - set(restored), "has": set(restored) - possible}
    return [
        f"the restored volume wrongly {verb} {len(records)} records, such as {min(records)}"
        for verb, records in differences.items()
        if records
    ]


def failed_runs(name: str, runs: Iterable[BackupRun]) -> list[str]:
    """Finds the backups and restore tests that have failed. None should, whatever the fault."""
    return [f"{name}: {run.summary}" for run in runs if run.phase is BackupPhase.FAILED]


def gaps(what: str, times: Iterable[float], span: tuple[float, float], most: float) -> list[str]:
    """Finds the periods of more than `most` seconds in a span in which something did not happen."""
    began, ended = span
    points = [began, *sorted(at for at in times if began < at < ended), ended]
    return [
        f"no {what} for {later - at:.0f} s, from second {at - began:.0f}"
        for at, later in itertools.pairwise(points)
        if later - at > most
    ]


def overstepped(
    forbidden: Iterable[str], refused: Mapping[str, int], not_refused: Set[str]
) -> list[str]:
    """Finds what a limited credential could do outside its stacks, or was never seen to fail at."""
    return [
        *(f"it could {what}" for what in sorted(not_refused)),
        *(f"it was never refused to {what}" for what in forbidden if not refused.get(what)),
    ]


def lost_keys(acknowledged: Set[str], stored: Mapping[int, Set[str]]) -> list[str]:
    """Finds the replicas that lack a key whose write was acknowledged."""
    return [
        f"replica {slot} lacks {len(lost)} of {len(acknowledged)} keys, such as {min(lost)}"
        for slot, keys in stored.items()
        if (lost := acknowledged - keys)
    ]


def crashes(journals: Mapping[str, str], kills: Mapping[tuple[str, str], int]) -> list[str]:
    """Finds tracebacks, and the units that systemd restarted more often than they were killed."""
    found = []
    for host, journal in journals.items():
        for unit, restarts in Counter(_RESTART.findall(journal)).items():
            if restarts > (killed := kills.get((host, unit), 0)):
                found.append(f"{host}: {unit} exited {restarts} times, and was killed {killed}")
        if lines := [line for line in journal.splitlines() if _TRACEBACK.search(line)]:
            found.append(f"{host}: {len(lines)} tracebacks, the first at {lines[0]}")
    return found


def restarts(samples: Iterable[Sample], spared: Sequence[str]) -> list[str]:
    """Finds the daemons that had several lifetimes on a host where no fault ends a process."""
    lifetimes = {
        (sample.host, name, daemon["lifetime"])
        for sample in samples
        for name, daemon in sample.daemons.items()
        if sample.host in spared and name in DAEMONS
    }
    counts = Counter((host, name) for host, name, _ in lifetimes)
    return [f"{host}: {name} was restarted" for (host, name), n in sorted(counts.items()) if n > 1]


def growth(judged: Iterable[Trend]) -> list[str]:
    """Finds the resources that did not stay flat."""
    return [
        f"{each.series.host}: {each.series.resource} of {each.series.subject} grew from "
        f"{each.early:g} to {each.late:g} within {each.minutes:.0f} minutes"
        for each in judged
        if not each.is_flat and not each.grows_by_design
    ]


def unjudged(judged: Iterable[Trend], manager: str, worker: str) -> list[str]:
    """Finds the spared daemons without a trend, so that missing samples cannot pass as flat."""
    expected = {(host, name, "") for host in (manager, worker) for name in DAEMONS[1:]}
    expected.add((manager, DAEMONS[0], "leader"))
    missing = expected - {(t.series.host, t.series.subject, t.series.role) for t in judged}
    return [
        f"{host}: too few samples of {name}{role and ' as the leader'}"
        for host, name, role in sorted(missing)
    ]


def over_limit(retained: Mapping[str, float]) -> list[str]:
    """Finds what has grown beyond its documented limit."""
    return [
        f"{value:g} {name}, and the limit is {trends.RETAINED_MAX[name]}"
        for name, value in retained.items()
        if value > trends.RETAINED_MAX[name]
    ]


def not_idle(samples: Iterable[Sample], reserve: int) -> list[str]:
    """Finds the hosts that still have parts of a task, or do not have their sandbox reserve yet."""
    expected = {"containers": reserve, "task log directories": 0}
    return [
        f"{sample.host}: {sample.objects[name]} {name} instead of {count}"
        for sample in samples
        for name, count in expected.items()
        if sample.objects[name] != count
    ]


def leftovers(before: Iterable[Sample], after: Iterable[Sample]) -> list[str]:
    """Finds what the hosts have more of after all services are gone than before they existed."""
    baseline = {sample.host: sample.objects for sample in before}
    return [
        f"{sample.host}: {count} {name}, and {baseline[sample.host][name]} before the run"
        for sample in after
        for name, count in sample.objects.items()
        if count > baseline[sample.host][name]
    ]


def unused(activity: Mapping[str, int], expected: Iterable[str]) -> list[str]:
    """Finds the features that never worked, so that an idle cluster cannot pass."""
    return [f"no {name}" for name in expected if not activity.get(name)]
