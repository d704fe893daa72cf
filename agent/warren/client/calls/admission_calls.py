"""The `Client` methods for admission policies."""

from collections.abc import Sequence

from warren.api import warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.model.admission import AdmissionPolicyApplied, AdmissionPolicySpec, AdmissionPolicyView


class AdmissionCalls(RpcCalls):
    """Manages the policies that changes to services, routes and other objects must pass."""

    def apply_admission_policy(
        self,
        spec: AdmissionPolicySpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        foresee: bool = False,
    ) -> AdmissionPolicyApplied:
        """Creates a policy, or changes the listed `fields` of it.

        With `foresee`, a dry run accepts a custom kind that is not defined yet.
        """
        return self._rpc(
            "ApplyAdmissionPolicy",
            AdmissionPolicyApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
            foresee=foresee,
        )

    def get_admission_policy(
        self, name: str, *, stale: bool = False, violations: bool = False
    ) -> AdmissionPolicyView:
        """Returns a policy, with `violations` also the existing objects that violate it.

        Raises NotFound if it is missing.
        """
        return self._rpc(
            "GetAdmissionPolicy", AdmissionPolicyView, name=name, stale=stale, violations=violations
        )

    def list_admission_policies(
        self, *, stale: bool = False, violations: bool = False
    ) -> tuple[AdmissionPolicyView, ...]:
        """Returns all policies, sorted by name."""
        return self._rpc_list(
            "ListAdmissionPolicies", AdmissionPolicyView, stale=stale, violations=violations
        )

    def delete_admission_policy(
        self, name: str, *, expected_version: int = 0, dry_run: bool = False
    ) -> bool:
        """Removes a policy. Returns False if it did not exist."""
        request = warren_pb2.DeleteAdmissionPolicyRequest(
            name=name, expected_version=expected_version, dry_run=dry_run
        )
        return bool(self._call("DeleteAdmissionPolicy", request).changed)
