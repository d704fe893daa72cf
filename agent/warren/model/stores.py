"""Describes the storage engine that holds a cluster's replicated log, and moves between engines."""

from datetime import timedelta
from enum import Enum

from warren.model.records import dataclass

MOVE_TIMEOUT = timedelta(minutes=2)
"""The time that a client waits for a move between engines."""


class StoreEngine(Enum):
    """The engines that can hold the replicated log."""

    RAFT = "raft"
    """The managers replicate the log among themselves."""
    ETCD = "etcd"
    """An etcd cluster holds the log."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdEndpointView:
    """The status of one etcd member, as a manager last saw it."""

    endpoint: str
    error: str = ""
    """The reason why the member cannot be used, or empty if it responded."""
    version: str = ""
    """The version of etcd. It is empty, and the size 0, if etcd denies access to its status."""
    size_bytes: int = 0
    is_leader: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdView:
    """The status of an etcd cluster, as a manager last saw it."""

    prefix: str
    endpoints: tuple[EtcdEndpointView, ...] = ()
    size_bytes: int = 0
    """The size of the largest member's database, including the keys of other applications."""
    quota_bytes: int = 0
    alarms: tuple[str, ...] = ()
    """The active alarms, such as `NOSPACE`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StoreView:
    """The status of the storage engine, as one manager sees it."""

    engine: StoreEngine = StoreEngine.RAFT
    manager: str = ""
    """The name of the responding manager."""
    error: str = ""
    """The reason why the manager cannot write to the engine, or empty."""
    warnings: tuple[str, ...] = ()
    """The problems that do not prevent writes yet, such as a nearly exhausted quota."""
    etcd: EtcdView | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class StoreMoved:
    """The result of a move between engines, or of its dry run."""

    changed: bool
    before: StoreEngine
    after: StoreEngine
    managers: tuple[str, ...] = ()
    """The names of the managers, each of which has verified the target."""
    prefix: str = ""
    """The key prefix, if the target is etcd."""
    paused: timedelta = timedelta()
    """The time for which writes had to wait."""
