"""Formats a security report as plain data, for JSON, and as text."""

import textwrap
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any

from warren.core.security.checks import CHECKS, Check, Finding, NotRun, Severity
from warren.core.security.reports import Report
from warren.model.units import format_time

SCHEMA = 1
"""The version of the JSON format. Keys can be added without changing it."""
_WIDTH = 100
_NAMES_SHOWN = 10


def to_data(report: Report) -> dict[str, Any]:
    """Returns the report as plain data."""
    statuses = report.statuses()
    return {
        "schema": SCHEMA,
        "cluster": report.cluster,
        "checked_at": format_time(report.checked_at),
        "fail_on": report.fail_on,
        "result": report.result,
        "summary": counts(report),
        "findings": [_finding(each, report) for each in report.findings],
        "fixed": [dict(zip(("check", "object", "item"), k, strict=True)) for k in report.fixed],
        "not_run": [
            {"checks": list(n.checks), "object": n.object, "reason": n.reason, "error": n.error}
            for n in report.not_run
        ],
        "checks": [
            {"id": c.id, "severity": c.severity.value, "title": c.title, "status": statuses[c.id]}
            for c in CHECKS.values()
        ],
    }


def to_text(report: Report) -> str:
    """Returns the new findings by check, then what did not run, and the summary."""
    return "\n".join((*_new_lines(report), *_other_lines(report), summary(report))) + "\n"


def counts(report: Report) -> dict[str, int]:
    """Returns the number of new findings by severity, and of the report's other entries."""
    severities = [CHECKS[each.check].severity for each in report.new]
    return {
        **{each.value: severities.count(each) for each in Severity},
        "accepted": len(report.accepted),
        "fixed": len(report.fixed),
        "errors": sum(each.error for each in report.not_run),
    }


def summary(report: Report) -> str:
    """Returns one line with the result and the counts."""
    found = counts(report)
    parts = [f"new findings: {found['high']} high, {found['medium']} medium, {found['low']} low"]
    if report.baseline:
        parts.append(f"baseline: {found['accepted']} accepted, {found['fixed']} fixed")
    if found["errors"]:
        parts.append(f"errors: {found['errors']}")
    return f"Security check {report.result} (fail on {report.fail_on}); {'; '.join(parts)}"


def by_check(findings: Iterable[Finding]) -> Iterator[tuple[Check, dict[str, list[Finding]]]]:
    """Groups sorted findings by check, and then by fix."""
    for check, group in groupby(findings, key=lambda each: each.check):
        fixes = defaultdict(list)
        for finding in group:
            fixes[finding.fix].append(finding)
        yield CHECKS[check], fixes


def by_reason(not_run: Iterable[NotRun]) -> Iterator[tuple[NotRun, list[str]]]:
    """Yields each distinct group of checks that did not run with its objects, errors first."""
    groups: dict[object, tuple[NotRun, list[str]]] = {}
    for each in sorted(not_run, key=lambda each: not each.error):
        _, objects = groups.setdefault((each.checks, each.reason, each.error), (each, []))
        objects.extend(filter(None, (each.object,)))
    yield from groups.values()


def id_ranges(ids: Sequence[str]) -> str:
    """Lists check IDs briefly, as in `HOST-01 to HOST-10, MGR-11`."""
    runs: list[list[str]] = []
    for each in ids:
        prefix, _, number = each.partition("-")
        if runs and runs[-1][-1] == f"{prefix}-{int(number) - 1:02}":
            runs[-1].append(each)
        else:
            runs.append([each])
    return ", ".join(f"{run[0]} to {run[-1]}" if len(run) > 2 else ", ".join(run) for run in runs)


def _finding(finding: Finding, report: Report) -> dict[str, Any]:
    check = CHECKS[finding.check]
    return {
        "check": check.id,
        "severity": check.severity.value,
        "title": check.title,
        "object": finding.object,
        "item": finding.item,
        "message": finding.message,
        "why": check.why,
        "fix": finding.fix,
        "accepted": finding.key in report.baseline,
        "reason": report.baseline.get(finding.key, ""),
    }


def _new_lines(report: Report) -> Iterator[str]:
    for check, fixes in by_check(report.new):
        yield f"{check.severity.value.upper()} {check.id}: {check.title}"
        yield f"  {check.why}"
        for fix, findings in fixes.items():
            objects = defaultdict(list)
            for finding in findings:
                objects[finding.message].append(finding.object)
            for message, names in objects.items():
                yield _one_line(f"  - {_names(names)}: {message}")
            yield _one_line(f"    Fix: {fix}")  # It is not wrapped, so that commands can be copied.
        yield ""


def _other_lines(report: Report) -> Iterator[str]:
    if report.fixed:
        yield "Fixed, and no longer needed in the baseline:"
        yield from (_one_line(f"  - {' '.join(key).strip()}") for key in report.fixed)
        yield ""
    if report.not_run:
        yield "Not run:"
        for first, objects in by_reason(report.not_run):
            scope = f" for {_names(objects)}" if objects else ""
            line = f"{'ERROR: ' * first.error}{id_ranges(first.checks)}{scope}: {first.reason}"
            yield from textwrap.wrap(
                _one_line(line),
                _WIDTH,
                initial_indent="  - ",
                subsequent_indent="    ",
                break_on_hyphens=False,
                break_long_words=False,
            )
        yield ""


def _names(names: Sequence[str]) -> str:
    shown, more = ", ".join(names[:_NAMES_SHOWN]), len(names) - _NAMES_SHOWN
    return f"{shown} and {more} more" if more > 0 else shown


def _one_line(text: str) -> str:
    """Escapes control characters, so that a name on a host cannot add lines to the report."""
    return "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text)
