"""Maintains one open stream to the leader, and reconnects whenever it is lost.

The worker sends Hello, the status of all tasks, and then heartbeats and changes. It receives an
assignment and its deltas, reports the index that it has applied to its traffic rules, and passes
commands to `requests.py`. A later session offers to resume from that assignment.
`core/cluster/heartbeats.py` determines when a silent manager is considered dead. This module makes
no decisions about tasks: without a session, the last assignment stays in effect.
"""

import asyncio
import logging
import math
import random
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta

import grpc

from warren.api import convert, duplex, status, warren_pb2, warren_pb2_grpc
from warren.core.assignments.assignment_deltas import apply_delta, reuse_unchanged
from warren.core.cluster import heartbeats
from warren.model.assignments import Assignment, AssignmentDelta, ManagerAddress
from warren.model.clusters import CaTrust, ClusterSpec
from warren.model.conditions import NodeCondition
from warren.model.devices import NodeDevices
from warren.model.edges import EdgeReport
from warren.model.errors import InvalidInput, WarrenError
from warren.model.floating_addresses import FloatingAddress
from warren.model.host_runtimes import HostRuntime
from warren.model.identity_ca import IdentityRequest, IdentityTrust, IssuedIdentity
from warren.model.links import BorderReport
from warren.model.nodes import REMOVED, HeldPort
from warren.model.reserved_ports import ReservedPort
from warren.model.tasks import TaskStatus
from warren.model.volume_drivers import NodeVolumeDrivers
from warren.model.volumes import VolumeReport
from warren.shielding import shielded
from warren.worker import failures
from warren.worker.network.mesh import PendingKeys
from warren.worker.notify import LatestValue
from warren.worker.session import leader_discovery
from warren.worker.session.requests import RequestServer
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.reporter import StatusReporter

log = logging.getLogger(__name__)

_LEADER_KEY = "warren-leader"
_STABLE_SECONDS = leader_discovery.BACKOFF.longest.total_seconds()
"""The duration after which a session is stable. A shorter one counts as a failure for backoff."""

Call = grpc.aio.StreamStreamCall[warren_pb2.WorkerMessage, warren_pb2.ManagerMessage]


Messages = AsyncIterator[warren_pb2.ManagerMessage]


class _SessionEnded(Exception):
    """Ends a session. The message gives the reason."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SessionContext:
    """The dependencies of a session."""

    connect: Callable[[str], grpc.aio.Channel]
    """Opens a channel to a manager's API address, with the node certificate currently on disk."""
    hello: Callable[[], Awaitable[warren_pb2.Hello]]
    assigned: Callable[[Assignment], None]
    files: Callable[[warren_pb2.TaskFiles], None]
    """Receives secrets and configs, before the tasks that refer to them are assigned."""
    identities: IdentityStore
    reporter: StatusReporter
    applied_index: "AppliedIndex"
    mesh_keys: PendingKeys
    ca_trust: Callable[[CaTrust], None]
    ca_followed: LatestValue[int]
    """The last step of a CA rotation that this node has completed."""
    held_ports: LatestValue[tuple[HeldPort, ...]]
    """The published ports that this node leaves to host processes that are using them."""
    edge_report: LatestValue[EdgeReport]
    """The ingress status, on an edge node."""
    border_report: LatestValue[BorderReport]
    conditions: LatestValue[tuple[NodeCondition, ...]]
    host_runtime: LatestValue[HostRuntime]
    devices: LatestValue[NodeDevices]
    features: LatestValue[tuple[str, ...]]
    reserved_ports: LatestValue[tuple[ReservedPort, ...]]
    volume_drivers: LatestValue[NodeVolumeDrivers]
    requests: RequestServer
    volume_reports: LatestValue[VolumeReport] = field(default_factory=LatestValue)
    floating_addresses: LatestValue[tuple[FloatingAddress, ...]] = field(
        default_factory=LatestValue
    )
    removed: Callable[[], None] = lambda: None
    """Is called whenever a manager says that the node is no longer in the cluster."""
    several_starting: Callable[[], bool] = lambda: False
    """Returns True if several tasks are starting on this node."""


