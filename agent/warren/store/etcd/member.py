"""Runs one manager's threads against etcd, and derives its status from them.

A problem with etcd never stops the daemon. The member gives up leadership, reports the cause in
its status, saves its state locally, and resumes when the cause is gone.
"""

import logging
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from pathlib import Path

from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.model.stores import EtcdView, StoreEngine
from warren.store.etcd import health
from warren.store.etcd.barriers import Barriers
from warren.store.etcd.client import EtcdClient
from warren.store.etcd.election import Election
from warren.store.etcd.errors import EtcdError, LogDamaged, QuotaExceeded
from warren.store.etcd.follower import Follower
from warren.store.etcd.local_copy import LocalCopy
from warren.store.etcd.loops import Loop
from warren.store.etcd.records import Records
from warren.store.etcd.replica import Replica
from warren.store.etcd.requests import Request
from warren.store.etcd.snapshots import Snapshots
from warren.store.etcd.writer import Writer
from warren.store.locations import LogLocation
from warren.store.log import LogMember, LogStatus, StateMachine
from warren.store.raft.compaction import SnapshotLimits

logger = logging.getLogger(__name__)

CHECK_INTERVAL = 1.0
HEALTH_INTERVAL = 5.0
_REWATCH_DELAY = 0.02
_DISK_RETRY_INTERVAL = 30.0
_CHECK_BACKOFF = Backoff(longest=timedelta(seconds=CHECK_INTERVAL))


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdConfig:
    """A member's directory, identity and log."""

    directory: Path
    settings: Path
    """The path of etcd.toml."""
    location: LogLocation
    node_id: str
    address: str
    """The mesh `address:port` that this member listens on and advertises."""
    commands_version: int = 1
    limits: SnapshotLimits = field(default_factory=SnapshotLimits)


