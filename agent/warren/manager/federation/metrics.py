"""Builds the metrics of peerings, links, imports and imported files. Only the leader has them."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime

from warren.core.base import imported_files
from warren.core.federation import views
from warren.core.plans import import_views
from warren.manager.context import ManagerContext
from warren.manager.workers.sessions import Sessions
from warren.model.imports import ImportView
from warren.model.peerings import PeeringState, PeeringView
from warren.model.secrets import FileImport, FileImportState
from warren.state.cluster import ClusterState
from warren.telemetry.exposition import Metric, Sample, metric_family

_Values = Iterable[tuple[Mapping[str, str], float | datetime | None]]


def peering_views(context: ManagerContext, sessions: Sessions) -> tuple[PeeringView, ...]:
    """Returns the views of all peerings. It reads the leader's memory, so it needs the loop."""
    state, now = context.store.state, context.now()
    return tuple(
        views.view(state, each, context.peers.contact(name), sessions.link_reports(each), now)
        for name, each in sorted(state.peerings.items())
    )


def of_cluster(state: ClusterState, peerings: Sequence[PeeringView]) -> tuple[Metric, ...]:
    """Returns the metrics that have samples, so none for a cluster without federation."""
    imports = [import_views.view(state, name) for name in sorted(state.imports)]
    found = (*_of_peerings(peerings), *_of_imports(imports), *_of_files(state))
    return tuple(each for each in found if each.samples)


def _of_peerings(peerings: Sequence[PeeringView]) -> Iterator[Metric]:
    named = [({"peering": each.spec.name}, each) for each in peerings]
    idle = (PeeringState.PAUSED, PeeringState.PENDING)
    active = [(labels, each) for labels, each in named if each.state not in idle]
    links = [
        ({**labels, "node": link.node, "remote_node": link.remote_node}, link)
        for labels, each in active
        for link in each.links
    ]
    yield _gauge(
        "peering_paused",
        "1 if a peering is paused.",
        ((labels, each.spec.paused) for labels, each in named),
    )
    yield _gauge(
        "peering_connected",
        "1 if the managers of a peer are connected. Absent while the peering is paused or pending.",
        ((labels, each.state is PeeringState.CONNECTED) for labels, each in active),
    )
    yield _gauge(
        "peering_problems",
        "Number of problems that keep a peering from exchanging catalogs or having links.",
        ((labels, len(each.problems)) for labels, each in active),
    )
    yield _gauge(
        "peering_heard_timestamp_seconds",
        "Unix time of the last message that this leader has received from a peer.",
        ((labels, each.heard_at) for labels, each in named),
    )
    yield _gauge(
        "link_up",
        "1 if a link to a peer's border node is up.",
        ((labels, link.up) for labels, link in links),
    )
    yield _gauge(
        "link_round_trip_seconds",
        "Round-trip time of a link that is up, in seconds.",
        ((labels, link.round_trip.total_seconds() or None) for labels, link in links),
    )


def _of_imports(imports: Sequence[ImportView]) -> Iterator[Metric]:
    named = [({"import": each.spec.name}, each) for each in imports]
    yield _gauge(
        "import_available",
        "1 if local tasks or a peer can serve an import.",
        ((labels, bool(each.local_tasks or each.peering)) for labels, each in named),
    )
    yield _gauge(
        "import_failed_over",
        "1 if a peer serves an import because a preferred source cannot.",
        ((labels, _has_failed_over(each)) for labels, each in named),
    )
    yield _gauge(
        "import_traffic_ratio",
        "Share of an import's new connections that goes to a peer, from 0 to 1.",
        (
            ({**labels, "peering": peer}, each.peer_percent / 100 if peer == each.peering else 0)
            for labels, each in named
            for peer in each.spec.from_
        ),
    )


def _has_failed_over(view: ImportView) -> bool:
    if view.local_tasks or not view.peering:
        return False
    return view.has_local_service or view.peering != view.spec.from_[0]


def _of_files(state: ClusterState) -> Iterator[Metric]:
    named = [
        (
            {
                "kind": imported_files.kind_of(it).value,
                "name": it.spec.name,
                "peering": it.spec.from_,
            },
            it,
        )
        for it in imported_files.imported_files(state)
    ]
    statuses = [(labels, imported_files.view(state, each)) for labels, each in named]
    yield _gauge(
        "imported_file_state",
        "1 for the current state of an imported secret or config, and 0 for the others.",
        (
            ({**labels, "state": each.value}, status is not None and status.state is each)
            for labels, status in statuses
            for each in FileImportState
        ),
    )
    yield _gauge(
        "imported_file_stored_timestamp_seconds",
        "Unix time at which the latest version of an imported secret or config was stored.",
        ((labels, each.newest.created_at) for labels, each in named if each.versions),
    )
    yield _gauge(
        "imported_file_pending_timestamp_seconds",
        "Unix time since which the peer has had a version that is not stored here.",
        ((labels, (each.imported or FileImport()).outdated_since) for labels, each in named),
    )
    yield _gauge(
        "imported_file_delay_seconds",
        "Delay for new versions of an imported secret or config, in seconds.",
        ((labels, each.spec.delay.total_seconds()) for labels, each in named),
    )


def _gauge(name: str, text: str, values: _Values) -> Metric:
    """Returns a gauge without the values that are unknown."""
    samples = [
        Sample(labels=labels, value=value.timestamp() if isinstance(value, datetime) else value)
        for labels, value in values
        if value is not None
    ]
    return metric_family(name, text, samples)
