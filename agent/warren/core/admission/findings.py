"""Turns violations into the messages that users get. This module does not load CEL."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from warren.core.admission.subjects import Subject
from warren.model import manifest
from warren.model.admission import ADMISSION_PREFIX, AdmissionAction, AdmissionPolicySpec, Violation
from warren.model.provenance import ObjectKey
from warren.model.webhooks import WebhookCall, WebhookChange, WebhookVerdict

MESSAGE_BYTES_MAX = 1500
"""The size after which a message omits further denials. It travels in a gRPC header."""
AUDITED_MAX = 50
"""The number of warnings of one call that the audit trail keeps."""
PLAN_LINES_MAX = 20

Warnings = Mapping[ObjectKey, tuple[str, ...]]
"""The warnings for each declared object."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """A denial or a warning."""

    policy: str
    key: ObjectKey
    line: str
    denies: bool = False


def violation(policy: AdmissionPolicySpec, subject: Subject, reason: str) -> Finding:
    """Returns the finding that the policy's action calls for."""
    denies = policy.action is AdmissionAction.DENY
    line = f"{ADMISSION_PREFIX}{policy.name} {'denied' if denies else 'warns about'} {subject}"
    return Finding(policy=policy.name, key=subject.key, line=f"{line}: {reason}", denies=denies)


def tolerated(policy: AdmissionPolicySpec, subject: Subject, reason: str) -> Finding:
    """Returns the warning for a service that is scaled although it violates the policy."""
    line = f"{ADMISSION_PREFIX}{policy.name} warns about {subject}, which can only be scaled"
    return Finding(policy=policy.name, key=subject.key, line=f"{line}: {reason}")


def webhook_change(subject: Subject) -> WebhookChange:
    """Returns the change as a webhook gets it."""
    before = manifest.to_dict(subject.before) if subject.before is not None else None
    after = manifest.to_dict(subject.after)
    return WebhookChange(kind=subject.kind, name=subject.after.name, before=before, after=after)


def webhook_call(policy: AdmissionPolicySpec, changes: Iterable[WebhookChange]) -> WebhookCall:
    """Returns the call with one change for each object. A one-off `update` comes last, and wins."""
    assert policy.webhook is not None
    distinct = {(each.kind, each.name): each for each in changes}
    return WebhookCall(policy=policy.name, webhook=policy.webhook, changes=tuple(distinct.values()))


def of_verdict(
    policy: AdmissionPolicySpec, sent: Sequence[Subject], verdict: WebhookVerdict
) -> Iterator[Finding]:
    """Yields a webhook's findings. Those about the whole call go to its first object."""
    by_name = {(each.kind, each.after.name): each for each in sent}
    for denial in verdict.denials:
        yield violation(policy, by_name[denial.kind, denial.name], denial.message)
    if verdict.failure:
        denies = policy.action is AdmissionAction.DENY
        yield Finding(policy=policy.name, key=sent[0].key, line=verdict.failure, denies=denies)
    for line in verdict.warnings:
        yield Finding(policy=policy.name, key=sent[0].key, line=line)


def denial_message(findings: Iterable[Finding]) -> str:
    """Returns the denials in one line, or an empty string if there is none."""
    lines = list(dict.fromkeys(each.line for each in findings if each.denies))
    shown = 1
    while shown < len(lines) and len("; ".join(lines[: shown + 1]).encode()) <= MESSAGE_BYTES_MAX:
        shown += 1
    more = [f"and {len(lines) - shown} more"] if len(lines) > shown else []
    return "; ".join((*lines[:shown], *more))


def warnings_of(findings: Iterable[Finding]) -> Warnings:
    """Returns the distinct warnings for each object."""
    lines: dict[ObjectKey, dict[str, None]] = {}
    for each in findings:
        if not each.denies:
            lines.setdefault(each.key, {})[each.line] = None
    return {key: tuple(found) for key, found in lines.items()}


def plan_lines(violations: Sequence[Violation]) -> tuple[str, ...]:
    """Describes the existing objects that violate a policy."""
    lines = [
        f"{each.kind} {each.name} violates admission policy {each.policy}: {each.reason}"
        for each in violations
    ]
    return _first(lines, PLAN_LINES_MAX)


def audited(warnings: Warnings) -> tuple[str, ...]:
    """Returns the warnings that the audit trail keeps."""
    return _first([line for found in warnings.values() for line in found], AUDITED_MAX)


def _first(lines: Sequence[str], count: int) -> tuple[str, ...]:
    return (*lines[:count], *([f"and {len(lines) - count} more"] if len(lines) > count else []))
