"""Finds the problems of peerings and their links, and of everything that is imported from peers."""

from collections.abc import Iterator
from datetime import datetime

from warren.core.base import imported_files
from warren.core.federation import views
from warren.core.plans import import_views
from warren.core.problems.problem import Kind, Problem, Subject
from warren.model.imports import ImportView
from warren.model.peerings import Peering, PeeringContact
from warren.model.secrets import FileImportState
from warren.state.cluster import ClusterState


def find(state: ClusterState, now: datetime) -> Iterator[Problem]:
    """Yields the problems of federation."""
    for peering in state.peerings.values():
        yield from _peering(state, peering, now)
    for name in state.imports:
        yield from _import(import_views.view(state, name))
    for file in imported_files.imported_files(state):
        view = imported_files.view(state, file)
        if view is not None and view.state in (
            FileImportState.FAILING,
            FileImportState.UNAVAILABLE,
        ):
            yield Subject(Kind(imported_files.kind_of(file).value), file.spec.name).warning(
                view.message
            )


def _peering(state: ClusterState, peering: Peering, now: datetime) -> Iterator[Problem]:
    """Needs no contact details, because the leader stores why a peering is disconnected."""
    subject = Subject(Kind.PEERING, peering.spec.name)
    view = views.view(state, peering, PeeringContact(), {}, now)
    yield from map(subject.warning, view.problems)
    if peering.spec.paused:
        return
    for link in view.links:
        if not link.up:
            message = f"the link from {link.node} to {link.remote_node} is down"
            yield subject.warning(message, link.since)


def _import(view: ImportView) -> Iterator[Problem]:
    subject = Subject(Kind.IMPORT, view.spec.name)
    reasons = [source.problem for source in view.sources if source.problem]
    if not view.peering and not view.local_tasks:
        yield subject.critical(f"refuses connections: {'; '.join(reasons)}")
    elif not view.peering:
        yield subject.warning(f"cannot fail over: {'; '.join(reasons)}")
    elif view.has_local_service and not view.local_tasks:
        yield subject.warning(f"has failed over to {view.peering}: no local task is ready")
    elif view.peering != view.sources[0].peering and not view.local_tasks:
        yield subject.warning(f"has failed over to {view.peering}: {reasons[0]}")
    else:
        yield from map(subject.warning, view.warnings)
