"""Serves worker sessions on the leader: receives heartbeats and reports, and writes messages.

A session is a stream that begins with Hello, and the certificate identifies the worker's node. The
worker reports its tasks before it receives anything, because the managers may have been unreachable
for a long time, and what is actually running takes precedence. It then receives its assignment and
deltas from `publisher.py`, and acknowledges the index that its traffic rules reflect.
"""

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import replace
from datetime import timedelta
from functools import lru_cache

import grpc

from warren.api import convert, status, warren_pb2
from warren.core.cluster import heartbeats, nodes
from warren.core.volumes import volume_drivers
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.rpc import redirects
from warren.manager.workers import conditions, descriptions, mesh_keys
from warren.manager.workers.identities import IdentityIssuer
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.publisher import AssignmentPublisher
from warren.manager.workers.reports import StatusBatcher
from warren.manager.workers.sessions import Session, Sessions
from warren.model.constraints import MESH_KEY, Address, OrNothing
from warren.model.devices import NodeDevices
from warren.model.edges import EdgeReport
from warren.model.errors import (
    FailedPrecondition,
    InvalidInput,
    NotFound,
    WarrenError,
)
from warren.model.floating_addresses import FloatingAddress
from warren.model.host_runtimes import HostRuntime
from warren.model.identity_ca import IdentityReport
from warren.model.links import BorderReport
from warren.model.nodes import REMOVED, HeldPort, Node, NodeDescription, NodeState
from warren.model.protection import ProtectionPolicy
from warren.model.reserved_ports import ReservedPort
from warren.model.security import Allowances
from warren.model.tasks import TaskStatus
from warren.model.volume_drivers import NodeVolumeDrivers
from warren.model.volumes import VolumeReport
from warren.state.commands import (
    Batch,
    Command,
    Rejected,
    SetHeldPorts,
    SetNodeDescription,
    SetNodePublicKey,
)

logger = logging.getLogger(__name__)

HELLO_TIMEOUT = timedelta(seconds=10)
_DOWNGRADES: tuple[Callable[[NodeDescription], NodeDescription], ...] = (
    lambda node: replace(
        node,
        reserved_ports=(),
        protection=ProtectionPolicy(),
        public_address="",
        keepalive_peers="",
        floating_addresses=(),
        custom_volume_drivers=volume_drivers.without_exclusive(node),
    ),
    lambda node: replace(
        node,
        allows=replace(node.allows, apparmor_profiles=(), host_network=False),
        host_runtime=HostRuntime(),
        features=(),
        devices=NodeDevices(),
        border_key="",
        volume_drivers=volume_drivers.without_programs(node),
        custom_volume_drivers=(),
    ),
    lambda node: replace(node, allows=Allowances()),
    lambda node: replace(node, volume_drivers=(), bind_paths=()),
)
"""The functions that strip node fields unknown to older managers, newest fields first."""
_REPORT_KINDS = frozenset(
    {"conditions", "host_runtime", "devices", "features", "edge", "ca_followed", "identity_report"}
    | {"reserved_ports", "volume_drivers", "volume_report", "floating_addresses"}
)
"""The worker messages that are only recorded in the session."""
_RESPONSE_KINDS = frozenset(
    {
        "measured",
        "volumes",
        "transfer",
        "backup",
        "hold",
        "images",
        "image_examined",
        "image_fetched",
        "logs",
        "exec",
        "usage",
        "calls",
        "samples",
        "check",
    }
)
"""The worker messages that are responses to a session's requests."""

Stream = grpc.aio.ServicerContext[bytes, bytes]
Messages = AsyncIterator[warren_pb2.WorkerMessage]
Write = Callable[[warren_pb2.ManagerMessage | bytes], Awaitable[None]]


