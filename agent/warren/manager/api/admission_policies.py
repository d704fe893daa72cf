"""Applies, gets, lists and deletes admission policies. `writes.py` enforces them."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from warren.api import convert, warren_pb2
from warren.core.admission import findings
from warren.core.specs import admission_specs
from warren.core.specs.merging import SpecEdit
from warren.manager import admission, time_slices
from warren.manager.api.kind_api import KindApi
from warren.manager.api.writes import (
    Decide,
    WriteIntent,
    WriteOptions,
    apply_intent,
    execute_write,
)
from warren.manager.authorization import ApiCaller
from warren.model import kinds
from warren.model.admission import (
    POLICIES_MAX,
    AdmissionPolicy,
    AdmissionPolicySpec,
    AdmissionPolicyView,
)
from warren.model.errors import NotFound, WarrenError, upgrade_needed
from warren.state.cluster import ClusterState
from warren.state.commands import PutAdmissionPolicy

VIOLATIONS_MAX = 100
"""The number of violations that a view lists for one policy."""
_ROLE_SINCE = 7
"""The command set version of the managers whose rules have `role` and durations in days."""


class AdmissionPoliciesApi(KindApi):
    """Handles the admission policy RPCs."""

    kind = kinds.ADMISSION_POLICY
    delete_admission_policy = KindApi.delete

    async def apply_admission_policy(
        self, request: warren_pb2.ApplyAdmissionPolicyRequest, caller: ApiCaller
    ) -> warren_pb2.AdmissionPolicyApplied:
        await self.prepare([request])
        options = WriteOptions.of(request, caller)
        applied = await execute_write(self._context, options, self.decider(request))
        await add_plans(self._context.store.state, [applied])
        return applied

    async def prepare(self, requests: Sequence[warren_pb2.ApplyAdmissionPolicyRequest]) -> None:
        """Compiles the expressions in time slices, so that the decision finds them cached."""
        await admission.load()
        from warren.core.admission import rules

        state, slicer = self._context.store.state, time_slices.TimeSlicer()
        with suppress(WarrenError):  # The decision reports the error.
            for request in requests[:POLICIES_MAX]:
                given = convert.from_message(request.spec, AdmissionPolicySpec)
                stored = state.admission_policies.get(given.name)
                before = stored.spec if stored is not None else None
                after = admission_specs.merge(before, given, request.fields)
                admission_specs.check(after, state)
                for key, kind in rules.expressions_of(after):
                    rules.check_expression(after, key, kind)
                    await slicer.checkpoint()

    def decider(
        self, request: warren_pb2.ApplyAdmissionPolicyRequest
    ) -> Decide[warren_pb2.AdmissionPolicyApplied]:
        """Returns the function that decides the request on a given state.

        The caller must have awaited `prepare`.
        """
        from warren.core.admission import rules

        given = convert.from_message(request.spec, AdmissionPolicySpec)

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.AdmissionPolicyApplied]:
            stored = state.admission_policies.get(given.name)
            version = options.require_stored(stored, f"admission-policy {given.name}")
            before = stored.spec if stored is not None else None
            after = admission_specs.merge(before, given, request.fields)
            admission_specs.check(after, state)
            foresee = options.dry_run and request.foresee
            warnings = admission_specs.check_references(before, after, state, foresee=foresee)
            warnings += rules.check(after)
            if not self._context.store.knows(_ROLE_SINCE):
                for key in rules.newer_keys(after):
                    raise upgrade_needed(f"{admission_specs.SECTION}.{after.name}.{key}")
            edit = SpecEdit(before=before, after=after, version=version)
            command = PutAdmissionPolicy(
                spec=after,
                expected_version=options.expected_version or version,
                now=self._context.now(),
            )
            respond = partial(warren_pb2.AdmissionPolicyApplied, warnings=warnings)
            return apply_intent(edit, command, "admission-policy", respond)

        return decide

    async def get_admission_policy(
        self, request: warren_pb2.GetAdmissionPolicyRequest, caller: ApiCaller
    ) -> warren_pb2.AdmissionPolicyView:
        state = await self._context.read(stale=request.stale)
        if request.name not in state.admission_policies:
            raise NotFound(f"admission policy {request.name} not found")
        policy = state.admission_policies[request.name]
        return (await _views(state, [policy], violations=request.violations))[0]

    async def list_admission_policies(
        self, request: warren_pb2.ListAdmissionPoliciesRequest, caller: ApiCaller
    ) -> warren_pb2.ListAdmissionPoliciesResponse:
        state = await self._context.read(stale=request.stale)
        policies = [each for _, each in sorted(state.admission_policies.items())]
        views = await _views(state, policies, violations=request.violations)
        return warren_pb2.ListAdmissionPoliciesResponse(admission_policies=views)


async def add_plans(
    state: ClusterState, applied: Sequence[warren_pb2.AdmissionPolicyApplied]
) -> None:
    """Lists the objects that violate each new or changed policy in its response."""
    changed = [each for each in applied if each.changed]
    specs = [convert.from_message(each.after, AdmissionPolicySpec) for each in changed]
    found = await admission.violations(state, specs)
    for each in changed:
        each.plan.extend(findings.plan_lines(found[each.after.name]))


async def _views(
    state: ClusterState, policies: Sequence[AdmissionPolicy], *, violations: bool
) -> list[warren_pb2.AdmissionPolicyView]:
    specs = [each.spec for each in policies if violations]
    found = await admission.violations(state, specs)
    as_written = await admission.violations(state, specs, as_written=True)

    def view(policy: AdmissionPolicy) -> warren_pb2.AdmissionPolicyView:
        listed = found.get(policy.spec.name, [])
        changed = findings.changed_verdicts(listed, as_written.get(policy.spec.name, []))
        message: warren_pb2.AdmissionPolicyView = convert.to_message(
            AdmissionPolicyView(
                policy=policy,
                violations=tuple(listed[:VIOLATIONS_MAX]),
                changed_verdicts=tuple(changed[:VIOLATIONS_MAX]),
            )
        )
        return message

    return await time_slices.map_sliced(view, policies)
