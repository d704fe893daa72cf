"""Derives which optional features a cluster uses. The dashboard's menu omits the others.

The change feed asks for every new state, so the cost depends on the number of changed services and
routes, and not on their total.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from warren.model.routes import Route, RouteTls
from warren.model.services import Service
from warren.state import maps
from warren.state.cluster import ClusterState


class OptionalFeature(Enum):
    """A feature whose page is empty in a cluster that does not use it."""

    ADMISSION_POLICIES = "admission_policies"
    CERTIFICATES = "certificates"
    CONFIGS = "configs"
    CUSTOM_RESOURCES = "custom_resources"
    FEDERATION = "federation"
    IDENTITIES = "identities"
    JOBS = "jobs"
    RANKINGS = "rankings"
    ROUTES = "routes"
    SECRETS = "secrets"
    STACKS = "stacks"
    TRAFFIC = "traffic"
    VOLUMES = "volumes"


@dataclass(frozen=True, slots=True)
class UsedFeatures:
    """The optional features that a cluster uses, sorted by name."""

    features: tuple[OptionalFeature, ...]


def of(state: ClusterState) -> UsedFeatures:
    """Returns the features of which the state has an object, or to which a spec refers."""
    objects = {
        OptionalFeature.ADMISSION_POLICIES: state.admission_policies,
        OptionalFeature.CERTIFICATES: state.certificates,
        OptionalFeature.CONFIGS: state.configs,
        OptionalFeature.CUSTOM_RESOURCES: state.custom_resource_definitions,
        OptionalFeature.FEDERATION: state.peerings or state.imports,
        OptionalFeature.RANKINGS: state.rankings,
        OptionalFeature.SECRETS: state.secrets,
        OptionalFeature.VOLUMES: state.volumes,
    }
    counts = _references(state).counts
    return UsedFeatures(tuple(f for f in OptionalFeature if objects.get(f) or counts[f]))


def report(used: UsedFeatures) -> dict[str, Any]:
    """Returns the features as plain data."""
    return {"features": [each.value for each in used.features]}


@dataclass(frozen=True, slots=True)
class _References:
    """How often these services and standalone routes refer to each feature."""

    services: Mapping[str, Any] = field(default_factory=dict)
    routes: Mapping[str, Any] = field(default_factory=dict)
    counts: Counter[OptionalFeature] = field(default_factory=Counter)


def _references(state: ClusterState) -> _References:
    known = state.cache.newest(_References)
    counts = known.counts.copy()
    _count(counts, maps.changes(known.services, state.services), _of_service)
    _count(counts, maps.changes(known.routes, state.routes), lambda each: _of_route(each.spec))
    return state.cache.keep(_References(state.services, state.routes, counts))


def _count(
    counts: Counter[OptionalFeature],
    changes: Iterable[tuple[str, Any, Any]],
    features_of: Callable[[Any], Iterable[OptionalFeature]],
) -> None:
    for _, old, new in changes:
        counts.subtract(features_of(old) if old is not None else ())
        counts.update(features_of(new) if new is not None else ())


def _of_service(service: Service) -> Iterator[OptionalFeature]:
    spec = service.spec
    uses = {
        OptionalFeature.FEDERATION: spec.export_to,
        OptionalFeature.IDENTITIES: spec.has_identity,
        OptionalFeature.JOBS: spec.is_job,
        OptionalFeature.RANKINGS: spec.placement.ranking,
        OptionalFeature.STACKS: spec.stack or (service.provenance and service.provenance.owner),
        OptionalFeature.TRAFFIC: spec.proxy is not None,
    }
    yield from (feature for feature, is_used in uses.items() if is_used)
    for route in spec.routes:
        yield from _of_route(route)


def _of_route(route: Route) -> Iterator[OptionalFeature]:
    yield OptionalFeature.ROUTES
    if route.tls is RouteTls.AUTO:
        yield OptionalFeature.CERTIFICATES
