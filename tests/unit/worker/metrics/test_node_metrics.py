"""Tests the metrics that a worker exposes."""

from dataclasses import replace

from warren.drivers.edge.protocols import IngressStats, RouteStats
from warren.drivers.firewall.protocols import DropCounts
from warren.model.tasks import TaskState, TaskStatus
from warren.telemetry import exposition
from warren.worker.metrics import node_metrics

from tests.unit.monitoring.every_metric import NOW, a_peer, a_status
from tests.unit.worker.worker_kit import START, a_task


def test_an_edge_node_exposes_route_metrics() -> None:
    counted = RouteStats(sessions=2, responses={"2xx": 7, "5xx": 1})
    figures = IngressStats(routes={"web.routes[0]": counted}, old_processes=3)

    lines = exposition.render(node_metrics.of_ingress(figures)).splitlines()

    assert [line for line in lines if not line.startswith("#")] == [
        'warren_edge_responses_total{route="web.routes[0]",status="2xx"} 7.0',
        'warren_edge_responses_total{route="web.routes[0]",status="5xx"} 1.0',
        'warren_edge_requests{route="web.routes[0]"} 2.0',
        "warren_edge_old_processes 3.0",
    ]


def test_dropped_packets_are_counted_by_reason_and_by_task() -> None:
    """An address that no longer belongs to a task gets no series."""
    dropped = DropCounts(
        reasons={"outside": 5, "callers": 3}, tasks={"10.88.1.2": 2, "10.88.1.9": 1}
    )
    running = TaskStatus(state=TaskState.RUNNING, since=START, address="10.88.1.2")
    tasks = (replace(a_task(2), status=running), a_task(1))

    lines = exposition.render(node_metrics.of_guard(dropped, tasks)).splitlines()

    assert [line for line in lines if not line.startswith("#")] == [
        'warren_guard_dropped_packets_total{reason="callers"} 3.0',
        'warren_guard_dropped_packets_total{reason="outside"} 5.0',
        'warren_guard_task_dropped_packets_total{service="web",task="web.2"} 2.0',
    ]


def peer_metrics(count: int, *, each_peer: bool = False) -> list[str]:
    """Returns the metric lines of a mesh with `count` peers.

    The last peer has never responded, and the one before it has the oldest handshake.
    """
    peers = [a_peer(f"w{number:03}") for number in range(count)]
    statuses = [a_status(peer.name, seconds=9) for peer in peers[:-2]]
    silent = a_status(peers[-2].name, seconds=301)
    figures = node_metrics.of_worker(
        peers,
        (*statuses, silent),
        mtu=1420,
        balancer="maps",
        version="1",
        now=NOW,
        each_peer=each_peer,
    )
    lines = exposition.render(figures).splitlines()
    return [line for line in lines if line.startswith("warren_mesh_peer")]


def test_mesh_metrics_include_totals_and_each_peer() -> None:
    assert peer_metrics(3) == [
        "warren_mesh_peers 3.0",
        "warren_mesh_peers_answering 1.0",
        'warren_mesh_peer_handshake_age_seconds{node="w000"} 9.0',
        'warren_mesh_peer_handshake_age_seconds{node="w001"} 301.0',
        'warren_mesh_peer_received_bytes_total{node="w000"} 0.0',
        'warren_mesh_peer_received_bytes_total{node="w001"} 0.0',
        'warren_mesh_peer_sent_bytes_total{node="w000"} 0.0',
        'warren_mesh_peer_sent_bytes_total{node="w001"} 0.0',
    ]


def test_a_large_mesh_has_per_peer_metrics_only_on_request() -> None:
    """Otherwise every node would expose series for all other nodes."""
    assert peer_metrics(51) == ["warren_mesh_peers 51.0", "warren_mesh_peers_answering 49.0"]
    assert len(peer_metrics(51, each_peer=True)) == 2 + 3 * 50


def test_an_idle_peer_counts_as_answering_whatever_the_age_of_its_handshake() -> None:
    statuses = (replace(a_status("w1", seconds=9000), idle=True), a_status("w2", seconds=301))

    figures = node_metrics.of_worker(
        [a_peer("w1"), a_peer("w2")], statuses, mtu=1420, balancer="maps", version="1", now=NOW
    )

    lines = exposition.render(figures).splitlines()
    assert "warren_mesh_peers_answering 1.0" in lines
    assert "warren_mesh_oldest_handshake_age_seconds 301.0" in lines
