"""Defines cluster events. They are informational: no control loop depends on them."""

from dataclasses import dataclass
from datetime import datetime
from enum import Enum


class EventKind(Enum):
    """The type of an event."""

    SERVICE_CREATED = "service_created"
    SERVICE_CHANGED = "service_changed"
    SERVICE_REMOVING = "service_removing"
    SERVICE_REMOVED = "service_removed"
    TASK_PENDING = "task_pending"
    TASK_ASSIGNED = "task_assigned"
    TASK_RUNNING = "task_running"
    TASK_HEALTHY = "task_healthy"
    TASK_UNHEALTHY = "task_unhealthy"
    TASK_RESTARTING = "task_restarting"
    TASK_DRAINING = "task_draining"
    TASK_STOPPED = "task_stopped"
    TASK_COMPLETE = "task_complete"
    TASK_FAILED = "task_failed"
    TASK_LOST = "task_lost"
    NODE_JOINED = "node_joined"
    NODE_READY = "node_ready"
    NODE_DOWN = "node_down"
    NODE_DRAINED = "node_drained"
    NODE_REMOVED = "node_removed"
    LEADER_CHANGED = "leader_changed"
    ROLLOUT_STARTED = "rollout_started"
    ROLLOUT_CHANGED = "rollout_changed"
    ROLLOUT_ENDED = "rollout_ended"
    IMAGES_PRUNED = "images_pruned"
    DISK_FULL = "disk_full"
    TASK_PREEMPTED = "task_preempted"
    RUN_STARTED = "run_started"
    RUN_ENDED = "run_ended"
    RUN_SKIPPED = "run_skipped"
    CERTIFICATE_ISSUED = "certificate_issued"
    CERTIFICATE_FAILED = "certificate_failed"
    CERTIFICATE_EXPIRES = "certificate_expires"
    ROUTE_PROBLEM = "route_problem"
    NODE_CONDITION_FAILING = "node_condition_failing"
    NODE_CONDITION_RECOVERED = "node_condition_recovered"
    NODE_SILENT = "node_silent"
    VOLUME_MOVING = "volume_moving"
    VOLUME_MOVED = "volume_moved"
    VOLUME_MOVE_FAILED = "volume_move_failed"
    SERVICE_SCALED = "service_scaled"
    AUTOSCALE_FAILING = "autoscale_failing"
    AUTOSCALE_RECOVERED = "autoscale_recovered"
    IMAGE_PUSHED = "image_pushed"
    IMAGE_REMOVED = "image_removed"
    IMAGE_COPIED = "image_copied"
    IMAGE_COPY_LOST = "image_copy_lost"
    PEERING_ESTABLISHED = "peering_established"
    PEERING_CONNECTED = "peering_connected"
    PEERING_DISCONNECTED = "peering_disconnected"
    PEERING_PAUSED = "peering_paused"
    PEERING_RESUMED = "peering_resumed"
    PEERING_REMOVED = "peering_removed"
    LINK_UP = "link_up"
    LINK_DOWN = "link_down"
    IMPORT_AVAILABLE = "import_available"
    IMPORT_UNAVAILABLE = "import_unavailable"
    IMPORT_FAILOVER = "import_failover"
    IMPORT_FAILBACK = "import_failback"
    FILE_IMPORTED = "file_imported"
    FILE_IMPORT_FAILING = "file_import_failing"
    EXPORT_WITHDRAWN = "export_withdrawn"


@dataclass(frozen=True, slots=True, kw_only=True)
class Event:
    """A cluster event. It refers to objects by name, because they may have been deleted since."""

    index: int
    """The index of the state in which the event was first observed. Events can share an index."""
    at: datetime
    kind: EventKind
    message: str
    """A self-contained, one-line description."""
    service: str = ""
    task: str = ""
    node: str = ""
