"""Converts the cluster's settings, managers, storage engine and leases to plain data."""

from dataclasses import asdict
from datetime import timedelta
from typing import Any

from warren.model import manifest, units
from warren.model.leases import LeaseView
from warren.model.stores import EtcdView, StoreMoved, StoreView
from warren.model.views import (
    CaRotationView,
    ClusterView,
    MemberView,
)
from warren.reports import backup_reports
from warren.reports.node_reports import address, public_address


def _ca_rotation(rotation: CaRotationView | None) -> dict[str, Any] | None:
    """Returns the state of a CA rotation, or None if none is in progress."""
    if rotation is None:
        return None
    return {
        "phase": rotation.phase.value,
        "since": units.format_time(rotation.since),
        "users_until": units.format_time(rotation.users_until),
        "nodes_left": list(rotation.nodes_left),
        "users_left": list(rotation.users_left),
    }


def cluster(view: ClusterView) -> dict[str, Any]:
    """Returns the cluster's settings, identity and managers."""
    return {
        **manifest.to_dict(view.spec),
        "id": view.id,
        "version": view.version,
        "expected_version": view.version,
        "created_at": units.format_time(view.created_at),
        "leader": view.leader,
        "managers": [
            {
                "name": each.node.spec.name,
                "id": each.node.id,
                "address": address(each),
                "public_address": public_address(each),
                "mesh_address": each.node.mesh.address,
                "state": each.node.status.state.value,
                "leader": each.leader,
                "reachable": each.reachable,
                **({"log": member(each.member)} if each.member is not None else {}),
            }
            for each in view.managers
        ],
        "nodes": view.nodes,
        "nodes_ready": view.nodes_ready,
        "nodes_silent": view.nodes_silent,
        "silence": view.silence,
        "services": view.services,
        "tasks_running": view.tasks_running,
        "autolock": view.autolock,
        "ca_rotation": _ca_rotation(view.ca_rotation),
        "ca_peerings_left": list(view.ca_peerings_left),
        "networks": [
            {"network": each.network, "used": each.used, "capacity": each.capacity}
            for each in view.networks
        ],
        "network_warnings": list(view.network_warnings),
        "image_warnings": list(view.image_warnings),
        "receivers": receivers(view),
        "quotas": quotas(view),
        "identity_warnings": list(view.identity_warnings),
        "state_backups": backup_reports.status(view.state_backup),
        "restored_at": units.format_time(view.restored_at) if view.restored_at else None,
        "store": store(view.store or StoreView()),
        "term": view.term,
        "index": view.index,
        "ca_digest": view.ca_digest,
        "warren": view.warren,
    }


def quotas(view: ClusterView) -> list[dict[str, Any]]:
    """Returns what each configured stack asks for, and its quota. Memory is in bytes."""
    return [
        {"stack": each.stack, "used": asdict(each.used), "quota": asdict(each.quota)}
        for each in view.quotas
    ]


def store(view: StoreView) -> dict[str, Any]:
    """Returns the status of the storage engine. `etcd` is None for the Raft engine."""
    return {
        "engine": view.engine.value,
        "manager": view.manager,
        "error": view.error,
        "warnings": list(view.warnings),
        "etcd": _etcd(view.etcd) if view.etcd is not None else None,
    }


def _etcd(view: EtcdView) -> dict[str, Any]:
    return {
        "prefix": view.prefix,
        "size_bytes": view.size_bytes,
        "quota_bytes": view.quota_bytes,
        "alarms": list(view.alarms),
        "endpoints": [
            {
                "endpoint": each.endpoint,
                "error": each.error,
                "version": each.version,
                "size_bytes": each.size_bytes,
                "leader": each.is_leader,
            }
            for each in view.endpoints
        ],
    }


def store_moved(moved: StoreMoved) -> dict[str, Any]:
    """Returns the result of a move between storage engines, or of its dry run."""
    return {
        "changed": moved.changed,
        "before": moved.before.value,
        "after": moved.after.value,
        "managers": list(moved.managers),
        "prefix": moved.prefix,
        "paused": units.format_duration(moved.paused),
    }


def member(view: MemberView) -> dict[str, Any]:
    """Returns a manager's log status. Its own statistics are included only if it responded."""
    known = {"voter": view.voter, "answered": view.answered, "lag": view.lag}
    if not view.answered:
        return known
    return {
        **known,
        "term": view.term,
        "last_index": view.last_index,
        "commit_index": view.commit_index,
        "applied_index": view.applied_index,
        "snapshot_index": view.snapshot_index,
        "snapshot_bytes": view.snapshot_bytes,
        "journal_bytes": view.journal_bytes,
        "sync_p50_ms": round(view.sync_p50 / timedelta(milliseconds=1), 3),
        "sync_p99_ms": round(view.sync_p99 / timedelta(milliseconds=1), 3),
        "elections_won": view.elections_won,
        "locked": view.locked,
    }


def lease(view: LeaseView) -> dict[str, Any]:
    """Returns a lease, including the `claim` that `warren_node` and the CLI accept."""
    found = view.lease
    return {
        "name": found.name,
        "claim": str(found.claim),
        "holder": found.holder,
        "reason": found.reason,
        "job": found.job,
        "taken_at": units.format_time(found.taken_at),
        "expires_at": units.format_time(found.expires_at),
        "expired": view.expired,
        "unfinished": list(view.unfinished),
        "broke": found.broke,
    }


def receivers(view: ClusterView) -> list[dict[str, Any]]:
    """Returns the notification channels and the heartbeat, with their status."""
    channels = {each.secret: each for each in view.spec.notifications.channels}
    return [
        {
            "secret": each.secret,
            "receives": channel.severity.value if channel else "heartbeat",
            "stacks": list(channel.stacks) if channel else [],
            "open_alerts": each.open_alerts,
            "error": each.error,
        }
        for each in view.receivers
        for channel in (channels.get(each.secret),)
    ]