class Dispatcher:
    """Serves `Dispatcher.Session`."""

    def __init__(
        self,
        context: ManagerContext,
        sessions: Sessions,
        liveness: NodeLiveness,
        reports: StatusBatcher,
    ) -> None:
        self._context = context
        self._sessions = sessions
        self._liveness = liveness
        self._reports = reports
        self.publisher = AssignmentPublisher(context, liveness)
        self.identities = IdentityIssuer(context)

    async def serve(
        self, requests: AsyncIterator[bytes], caller: ApiCaller, stream: Stream
    ) -> None:
        """Serves one incoming session."""
        await redirects.require_leadership(self._context, stream)
        await stream.send_initial_metadata(((status.SESSION_KEY, "open"),))
        try:
            await self.run_session(_read(requests), _encoding(stream), caller, peer=stream.peer())
        except WarrenError:
            await redirects.require_leadership(self._context, stream)
            raise

    async def run_session(
        self, requests: Messages, write: Write, caller: ApiCaller, *, peer: str = ""
    ) -> None:
        """Runs a session until the worker closes the stream, or raises to close it from this side.

        `peer` is the stream's source address in gRPC's format.
        """
        hello = await _hello(requests)
        node = await self._register(hello, caller.name, peer)
        session = Session(node.id, node.spec.name, takes_streams=hello.takes_streams)
        session.serves_images, session.follows_ca = hello.serves_images, hello.follows_ca
        session.samples_mesh, session.checks_node = hello.samples_mesh, hello.checks_node
        session.examines_images = hello.examines_images
        session.measures_usage = hello.measures_usage
        session.keeps_usage_history = hello.keeps_usage_history
        session.copies_files = hello.copies_files
        session.is_incremental, session.term = hello.incremental, self._context.store.status.term
        session.resume_index, session.resume_token = hello.resume_index, hello.resume_token
        session.description = _description(node, hello)
        session.conditions = conditions.read(hello.conditions)
        # Conditions are stored before the node counts as ready, or it could get tasks too early.
        await conditions.save(self._context.store, session)
        self._record_heartbeat(session)
        self._liveness.set_enforces_access(node.id, guards=hello.guards)
        if (previous := self._sessions.add(session)) is not None:
            previous.replace()
        logger.info("worker %s connected", session.node_name)
        try:
            await self._run(session, requests, write)
        finally:
            session.end()
            self.identities.forget(session)
            self._sessions.remove(session)
            logger.info("worker %s disconnected", session.node_name)

    async def _run(self, session: Session, requests: Messages, write: Write) -> None:
        """Reads, writes and assigns concurrently. The session ends when any of them does."""
        parts = [
            asyncio.create_task(self._read(session, requests)),
            asyncio.create_task(_write(session, write)),
            asyncio.create_task(self._assign(session)),
            asyncio.create_task(conditions.run_saver(self._context.store, session)),
            asyncio.create_task(descriptions.run_saver(self._context.store, session)),
            asyncio.create_task(session.wait_replaced()),
        ]
        try:
            done, _ = await asyncio.wait(parts, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for part in parts:
                part.cancel()
            await asyncio.gather(*parts, return_exceptions=True)
        for part in done:
            part.result()

    async def _register(self, hello: warren_pb2.Hello, node_id: str, peer: str) -> Node:
        """Stores the changed details from a worker's Hello, and returns its node."""
        state = await self._context.store.barrier()
        node = state.nodes.get(node_id)
        if node is None:
            raise NotFound(f"node {node_id} is not in the cluster: {REMOVED}")
        commands = [
            *self._hello_commands(node, hello),
            *mesh_keys.source_address_commands(node, peer),
        ]
        if commands:
            await self._propose_compatible(commands)
        for command in commands:
            await self._log_rejection(node, command)
        return node

    async def _propose_compatible(self, commands: list[Command]) -> None:
        """Proposes the commands, dropping fields that older managers do not know.

        A newer worker must be able to connect. `descriptions.py` stores the dropped fields later.
        """
        for downgrade in _DOWNGRADES:
            try:
                await self._context.store.propose(Batch(commands=tuple(commands)))
            except FailedPrecondition:
                commands = [_downgrade(command, downgrade) for command in commands]
            else:
                return
        await self._context.store.propose(Batch(commands=tuple(commands)))

    def _hello_commands(self, node: Node, hello: warren_pb2.Hello) -> list[Command]:
        """Returns the commands that store a Hello's changed details. The address is optional."""
        commands: list[Command] = []
        description = _description(node, hello)
        if not description.address:
            description = replace(description, address=node.description.address)
        elif error := Address().check(description.address):
            raise InvalidInput(error, path="description.address")
        if error := OrNothing(Address()).check(description.public_address):
            raise InvalidInput(error, path="description.public_address")
        if description != node.description:
            commands.append(SetNodeDescription(node_id=node.id, description=description))
        return commands + self._key_commands(node, hello, hello.endpoint)

    def _key_commands(
        self, node: Node, reported: warren_pb2.Hello | warren_pb2.MeshKeys, endpoint: str = ""
    ) -> list[Command]:
        mesh_keys.check(
            public_key=reported.public_key,
            next_public_key=reported.next_public_key,
            endpoint=endpoint,
        )
        return mesh_keys.commands_for(
            node,
            public_key=reported.public_key,
            next_public_key=reported.next_public_key,
            endpoint=endpoint,
            now=self._context.now(),
        )

    async def _store_keys(self, session: Session, keys: warren_pb2.MeshKeys) -> None:
        """Stores reported mesh keys. A failure ends the session, and the next one resends them."""
        node = self._context.store.state.nodes.get(session.node_id)
        commands = self._key_commands(node, keys) if node is not None else []
        if commands:
            await self._context.store.propose(Batch(commands=tuple(commands)))

    async def _store_held_ports(self, session: Session, held: warren_pb2.HeldPorts) -> None:
        """Stores reported host ports. A failure ends the session, and the next one resends them."""
        node = self._context.store.state.nodes.get(session.node_id)
        ports = tuple(convert.from_message(port, HeldPort) for port in held.ports)
        if node is not None and node.held_ports != ports:
            await self._context.store.propose(SetHeldPorts(node_id=node.id, ports=ports))

    async def _log_rejection(self, node: Node, command: Command) -> None:
        """Logs why a mesh key was rejected. A batch gives no outcome for its single commands."""
        if not isinstance(command, SetNodePublicKey):
            return
        stored = self._context.store.state.nodes.get(node.id)
        if stored is not None and stored.mesh.public_key != command.public_key:
            outcome = await self._context.store.propose(command)
            if isinstance(outcome, Rejected):
                logger.warning("rejected the mesh key of %s: %s", node.spec.name, outcome.message)

    async def _read(self, session: Session, requests: Messages) -> None:
        async for message in requests:
            self._record_heartbeat(session)
            match message.WhichOneof("message"):
                case "heartbeat":
                    self._answer_heartbeat(session)
                case "status":
                    reported, more = _statuses(message.status), message.status.more_follow
                    self._reports.add(session.node_id, reported, more_follow=more)
                    session.mark_reported()
                case "carried":
                    session.acknowledge(message.carried.index)
                    self.publisher.record_progress(session)
                case "mesh_keys":
                    await self._store_keys(session, message.mesh_keys)
                case "held_ports":
                    await self._store_held_ports(session, message.held_ports)
                case kind if kind in _REPORT_KINDS:
                    _record_report(self._sessions, session, kind, message)
                case "border":
                    self._record_border(session, convert.from_message(message.border, BorderReport))
                case "identity_requests":
                    self.identities.request(session, message.identity_requests)
                case "away":
                    session.is_restarting = True
                    self._liveness.grant_grace_period(session.node_id, nodes.RESTART_GRACE_PERIOD)
                case kind if kind in _RESPONSE_KINDS:
                    response = getattr(message, kind)
                    await session.deliver(response.request_id, response)
                case other:
                    logger.warning("%s sent an unknown message: %s", session.node_name, other)

    def _record_border(self, session: Session, report: BorderReport) -> None:
        """Keeps a border node's report. A new round-trip time alone wakes nothing."""
        if report.public_key and (error := MESH_KEY.check(report.public_key)):
            raise InvalidInput(error, path="border.public_key")
        if report.public_key != session.description.border_key:
            session.description = replace(session.description, border_key=report.public_key)
            session.description_changed.set()
        before, session.links = session.links, report.links
        if {(r.block, r.up) for r in before} != {(r.block, r.up) for r in report.links}:
            self._sessions.link_changes.set(session.node_id)

    def _answer_heartbeat(self, session: Session) -> None:
        """Responds to a heartbeat, unless the term has ended and the worker must move on."""
        self._context.require_term(session.term)
        state = self._context.store.state
        spec = cluster_of(state).spec
        interval = heartbeats.interval(spec, len(state.nodes))
        is_longer = session.is_incremental and interval > spec.heartbeat_interval
        session.send(_heard(interval if is_longer else None, self.publisher.resume_token(session)))

    async def _assign(self, session: Session) -> None:
        """Sends assignments once the state includes the worker's report."""
        await session.wait_reported()
        await self._reports.wait_written()
        await self.publisher.serve(session)

    def _record_heartbeat(self, session: Session) -> None:
        if session.is_restarting:  # A late message must not shorten the agent's time to return.
            return
        node = self._context.store.state.nodes.get(session.node_id)
        notify = node is not None and node.status.state is not NodeState.READY
        self._liveness.record_heartbeat(session.node_id, notify=notify)


def _description(node: Node, hello: warren_pb2.Hello) -> NodeDescription:
    """Reads a Hello's description. The key for links stays, so that a restart removes no link.

    So does the MTU if it is missing: a manager's own worker connects even without a network.
    """
    description = convert.from_message(hello.description, NodeDescription)
    known = node.description
    return replace(description, border_key=known.border_key, mtu=description.mtu or known.mtu)


def _record_report(
    sessions: Sessions, session: Session, kind: str, message: warren_pb2.WorkerMessage
) -> None:
    """Keeps a report in the session, where other tasks of the leader read it."""
    match kind:
        case "conditions":
            session.conditions = conditions.read(message.conditions.conditions)
            session.conditions_changed.set()
        case "host_runtime":
            runtime = convert.from_message(message.host_runtime, HostRuntime)
            session.description = replace(session.description, host_runtime=runtime)
            session.description_changed.set()
        case "devices":
            devices = convert.from_message(message.devices, NodeDevices)
            session.description = replace(session.description, devices=devices)
            session.description_changed.set()
        case "features":
            features = tuple(message.features.features)
            session.description = replace(session.description, features=features)
            session.description_changed.set()
        case "reserved_ports":
            ports = tuple(
                convert.from_message(p, ReservedPort) for p in message.reserved_ports.ports
            )
            session.description = replace(session.description, reserved_ports=ports)
            session.description_changed.set()
        case "floating_addresses":
            reported = message.floating_addresses.addresses
            addresses = tuple(convert.from_message(each, FloatingAddress) for each in reported)
            session.description = replace(session.description, floating_addresses=addresses)
            session.description_changed.set()
        case "volume_drivers":
            drivers = convert.from_message(message.volume_drivers, NodeVolumeDrivers)
            session.description = replace(
                session.description,
                volume_drivers=drivers.names,
                custom_volume_drivers=drivers.custom,
            )
            session.description_changed.set()
        case "volume_report":
            session.volume_report = convert.from_message(message.volume_report, VolumeReport)
            sessions.volume_changes.set(session.node_id)
        case "edge":
            session.edge = convert.from_message(message.edge, EdgeReport)
        case "ca_followed":
            session.ca_followed = message.ca_followed.step
        case "identity_report":
            session.identity_report = convert.from_message(message.identity_report, IdentityReport)


def _downgrade(
    command: Command, downgrade: Callable[[NodeDescription], NodeDescription]
) -> Command:
    if not isinstance(command, SetNodeDescription):
        return command
    return replace(command, description=downgrade(command.description))


async def _hello(requests: Messages) -> warren_pb2.Hello:
    try:
        async with asyncio.timeout(HELLO_TIMEOUT.total_seconds()):
            message = await anext(requests, None)
    except TimeoutError as error:
        raise InvalidInput("a session must begin with Hello") from error
    if message is None or message.WhichOneof("message") != "hello":
        raise InvalidInput("a session must begin with Hello")
    return message.hello


@lru_cache(maxsize=4)
def _heard(interval: timedelta | None, token: bytes) -> bytes:
    """Encodes the response to a heartbeat, which is the same for most nodes."""
    heard = warren_pb2.Heard()
    if interval is not None:
        heard.interval.FromTimedelta(interval)
    return warren_pb2.ManagerMessage(heard=heard, resume_token=token).SerializeToString()


def _statuses(report: warren_pb2.StatusReport) -> dict[str, TaskStatus]:
    return {task.task_id: convert.from_message(task.status, TaskStatus) for task in report.tasks}


async def _read(requests: AsyncIterator[bytes]) -> Messages:
    async for request in requests:
        yield warren_pb2.WorkerMessage.FromString(request)


def _encoding(stream: Stream) -> Write:
    async def write(message: warren_pb2.ManagerMessage | bytes) -> None:
        await stream.write(message if isinstance(message, bytes) else message.SerializeToString())

    return write


async def _write(session: Session, write: Write) -> None:
    while True:
        await write(await session.wait_outgoing())
