"""Evaluates the expressions of admission policies. Importing this module loads CEL.

Only `true` admits. An expression that fails, or is too costly for an object, is a violation.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial

from warren.core.admission import effective, expressions, findings, typical
from warren.core.admission.expressions import ExpressionError, Inputs, TooCostlyError
from warren.core.admission.findings import Finding
from warren.core.admission.subjects import Cause, Subject
from warren.model import containers
from warren.model.admission import AdmissionAction, AdmissionPolicySpec, Spec
from warren.model.errors import InvalidInput
from warren.model.services import ServiceSpec
from warren.model.volumes import VolumeSpec

_SHOWN_CHARACTERS_MAX = 200
_SIMPLIFY = "use fewer nested loops, or simpler regular expressions"


def check(policy: AdmissionPolicySpec) -> tuple[str, ...]:
    """Returns warnings, or raises InvalidInput if an expression is invalid for one of its kinds."""
    found = (
        line for key, kind in expressions_of(policy) for line in check_expression(policy, key, kind)
    )
    return tuple(dict.fromkeys(found))


def expressions_of(policy: AdmissionPolicySpec) -> list[tuple[str, str]]:
    """Returns each key that has an expression, once with each of the policy's kinds."""
    keys = (key for key in ("when", "require") if getattr(policy, key))
    return [(key, kind) for key in keys for kind in policy.kinds]


def check_expression(policy: AdmissionPolicySpec, key: str, kind: str) -> list[str]:
    """Returns the warnings for the expression under the key, or raises InvalidInput."""
    path = f"admission_policies.{policy.name}.{key}"
    try:
        expression = expressions.compiled(getattr(policy, key), kind, policy.params)
        expression.check_cost(Inputs(kind, None))
    except ExpressionError as error:
        scope = f"for the kind {kind}: " if len(policy.kinds) > 1 else ""
        advice = f"; {_SIMPLIFY}" if isinstance(error, TooCostlyError) else ""
        raise InvalidInput(f"{scope}{error}{advice}", path=path) from None
    warnings = list(expression.warnings)
    try:
        if kind == "service":
            expression.check_cost(Inputs(kind, typical.service()))
    except TooCostlyError as error:
        warnings.append(f"{error} for {typical.DESCRIPTION}, which would violate it; {_SIMPLIFY}")
    return [f"{path}: {each}" for each in warnings]


def newer_keys(policy: AdmissionPolicySpec) -> Iterator[str]:
    """Yields the keys whose expressions the managers of 0.3.0 cannot compile."""
    for key, kind in expressions_of(policy):
        expression = expressions.compiled(getattr(policy, key), kind)
        if expression.has_days or (kind != "role" and "role" in expression.variables):
            yield key


def depends_on_user(policy: AdmissionPolicySpec) -> bool:
    """Returns whether the result depends on who asks, so that no stored object violates it."""
    caller = {"user", "role"} - ({"role"} & set(policy.kinds))
    return any(caller & each.variables for each in _compiled(policy))


class Evaluation:
    """Evaluates policies for one subject, which is converted only once."""

    def __init__(
        self, subject: Subject, user: str = "", role: str = "", *, as_written: bool = False
    ) -> None:
        """With `as_written`, expressions see the spec as those of 0.3.0 did."""
        self.subject = subject
        self._caller = user, role
        self._as_written = as_written
        self._binds = subject.binds(role)

    def is_selected(self, policy: AdmissionPolicySpec) -> bool:
        """Returns whether a webhook must see the subject, which it does if `when` fails."""
        if not self._binds or self.subject.cause is Cause.FORECAST:
            return False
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
            if isinstance(error, TooCostlyError):
                problem += " for this object; an operator must simplify the rule"
            return f"{policy.message} ({problem})" if policy.message else problem
        return policy.message or f"it must satisfy {_shortened(policy.require)}"

    def finding(self, policy: AdmissionPolicySpec, reason: str) -> Finding | None:
        """Returns the denial or the warning for a violation, if it needs one.

        A new policy must not keep anybody from operating an object that was there before it.
        """
        subject = self.subject
        if subject.cause is Cause.FORECAST and self._unchanged.reason(policy):
            return None
        done, field = _routine_change(subject.before, subject.after)
        is_harmless = done and not _reads(policy, field) and not depends_on_user(policy)
        if is_harmless and policy.action is AdmissionAction.DENY and self._unchanged.reason(policy):
            return findings.tolerated(policy, subject, done, reason)
        if subject.cause is Cause.REQUEST and _reads(policy, "pushed"):
            reason += "".join(
                f"; {name} names a pushed image, which warren image rm removes"
                for name in sorted(_pushed_images(subject.after) - _pushed_images(subject.before))
            )
        return findings.violation(policy, subject, reason, binds=self._binds)

    def _holds(self, text: str, policy: AdmissionPolicySpec) -> bool:
        if not text:
            return True
        subject = self.subject
        expression, inputs = expressions.compiled(text, subject.kind, policy.params), self._inputs
        is_abridged = any(map(effective.has_large_range, (subject.before, subject.after)))
        if is_abridged and not self._as_written:
            view = partial(effective.of_spec, ports=_numbers_around(text, *policy.params))
            inputs = Inputs(subject.kind, subject, *self._caller, view)
        return expression.evaluate(inputs)

    @cached_property
    def _inputs(self) -> Inputs:
        view = (lambda spec: spec) if self._as_written else effective.of_spec
        return Inputs(self.subject.kind, self.subject, *self._caller, view)

    @cached_property
    def _unchanged(self) -> "Evaluation":
        assert self.subject.before is not None
        return Evaluation(replace(self.subject, after=self.subject.before), *self._caller)


def _routine_change(before: Spec | None, after: Spec) -> tuple[str, str]:
    """Names a change that only scales, pauses or moves, and the field that it could make worse."""
    if isinstance(before, VolumeSpec) and isinstance(after, VolumeSpec):
        return ("moved", "node") if replace(before, node=after.node) == after else ("", "")
    if not isinstance(before, ServiceSpec) or not isinstance(after, ServiceSpec):
        return "", ""
    if replace(before, replicas=after.replicas) == after:
        return "scaled", "replicas" if after.replicas > before.replicas else ""
    old, new = before.job, after.job
    if old and new and replace(before, job=replace(old, paused=new.paused)) == after:
        return "paused or resumed", "" if new.paused else "paused"
    return "", ""


def _pushed_images(spec: Spec | None) -> set[str]:
    views = containers.containers_of(spec) if isinstance(spec, ServiceSpec) else ()
    return {each.image.partition("@")[0] for each in views if each.pushed}


def _numbers_around(*texts: str) -> set[int]:
    """Returns the ports at which a comparison with one of the numbers can change its result."""
    found = re.findall(r"0[xX][0-9a-fA-F]{1,8}|[0-9]{1,10}", " ".join(texts))
    numbers = (int(each, 16 if "x" in each.lower() else 10) for each in found)
    return {number + step for number in numbers for step in (-1, 0, 1)}


def _reads(policy: AdmissionPolicySpec, field: str) -> bool:
    return any(field in each.fields for each in _compiled(policy))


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
