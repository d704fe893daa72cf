"""Converts objects to plain data for `-o json` and for the results of Ansible modules.

The keys are a stable interface, and secret values are never included. Services and nodes use their
manifest format, with status fields added.
"""

from datetime import datetime, timedelta
from typing import Any

from warren.client import job_results, stacks
from warren.client.answers import LogLine
from warren.client.mesh_reports import mesh as mesh
from warren.client.mesh_reports import mesh_problems as mesh_problems
from warren.model import hardening, manifest, units
from warren.model.accesses import Access
from warren.model.autoscaling import AutoscaleStatus
from warren.model.certificates import CertificateView
from warren.model.events import Event
from warren.model.leases import LeaseView
from warren.model.nodes import Node, NodeState
from warren.model.rollouts import Rollout
from warren.model.route_views import RouteView
from warren.model.secrets import FileImportView
from warren.model.services import NetworkMode, PortMode, ServiceSpec
from warren.model.stores import EtcdView, StoreMoved, StoreView
from warren.model.tasks import Task
from warren.model.views import (
    AutolockView,
    CaRotationView,
    Change,
    ClusterView,
    ConfigView,
    JoinTokenView,
    MemberView,
    NodeImages,
    NodeView,
    PlanStep,
    Rebalanced,
    RolloutPlan,
    RolloutView,
    SecretKeysView,
    SecretView,
    ServiceHistory,
    ServiceView,
    VolumeView,
)
from warren.model.volume_moves import VolumeMove


def service(view: ServiceView, *, share_defaults: bool = False) -> dict[str, Any]:
    """Returns a service's full spec, version, revision and status, and what `hardened` adds.

    `share_defaults` is faster, with the restrictions of `manifest.to_shared_dict`.
    """
    status = view.status
    return {
        **spec(view.service.spec, share_defaults=share_defaults),
        **_hardening(view.service.spec),
        "version": view.service.version,
        "expected_version": view.service.version,
        "revision": view.service.revision,
        "created_at": time_text(view.service.created_at),
        "updated_at": time_text(view.service.updated_at),
        "removing": view.service.removing,
        "owner": stacks.owner_of(view),
        "vip": view.service.vip,
        **({"fails_over_to": list(view.fails_over_to)} if view.fails_over_to else {}),
        "status": {
            "desired": status.desired,
            "running": status.running,
            "up_to_date": status.up_to_date,
            "failing": status.failing,
            "complete": status.complete,
            "converged": status.converged,
            "reason": status.reason,
            "warnings": list(status.warnings),
            **job_results.fields(view.service),
            **_autoscale(view),
        },
    }


def _autoscale(view: ServiceView) -> dict[str, Any]:
    """Returns the autoscaler's status. Only the leader knows the current values."""
    if view.service.spec.autoscale is None:
        return {}
    status, step = view.autoscale or AutoscaleStatus(), view.service.last_scaling
    found = {
        "recommended": status.recommended or None,
        "message": status.message,
        "problem": view.service.autoscale_problem,
        "metrics": [manifest.to_dict(each) for each in status.metrics],
        "last_step": manifest.to_dict(step) if step is not None else None,
    }
    return {"autoscale": found}


def _hardening(value: ServiceSpec) -> dict[str, Any]:
    additions = hardening.additions(value)
    return {"hardening": dict(additions)} if additions else {}


def task_summary(running: int, desired: int, complete: int, *, schedule: str | None = None) -> str:
    """Summarizes task counts, as in `2 of 3 tasks running, 1 complete` or `3 tasks complete`.

    For a job, pass its `schedule` (which may be empty) to describe when it runs instead.
    """
    if schedule is not None:
        return f"runs at {schedule}" if schedule else "runs on demand"
    if complete and complete == desired:
        return f"{complete} {'task' if complete == 1 else 'tasks'} complete"
    return f"{running} of {desired} tasks running{f', {complete} complete' if complete else ''}"


def schedule_of(value: ServiceSpec) -> str | None:
    """Returns a job's schedule, which may be empty, or None if the service is not a job."""
    if not value.is_job:
        return None
    return value.job.schedule if value.job is not None else ""


