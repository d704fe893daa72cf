"""Builds a worker's metrics for its tasks, rules and mesh peers. This module does no I/O."""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from warren.drivers.edge.protocols import IngressStats
from warren.drivers.firewall.protocols import DropCounts
from warren.drivers.wireguard.protocols import PeerStatus
from warren.model.assignments import Peer
from warren.model.tasks import Task
from warren.model.volumes import VolumeUsage
from warren.telemetry.exposition import Metric, Sample, counter, gauge, metric_family
from warren.worker.tasks.pruner import PrunerMetrics

PEERS = "peers"
"""The detail option with which a scraper requests per-peer series regardless of cluster size."""
MAX_DETAILED_PEERS = 50
"""The most peers for which per-peer series are exported by default. Every node reports on all
others, so 1,000 nodes would produce millions of series.
"""
UNREACHABLE_AFTER = timedelta(minutes=5)
"""The handshake age after which a peer is unreachable, unless it is idle. Other peers handshake
every two minutes.
"""


def of_worker(
    peers: Sequence[Peer],
    statuses: Iterable[PeerStatus],
    *,
    mtu: int,
    balancer: str,
    version: str,
    now: datetime,
    volumes: Iterable[VolumeUsage] = (),
    images: PrunerMetrics | None = None,
    guard: tuple[Metric, ...] = (),
    ingress: tuple[Metric, ...] = (),
    tasks: tuple[Metric, ...] = (),
    proxies: tuple[Metric, ...] = (),
    certificate: tuple[Metric, ...] = (),
    each_peer: bool = False,
) -> tuple[Metric, ...]:
    """Returns all metrics of this worker."""
    return (
        gauge("worker_info", "Worker version, as a label. Always 1.", 1, version=version),
        gauge(
            "balancer_info",
            "Layout of the load balancer rules, as a label. Always 1.",
            1,
            layout=balancer,
        ),
        *certificate,
        *tasks,
        *proxies,
        *guard,
        *ingress,
        metric_family(
            "volume_bytes",
            "Last measured size of a local volume on this node.",
            [
                Sample(labels={"volume": usage.name}, value=usage.size)
                for usage in sorted(volumes, key=lambda usage: usage.name)
            ],
        ),
        *_of_images(images),
        gauge("mesh_mtu", "MTU of the mesh, or 0 if not known yet.", mtu),
        *_of_peers(peers, statuses, now, each_peer=each_peer),
    )


def _of_peers(
    peers: Sequence[Peer], statuses: Iterable[PeerStatus], now: datetime, *, each_peer: bool
) -> tuple[Metric, ...]:
    """Returns the mesh totals, and per-peer series if requested or if there are few peers."""
    names = {key: peer.name for peer in peers for key in (peer.public_key, peer.next_public_key)}
    known = [
        (names[status.public_key], status)
        for status in statuses
        if names.get(status.public_key) and status.allowed_ips
    ]
    known.sort(key=lambda pair: pair[0])
    ages = [
        (name, max(timedelta(), now - status.latest_handshake))
        for name, status in known
        if status.latest_handshake is not None
    ]
    idle = {name for name, status in known if status.idle}
    totals = (
        gauge("mesh_peers", "Number of other nodes that the mesh should reach.", len(peers)),
        gauge(
            "mesh_peers_answering",
            "Number of peers that are idle or had a handshake in the last five minutes.",
            len(idle | {name for name, age in ages if age <= UNREACHABLE_AFTER}),
        ),
        gauge(
            "mesh_oldest_handshake_age_seconds",
            "Longest time since the last handshake with any peer that is not idle.",
            max(
                (age for name, age in ages if name not in idle), default=timedelta()
            ).total_seconds(),
        ),
    )
    if len(peers) > MAX_DETAILED_PEERS and not each_peer:
        return totals

    def each(values: Iterable[tuple[str, float]]) -> list[Sample]:
        return [Sample(labels={"node": name}, value=value) for name, value in values]

    return (
        *totals,
        metric_family(
            "mesh_peer_handshake_age_seconds",
            "Time since the last handshake with the peer. Absent if there has been none.",
            each((name, age.total_seconds()) for name, age in ages),
        ),
        metric_family(
            "mesh_peer_received_bytes_total",
            "Bytes received from the peer, as counted by the WireGuard device.",
            each((name, status.received_bytes) for name, status in known),
            kind="counter",
        ),
        metric_family(
            "mesh_peer_sent_bytes_total",
            "Bytes sent to the peer, as counted by the WireGuard device.",
            each((name, status.sent_bytes) for name, status in known),
            kind="counter",
        ),
    )


def of_guard(dropped: DropCounts, tasks: Iterable[Task]) -> tuple[Metric, ...]:
    """Returns the firewall's drop counters. `tasks` must have their local status."""
    return (
        metric_family(
            "guard_dropped_packets_total",
            "Packets to tasks and internal addresses that the firewall dropped, by reason.",
            [
                Sample(labels={"reason": reason}, value=packets)
                for reason, packets in sorted(dropped.reasons.items())
            ],
            kind="counter",
        ),
        metric_family(
            "guard_task_dropped_packets_total",
            "Packets to a task that were dropped because the source may not call its service.",
            [
                Sample(
                    labels={"service": task.service, "task": task.name},
                    value=dropped.tasks[task.status.address],
                )
                for task in sorted(tasks, key=lambda task: task.name)
                if task.status.address in dropped.tasks
            ],
            kind="counter",
        ),
    )


def of_ingress(stats: IngressStats) -> tuple[Metric, ...]:
    """Returns the metrics of an edge node. The proxy resets its counters at each reload."""
    routes = sorted(stats.routes.items())
    return (
        metric_family(
            "edge_responses_total",
            "Responses of a route, by status class.",
            [
                Sample(labels={"route": route, "status": status}, value=count)
                for route, found in routes
                for status, count in sorted(found.responses.items())
            ],
            kind="counter",
        ),
        metric_family(
            "edge_requests",
            "Open requests and connections of a route.",
            [Sample(labels={"route": route}, value=found.sessions) for route, found in routes],
        ),
        gauge(
            "edge_old_processes",
            "Proxy processes that still serve connections from before a reload.",
            stats.old_processes,
        ),
    )


def _of_images(images: PrunerMetrics | None) -> tuple[Metric, ...]:
    if images is None or images.disk is None:
        return ()
    disk = images.disk
    return (
        gauge("images", "Number of images on this node.", images.images),
        gauge(
            "images_bytes", "Total compressed size of the images on this node.", images.images_bytes
        ),
        gauge("images_disk_bytes", "Size of the disk that stores images.", disk.total),
        gauge(
            "images_disk_available_bytes",
            "Available space on the disk that stores images.",
            disk.available,
        ),
        gauge(
            "images_disk_stuck",
            "1 if the image disk is too full and no image can be removed.",
            int(images.stuck),
        ),
        counter("images_removed_total", "Unused images that were removed.", images.removed),
        counter("images_freed_bytes_total", "Disk space freed by removing images.", images.freed),
    )
