"""A simulated worker, which follows the session protocol of `worker/session/manager_session.py`.

It uses the product's timeouts and backoff, and differs from a real worker in two ways. It does not
decode peers and services. Its timeout restarts with each step of the TLS handshake, because all
simulated workers share one CPU for their handshakes.
"""

import random
import ssl
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import Enum, auto
from pathlib import Path
from typing import Any

import warren
from warren.api import convert, warren_pb2
from warren.core.cluster import heartbeats
from warren.model.clusters import ClusterSpec
from warren.model.conditions import ConditionState, NodeCondition, Subsystem
from warren.worker.session import leader_discovery

from tests.bench.scale.event_loop import Callback, EventLoop
from tests.bench.scale.grpc_connection import GrpcConnection
from tests.bench.scale.messages import ReducedManagerMessage
from tests.bench.scale.tasks import SimulatedTasks

APPLY_SECONDS = 0.03
"""The time that a node takes to apply an assignment to its traffic rules."""
MTU = 1420

_CONFIGURED_INTERVAL = ClusterSpec().heartbeat_interval
_STABLE_SECONDS = leader_discovery.BACKOFF.longest.total_seconds()
_SHORTEST_TIMEOUT_SECONDS = heartbeats.silence_timeout(
    _CONFIGURED_INTERVAL, _CONFIGURED_INTERVAL
).total_seconds()
_SYN_RETRY_SECONDS = 1.0
"""The delay before Linux first repeats an unanswered SYN. It doubles with each retry."""
_GET_LEADER = warren_pb2.GetLeaderRequest(wait=True).SerializeToString()
_HEARTBEAT = warren_pb2.WorkerMessage(heartbeat=warren_pb2.Heartbeat()).SerializeToString()


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeIdentity:
    """What a host knows about itself after it has joined."""

    name: str
    address: str
    public_key: str
    certificate: Path
    key: Path


@dataclass(slots=True, kw_only=True)
class Traffic:
    """Counts what workers have received from the managers. Sizes exclude the framing."""

    messages: int = 0
    total_bytes: int = 0
    assignment_bytes: int = 0
    """The size of all full assignments and deltas."""
    full_assignments: int = 0
    timeouts: int = 0
    longest_round_trip: float = 0.0
    """The longest time that a heartbeat has waited for its response, in seconds."""


@dataclass(slots=True, kw_only=True)
class Environment:
    """What all workers of a simulator share."""

    loop: EventLoop
    ca_certificate: str
    managers: tuple[str, ...]
    measure_mesh: Callable[[warren_pb2.MeasureCommand], bytes]
    """Returns the encoded response to the command."""
    traffic: Traffic = field(default_factory=Traffic)


class _Stage(Enum):
    IDLE = auto()
    FINDING_LEADER = auto()
    AWAITING_ACCEPTANCE = auto()
    ACCEPTED = auto()
    ASSIGNED = auto()


def hello_of(node: NodeIdentity, started_at: datetime) -> warren_pb2.Hello:
    """Returns the Hello of a healthy node, without the fields that the session adds."""
    conditions = (
        NodeCondition(subsystem=subsystem, state=ConditionState.OK, since=started_at)
        for subsystem in Subsystem
        if subsystem is not Subsystem.INGRESS
    )
    description = warren_pb2.NodeDescription(
        address=node.address,
        cpus=16,
        memory=64 * 2**30,
        architecture="amd64",
        os="Debian GNU/Linux 13 (trixie)",
        kernel="6.12.0-amd64",
        runtime="containerd 1.7.24",
        warren=warren.__version__,
        mtu=MTU,
    )
    return warren_pb2.Hello(
        description=description,
        public_key=node.public_key,
        endpoint=f"{node.address}:{ClusterSpec().mesh_port}",
        follows_ca=True,
        guards=True,
        samples_mesh=True,
        conditions=map(convert.to_message, conditions),
    )