def spec(value: ServiceSpec, *, share_defaults: bool = False) -> dict[str, Any]:
    """Returns a service's spec in manifest format, including defaults."""
    write = manifest.to_shared_dict if share_defaults else manifest.to_dict
    written = {"name": value.name, **write(value)}
    if value.is_global:
        del written["replicas"]
    return written


def tasks(view: ServiceView) -> list[dict[str, Any]]:
    """Returns the service's tasks, in the order of the view."""
    return [task(each, node) for each, node in zip(view.tasks, view.node_names, strict=True)]


def task(value: Task, node: str) -> dict[str, Any]:
    """Returns a task, without the template that it shares with its service."""
    status = value.status
    return {
        "name": value.name,
        "id": value.id,
        "slot": value.slot,
        "revision": value.revision,
        "node": node,
        "desired": value.desired.value,
        "state": status.state.value,
        "since": time_text(status.since),
        "message": status.message,
        "exit_code": status.exit_code,
        "failures": status.failures,
        "last_log": status.last_log,
        "address": status.address,
        "health": status.health.value,
        "health_output": status.health_output,
        "image_digest": status.image_digest,
        **({"proxy": True} if value.template.proxy is not None else {}),
    }


def secret(view: SecretView) -> dict[str, Any]:
    """Returns a secret's metadata, never its values."""
    return {
        **manifest.to_dict(view.spec),
        "version": view.versions[-1].number,
        "created_at": time_text(view.created_at),
        "updated_at": time_text(view.updated_at),
        "services": list(view.services),
        "versions": [
            {
                "version": each.number,
                "created_at": time_text(each.created_at),
                "size": each.size,
                "services": list(each.services),
            }
            for each in view.versions
            if each.number
        ],
        "import": file_import(view.imported),
        "owner": view.owner,
        "expected_version": view.version,
    }


def file_import(view: FileImportView | None) -> dict[str, Any] | None:
    """Returns the status of an imported secret or config, or None for a local one."""
    if view is None:
        return None
    due_at = time_text(view.due_at) if view.due_at is not None else None
    return {"state": view.state.value, "message": view.message, "due_at": due_at}


def volume(view: VolumeView) -> dict[str, Any]:
    """Returns a volume with its location and the services and tasks that use it."""
    volume, usage = view.volume, view.usage
    return {
        **manifest.to_dict(volume.spec),
        "node": volume.node_name,
        "id": volume.id,
        "removing": volume.removing,
        "move": volume_move(volume.move) if volume.move is not None else None,
        "leftover_nodes": [each.node_name for each in volume.leftovers],
        "created_at": time_text(volume.created_at),
        "updated_at": time_text(volume.updated_at),
        "services": list(view.services),
        "tasks": list(view.tasks),
        "path": usage.path if usage is not None else "",
        "size": usage.size if usage is not None else None,
        "capacity": (usage.capacity or None) if usage is not None else None,
        "local": volume.is_local,
        "node_left": view.node_left,
        "data_missing": view.data_missing,
        "copies": [{"node": each.node, "id": each.id} for each in view.copies],
        "held": volume.hold is not None or bool(volume.scaled_down),
        "trouble": view.trouble,
        "owner": volume.provenance.owner if volume.provenance else "",
        "expected_version": volume.version,
    }


def volume_move(move: VolumeMove) -> dict[str, Any]:
    """Returns the progress or the outcome of a volume's move."""
    return {
        "id": move.id,
        "phase": move.phase.value,
        "source": move.source,
        "target": move.target,
        "copied_bytes": move.copied_bytes,
        "total_bytes": move.total_bytes,
        "checksum": move.checksum,
        "message": move.message,
        "started_at": time_text(move.started_at),
        "stopped_at": time_text(move.stopped_at) if move.stopped_at is not None else None,
        "ended_at": time_text(move.ended_at) if move.ended_at is not None else None,
    }


def route(view: RouteView) -> dict[str, Any]:
    """Returns a route with its certificate state and any problems."""
    return {
        **manifest.to_dict(view.spec),
        "id": view.id,
        "certificate": view.certificate.value if view.certificate is not None else None,
        "expires_at": time_text(view.expires_at) if view.expires_at is not None else None,
        "problems": list(view.problems),
        "pending": view.pending,
        "owner": view.owner,
        "expected_version": view.version,
    }


