"""Turns violations into the messages that users get. This module does not load CEL."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from warren.core.admission import effective
from warren.core.admission.subjects import Cause, Subject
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


def violation(
    policy: AdmissionPolicySpec, subject: Subject, reason: str, *, binds: bool = True
) -> Finding:
    """Returns the finding that the policy's action calls for, or a warning unless it `binds`."""
    denies = binds and policy.action is AdmissionAction.DENY
    line = f"{ADMISSION_PREFIX}{policy.name} {'denied' if denies else 'warns about'} {subject}"
    return Finding(policy=policy.name, key=subject.key, line=f"{line}: {reason}", denies=denies)


def tolerated(policy: AdmissionPolicySpec, subject: Subject, done: str, reason: str) -> Finding:
    """Returns the warning for a routine change to an object that already violates the policy."""
    line = f"{ADMISSION_PREFIX}{policy.name} warns about {subject}, which can only be {done}"
    return Finding(policy=policy.name, key=subject.key, line=f"{line}: {reason}")


def webhook_change(subject: Subject) -> WebhookChange:
    """Returns the change as a webhook gets it."""
    before = manifest.to_dict(effective.of_spec(subject.before)) if subject.before else None
    after = manifest.to_dict(effective.of_spec(subject.after))
    return WebhookChange(kind=subject.kind, name=subject.after.name, before=before, after=after)


def webhook_call(policy: AdmissionPolicySpec, changes: Iterable[WebhookChange]) -> WebhookCall:
    """Returns the call, in which an object appears once for each form that it can take."""
    assert policy.webhook is not None
    return WebhookCall(policy=policy.name, webhook=policy.webhook, changes=tuple(changes))


def of_verdict(
    policy: AdmissionPolicySpec, sent: Sequence[Subject], verdict: WebhookVerdict
) -> Iterator[Finding]:
    """Yields a webhook's findings. Those about the whole call go to its first object."""
    by_name = {(each.kind, each.after.name): each for each in reversed(sent)}
    for denial in verdict.denials:
        yield violation(policy, by_name[denial.kind, denial.name], denial.message)
    if verdict.failure:
        denies = policy.action is AdmissionAction.DENY and sent[0].cause is not Cause.ROLLBACK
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


def changed_verdicts(now: Sequence[Violation], as_written: Sequence[Violation]) -> list[Violation]:
    """Returns the objects that are in only one of the lists, each with the direction."""
    changed = []
    for found, others, reason in (
        (now, as_written, "violates the rule with the settings in effect, but not as written"),
        (as_written, now, "passes the rule with the settings in effect, but not as written"),
    ):
        known = {(each.kind, each.name) for each in others}
        changed += [replace(v, reason=reason) for v in found if (v.kind, v.name) not in known]
    return changed


def audited(warnings: Warnings) -> tuple[str, ...]:
    """Returns the warnings that the audit trail keeps."""
    return _first([line for found in warnings.values() for line in found], AUDITED_MAX)


def _first(lines: Sequence[str], count: int) -> tuple[str, ...]:
    return (*lines[:count], *([f"and {len(lines) - count} more"] if len(lines) > count else []))