class EtcdMember:
    """The parts of a running engine. Creating and stopping it block."""

    def __init__(
        self,
        config: EtcdConfig,
        machine: StateMachine,
        on_status: Callable[[], None],
        on_crash: Callable[[Exception], None],
    ) -> None:
        """Loads the settings and the local copy. The callbacks run in the member's threads."""
        self._config = config
        self._on_status = on_status
        self._status_lock = threading.RLock()
        self._is_running = self._has_synchronized = self._is_full = False
        self._settings_error = ""
        self.status = LogStatus(members=(config.address,), engine=StoreEngine.ETCD)
        self.health = EtcdView(prefix=config.location.prefix)
        self.elections_won = 0
        self.last_seen: dict[str, float] = {}
        """The time at which each manager last had a lease, or was first seen without one."""

        replica = self.replica = Replica(Records(config.location), machine, self._update_status)
        self._local = LocalCopy(config.directory)
        self._local.load(replica)
        client = self._client = EtcdClient(config.settings, config.location.etcd_cluster_id)
        self._follower = Follower(client, replica, self._local.checkpoint)
        self.election = Election(
            client, replica, config.node_id, config.commands_version, self._update_status
        )
        self.writer = Writer(client, replica, self.election, self._set_full)
        self._barriers = Barriers(client, replica, self.election)
        self.snapshots = Snapshots(client, replica, self._local, config.limits)

        loop = partial(Loop, on_change=self._update_status, on_crash=on_crash)
        self._follow_loop = loop("follower", self._follow)
        self._election_loop = loop("election", self._elect)
        self._write_loop = loop("writer", self.writer.step)
        self._barrier_loop = loop("barriers", self._barriers.step)
        self._snapshot_loop = loop("snapshots", self._snapshot, backoff=Backoff())
        self._health_loop = loop("health", self._read_health)
        self._loops = (
            self._follow_loop,
            self._election_loop,
            self._write_loop,
            self._barrier_loop,
            self._snapshot_loop,
            self._health_loop,
            loop("checks", self._check, backoff=_CHECK_BACKOFF),
        )

    def start(self) -> None:
        """Starts the threads."""
        self._is_running = True
        self._update_status()
        for loop in self._loops:
            loop.start()

    def suspend(self) -> None:
        """Gives up leadership and tells the threads to end, without waiting for them."""
        with self._status_lock:
            self._is_running = False
            self._publish(LogStatus(members=self.status.members, engine=StoreEngine.ETCD))
        for loop in self._loops:
            loop.stop()

    def stop(self, *, save: bool) -> None:
        """Stops the threads, fails the pending requests, and saves the state if `save` is set."""
        self.suspend()
        self.election.leave()
        self._client.close()
        for loop in self._loops:
            loop.join()
        self.writer.close()
        self._barriers.close()
        self._local.save_checkpoint(self.replica.position)
        if save:
            self.snapshots.save_locally()

    def submit(self, request: Request) -> None:
        """Queues a request for the thread that handles it."""
        if request.proposal or request.change is not None:
            self.writer.queue.append(request)
            self._write_loop.wake()
        else:
            self._barriers.queue.append(request)
            self._barrier_loop.wake()

    def warnings(self) -> tuple[str, ...]:
        """Returns the problems on this manager that do not prevent writes."""
        failure = self._snapshot_loop.error
        snapshot = f"cannot write a snapshot: {failure}" if failure is not None else ""
        return tuple(filter(None, (self._settings_error, self._local.error, snapshot)))

    def _follow(self) -> float:
        self._follower.synchronize()
        self._has_synchronized = True
        self._follow_loop.succeeded()
        self._election_loop.wake()
        self._follower.watch()
        return _REWATCH_DELAY

    def _elect(self) -> float | None:
        """Lets the lease expire while this manager cannot follow the log."""
        if not self._has_synchronized or self._lasting_error(self._follow_loop):
            return None
        return self.election.step()

    def _snapshot(self) -> float:
        if self.status.trouble:
            self.snapshots.save_locally()
        else:
            self.snapshots.step(self.election.own_leadership())
        return _DISK_RETRY_INTERVAL if self._local.error else CHECK_INTERVAL

    def _check(self) -> float:
        self._reload_settings()
        self._local.save_checkpoint(self.replica.position)
        self.last_seen |= dict.fromkeys(self.replica.metadata.leases, time.monotonic())
        if self._follow_loop.error is None:
            self._follower.check_watch()
            self.election.report_progress()
        return CHECK_INTERVAL

    def _reload_settings(self) -> None:
        message = ""
        try:
            self._client.reload()
        except WarrenError as error:
            message = f"the previous etcd settings remain in use: {error}"
            if message != self._settings_error:
                logger.warning("%s", message)
        self._settings_error = message

    def _read_health(self) -> float:
        self.health = health.read(self._client, self._config.location.prefix)
        if self.health.size_bytes:
            self._set_full(health.NO_SPACE in self.health.alarms)
        return CHECK_INTERVAL if self.status.trouble else HEALTH_INTERVAL

    def _set_full(self, is_full: bool) -> None:
        if is_full != self._is_full:
            self._is_full = is_full
            self._update_status()

    def _lasting_error(self, loop: Loop) -> EtcdError | None:
        """Returns a loop's error, unless it is recent enough to be an election within etcd."""
        error = loop.error
        if isinstance(error, LogDamaged | QuotaExceeded) or not self._has_synchronized:
            return error
        is_lasting = time.monotonic() - loop.failing_since > self._client.settings.lease_seconds
        return error if is_lasting else None

    def _update_status(self) -> None:
        with self._status_lock:
            if not self._is_running:
                return
            loops = (self._follow_loop, self._election_loop, self._write_loop)
            error = next(filter(None, map(self._lasting_error, loops)), None)
            is_connected = error is None or isinstance(error, QuotaExceeded)
            if not is_connected and (own := self.election.own_leadership()) is not None:
                self.election.end_term(own.term)
            error = error or (QuotaExceeded() if self._is_full else None)
            status = self._current_status(error.message if error else "", is_connected)
            if status.trouble != self.status.trouble:
                self._report(status.trouble)
            self._publish(status)

    def _current_status(self, trouble: str, is_connected: bool) -> LogStatus:
        roster = tuple(
            LogMember(node_id=each.node_id, address=each.address, voter=each.voter)
            for each in self.replica.configuration.members
        )
        leader = self.election.leader() if is_connected else None
        leader_id = leader.node_id if leader is not None else ""
        known = self.replica.metadata
        running = {*known.leases, self._config.node_id} if is_connected else set()
        return LogStatus(
            leader=next((each.address for each in roster if each.node_id == leader_id), None),
            is_leader=leader_id == self._config.node_id,
            term=leader.term if leader is not None else known.term,
            members=tuple(sorted(each.address for each in roster)),
            reachable=frozenset(m.address for m in roster if m.voter and m.node_id in running),
            learning=frozenset(m.address for m in roster if not m.voter and m.node_id in running),
            roster=roster,
            trouble=trouble,
            engine=StoreEngine.ETCD,
        )

    def _report(self, trouble: str) -> None:
        if trouble:
            logger.error("%s", trouble)
        else:
            logger.info("etcd is available again")
        self._snapshot_loop.wake()
        self._health_loop.wake()

    def _publish(self, status: LogStatus) -> None:
        before, self.status = self.status, status
        if status == before:
            return
        if status.is_leader and (not before.is_leader or status.term != before.term):
            self.elections_won += 1
        if status.leader is None:
            self._election_loop.wake()
        self._on_status()