def certificate(view: CertificateView) -> dict[str, Any]:
    """Returns a route certificate's metadata, never its key."""
    return {
        "secret": view.secret,
        "hosts": list(view.hosts),
        "state": view.state.value,
        "expires_at": time_text(view.expires_at) if view.expires_at is not None else None,
        "renews_at": time_text(view.renews_at) if view.renews_at is not None else None,
        "reason": view.reason,
        "routes": list(view.routes),
        "from": view.from_,
        "issuer": view.issuer,
        "expiring": view.expiring,
    }


def secret_keys(view: SecretKeysView) -> dict[str, Any]:
    """Returns metadata on the key that encrypts secrets, never the key itself."""
    return {
        "id": view.id,
        "created_at": time_text(view.created_at),
        "versions": view.versions,
        "left": view.left,
    }


def autolock(view: AutolockView) -> dict[str, Any]:
    """Returns whether autolock is enabled and which managers are locked, never the unlock key."""
    return {
        "enabled": view.lock is not None,
        "since": time_text(view.lock.created_at) if view.lock is not None else None,
        "managers": [
            {"name": each.name, "locked": each.locked if each.answered else None}
            for each in view.managers
        ],
    }


def config(view: ConfigView) -> dict[str, Any]:
    """Returns a config, with the content of its latest version if the view includes it."""
    newest = view.versions[-1]
    return {
        **manifest.to_dict(view.spec),
        "version": newest.number,
        "created_at": time_text(view.created_at),
        "updated_at": time_text(view.updated_at),
        "services": list(view.services),
        "data": newest.data.decode(errors="replace"),
        "versions": [
            {
                "version": each.number,
                "created_at": time_text(each.created_at),
                "services": list(each.services),
            }
            for each in view.versions
            if each.number
        ],
        "import": file_import(view.imported),
        "owner": view.owner,
        "expected_version": view.version,
    }


def rollout(view: RolloutView) -> dict[str, Any]:
    """Returns a rollout with its current progress."""
    return {
        **rollout_record(view.rollout),
        "service": view.service,
        "image_before": view.image_before,
        "image_after": view.image_after,
        "weight": view.weight,
        "replicas": view.replicas,
        "tasks_new": view.tasks_new,
        "ready_new": view.ready_new,
        "tasks_old": view.tasks_old,
        "ready_old": view.ready_old,
        "served": view.served,
        "min_healthy": view.min_healthy,
        "waiting_for": view.waiting_for,
        "until": time_text(view.until) if view.until else None,
        "deadline": time_text(view.deadline) if view.deadline else None,
        "failing": [
            {
                "name": each.name,
                "id": each.task_id,
                "node": each.node,
                "message": each.message,
                "last_log": each.last_log,
            }
            for each in view.failing
        ],
    }


def rollout_record(value: Rollout) -> dict[str, Any]:
    """Returns the stored fields of a rollout."""
    return {
        "id": value.id,
        "state": value.state.value,
        "ended": value.state.ended,
        "decided": value.decided,
        "reason": value.reason,
        "failed": value.failed,
        "from_revision": value.from_revision,
        "to_revision": value.to_revision,
        "rollback": value.rollback,
        "strategy": value.policy.strategy.value,
        "phase": value.phase.value,
        "step": value.step,
        "steps": [manifest.to_dict(step) for step in value.policy.steps],
        "weight": value.weight,
        "pinned": list(value.pin.sources) if value.pin is not None else [],
        "pinned_clients": list(value.pin.clients) if value.pin is not None else [],
        "started_at": time_text(value.started_at),
        "started_by": value.started_by,
        "started_because": value.started_because,
        "progress_at": time_text(value.progress_at),
        "ended_at": time_text(value.ended_at) if value.ended_at else None,
        "analyses": [
            {
                "name": each.name,
                "checked_at": time_text(each.checked_at),
                "good": each.good,
                "bad": each.bad,
                "output": each.output,
            }
            for each in value.analyses
        ],
    }