class AppliedIndex:
    """The latest log index that this node has applied to its traffic rules."""

    def __init__(self) -> None:
        self._index = 0
        self._changed = asyncio.Event()

    def put(self, index: int) -> None:
        """Records that the traffic rules match the assignment with this index."""
        if index != self._index:
            self._index = index
            self._changed.set()

    def begin_session(self) -> None:
        """Resets the index, because an earlier session's index may refer to a different log."""
        self._index = 0
        self._changed.clear()

    async def wait_update(self) -> int:
        """Waits for the next index to send, and returns it."""
        await self._changed.wait()
        self._changed.clear()
        return self._index


class ManagerSession:
    """Maintains the worker's session with a manager, and starts a new one when it ends."""

    def __init__(self, context: SessionContext, managers: tuple[str, ...]) -> None:
        self._context = context
        self._search = leader_discovery.begin(managers)
        self.managers: tuple[ManagerAddress, ...] = ()
        """The managers in the latest assignment or response. Empty until there has been one."""
        self._heartbeat_interval = ClusterSpec().heartbeat_interval
        """The cluster's `heartbeat_interval`."""
        self._requested_interval = timedelta()
        """The longer interval that the leader of a large cluster has asked for, or zero."""
        self._interval_changed = asyncio.Event()
        self._timeouts = 0
        """The number of attempts that have timed out since a leader last kept up with one."""
        self._timed_out = False
        """True if the current attempt has timed out."""
        self._received_at = -math.inf
        self._closing = asyncio.Event()
        self._must_announce = False
        """True until a closing worker has told the leader that it will be back."""
        self._reasons: dict[str, str] = {}
        """The last logged failure for each manager since the last successful session."""
        self._known: Assignment | None = None
        """The latest assignment from any session, or from disk."""
        self._received: Assignment | None = None
        """The latest assignment of this session."""
        self._base: Assignment | None = None
        """The assignment that the next delta applies to, which may be from the previous session."""
        self._resume_token = b""
        """The leader's token for the state that `_base` is current for."""

    @property
    def target(self) -> str:
        """The address of the manager that is connected or currently being tried."""
        return self._search.target

    @property
    def _interval(self) -> timedelta:
        """The heartbeat interval in use."""
        return max(self._heartbeat_interval, self._requested_interval)

    @property
    def _timeout(self) -> timedelta:
        """The longest time that a manager may be silent."""
        return heartbeats.silence_timeout(self._heartbeat_interval, self._interval, self._timeouts)

    def learn(self, assignment: Assignment) -> None:
        """Updates the managers and the heartbeat interval from an assignment."""
        self._known = assignment
        self._learn_managers(assignment.managers)
        if self._heartbeat_interval != assignment.spec.heartbeat_interval:
            self._heartbeat_interval = assignment.spec.heartbeat_interval
            self._interval_changed.set()

    def close(self, *, is_away: bool = False) -> None:
        """Closes the session gracefully. `run` returns once the manager has confirmed it.

        `is_away` means that the agent will be back, and that its tasks keep running in the
        meantime.
        """
        self._must_announce = is_away
        self._closing.set()

    async def run(self) -> None:
        """Runs one session after another until `close` is called."""
        while not self._closing.is_set():
            await self._wait(self._search.wait(random.random()))
            if not self._closing.is_set():
                await self._try_target()
        # Between two sessions, as after the leader's restart, the announcement needs a new one.
        for _ in range(2 * len(self._search.managers)):  # Each manager may redirect.
            if self._must_announce:
                await self._try_target()

    async def _try_target(self) -> None:
        """Runs one session, and selects the next manager."""
        loop = asyncio.get_running_loop()
        target, started_at = self._search.target, loop.time()
        try:
            reason, leader = await self._session(target)
        except Exception as error:  # noqa: BLE001 - it ends this session, not the worker
            reason, leader = str(failures.reportable(error, f"the session with {target}")), ""
        if self._received is not None and loop.time() - started_at > _STABLE_SECONDS:
            self._search = leader_discovery.connected(self._search)
        self._timeouts += self._timed_out
        if self._closing.is_set() and not self._must_announce:
            return
        if leader and leader != target:
            log.info("manager %s redirected to the leader %s", target, leader)
            self._search = leader_discovery.redirect(self._search, leader)
            return
        self._log_failure(target, reason)
        if reason.endswith(REMOVED):
            self._context.removed()
        self._search = leader_discovery.fail(self._search)

    def _learn_managers(self, managers: tuple[ManagerAddress, ...]) -> None:
        self.managers = managers or self.managers
        addresses = tuple(manager.api for manager in managers)
        self._search = leader_discovery.update_managers(self._search, addresses)

    def _log_failure(self, target: str, reason: str) -> None:
        """Warns once per reason, so that a cluster without managers does not flood the journal."""
        level = logging.WARNING if reason != self._reasons.get(target) else logging.DEBUG
        log.log(level, "no session with manager %s: %s", target, reason)
        self._reasons[target] = reason

    async def _wait(self, delay: timedelta) -> None:
        if not delay:
            return
        try:
            async with asyncio.timeout(delay.total_seconds()):
                await self._closing.wait()
        except TimeoutError:
            return

    async def _session(self, target: str) -> tuple[str, str]:
        """Runs one session. Returns why it ended, and the leader if the manager named one."""
        self._received, self._timed_out = None, False
        if not target:
            return "no manager address is known", ""
        try:
            hello = await self._context.hello()
            channel = self._context.connect(target)
        except (WarrenError, OSError, ValueError) as error:
            return str(error), ""
        async with channel:
            leader, reason = await self._find_leader(channel)
            if leader != target:
                return reason, leader
            call: Call = warren_pb2_grpc.DispatcherStub(channel).Session()  # type: ignore[call-arg]
            duplex.keep_status(call)
            try:
                await self._exchange(call, hello)
            except* _SessionEnded as ended:
                reason = str(ended.exceptions[0])
            except* (grpc.aio.AioRpcError, grpc.aio.InternalError, asyncio.InvalidStateError):
                log.debug("the stream to %s was disconnected", target)
            finally:
                call.cancel()
            return (reason, "") if reason else await _close_reason(call)

    async def _find_leader(self, channel: grpc.aio.Channel) -> tuple[str, str]:
        """Returns the leader's address, or the reason why it is unknown.

        During an election, the manager responds when the election ends. This call comes first
        because a follower would reject the session, and the rejection can be lost behind the
        worker's first message.
        """
        # Only the leader can be overloaded. A longer timeout for a manager that may be powered off
        # would just delay the next one.
        is_leader = self._search.redirected
        timeout = heartbeats.silence_timeout(
            self._heartbeat_interval, self._interval, self._timeouts if is_leader else 0
        )
        try:
            response = await warren_pb2_grpc.ManagersStub(channel).GetLeader(
                warren_pb2.GetLeaderRequest(wait=True), timeout=timeout.total_seconds()
            )
        except grpc.aio.AioRpcError as error:
            is_silent = error.code() is grpc.StatusCode.DEADLINE_EXCEEDED
            self._timed_out = is_leader and is_silent
            if is_silent and not is_leader and any(each.public_api for each in self.managers):
                self._search = leader_discovery.waited(self._search)
            return "", error.details() or error.code().name
        self._learn_managers(
            tuple(convert.from_message(m, ManagerAddress) for m in response.managers)
        )
        return response.leader.api, "" if response.leader.api else (
            "the manager does not know the leader"
        )

    async def _exchange(self, call: Call, hello: warren_pb2.Hello) -> None:
        """Exchanges messages until the session ends. Raises exception groups, so use `except*`."""
        sender = _Sender(call)
        hello.incremental = True
        if self._base is not None and self._resume_token:
            hello.resume_index, hello.resume_token = self._base.index, self._resume_token
        await sender.send(warren_pb2.WorkerMessage(hello=hello))
        await self._wait_accepted(call)
        async with asyncio.TaskGroup() as group:
            requests = self._context.requests.begin_session(group, sender.send)
            helpers = [
                group.create_task(self._report(sender)),
                group.create_task(self._send_heartbeats(sender)),
                group.create_task(self._send_applied_index(sender)),
                group.create_task(self._send_mesh_keys(sender)),
                group.create_task(self._send_held_ports(sender)),
                group.create_task(self._send_ca_followed(sender)),
                group.create_task(self._send_edge_report(sender)),
                group.create_task(self._send_border_report(sender)),
                group.create_task(self._send_conditions(sender)),
                group.create_task(self._send_host_runtime(sender)),
                group.create_task(self._send_devices(sender)),
                group.create_task(self._send_features(sender)),
                group.create_task(self._send_reserved_ports(sender)),
                group.create_task(self._send_floating_addresses(sender)),
                group.create_task(self._send_volume_drivers(sender)),
                group.create_task(self._send_volume_reports(sender)),
                group.create_task(self._request_identities(sender)),
                group.create_task(self._send_identity_report(sender)),
                group.create_task(self._close_gracefully(sender)),
            ]
            messages = aiter(call)
            while (message := await self._next(messages)) is not None:
                match message.WhichOneof("message"):
                    case "assignment":
                        assignment = self._read_assignment(message.assignment)
                        self._handle_assignment(assignment, message.resume_token)
                    case "delta":
                        assignment = self._read_delta(message.delta)
                        self._handle_assignment(assignment, message.resume_token)
                    case "heard":
                        self._handle_heard(message.heard, message.resume_token)
                    case "files":
                        self._handle_files(message.files)
                    case "ca_trust":
                        self._context.ca_trust(convert.from_message(message.ca_trust, CaTrust))
                    case "identity_trust" | "identities":
                        self._handle_identities(message)
                    case _:
                        requests.handle(message)
            for helper in helpers:
                helper.cancel()
            requests.cancel_all()

    async def _wait_accepted(self, call: Call) -> None:
        """Waits until the manager has accepted or rejected the session.

        Writing more before that could lose the rejection and the leader that it names.
        """
        seconds = self._timeout.total_seconds()
        try:
            async with asyncio.timeout(seconds):
                metadata = await call.initial_metadata()
                if status.SESSION_KEY not in (key for key, _ in metadata or ()):
                    await call.code()
                    raise asyncio.InvalidStateError("the session was rejected")
        except TimeoutError:
            self._timed_out = True
            raise _SessionEnded(f"no response for {seconds:g} s") from None

    async def _next(self, messages: Messages) -> warren_pb2.ManagerMessage | None:
        """Returns the next message, or None at the end of the stream. A timeout ends the
        session.
        """
        seconds = self._timeout.total_seconds()
        try:
            async with asyncio.timeout(seconds):
                message = await anext(messages, None)
        except TimeoutError:
            self._timed_out = True
            raise _SessionEnded(f"no response for {seconds:g} s") from None
        self._received_at = asyncio.get_running_loop().time()
        return message

    def _read_assignment(self, message: warren_pb2.Assignment) -> Assignment:
        try:
            assignment = convert.from_message(message, Assignment)
        except InvalidInput as error:
            raise _SessionEnded(f"the manager sent an invalid assignment: {error}") from error
        return reuse_unchanged(self._known, assignment)

    def _read_delta(self, message: warren_pb2.AssignmentDelta) -> Assignment:
        """Applies a delta. An invalid one ends the session, and the next gets a full assignment."""
        self._resume_token = b""
        if self._base is None:
            raise _SessionEnded("the manager sent a delta before the first assignment")
        try:
            return apply_delta(self._base, convert.from_message(message, AssignmentDelta))
        except InvalidInput as error:
            raise _SessionEnded(
                f"the manager sent a delta that cannot be applied: {error}"
            ) from error

    def _handle_files(self, message: warren_pb2.TaskFiles) -> None:
        try:
            self._context.files(message)
        except InvalidInput as error:
            raise _SessionEnded(f"the manager sent invalid secrets or configs: {error}") from error

    def _handle_identities(self, message: warren_pb2.ManagerMessage) -> None:
        store = self._context.identities
        if message.HasField("identity_trust"):
            store.trust(convert.from_message(message.identity_trust, IdentityTrust))
        else:
            issued = message.identities.identities
            store.take(convert.from_message(each, IssuedIdentity) for each in issued)

    def _handle_assignment(self, assignment: Assignment, token: bytes) -> None:
        if self._received is None:
            log.info("established a session with manager %s", self.target)
            self._context.applied_index.begin_session()
        else:
            self._timeouts = 0  # A busy session sends no heartbeats, and so gets no responses.
        self._reasons.clear()
        self._received = self._base = assignment
        self._resume_token = b""  # If the next line fails, the next session starts from scratch.
        self._context.assigned(assignment)
        self._resume_token = token

    def _handle_heard(self, heard: warren_pb2.Heard, token: bytes) -> None:
        if self._received is not None:
            self._timeouts = 0
            self._resume_token = token or self._resume_token
        interval = heard.interval.ToTimedelta()
        if interval < self._requested_interval:
            self._interval_changed.set()
        self._requested_interval = interval

    async def _send_applied_index(self, sender: "_Sender") -> None:
        while True:
            index = await self._context.applied_index.wait_update()
            carried = warren_pb2.Carried(index=index)
            await sender.send(warren_pb2.WorkerMessage(carried=carried))

    async def _send_mesh_keys(self, sender: "_Sender") -> None:
        """Sends new mesh keys. If they are lost with the session, the next Hello has them."""
        while True:
            keys = await self._context.mesh_keys.wait()
            message = warren_pb2.MeshKeys(
                public_key=keys.public_key, next_public_key=keys.next_public_key
            )
            await sender.send(warren_pb2.WorkerMessage(mesh_keys=message))

    async def _send_held_ports(self, sender: "_Sender") -> None:
        self._context.held_ports.begin_session()
        while True:
            held = await self._context.held_ports.wait_update()
            ports = [convert.to_message(port) for port in held]
            message = warren_pb2.HeldPorts(ports=ports)
            await sender.send(warren_pb2.WorkerMessage(held_ports=message))

    async def _send_ca_followed(self, sender: "_Sender") -> None:
        self._context.ca_followed.begin_session()
        while True:
            step = await self._context.ca_followed.wait_update()
            followed = warren_pb2.CaFollowed(step=step)
            await sender.send(warren_pb2.WorkerMessage(ca_followed=followed))

    async def _request_identities(self, sender: "_Sender") -> None:
        async def send(batch: Sequence[IdentityRequest]) -> None:
            message = warren_pb2.IdentityRequests(requests=map(convert.to_message, batch))
            await sender.send(warren_pb2.WorkerMessage(identity_requests=message))

        await self._context.identities.send_requests(send)

    async def _send_identity_report(self, sender: "_Sender") -> None:
        updates = self._context.identities.report
        updates.begin_session()
        while True:
            report = convert.to_message(await updates.wait_update())
            await sender.send(warren_pb2.WorkerMessage(identity_report=report))

    async def _send_edge_report(self, sender: "_Sender") -> None:
        self._context.edge_report.begin_session()
        while True:
            report = await self._context.edge_report.wait_update()
            await sender.send(warren_pb2.WorkerMessage(edge=convert.to_message(report)))

    async def _send_border_report(self, sender: "_Sender") -> None:
        self._context.border_report.begin_session()
        while True:
            report = await self._context.border_report.wait_update()
            await sender.send(warren_pb2.WorkerMessage(border=convert.to_message(report)))

    async def _send_conditions(self, sender: "_Sender") -> None:
        self._context.conditions.begin_session()
        while True:
            conditions = await self._context.conditions.wait_update()
            message = warren_pb2.NodeConditions(conditions=map(convert.to_message, conditions))
            await sender.send(warren_pb2.WorkerMessage(conditions=message))

    async def _send_host_runtime(self, sender: "_Sender") -> None:
        """Sends a changed runtime. If it is lost with the session, the next Hello has it."""
        while True:
            runtime = await self._context.host_runtime.wait_update()
            await sender.send(warren_pb2.WorkerMessage(host_runtime=convert.to_message(runtime)))

    async def _send_features(self, sender: "_Sender") -> None:
        """Sends changed features. If they are lost with the session, the next Hello has them."""
        while True:
            features = warren_pb2.NodeFeatures(features=await self._context.features.wait_update())
            await sender.send(warren_pb2.WorkerMessage(features=features))

    async def _send_reserved_ports(self, sender: "_Sender") -> None:
        """Sends changed ports. If they are lost with the session, the next Hello has them."""
        while True:
            ports = map(convert.to_message, await self._context.reserved_ports.wait_update())
            message = warren_pb2.ReservedPorts(ports=ports)
            await sender.send(warren_pb2.WorkerMessage(reserved_ports=message))

    async def _send_floating_addresses(self, sender: "_Sender") -> None:
        """Sends changed addresses. If they are lost with the session, the next Hello has them."""
        while True:
            found = map(convert.to_message, await self._context.floating_addresses.wait_update())
            message = warren_pb2.FloatingAddresses(addresses=found)
            await sender.send(warren_pb2.WorkerMessage(floating_addresses=message))

    async def _send_volume_drivers(self, sender: "_Sender") -> None:
        """Sends changed drivers. If they are lost with the session, the next Hello has them."""
        while True:
            drivers = convert.to_message(await self._context.volume_drivers.wait_update())
            await sender.send(warren_pb2.WorkerMessage(volume_drivers=drivers))

    async def _send_volume_reports(self, sender: "_Sender") -> None:
        self._context.volume_reports.begin_session()
        while True:
            report = convert.to_message(await self._context.volume_reports.wait_update())
            await sender.send(warren_pb2.WorkerMessage(volume_report=report))

    async def _send_devices(self, sender: "_Sender") -> None:
        """Sends changed devices. If they are lost with the session, the next Hello has them."""
        while True:
            devices = await self._context.devices.wait_update()
            await sender.send(warren_pb2.WorkerMessage(devices=convert.to_message(devices)))

    async def _report(self, sender: "_Sender") -> None:
        """Sends all task statuses, and then batches of changes.

        The first report is sent even if it is empty, because the manager waits for it before it
        sends an assignment.
        """
        reporter = self._context.reporter
        await reporter.wait_complete()
        await sender.send(_report(reporter.begin_session()))
        while True:
            await reporter.wait_unsent()
            await sender.send(_report(reporter.take(), more=self._context.several_starting()))

    async def _send_heartbeats(self, sender: "_Sender") -> None:
        """Sends heartbeats, unless other messages have gone in both directions within the interval.

        A new interval triggers one immediately, as the timeout changes too.
        """
        loop = asyncio.get_running_loop()
        while True:
            self._interval_changed.clear()
            await sender.send(warren_pb2.WorkerMessage(heartbeat=warren_pb2.Heartbeat()))
            active_at = loop.time()
            while not self._interval_changed.is_set():
                due_at = active_at + self._interval.total_seconds()
                if due_at <= loop.time():
                    break
                with suppress(TimeoutError):
                    async with asyncio.timeout_at(due_at):
                        await self._interval_changed.wait()
                active_at = max(active_at, min(sender.sent_at, self._received_at))

    async def _close_gracefully(self, sender: "_Sender") -> None:
        await self._closing.wait()
        away = warren_pb2.WorkerMessage(away=warren_pb2.Away())
        await sender.finish(away if self._must_announce else None)
        self._must_announce = False


