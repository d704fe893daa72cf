"""Renders the results of a soak test as Markdown."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from tests.faults.soak import trends
from tests.faults.soak.plan import Fault, Kind
from tests.faults.soak.trends import Sample, Trend


@dataclass(frozen=True, slots=True, kw_only=True)
class Outcome:
    """The HTTPS requests from the start of one fault to the start of the next."""

    fault: Fault
    seconds: float
    sent: int
    failed: int


def render(
    verdicts: Mapping[str, Sequence[str]],
    outcomes: Sequence[Outcome],
    activity: Mapping[str, int],
    samples: Sequence[Sample],
) -> str:
    judged = trends.trends(samples)
    limits = ", ".join(f"{name} {most:g}" for name, most in trends.GROWTH_MAX.items())
    retained = trends.retained(samples)
    sections = {
        "Verdicts": _table(
            ("Check", "Result"),
            [(name, "FAILED: " + "; ".join(f) if f else "passed") for name, f in verdicts.items()],
        ),
        "Requests by fault": _requests(outcomes),
        "Activity": _table(("What", "Count"), sorted(activity.items())),
        f"Daemons (growth allowed: {limits}; sizes in MB)": _daemons(judged),
        "Directories (MB)": _directories(t for t in judged if not t.grows_by_design),
        "Directories that grow by design (MB)": _directories(
            t for t in judged if t.grows_by_design
        ),
        "Retained data": _table(
            ("What", "At the end", "Limit"),
            [(name, retained[name], most) for name, most in trends.RETAINED_MAX.items()],
        ),
    }
    return "\n".join(f"## {title}\n\n{text}\n" for title, text in sections.items())


def _requests(outcomes: Sequence[Outcome]) -> str:
    totals: dict[Kind, Counter[str]] = {kind: Counter() for kind in Kind}
    for each in outcomes:
        totals[each.fault.kind].update(count=1, sent=each.sent, failed=each.failed)
    rows = {kind.value: total for kind, total in totals.items() if total}
    rows["all"] = sum(totals.values(), Counter())
    return _table(
        ("Fault", "Count", "Sent", "Failed"),
        [(name, each["count"], each["sent"], each["failed"]) for name, each in rows.items()],
    )


def _daemons(judged: Iterable[Trend]) -> str:
    rows: defaultdict[tuple[str, str, str, str], dict[str, str]] = defaultdict(dict)
    for each in judged:
        series = each.series
        if series.lifetime:
            name = f"{series.subject} {series.role}".strip()
            key = (series.host, name, f"{each.minutes:.0f}", series.lifetime)
            rows[key][series.resource] = _change(each)
    return _table(
        ("Host", "Daemon", "Minutes", "Memory", "Descriptors", "Threads"),
        [(*key[:3], r["memory"], r["descriptors"], r["threads"]) for key, r in rows.items()],
    )


def _directories(judged: Iterable[Trend]) -> str:
    rows = [(t.series.subject, t.series.host, _change(t)) for t in judged if not t.series.lifetime]
    return _table(("Directory", "Host", "Disk use"), sorted(rows))


def _change(trend: Trend) -> str:
    explained = f" ({round(trend.explained, 1):g} explained)" if trend.explained >= 1 else ""
    return f"{round(trend.early, 1):g} to {round(trend.late, 1):g}{explained}"


def _table(headings: Sequence[str], rows: Sequence[Sequence[object]]) -> str:
    if not rows:
        return "Nothing has been judged."
    lines = (headings, ["---"] * len(headings), *rows)
    return "\n".join(f"| {' | '.join(map(str, line))} |" for line in lines)
