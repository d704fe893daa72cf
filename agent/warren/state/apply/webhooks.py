"""Applies the command that records the failures of validating webhooks."""

from warren.model.records import replace
from warren.state import commands as c
from warren.state import maps
from warren.state.cluster import ClusterState


def set_problem(state: ClusterState, command: c.SetWebhookProblem) -> ClusterState:
    """Sets or clears a policy's problem, unless its webhook was removed during the call."""
    before = state.admission_policies.get(command.policy)
    if before is None or before.spec.webhook is None:
        return state
    after = replace(before, webhook_problem=command.problem)
    policies = maps.put(state.admission_policies, command.policy, after)
    return replace(state, admission_policies=policies)
