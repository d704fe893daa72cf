"""Tests the leader's metrics of peerings, links, imports and imported files."""

from dataclasses import replace
from datetime import timedelta

from warren.core.federation import views
from warren.manager.federation import metrics
from warren.model.catalogs import ExportedService
from warren.model.links import LinkReport
from warren.model.peerings import PeeringContact
from warren.model.secrets import FileImport
from warren.state.cluster import ClusterState
from warren.testing.builders import NOON, a_secret, a_service, a_state, a_task
from warren.testing.federation_builders import (
    a_border_node,
    a_link,
    a_peering,
    an_import,
    federated,
)

LINK = a_link()
WEST = a_peering(services=[ExportedService(name="web", number=2, ready=True)], links=[LINK])
LOCAL = a_state(nodes=[a_border_node()], services=[a_service()], tasks=[a_task(1, "w1")])


def samples(state: ClusterState, prefix: str) -> dict[str, float]:
    report = LinkReport(block=LINK.block, up=True, round_trip=timedelta(milliseconds=2))
    contact = PeeringContact(connected=True, heard_at=NOON)
    found = [
        views.view(state, each, contact, {LINK.block: report}, NOON)
        for each in state.peerings.values()
    ]
    return {
        " ".join((each.name.removeprefix(prefix), *each.labels.values())): each.value
        for metric in metrics.of_cluster(state, found)
        for each in metric.samples
        if each.name.startswith(prefix)
    }


def test_a_cluster_without_federation_has_none_of_these_metrics() -> None:
    assert metrics.of_cluster(replace(LOCAL, secrets={"db": a_secret()}), ()) == ()


def test_a_paused_peering_has_no_metric_that_would_raise_an_alert() -> None:
    paused = federated(LOCAL, peerings=[a_peering(links=[LINK], paused=True)])

    assert samples(federated(LOCAL, peerings=[WEST]), "warren_link_") == {
        "up west w1 b1": 1,
        "round_trip_seconds west w1 b1": 0.002,
    }
    assert samples(paused, "warren_") == {
        "peering_paused west": 1,
        "peering_heard_timestamp_seconds west": NOON.timestamp(),
    }


def test_a_share_is_not_a_failover() -> None:
    shared = federated(LOCAL, peerings=[WEST], imports=[an_import(share=25)])

    assert samples(shared, "warren_import_") == {
        "available web": 1,
        "failed_over web": 0,
        "traffic_ratio web west": 0.25,
    }
    assert samples(replace(shared, tasks={}), "warren_import_") == {
        "available web": 1,
        "failed_over web": 1,
        "traffic_ratio web west": 1,
    }


def test_an_imported_file_has_its_state_and_its_times() -> None:
    secret = a_secret(from_="west", delay=timedelta(minutes=1))
    state = a_state(secrets=[replace(secret, imported=FileImport(outdated_since=NOON))])

    found = samples(state, "warren_imported_file_")

    assert {name: value for name, value in found.items() if value} == {
        "state secret db west unavailable": 1,
        "stored_timestamp_seconds secret db west": NOON.timestamp(),
        "pending_timestamp_seconds secret db west": NOON.timestamp(),
        "delay_seconds secret db west": 60,
    }