class SimulatedWorker:
    """Maintains one node's session with the leader."""

    def __init__(self, environment: Environment, node: NodeIdentity) -> None:
        self._environment, self._node = environment, node
        self._tls = _tls_context(node, environment.ca_certificate)
        self._hello = hello_of(node, datetime.now(UTC))
        self._search = leader_discovery.begin(environment.managers)
        self._stage = _Stage.IDLE
        self._attempt = 0
        self._connection: GrpcConnection | None = None
        self._stranded: GrpcConnection | None = None
        """The connection that the node had when it was cut off. The leader sees it as open."""
        self._timeouts = 0
        self._interval = _CONFIGURED_INTERVAL
        self._resume_token = b""
        self._unanswered: deque[float] = deque()
        """The send times of the heartbeats that await a response."""
        self._started_at = self._sent_at = self._received_at = self._heartbeat_at = 0.0
        self._is_applying = self._is_reporting = False
        self.tasks = SimulatedTasks(environment.loop, self._schedule_report)
        self.index = 0
        """The index of the assignment that the node has."""
        self.is_cut_off = False
        self.established_at = self.updated_at = 0.0
        """The times of the first and the latest assignment or delta of the current session."""
        self.endpoints_changed_at = self.settings_changed_at = 0.0

    @property
    def name(self) -> str:
        return self._node.name

    @property
    def has_session(self) -> bool:
        return self._stage is _Stage.ASSIGNED and not self.is_cut_off

    def start(self) -> None:
        """Starts an attempt to establish a session."""
        self._stage = _Stage.FINDING_LEADER
        self._started_at = self._received_at = time.monotonic()
        self._connect(_SYN_RETRY_SECONDS)
        self._check_silence()

    def cut_off(self) -> None:
        """Drops all of the node's packets from now on. Its tasks keep running."""
        self.is_cut_off = True
        self._unanswered.clear()
        self._stranded, self._connection = self._connection, None
        if self._stranded is not None:
            self._stranded.socket.detach()

    def restore_network(self) -> None:
        """Ends `cut_off`. The node reconnects with its next retry."""
        self.is_cut_off = False
        if self._stranded is not None:
            self._stranded.close()
            self._stranded = None

    def close(self) -> None:
        self.cut_off()
        self.restore_network()

    def record_unanswered_heartbeat(self) -> None:
        """Counts the oldest unanswered heartbeat as a round trip that has lasted until now."""
        if self._unanswered:
            traffic, waited = self._environment.traffic, time.monotonic() - self._unanswered[0]
            traffic.longest_round_trip = max(traffic.longest_round_trip, waited)

    # ---------------------------------------------------------------- attempts

    @property
    def _is_calling_leader(self) -> bool:
        """True if the target is known to be the leader. Only then does a timeout mean overload."""
        return self._stage is not _Stage.FINDING_LEADER or self._search.redirected

    def _connect(self, retry_seconds: float) -> None:
        if self.is_cut_off:
            self._call_later(retry_seconds, lambda: self._connect(2 * retry_seconds))
            return
        self._connection = GrpcConnection(self._environment.loop, self._tls, self)
        self._connection.call("Managers/GetLeader", _GET_LEADER, is_unary=True)
        self._connection.socket.connect(self._node.address, self._search.target)

    def _check_silence(self) -> None:
        if self._connection is not None and self._connection.socket.is_queued:
            self._received_at = time.monotonic()
        timeouts = self._timeouts if self._is_calling_leader else 0
        timeout = heartbeats.silence_timeout(_CONFIGURED_INTERVAL, self._interval, timeouts)
        remaining = self._received_at + timeout.total_seconds() - time.monotonic()
        if remaining > 0:
            # The timeout becomes shorter when the leader responds to a heartbeat.
            self._call_later(min(remaining, _SHORTEST_TIMEOUT_SECONDS), self._check_silence)
            return
        self._environment.traffic.timeouts += not self.is_cut_off
        self._timeouts += self._is_calling_leader
        self._end_attempt()

    def _end_attempt(self, leader: str = "") -> None:
        if self._connection is not None:
            self._connection.close()
        self.record_unanswered_heartbeat()
        if self._stage is _Stage.ASSIGNED and time.monotonic() - self._started_at > _STABLE_SECONDS:
            self._search = leader_discovery.connected(self._search)
        if leader and leader != self._search.target:
            self._search = leader_discovery.redirect(self._search, leader)
        else:
            self._search = leader_discovery.fail(self._search)
        self._stage, self._connection = _Stage.IDLE, None
        self._attempt += 1
        self._unanswered.clear()
        self._is_applying = self._is_reporting = False
        self._call_later(self._search.wait(random.random()).total_seconds(), self.start)

    def _call_later(self, seconds: float, callback: Callback) -> None:
        """Schedules a call, which is dropped if the current attempt ends first."""
        attempt = self._attempt
        self._environment.loop.call_later(
            seconds, lambda: callback() if attempt == self._attempt else None
        )

    # ---------------------------------------------------------------- receiving

    def handle_handshake_progress(self) -> None:
        self._received_at = time.monotonic()

    def handle_accepted(self) -> None:
        if self._stage is _Stage.AWAITING_ACCEPTANCE:
            self._stage, self._received_at = _Stage.ACCEPTED, time.monotonic()
            self._send(warren_pb2.WorkerMessage(status=self.tasks.full_report()))
            self._send_heartbeat()

    def handle_closed(self, leader: str = "") -> None:
        self._end_attempt(leader)

    def handle_message(self, message: bytes) -> None:
        self._received_at = time.monotonic()
        traffic = self._environment.traffic
        traffic.messages += 1
        traffic.total_bytes += len(message)
        if self._stage is _Stage.FINDING_LEADER:
            self._handle_leader(warren_pb2.GetLeaderResponse.FromString(message).leader.api)
            return
        decoded = ReducedManagerMessage.FromString(message)
        if decoded.HasField("heard"):
            self._handle_heard(warren_pb2.Heard.FromString(decoded.heard), decoded.resume_token)
        elif decoded.HasField("delta") or decoded.HasField("assignment"):
            traffic.assignment_bytes += len(message)
            self._handle_update(decoded)
        elif decoded.HasField("measure"):
            command = warren_pb2.MeasureCommand.FromString(decoded.measure)
            self._send_bytes(self._environment.measure_mesh(command))

    def _handle_leader(self, leader: str) -> None:
        if leader != self._search.target:
            self._end_attempt(leader)
            return
        assert self._connection is not None
        self._stage = _Stage.AWAITING_ACCEPTANCE
        message = warren_pb2.WorkerMessage(hello=self._hello)
        message.hello.incremental = True
        if self._resume_token:
            message.hello.resume_index, message.hello.resume_token = self.index, self._resume_token
        self._connection.call("Dispatcher/Session", message.SerializeToString(), is_unary=False)

    def _handle_heard(self, heard: warren_pb2.Heard, resume_token: bytes) -> None:
        if self._stage is _Stage.ASSIGNED:
            self._timeouts, self._resume_token = 0, resume_token or self._resume_token
        self.record_unanswered_heartbeat()
        self._unanswered.popleft()
        self._interval = max(_CONFIGURED_INTERVAL, heard.interval.ToTimedelta())

    def _handle_update(self, message: Any) -> None:
        if message.HasField("delta"):
            self._apply_delta(message.delta)
        else:
            self._apply_assignment(message.assignment)
        self._resume_token = message.resume_token
        self.updated_at = self._received_at
        if self._stage is not _Stage.ASSIGNED:
            self._stage, self.established_at = _Stage.ASSIGNED, self._received_at
        if not self._is_applying:
            self._is_applying = True
            self._call_later(APPLY_SECONDS, self._send_applied_index)

    def _apply_assignment(self, assignment: Any) -> None:
        self._environment.traffic.full_assignments += 1
        self.index = assignment.index
        self.endpoints_changed_at = self.settings_changed_at = self._received_at
        self.tasks.subnet = warren_pb2.NodeMesh.FromString(assignment.mesh).subnet
        self.tasks.replace_all(assignment.tasks)

    def _apply_delta(self, delta: Any) -> None:
        assert delta.base == self.index, f"{self.name} has {self.index}, not the base {delta.base}"
        self.index = delta.index
        if delta.services or delta.endpoint_changes:
            self.endpoints_changed_at = self._received_at
        if delta.HasField("settings"):
            self.settings_changed_at = self._received_at
        self.tasks.update(delta.tasks, gone=delta.tasks_gone)

    # ---------------------------------------------------------------- sending

    def _send_heartbeat(self) -> None:
        self._heartbeat_at = time.monotonic()
        if self._connection is not None:
            self._unanswered.append(self._heartbeat_at)
        self._send_bytes(_HEARTBEAT)
        self._call_later(self._interval.total_seconds(), self._check_heartbeat)

    def _check_heartbeat(self) -> None:
        """Sends a heartbeat unless other messages in both directions have made it unnecessary."""
        quiet_since = max(self._heartbeat_at, min(self._sent_at, self._received_at))
        remaining = quiet_since + self._interval.total_seconds() - time.monotonic()
        if remaining > 0:
            self._call_later(remaining, self._check_heartbeat)
        else:
            self._send_heartbeat()

    def _send_applied_index(self) -> None:
        self._is_applying = False
        self._send(warren_pb2.WorkerMessage(carried=warren_pb2.Carried(index=self.index)))

    def _schedule_report(self) -> None:
        if self._stage in (_Stage.ACCEPTED, _Stage.ASSIGNED) and not self._is_reporting:
            self._is_reporting = True
            self._call_later(0, self._send_report)

    def _send_report(self) -> None:
        self._is_reporting = False
        if (report := self.tasks.take_changes()) is not None:
            self._send(warren_pb2.WorkerMessage(status=report))

    def _send(self, message: warren_pb2.WorkerMessage) -> None:
        self._send_bytes(message.SerializeToString())

    def _send_bytes(self, message: bytes) -> None:
        self._sent_at = time.monotonic()
        if self._connection is not None:
            self._connection.send(message)


def _tls_context(node: NodeIdentity, ca_certificate: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=ca_certificate)
    context.load_cert_chain(node.certificate, node.key)
    context.set_alpn_protocols(["h2"])
    return context
