"""Evaluates the admission policies for a user's write. `api/writes.py` is the only caller.

Rules run on the event loop, in time slices. Webhooks are never called from the decision itself,
which may hold a lock: it raises `WebhooksPending`, and is repeated once they have responded.
"""

import asyncio
import importlib
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from warren.core.admission import findings, holds, subjects
from warren.core.admission.findings import Finding
from warren.core.admission.subjects import Subject
from warren.manager.time_slices import TimeSlicer
from warren.model.admission import AdmissionPolicySpec, Violation
from warren.model.errors import FailedPrecondition
from warren.model.webhooks import WebhookCall, WebhookChange, WebhookVerdict
from warren.state.cluster import ClusterState
from warren.state.commands import Command
from warren.telemetry.exposition import Metric, Sample, metric_family

_is_loaded = False


class WebhooksPending(Exception):
    """Interrupts a decision that needs the verdicts of these calls."""

    def __init__(
        self, state: ClusterState, command: Command, calls: list[WebhookCall], owner: str
    ) -> None:
        self.state = state
        self.command = command
        self.calls = calls
        self.owner = owner


@dataclass(slots=True)
class AdmissionCounts:
    """The number of writes that each policy has denied or warned about on this manager."""

    denials: Counter[str] = field(default_factory=Counter)
    warnings: Counter[str] = field(default_factory=Counter)

    def metrics(self, state: ClusterState) -> tuple[Metric, ...]:
        """Returns the counters of the stored policies, so none for a cluster without any."""
        names = sorted(state.admission_policies)
        described = (
            ("denials", "Writes that a policy denied, not counting dry runs.", self.denials),
            ("warnings", "Writes that a policy admitted with a warning.", self.warnings),
        )
        return tuple(
            metric_family(
                f"admission_{noun}_total",
                text,
                [Sample(labels={"policy": name}, value=counts[name]) for name in names],
                kind="counter",
            )
            for noun, text, counts in described
            if names
        )


@dataclass(slots=True)
class Admission:
    """The admission of one API call, across all attempts to decide it."""

    user: str
    role: str
    calls: Sequence[WebhookCall] = ()
    verdicts: Sequence[WebhookVerdict] = ()
    """The verdicts for `calls`. They stay valid while a decision leads to the same calls."""

    async def evaluate(
        self, state: ClusterState, command: Command, *, webhooks: bool = True
    ) -> list[Finding]:
        """Returns the denials and warnings for the command, or raises WebhooksPending."""
        policies = subjects.policies_for(state, command)
        if not policies or not await self._load(state, command):
            return []
        from warren.core.admission.rules import Evaluation

        found: list[Finding] = []
        selected: dict[str, list[Subject]] = {each.name: [] for each in policies if each.webhook}
        slicer = TimeSlicer()
        for subject in subjects.of_command(state, command):
            if problem := holds.label_problem(state, subject.before, subject.after):
                binding = (each for each in policies if "service" in each.kinds)
                found += [findings.violation(each, subject, problem) for each in binding]
            evaluation = Evaluation(subject, self.user, self.role)
            for policy in policies:
                await slicer.checkpoint()
                if subject.kind not in policy.kinds:
                    continue
                if policy.webhook is not None:
                    selected[policy.name] += [subject] if evaluation.is_selected(policy) else []
                elif reason := evaluation.reason(policy):
                    await slicer.checkpoint()
                    found += filter(None, [evaluation.finding(policy, reason)])
        if not webhooks or not any(selected.values()) or any(each.denies for each in found):
            return found
        asked = [each for each in policies if each.webhook is not None]
        calls = await _calls(asked, selected)
        if calls != self.calls:
            owner = next(each[0].owner for each in selected.values() if each)
            raise WebhooksPending(state, command, calls, owner)
        for policy, verdict in zip(asked, self.verdicts, strict=True):
            found += findings.of_verdict(policy, selected[policy.name], verdict)
        return found

    async def _load(self, state: ClusterState, command: Command) -> bool:
        """Loads CEL. If that fails, it returns False for a command that no policy could deny."""
        try:
            await load()
        except FailedPrecondition:
            if any(each.binds(self.role) for each in subjects.of_command(state, command)):
                raise
            return False
        return True


async def violations(
    state: ClusterState, policies: Sequence[AdmissionPolicySpec], *, as_written: bool = False
) -> dict[str, list[Violation]]:
    """Returns the stored objects that violate each policy's rule. No webhook is called."""
    found: dict[str, list[Violation]] = {each.name: [] for each in policies}
    if not policies:
        return found
    await load()
    from warren.core.admission import rules

    ruled = [each for each in policies if each.require and not rules.depends_on_user(each)]
    slicer = TimeSlicer()
    for subject in subjects.existing(state, tuple({k for each in ruled for k in each.kinds})):
        evaluation = rules.Evaluation(subject, as_written=as_written)
        kind, name = subject.kind, subject.after.name
        for policy in ruled:
            await slicer.checkpoint()
            if kind in policy.kinds and (reason := evaluation.reason(policy)):
                violation = Violation(policy=policy.name, kind=kind, name=name, reason=reason)
                found[policy.name].append(violation)
    return found


async def load() -> None:
    """Loads CEL in a thread, unless it is loaded already."""
    global _is_loaded
    if not _is_loaded:
        await asyncio.to_thread(_import)
        from warren.core.admission import expressions

        expressions.prepare()
        _is_loaded = True


def _import() -> None:
    from importlib import metadata  # It takes 0.8 MB, which a cluster without policies saves.

    try:
        # Loading a shared library holds the GIL, so it must not have to wait for the disk.
        for file in metadata.files("cel-expr-python") or ():
            if file.name.startswith(("cel.", "ext_strings.")):
                Path(file.locate()).read_bytes()
        importlib.import_module("warren.core.admission.rules")
    except ImportError as error:
        message = f"expressions need cel-expr-python, which this manager cannot load: {error}"
        raise FailedPrecondition(message) from error


async def _calls(
    policies: Sequence[AdmissionPolicySpec], selected: dict[str, list[Subject]]
) -> list[WebhookCall]:
    """Returns a call for each policy. One without changes sends nothing."""
    changes: dict[int, WebhookChange] = {}
    slicer = TimeSlicer()
    for subject in (subject for each in selected.values() for subject in each):
        if id(subject) not in changes:
            changes[id(subject)] = findings.webhook_change(subject)
            await slicer.checkpoint()
    return [
        findings.webhook_call(policy, (changes[id(each)] for each in selected[policy.name]))
        for policy in policies
    ]
