"""Applies the commands that change admission policies. No policy is ever evaluated here."""

from warren.model.admission import AdmissionPolicy
from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState
from warren.state.rejections import Rejection, existing, expect_version

POLICIES_CHANGED = "an admission policy changed during the request; try again"


def put(state: ClusterState, command: c.PutAdmissionPolicy) -> ClusterState:
    """Creates or updates a policy."""
    name = command.spec.name
    before = state.admission_policies.get(name)
    expect_version(before, command.expected_version, f"admission-policy {name}")
    stored = AdmissionPolicy(
        spec=command.spec,
        version=state.index,
        created_at=before.created_at if before is not None else command.now,
        updated_at=command.now,
        provenance=before.provenance if before is not None else None,
    )
    if before is not None and before.spec.webhook == command.spec.webhook:
        stored = replace(stored, webhook_problem=before.webhook_problem)
    return replace(state, admission_policies=maps.put(state.admission_policies, name, stored))


def remove(state: ClusterState, command: c.RemoveAdmissionPolicy) -> ClusterState:
    """Removes a policy."""
    name = command.name
    before = existing(state.admission_policies, name, "admission-policy")
    if command.expected_version:
        expect_version(before, command.expected_version, f"admission-policy {name}")
    return replace(state, admission_policies=maps.without(state.admission_policies, name))


def require_evaluated(state: ClusterState, transaction: c.Transaction) -> None:
    """Rejects a transaction that was admitted before one of the policies was stored."""
    index = transaction.admitted_at
    if index and any(each.version > index for each in state.admission_policies.values()):
        raise Rejection("Conflict", POLICIES_CHANGED)
