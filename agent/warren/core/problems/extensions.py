"""Finds the problems of extensions: admission webhooks, rankings and custom resources."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.base import names
from warren.core.placement import ranking_filters, rankings
from warren.core.problems.problem import Kind, Problem, Subject
from warren.model.custom_resources import CustomResource
from warren.state.cluster import ClusterState


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of all extensions."""
    for name, policy in state.admission_policies.items():
        if policy.webhook_problem:
            message = f"the last call to its webhook failed: {policy.webhook_problem}"
            yield Subject(Kind.ADMISSION_POLICY, name).warning(message)
    for name, followers in state.ranked().items():
        yield from _ranking(state, name, followers)
    for key, resource in state.custom_resources.items():
        if reason := _unready_reason(state, resource):
            yield Subject(Kind.CUSTOM_RESOURCE, key).unfinished(reason, resource.updated_at, now)


def _ranking(state: ClusterState, name: str, followers: frozenset[str]) -> Iterator[Problem]:
    subject, reason = Subject(Kind.RANKING, name), ranking_filters.problem(state, name)
    if not reason:
        yield from map(subject.warning, rankings.view(state, name).warnings)
        return
    since = state.rankings[name].expires_at if name in state.rankings else None
    if waiting := sum(state.services[each].spec.placement.ranking_required for each in followers):
        effect = f"new tasks of {names.count(waiting, 'service')} wait for it"
        yield subject.critical(f"{reason}, so {effect}", since)
    else:
        effect = f"new tasks of {names.count(len(followers), 'service')} are placed without it"
        yield subject.warning(f"{reason}, so {effect}", since)


def _unready_reason(state: ClusterState, resource: CustomResource) -> str:
    """Returns "" for a ready object, and for plain data, on which no controller ever reports."""
    status = resource.status
    if resource.is_ready:
        return ""
    if resource.removing:
        return "is being removed: waiting for its controller"
    if resource.is_observed:
        return f"not ready: {status.message}" if status.message else "not ready"
    is_controlled = state.custom_resource_definitions[resource.spec.kind].spec.controlled
    is_awaited = is_controlled or status.observed_version > 0
    return "its controller has not reported on the latest change" if is_awaited else ""