def rollout_plan(plan: RolloutPlan) -> dict[str, Any]:
    """Returns the planned steps of a rollout."""
    return {
        "mode": plan.mode.value,
        "strategy": plan.strategy.value,
        "from_revision": plan.from_revision,
        "to_revision": plan.to_revision,
        "replicas": plan.replicas,
        "steps": [_plan_step(step) for step in plan.steps],
        "lowest": plan.lowest,
        "min_healthy": plan.min_healthy,
        "room": plan.room,
        "enough": plan.enough,
        "blocks": list(plan.blocks),
        "pinned": list(plan.pin.sources) if plan.pin is not None else [],
        "job_before": plan.job_before,
        "job_after": plan.job_after,
    }


def _plan_step(step: PlanStep) -> dict[str, Any]:
    return {
        "title": step.title,
        "weight": step.weight,
        "moves": [
            {
                "slot": move.slot,
                "action": move.action,
                "node": move.node,
                "from_node": move.from_node,
                "message": move.message,
            }
            for move in step.moves
        ],
        "served": step.served,
        "waits_for": step.waits_for,
    }


def history(view: ServiceHistory) -> dict[str, Any]:
    """Returns the retained revisions, with default values omitted, and the rollouts."""
    return {
        "service": view.service,
        "revisions": [
            {
                "revision": each.revision.number,
                "current": each.current,
                "tasks": each.tasks,
                "created_at": time_text(each.revision.created_at),
                "completed_at": time_text(each.revision.completed_at)
                if each.revision.completed_at
                else None,
                "reason": each.revision.reason,
                "template": manifest.to_dict(each.revision.template, omit_defaults=True),
            }
            for each in view.revisions
        ],
        "rollouts": [rollout_record(each) for each in view.rollouts],
    }


def log_line(line: LogLine, task: str) -> dict[str, Any]:
    """Returns one log line. `task` is the task's name."""
    return {
        "at": time_text(line.time),
        "task": task,
        "id": line.task_id,
        "revision": line.revision,
        "stream": "stderr" if line.stderr else "stdout",
        "line": line.line.decode(errors="replace"),
    }


def event(value: Event) -> dict[str, Any]:
    """Returns an event, omitting the subjects that it does not have."""
    subjects = {
        "service": value.service,
        "task": value.task,
        "node": value.node,
        "resource_kind": value.resource_kind,
        "resource_name": value.resource_name,
    }
    return {
        "at": time_text(value.at),
        "kind": value.kind.value,
        "message": value.message,
        **{key: name for key, name in subjects.items() if name},
    }


def node(view: NodeView) -> dict[str, Any]:
    """Returns a node's spec, status, host description and workload."""
    value = view.node
    silent_since = value.status.silent_since
    return {
        **manifest.to_dict(value.spec),
        "id": value.id,
        "version": value.version,
        "expected_version": value.version,
        "state": value.status.state.value,
        "since": time_text(value.status.since),
        "silent_since": time_text(silent_since) if silent_since else None,
        "message": value.status.message,
        "conditions": [
            {
                "subsystem": each.subsystem.value,
                "state": each.state.value,
                "since": time_text(each.since),
                "message": each.message,
            }
            for each in value.conditions
        ],
        "held_ports": [manifest.to_dict(held) for held in value.held_ports],
        "drain_deadline": time_text(value.drain_deadline) if value.drain_deadline else None,
        "disk_trouble": value.image_pruning.trouble if value.image_pruning else "",
        "leader": view.leader,
        "reachable": view.reachable,
        "joined_at": time_text(value.joined_at),
        "mesh": _node_mesh(value),
        "description": manifest.to_dict(value.description),
        "tasks": view.tasks,
        "move_volumes": value.moves_volumes,
        "departures": [manifest.to_dict(each) for each in view.departures],
        "reserved": {
            "cpus": view.reserved_cpus,
            "memory_bytes": view.reserved_memory,
            "devices": dict(sorted(view.reserved_devices.items())),
        },
    }


