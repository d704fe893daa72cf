"""Evaluates the expressions of admission policies. Importing this module loads CEL.

Only `true` admits. An expression that fails, or is too costly for an object, is a violation.
"""

from contextlib import suppress
from dataclasses import replace
from functools import cached_property

from warren.core.admission import expressions, findings
from warren.core.admission.expressions import ExpressionError, Inputs
from warren.core.admission.findings import Finding
from warren.core.admission.subjects import Subject
from warren.model.admission import AdmissionAction, AdmissionPolicySpec
from warren.model.errors import InvalidInput

_SHOWN_CHARACTERS_MAX = 200


def check(policy: AdmissionPolicySpec) -> None:
    """Raises InvalidInput if an expression is invalid for one of the policy's kinds."""
    for key, kind in expressions_of(policy):
        check_expression(policy, key, kind)


def expressions_of(policy: AdmissionPolicySpec) -> list[tuple[str, str]]:
    """Returns each key that has an expression, once with each of the policy's kinds."""
    keys = (key for key in ("when", "require") if getattr(policy, key))
    return [(key, kind) for key in keys for kind in policy.kinds]


def check_expression(policy: AdmissionPolicySpec, key: str, kind: str) -> None:
    """Raises InvalidInput if the expression under the key is invalid for the kind."""
    try:
        expressions.compiled(getattr(policy, key), kind, policy.params).check_cost(kind)
    except ExpressionError as error:
        scope = f"for the kind {kind}: " if len(policy.kinds) > 1 else ""
        path = f"admission_policies.{policy.name}.{key}"
        raise InvalidInput(f"{scope}{error}", path=path) from None


def depends_on_user(policy: AdmissionPolicySpec) -> bool:
    """Returns whether the result depends on who asks, so that no stored object violates it."""
    return any("user" in each.variables for each in _compiled(policy))


class Evaluation:
    """Evaluates policies for one subject, which is converted only once."""

    def __init__(self, subject: Subject, user: str = "") -> None:
        self.subject = subject
        self._inputs = Inputs(subject.kind, subject, user)

    def is_selected(self, policy: AdmissionPolicySpec) -> bool:
        """Returns whether a webhook must see the subject, which it does if `when` fails."""
        try:
            return self._holds(policy.when, policy)
        except ExpressionError:
            return True

    def reason(self, policy: AdmissionPolicySpec) -> str:
        """Returns why the subject violates the policy's rule, or an empty string."""
        key = "when"
        try:
            if policy.when and not self._holds(policy.when, policy):
                return ""
            key = "require"
            if self._holds(policy.require, policy):
                return ""
        except ExpressionError as error:
            problem = f"{key} could not be evaluated: {error}"
            return f"{policy.message} ({problem})" if policy.message else problem
        return policy.message or f"it must satisfy {_shortened(policy.require)}"

    def finding(self, policy: AdmissionPolicySpec, reason: str) -> Finding:
        """Returns the denial or the warning for a violation.

        A new policy must not keep anybody from scaling a service that was there before it.
        """
        if policy.action is AdmissionAction.DENY and self._may_scale(policy):
            return findings.tolerated(policy, self.subject, reason)
        return findings.violation(policy, self.subject, reason)

    def _holds(self, text: str, policy: AdmissionPolicySpec) -> bool:
        if not text:
            return True
        return expressions.compiled(text, self.subject.kind, policy.params).evaluate(self._inputs)

    def _may_scale(self, policy: AdmissionPolicySpec) -> bool:
        added = self.subject.added_replicas
        if added is None or depends_on_user(policy):
            return False
        if added > 0 and any("replicas" in each.fields for each in _compiled(policy)):
            return False
        return bool(self._unchanged.reason(policy))

    @cached_property
    def _unchanged(self) -> "Evaluation":
        assert self.subject.before is not None
        return Evaluation(replace(self.subject, after=self.subject.before))


def _compiled(policy: AdmissionPolicySpec) -> list[expressions.Expression]:
    """Returns the policy's expressions, without those that this release no longer accepts."""
    found = []
    for text in filter(None, (policy.when, policy.require)):
        with suppress(ExpressionError):
            found.append(expressions.compiled(text, policy.kinds[0]))
    return found


def _shortened(text: str) -> str:
    line = " ".join("".join(each if each.isprintable() else " " for each in text).split())
    return line if len(line) <= _SHOWN_CHARACTERS_MAX else f"{line[:_SHOWN_CHARACTERS_MAX]}..."
