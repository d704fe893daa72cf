"""Decides whether the daemons' resource usage stays flat. All functions are pure.

A restart hides a leak, so each lifetime of a process is judged separately. So are a manager's times
as the leader and as a follower. Usage varies with the tasks that a node happens to run, but a leak
is never returned, and raises even the lowest value. A trend therefore compares the lowest value of
the last third of the samples after the warm-up with the lower quartile of the first third.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

WARM_UP_SECONDS = 600.0
SPAN_SECONDS_MIN = 600.0
SAMPLES_MIN = 12
GROWTH_MAX = {"memory": 8.0, "descriptors": 12, "threads": 6, "disk": 5.0}
"""The growth that still counts as flat. Memory and disk use are in MB."""
GROWTH_PER_CONTAINER = {"memory": 0.3, "descriptors": 7, "threads": 0, "disk": 0.3}
"""What each additional container or sandbox on the node may add to that."""
MEMORY_PER_LOG_MB = 2.0
"""A manager also keeps its Raft log in memory, where it grows until it is compacted."""
GROWING_DIRECTORIES = (
    *("/var/lib/warren/raft", "/var/lib/warren/volumes"),
    *("/var/log/warren/audit", "/var/log/warren/tasks"),
)
"""The directories that grow by design. All but the volumes have documented limits."""
RETAINED_MAX = {
    "Raft journal files": 4,
    "Raft snapshots": 2,
    "audit files": 100,
    "MiB in the largest task log": 10,
}
"""The limits of docs/internals/design/log.md, docs/security/audit.md and
docs/monitor/log-shipping.md.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Sample:
    """The output of `probe.py` on one host."""

    at: float
    """The seconds since the run began."""
    host: str
    leads: bool
    daemons: Mapping[str, Mapping[str, Any]]
    disk: Mapping[str, float]
    objects: Mapping[str, int]
    retained: Mapping[str, float]


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class Series:
    """One resource of a directory, or of a daemon during one of its lifetimes."""

    host: str
    subject: str
    lifetime: str = ""
    role: str = ""
    resource: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Trend:
    series: Series
    minutes: float
    early: float
    late: float
    explained: float
    """The growth that more containers and a longer Raft log account for."""

    @property
    def is_flat(self) -> bool:
        return self.late - self.early <= GROWTH_MAX[self.series.resource] + self.explained

    @property
    def grows_by_design(self) -> bool:
        return self.series.subject in GROWING_DIRECTORIES


def trends(samples: Iterable[Sample]) -> list[Trend]:
    """Returns the trend of each series that has enough samples after its warm-up."""
    first_seen: dict[tuple[str, str, str], float] = {}
    points: defaultdict[Series, list[tuple[Sample, float]]] = defaultdict(list)
    for sample in samples:
        for series, value in _values(sample):
            began = first_seen.setdefault((series.host, series.subject, series.lifetime), sample.at)
            if sample.at - began >= WARM_UP_SECONDS:
                points[series].append((sample, value))
    return [
        _trend(series, each)
        for series, each in sorted(points.items())
        if len(each) >= SAMPLES_MIN and each[-1][0].at - each[0][0].at >= SPAN_SECONDS_MIN
    ]


def retained(samples: Sequence[Sample]) -> dict[str, float]:
    """Returns the highest value on any host, in its last sample, of all that has a limit."""
    last = {sample.host: sample for sample in samples}.values()
    return {name: max((each.retained[name] for each in last), default=0) for name in RETAINED_MAX}


def _values(sample: Sample) -> Iterator[tuple[Series, float]]:
    for path, size in sample.disk.items():
        yield Series(host=sample.host, subject=path, resource="disk"), size
    for name, daemon in sample.daemons.items():
        role = "leader" if sample.leads and name == "warren-manager" else ""
        for resource, value in daemon["usage"].items():
            process = {"host": sample.host, "subject": name, "lifetime": daemon["lifetime"]}
            yield Series(**process, role=role, resource=resource), value


def _trend(series: Series, points: Sequence[tuple[Sample, float]]) -> Trend:
    early, late = _low_values([value for _, value in points])
    before, after = _low_values([_explained(series, sample) for sample, _ in points])
    minutes = (points[-1][0].at - points[0][0].at) / 60
    return Trend(
        series=series, minutes=minutes, early=early, late=late, explained=max(0, after - before)
    )


def _explained(series: Series, sample: Sample) -> float:
    amount = sample.objects["containers"] * GROWTH_PER_CONTAINER[series.resource]
    if (series.subject, series.resource) == ("warren-manager", "memory"):
        amount += sample.disk.get("/var/lib/warren/raft", 0) * MEMORY_PER_LOG_MB
    return amount


def _low_values(values: Sequence[float]) -> tuple[float, float]:
    """Returns the lower quartile of the first third, and the minimum of the last third."""
    third = len(values) // 3
    return sorted(values[:third])[third // 4], min(values[-third:])