def node_images(view: NodeImages) -> dict[str, Any]:
    """Returns a node's images: all of them, or those that a prune removed."""
    return {
        "node": view.node,
        "images": [
            {
                "id": image.id,
                "names": list(image.names),
                "size_bytes": image.size,
                "last_used": time_text(image.last_used),
                "kept_for": image.kept_for,
            }
            for image in view.images
        ],
        "disk": {"total_bytes": view.disk_total, "available_bytes": view.disk_available},
        "freed_bytes": view.freed,
        "trouble": view.trouble,
    }


def _node_mesh(value: Node) -> dict[str, Any]:
    mesh = value.mesh
    return {
        "address": mesh.address,
        "subnet": mesh.subnet,
        "endpoint": mesh.endpoint,
        "seen_address": mesh.seen_address,
        "public_key": mesh.public_key,
        "key_since": time_text(mesh.key_since or value.joined_at),
        "rotating": mesh.rotating,
    }


def _ca_rotation(rotation: CaRotationView | None) -> dict[str, Any] | None:
    """Returns the state of a CA rotation, or None if none is in progress."""
    if rotation is None:
        return None
    return {
        "phase": rotation.phase.value,
        "since": time_text(rotation.since),
        "users_until": time_text(rotation.users_until),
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
        "created_at": time_text(view.created_at),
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
        "identity_warnings": list(view.identity_warnings),
        "store": store(view.store or StoreView()),
        "term": view.term,
        "index": view.index,
        "ca_digest": view.ca_digest,
        "warren": view.warren,
    }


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


def access(found: Access) -> dict[str, Any]:
    """Returns a user's credential."""
    return {
        "id": found.id,
        "name": found.name,
        "role": found.role.value,
        "issued_at": time_text(found.issued_at),
        "issued_by": found.issued_by,
        "expires_at": time_text(found.expires_at),
        "revoked": found.revoked,
        "kind": "token" if found.token_hash else "certificate",
        **({"controls": list(found.controls)} if found.controls else {}),
    }


def rebalanced(view: Rebalanced) -> dict[str, Any]:
    """Returns the tasks that a rebalance moved, or would move."""
    return {
        "budget": view.budget,
        "moves": [manifest.to_dict(move) for move in view.moves],
        "waiting": list(view.waiting),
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
        "taken_at": time_text(found.taken_at),
        "expires_at": time_text(found.expires_at),
        "expired": view.expired,
        "unfinished": list(view.unfinished),
        "broke": found.broke,
    }


def join_token(view: JoinTokenView) -> dict[str, Any]:
    """Returns a join token. The token itself is included only right after its creation."""
    return {
        "id": view.id,
        "role": view.role.value,
        "created_at": time_text(view.created_at),
        "expires_at": time_text(view.expires_at),
        **({"token": view.token} if view.token else {}),
    }


def changes(values: tuple[Change, ...]) -> list[dict[str, str]]:
    """Returns each change as its path and its values before and after."""
    return [{"path": c.path, "before": c.before, "after": c.after} for c in values]


def endpoints(view: ServiceView, nodes: tuple[NodeView, ...]) -> list[str]:
    """Returns `address:port` for each published port on each ready node that serves it.

    A range is listed by its first port, and a port on one address is listed once.
    """
    running = {task.node_id for task in view.tasks if task.ready}
    is_on_host = view.service.spec.network_mode is NetworkMode.HOST
    found: list[str] = []
    for port in view.service.spec.ports:
        number = port.target if is_on_host else port.published
        is_everywhere = port.mode is PortMode.MESH and not is_on_host
        ready = (each for each in nodes if each.node.status.state is NodeState.READY)
        serving = (each for each in ready if number and (is_everywhere or each.node.id in running))
        found += dict.fromkeys(
            f"{port.address or public_address(each)}:{number}" for each in serving
        )
    return found


def address(view: NodeView) -> str:
    """Returns the address at which other nodes reach the node's host."""
    return view.node.description.address or view.node.mesh.endpoint.rpartition(":")[0]


def public_address(view: NodeView) -> str:
    """Returns the address at which clients reach the node's host."""
    return view.node.description.public_address or address(view)


def time_text(value: datetime) -> str:
    """Formats a UTC time with millisecond precision: `2026-06-01T12:00:03.120Z`."""
    return units.format_time(value)


# These names were released and remain as aliases.
how_many = task_summary
