"""Combines the results of the security checks with a baseline into a report."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime

from warren.core.security.checks import CHECKS, Finding, NotRun, Result, Severity

Key = tuple[str, str, str]
Baseline = Mapping[Key, str]
"""The reason why each finding is accepted, by `Finding.key`. The reason may be empty."""
FAIL_ON = ("high", "medium", "low", "never")


@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """The outcome of all checks."""

    cluster: str
    checked_at: datetime
    findings: tuple[Finding, ...]
    """The new and the accepted findings, the most urgent first."""
    not_run: tuple[NotRun, ...]
    baseline: Baseline
    fail_on: str
    """One of FAIL_ON."""

    @property
    def new(self) -> tuple[Finding, ...]:
        """The findings that the baseline does not accept."""
        return tuple(each for each in self.findings if each.key not in self.baseline)

    @property
    def accepted(self) -> tuple[Finding, ...]:
        """The findings that the baseline accepts."""
        return tuple(each for each in self.findings if each.key in self.baseline)

    @property
    def fixed(self) -> tuple[Key, ...]:
        """The baseline's entries whose check ran and no longer finds them."""
        found = {each.key for each in self.findings}
        unknown = {(check, each.object) for each in self.not_run for check in each.checks}
        return tuple(
            key
            for key in sorted(self.baseline)
            if key not in found and key[0] in CHECKS  # A newer release may have written it.
            if unknown.isdisjoint({(key[0], ""), (key[0], key[1])})
        )

    @property
    def result(self) -> str:
        """`failed` for new findings from `fail_on` up, else `incomplete` after an error, else
        `passed`.
        """
        if self.fail_on != "never":
            limit = Severity(self.fail_on).rank
            if any(CHECKS[each.check].severity.rank <= limit for each in self.new):
                return "failed"
        return "incomplete" if any(each.error for each in self.not_run) else "passed"

    @property
    def is_failure(self) -> bool:
        """True if the command or the playbook must fail."""
        return self.fail_on != "never" and self.result != "passed"

    def statuses(self) -> dict[str, str]:
        """Returns the status of each check. It has `passed` only if it ran for every object."""
        found = dict.fromkeys(CHECKS, "passed")
        for each in sorted(self.not_run, key=lambda each: (each.error, not each.object)):
            status = "error" if each.error else "partial" if each.object else "skipped"
            found.update(dict.fromkeys(each.checks, status))
        found.update((each.check, "accepted") for each in self.accepted)
        found.update((each.check, "failed") for each in self.new)
        return found

    def next_baseline(self) -> Baseline:
        """Returns the baseline that accepts all findings.

        It keeps the reasons, and the entries of checks that did not run, so that the CLI and the
        playbook can share one file.
        """
        fixed = set(self.fixed)
        kept = {key: reason for key, reason in self.baseline.items() if key not in fixed}
        return {each.key: "" for each in self.findings} | kept


def build(
    cluster: str, now: datetime, results: Iterable[Result], baseline: Baseline, fail_on: str
) -> Report:
    """Returns the report for the results, without duplicates and in a stable order."""
    unique = tuple(dict.fromkeys(results))
    findings = (each for each in unique if isinstance(each, Finding))
    return Report(
        cluster=cluster,
        checked_at=now,
        findings=tuple(
            sorted(findings, key=lambda each: (CHECKS[each.check].severity.rank, each.key))
        ),
        not_run=tuple(each for each in unique if isinstance(each, NotRun) and each.checks),
        baseline=baseline,
        fail_on=fail_on,
    )