class _Sender:
    """Writes one message at a time. Writers block while the manager is not reading."""

    def __init__(self, call: Call) -> None:
        self._call = call
        self._write_lock = asyncio.Lock()
        self.sent_at = -math.inf
        """The event loop's time at which the last write started."""

    async def send(self, message: warren_pb2.WorkerMessage) -> None:
        """Sends a message.

        A write that has started is finished even if the caller is canceled, because gRPC cancels
        the whole call when one write is canceled.
        """
        await self._write_lock.acquire()
        self.sent_at = asyncio.get_running_loop().time()
        write = asyncio.create_task(self._call.write(message))
        write.add_done_callback(lambda _: self._write_lock.release())
        await shielded(write)

    async def finish(self, last: warren_pb2.WorkerMessage | None) -> None:
        """Writes the last message and closes the stream for writing.

        The lock is never released, so later senders wait until the session cancels them.
        """
        await self._write_lock.acquire()
        if last is not None:
            await self._call.write(last)
        await self._call.done_writing()


def _report(statuses: Mapping[str, TaskStatus], *, more: bool = False) -> warren_pb2.WorkerMessage:
    tasks = [
        warren_pb2.TaskReport(task_id=task_id, status=convert.to_message(status))
        for task_id, status in statuses.items()
    ]
    return warren_pb2.WorkerMessage(status=warren_pb2.StatusReport(tasks=tasks, more_follow=more))


async def _close_reason(call: Call) -> tuple[str, str]:
    """Returns the manager's reason for ending the call, and the leader that it named."""
    code, details = await call.code(), await call.details()
    metadata = await call.trailing_metadata() or ()
    leader = next((value for key, value in metadata if key == _LEADER_KEY), "")
    reason = (
        ("the manager closed the session") if code is grpc.StatusCode.OK else details or code.name
    )
    return reason, leader if isinstance(leader, str) else leader.decode()
