"""Applies, gets, lists and deletes admission policies. `admission.py` enforces them."""

from functools import partial

from warren.api import convert, warren_pb2
from warren.core.specs import admission_specs
from warren.core.specs.merging import SpecEdit
from warren.manager.api.writes import (
    Decide,
    WriteIntent,
    WriteOptions,
    apply_intent,
    execute_write,
)
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.admission import AdmissionPolicySpec, AdmissionPolicyView
from warren.model.errors import FailedPrecondition, NotFound
from warren.state import versions
from warren.state.cluster import ClusterState
from warren.state.commands import PutAdmissionPolicy, RemoveAdmissionPolicy


class AdmissionPoliciesApi:
    """Handles the admission policy RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def apply_admission_policy(
        self, request: warren_pb2.ApplyAdmissionPolicyRequest, caller: ApiCaller
    ) -> warren_pb2.AdmissionPolicyApplied:
        options = WriteOptions.of(request, caller)
        return await execute_write(self._context, options, self.decider(request))

    def decider(
        self, request: warren_pb2.ApplyAdmissionPolicyRequest
    ) -> Decide[warren_pb2.AdmissionPolicyApplied]:
        """Returns the function that decides the request on a given state."""
        given = convert.from_message(request.spec, AdmissionPolicySpec)

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.AdmissionPolicyApplied]:
            if not self._context.store.knows(versions.SINCE[PutAdmissionPolicy]):
                raise FailedPrecondition(
                    "admission policies require that all managers are upgraded"
                )
            stored = state.admission_policies.get(given.name)
            version = options.require_stored(stored, f"admission-policy {given.name}")
            before = stored.spec if stored is not None else None
            after = admission_specs.merge(before, given, request.fields)
            admission_specs.check(after, state)
            edit = SpecEdit(before=before, after=after, version=version)
            command = PutAdmissionPolicy(
                spec=after,
                expected_version=options.expected_version or version,
                now=self._context.now(),
            )
            respond = partial(warren_pb2.AdmissionPolicyApplied)
            return apply_intent(edit, command, "admission-policy", respond)

        return decide

    async def get_admission_policy(
        self, request: warren_pb2.GetAdmissionPolicyRequest, caller: ApiCaller
    ) -> warren_pb2.AdmissionPolicyView:
        state = await self._context.read(stale=request.stale)
        if request.name not in state.admission_policies:
            raise NotFound(f"there is no admission policy {request.name}")
        return self._view(state, request.name)

    async def list_admission_policies(
        self, request: warren_pb2.ListAdmissionPoliciesRequest, caller: ApiCaller
    ) -> warren_pb2.ListAdmissionPoliciesResponse:
        state = await self._context.read(stale=request.stale)
        views = [self._view(state, name) for name in sorted(state.admission_policies)]
        return warren_pb2.ListAdmissionPoliciesResponse(admission_policies=views)

    async def delete_admission_policy(
        self, request: warren_pb2.DeleteAdmissionPolicyRequest, caller: ApiCaller
    ) -> warren_pb2.DeleteAdmissionPolicyResponse:
        name, response = request.name, warren_pb2.DeleteAdmissionPolicyResponse

        def decide(
            state: ClusterState, options: WriteOptions
        ) -> WriteIntent[warren_pb2.DeleteAdmissionPolicyResponse]:
            stored = state.admission_policies.get(name)
            if stored is not None:
                options.require_version(stored.version, f"admission-policy {name}")
            remove = RemoveAdmissionPolicy(name=name, expected_version=request.expected_version)
            return WriteIntent(
                command=remove if stored is not None else None,
                version=stored.version if stored is not None else state.index,
                respond=lambda changed, _: response(changed=changed),
                summary=f"admission-policy {name} removed",
            )

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    def _view(self, state: ClusterState, name: str) -> warren_pb2.AdmissionPolicyView:
        view = AdmissionPolicyView(policy=state.admission_policies[name])
        message: warren_pb2.AdmissionPolicyView = convert.to_message(view)
        return message
