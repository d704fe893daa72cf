"""Tracks the workers connected to this leader, and the requests in progress with them.

A `Session` is one worker's stream as the rest of the manager sees it: the messages to send, the
index that the worker has applied, and the responses to commands (logs, exec, measurements), matched
by request ID. `dispatcher.py` reads and writes the stream itself.
"""

import asyncio
import itertools
import logging
from collections import deque
from collections.abc import AsyncGenerator, Callable, Iterator, Sequence
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.model.backups import BackupOrder, BackupReport
from warren.model.conditions import NodeCondition
from warren.model.edges import EdgeReport
from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable, WarrenError
from warren.model.identity_ca import IdentityReport
from warren.model.images import ImageFindings
from warren.model.links import LinkReport
from warren.model.node_checks import NodeCheckOrder, NodeCheckReport
from warren.model.nodes import NodeDescription
from warren.model.peerings import LinkReports, Peering
from warren.model.pushed_images import HoldAction, HoldOrder, ImageSource
from warren.model.services import PullPolicy, RegistryAuth, TaskTemplate
from warren.model.volume_moves import TransferOrder, TransferStatus
from warren.model.volumes import Volume, VolumeReport
from warren.store.watch import Watch

logger = logging.getLogger(__name__)

CHUNKS_MAX = 256
"""The maximum number of chunks buffered for the reader of one response."""
STALL_MAX = timedelta(seconds=1)
"""The time for which a slow log reader may block its worker's stream, including heartbeats."""
LAST_LINES_WAIT = timedelta(seconds=2)
"""The idle time after which a followed log of a finished task is considered complete."""
REPORT_TIMEOUT = timedelta(seconds=6)
"""The time to wait for the worker's first report before sending its assignment anyway."""
EXEC_SLACK = timedelta(seconds=5)
"""The time added to a command's own timeout, which the worker enforces."""
HOLD_TIMEOUT = timedelta(seconds=30)
COPY_TIMEOUT = timedelta(minutes=30)
"""The timeout for copying a pushed image from one node to another."""
CHECK_TIMEOUTS = 6
"""The timeout for a request of a node check, as a multiple of that for a step. A start may have to
wait for another check to end.
"""

Message = (
    warren_pb2.LogChunk
    | warren_pb2.ExecResult
    | warren_pb2.MeshMeasured
    | warren_pb2.VolumesAnswer
    | warren_pb2.TransferAnswer
    | warren_pb2.BackupAnswer
    | warren_pb2.HoldAnswer
    | warren_pb2.ImagesAnswer
    | warren_pb2.ImageExamined
    | warren_pb2.ImageFetched
    | warren_pb2.UsageAnswer
    | warren_pb2.CallsAnswer
    | warren_pb2.SamplesAnswer
    | warren_pb2.CheckAnswer
)
Response = Message | WarrenError
Outgoing = warren_pb2.ManagerMessage | bytes
"""A message, or its serialized bytes."""


class Session:
    """The leader's end of one worker's stream."""

    def __init__(self, node_id: str, node_name: str, *, takes_streams: bool = False) -> None:
        self.node_id = node_id
        self.node_name = node_name
        self.serves_images = False
        """True if the worker can list and prune its images."""
        self.samples_mesh = False
        """True if the worker can probe a subset of its mesh peers."""
        self.checks_node = False
        """True if the worker can take part in a node check."""
        self.examines_images = False
        """True if the worker can inspect and pre-pull images."""
        self.measures_usage = False
        """True if the worker can report the resource usage of its tasks."""
        self.keeps_usage_history = False
        """True if the worker keeps samples of the last hour's usage."""
        self.takes_streams = takes_streams
        """True if the worker supports exec streams. Older releases do not."""
        self.copies_files = False
        """True if the worker can copy files and run commands as other users."""
        self.is_incremental = False
        """True if the worker supports the deltas and heartbeat intervals of large clusters."""
        self.resume_index = 0
        """The index of the assignment that the worker has from its previous session."""
        self.resume_token = b""
        """The token of the state that this assignment is current for."""
        self.term = 0
        """The term in which the session started, and with which it ends.

        Reports from an earlier term may not have reached the log, and a new session resends them.
        """
        self.is_restarting = False
        """True if the agent has announced that it is stopping and will restart."""
        self.follows_ca = False
        """True if the worker supports CA rotation. Older releases do not."""
        self.ca_followed = 0
        """The last CA rotation step that the worker has applied."""
        self.ca_step_sent = 0
        self.identity_step_sent = 0
        self.identity_report: IdentityReport | None = None
        """The latest report on the certificates of the node's tasks."""
        self.edge: EdgeReport | None = None
        """The latest report of an ingress node on its routes."""
        self.volume_report: VolumeReport | None = None
        """The latest report on the node's volumes. Older releases send none."""
        self.links: tuple[LinkReport, ...] = ()
        """The latest report of a border node on its links."""
        self.conditions: tuple[NodeCondition, ...] = ()
        """The conditions that the worker last reported. Older releases report none."""
        self.conditions_changed = asyncio.Event()
        self.description = NodeDescription()
        """The description in Hello, with the changes that the worker has reported since."""
        self.description_changed = asyncio.Event()
        self._outbox: deque[Outgoing] = deque()
        self._wake = asyncio.Event()
        self._replaced = asyncio.Event()
        self._reported = asyncio.Event()
        self._written = asyncio.Event()
        self._written.set()
        self.sent_index = 0
        """The index of the last assignment or delta that was sent."""
        self.checked_index = 0
        """The latest index that has been checked for changes that affect the node."""
        self._acknowledged = 0
        self._ids = itertools.count(1)
        self._requests: dict[int, asyncio.Queue[Response]] = {}

    def replace(self) -> None:
        """Ends this session, because the node has opened another one."""
        self._replaced.set()

    async def wait_replaced(self) -> None:
        """Raises Unavailable when the node has opened another session."""
        await self._replaced.wait()
        raise Unavailable("the node opened another session")

    def send(self, message: Outgoing) -> None:
        """Queues a message for sending."""
        self._outbox.append(message)
        self._written.clear()
        self._wake.set()

    async def wait_outgoing(self) -> Outgoing:
        """Waits for the next queued message and returns it."""
        while not self._outbox:
            self._written.set()
            self._wake.clear()
            await self._wake.wait()
        return self._outbox.popleft()

    @property
    def is_written(self) -> bool:
        """True if all queued messages have been written."""
        return self._written.is_set()

    async def wait_written(self) -> None:
        """Waits until all queued messages have been written."""
        await self._written.wait()

    def mark_reported(self) -> None:
        """Records that the worker has reported its tasks."""
        self._reported.set()

    async def wait_reported(self) -> None:
        """Waits a bounded time for the worker to report its tasks."""
        try:
            async with asyncio.timeout(REPORT_TIMEOUT.total_seconds()):
                await self._reported.wait()
        except TimeoutError:
            logger.warning("%s has not reported the status of its tasks", self.node_name)

    def acknowledge(self, index: int) -> None:
        """Records that the worker has applied its assignment up to `index`."""
        self._acknowledged = max(self._acknowledged, index)

    @property
    def is_acknowledged(self) -> bool:
        """True if the worker has applied everything that it was sent."""
        return self._acknowledged >= self.sent_index > 0

    @property
    def applied_index(self) -> int:
        """The index up to which the node's traffic rules are current.

        Changes that do not affect the node need no acknowledgment.
        """
        return self.checked_index if self.is_acknowledged else self._acknowledged

    async def logs(
        self,
        task_ids: Sequence[str],
        *,
        follow: bool,
        tail: int,
        period: warren_pb2.LogPeriod | None = None,
        container: str = "",
        have_ended: Callable[[], bool] = lambda: False,
    ) -> AsyncGenerator[warren_pb2.LogLine, None]:
        """Yields the log lines of tasks on this node.

        A worker follows files indefinitely, so the stream ends here once the tasks `have_ended` and
        their last lines have arrived.
        """
        with _Request(self) as request:
            command = warren_pb2.LogsCommand(
                request_id=request.id,
                task_ids=task_ids,
                follow=follow,
                tail=tail,
                period=period,
                container=container,
            )
            self.send(warren_pb2.ManagerMessage(logs=command))
            while True:
                had_ended = have_ended()
                try:
                    async with asyncio.timeout(LAST_LINES_WAIT.total_seconds()):
                        chunk = await request.next_response()
                except TimeoutError:
                    if had_ended:
                        return
                    continue
                assert isinstance(chunk, warren_pb2.LogChunk)
                for line in chunk.lines:
                    yield line
                if chunk.error:
                    raise FailedPrecondition(f"logs from {self.node_name}: {chunk.error}")
                if chunk.end:
                    request.ended = True
                    return

    async def execute(
        self, task_id: str, command: Sequence[str], timeout: timedelta
    ) -> warren_pb2.ExecResponse:
        """Runs a command in a task on this node and waits for it to exit."""
        with _Request(self) as request:
            order = warren_pb2.ExecCommand(request_id=request.id, task_id=task_id, command=command)
            order.timeout.FromTimedelta(timeout)
            self.send(warren_pb2.ManagerMessage(exec=order))
            result = await request.single_response(timeout + EXEC_SLACK)
            assert isinstance(result, warren_pb2.ExecResult)
            return result.response

    async def measure(
        self, targets: Sequence[str], timeout: timedelta
    ) -> Sequence[warren_pb2.MeshLink]:
        """Measures the mesh links from this node to the named ones. Older workers measure all."""
        with _Request(self) as request:
            command = warren_pb2.MeasureCommand(request_id=request.id, targets=targets)
            self.send(warren_pb2.ManagerMessage(measure=command))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.MeshMeasured)
            return result.links

    async def measure_usage(
        self, timeout: timedelta, services: Sequence[str] = (), routes: Sequence[str] = ()
    ) -> warren_pb2.NodeUsage:
        """Returns the resource usage of this node and its tasks, or only of the given services and
        routes.
        """
        with _Request(self) as request:
            command = warren_pb2.UsageCommand(
                request_id=request.id, services=services, routes=routes
            )
            self.send(warren_pb2.ManagerMessage(measure_usage=command))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.UsageAnswer)
            return result.usage

    async def measure_calls(
        self, services: Sequence[str], window: timedelta, timeout: timedelta
    ) -> warren_pb2.NodeCalls:
        """Returns the calls that the proxies of the services' tasks count during `window`."""
        with _Request(self) as request:
            command = warren_pb2.CallsCommand(request_id=request.id, services=services)
            command.window.FromTimedelta(window)
            self.send(warren_pb2.ManagerMessage(measure_calls=command))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.CallsAnswer)
            return result.calls

    async def read_samples(self, keys: Sequence[str], timeout: timedelta) -> warren_pb2.NodeSamples:
        """Returns the sum of this node's usage samples with the given keys."""
        with _Request(self) as request:
            command = warren_pb2.SamplesCommand(request_id=request.id, keys=keys)
            self.send(warren_pb2.ManagerMessage(read_samples=command))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.SamplesAnswer)
            return result.samples

    async def measure_volumes(
        self, volumes: Sequence[Volume], timeout: timedelta
    ) -> Sequence[warren_pb2.VolumeUsage]:
        """Returns the sizes of volumes on this node, omitting those not measured yet."""
        with _Request(self) as request:
            command = warren_pb2.MeasureVolumesCommand(
                request_id=request.id, volumes=map(convert.to_message, volumes)
            )
            self.send(warren_pb2.ManagerMessage(measure_volumes=command))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.VolumesAnswer)
            return result.volumes

    async def delete_volume(self, volume: Volume, timeout: timedelta) -> None:
        """Deletes the data of a volume on this node."""
        with _Request(self) as request:
            command = warren_pb2.DeleteVolumeCommand(
                request_id=request.id, volume=convert.to_message(volume)
            )
            self.send(warren_pb2.ManagerMessage(delete_volume=command))
            await request.single_response(timeout)

    async def transfer(
        self, volume: Volume, order: TransferOrder, timeout: timedelta
    ) -> TransferStatus:
        """Performs a step of a volume's move on this node."""
        with _Request(self) as request:
            command = warren_pb2.TransferCommand(
                request_id=request.id,
                volume=convert.to_message(volume),
                order=convert.to_message(order),
            )
            self.send(warren_pb2.ManagerMessage(transfer=command))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.TransferAnswer)
            return convert.from_message(result.status, TransferStatus)

    async def backup(self, volume: Volume, order: BackupOrder) -> BackupReport:
        """Starts or checks a step of a volume's backup or restore on this node."""
        with _Request(self) as request:
            command = warren_pb2.BackupCommand(
                request_id=request.id,
                volume=convert.to_message(volume),
                order=convert.to_message(order),
            )
            self.send(warren_pb2.ManagerMessage(backup=command))
            result = await request.single_response(HOLD_TIMEOUT)
            assert isinstance(result, warren_pb2.BackupAnswer)
            return convert.from_message(result.report, BackupReport)

    async def hold(self, order: HoldOrder) -> Sequence[str]:
        """Acts on this node's copies of pushed images, and returns the digests that it reports."""
        may_copy = order.action in (HoldAction.STAGE, HoldAction.HOLD)
        with _Request(self) as request:
            command = warren_pb2.HoldCommand(request_id=request.id, order=convert.to_message(order))
            self.send(warren_pb2.ManagerMessage(hold=command))
            result = await request.single_response(COPY_TIMEOUT if may_copy else HOLD_TIMEOUT)
            assert isinstance(result, warren_pb2.HoldAnswer)
            return result.digests

    async def check(self, order: NodeCheckOrder) -> NodeCheckReport:
        """Performs a part of a node check on this node."""
        with _Request(self) as request:
            command = warren_pb2.CheckCommand(
                request_id=request.id, order=convert.to_message(order)
            )
            self.send(warren_pb2.ManagerMessage(check=command))
            result = await request.single_response(CHECK_TIMEOUTS * order.timeout)
            assert isinstance(result, warren_pb2.CheckAnswer)
            return convert.from_message(result.report, NodeCheckReport)

    async def request_images(
        self, command: warren_pb2.ImagesCommand, timeout: timedelta
    ) -> warren_pb2.NodeImages:
        """Lists this node's images, or prunes the unused ones."""
        with _Request(self) as request:
            order = warren_pb2.ImagesCommand(
                request_id=request.id, prune=command.prune, dry_run=command.dry_run
            )
            self.send(warren_pb2.ManagerMessage(images=order))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.ImagesAnswer)
            return result.images

    async def examine_image(
        self, image: str, auth: RegistryAuth | None, timeout: timedelta
    ) -> ImageFindings:
        """Returns an image's metadata, which this node gets from the registry."""
        with _Request(self) as request:
            command = warren_pb2.ExamineImageCommand(request_id=request.id, image=image)
            if auth is not None:
                command.auth.CopyFrom(convert.to_message(auth))
            self.send(warren_pb2.ManagerMessage(examine_image=command))
            result = await request.single_response(timeout)
            assert isinstance(result, warren_pb2.ImageExamined)
            found: ImageFindings = convert.from_message(result.findings, ImageFindings)
            return found

    async def fetch_image(
        self,
        template: TaskTemplate,
        auth: RegistryAuth | None,
        timeout: timedelta,
        source: ImageSource | None = None,
    ) -> None:
        """Pulls the template's image on this node before a task needs it."""
        with _Request(self) as request:
            command = warren_pb2.FetchImageCommand(
                request_id=request.id,
                image=template.image,
                always=template.pull is PullPolicy.ALWAYS,
                source=convert.to_message(source) if source is not None else None,
            )
            if auth is not None:
                command.auth.CopyFrom(convert.to_message(auth))
            self.send(warren_pb2.ManagerMessage(fetch_image=command))
            await request.single_response(timeout)

    async def deliver(self, request_id: int, response: Response) -> None:
        """Delivers a response to its request, or drops it if the request is no longer open."""
        queue = self._requests.get(request_id)
        if queue is None:
            return
        try:
            async with asyncio.timeout(STALL_MAX.total_seconds()):
                await queue.put(response)
        except TimeoutError:
            self._fail(queue, FailedPrecondition("the client is reading the logs too slowly"))
            self.cancel(request_id)

    def end(self) -> None:
        """Fails all open requests, because the stream has closed."""
        for queue in self._requests.values():
            self._fail(queue, Unavailable(f"the connection to {self.node_name} was lost"))
        self._requests.clear()

    def cancel(self, request_id: int) -> None:
        """Cancels an open request on the worker."""
        if self._requests.pop(request_id, None) is not None:
            command = warren_pb2.CancelCommand(request_id=request_id)
            self.send(warren_pb2.ManagerMessage(cancel=command))

    def open(self) -> tuple[int, "asyncio.Queue[Response]"]:
        """Registers a request, and returns its ID and its response queue."""
        request_id = next(self._ids)
        queue: asyncio.Queue[Response] = asyncio.Queue(maxsize=CHUNKS_MAX)
        self._requests[request_id] = queue
        return request_id, queue

    def close(self, request_id: int) -> None:
        """Discards a request that has received its last response."""
        self._requests.pop(request_id, None)

    @staticmethod
    def _fail(queue: "asyncio.Queue[Response]", error: WarrenError) -> None:
        if queue.full():
            queue.get_nowait()
        queue.put_nowait(error)


class _Request:
    """A request in progress. Leaving its block early cancels it on the worker."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self.id, self._queue = session.open()
        self.ended = False

    def __enter__(self) -> "_Request":
        return self

    def __exit__(self, *_: object) -> None:
        if self.ended:
            self._session.close(self.id)
        else:
            self._session.cancel(self.id)

    async def next_response(self) -> Message:
        response = await self._queue.get()
        if isinstance(response, WarrenError):
            raise response
        return response

    async def single_response(self, timeout: timedelta) -> Message:
        """Returns the request's single response, or raises the error that it reports."""
        try:
            async with asyncio.timeout(timeout.total_seconds()):
                response = await self.next_response()
        except TimeoutError as error:
            message = f"{self._session.node_name} did not respond in time"
            raise DeadlineExceeded(message) from error
        assert not isinstance(response, warren_pb2.LogChunk)
        self.ended = True
        if response.error:
            raise FailedPrecondition(response.error)
        return response


class Sessions:
    """Holds this leader's sessions by node ID. Only a node's latest session counts."""

    def __init__(self) -> None:
        self._sessions: dict[str, Session] = {}
        self._added = asyncio.Event()
        self.link_changes: Watch[str] = Watch("")
        """The watch that is set to a node's ID when it reports that a link is up or down."""
        self.volume_changes: Watch[str] = Watch("")
        """The watch that is set to a node's ID when it reports on its volumes."""

    def __len__(self) -> int:
        return len(self._sessions)

    def __contains__(self, node_id: object) -> bool:
        return node_id in self._sessions

    def add(self, session: Session) -> Session | None:
        """Registers a session, and returns the one that it replaces."""
        previous = self._sessions.get(session.node_id)
        self._sessions[session.node_id] = session
        self._added.set()
        return previous

    def remove(self, session: Session) -> None:
        """Removes a session, unless a newer one has replaced it."""
        if self._sessions.get(session.node_id) is session:
            del self._sessions[session.node_id]

    def get(self, node_id: str) -> Session | None:
        """Returns the node's session, or None if it is not connected."""
        return self._sessions.get(node_id)

    async def wait_connected(self, node_id: str) -> Session:
        """Waits until the node has a session, and returns it."""
        while node_id not in self._sessions:
            self._added.clear()
            await self._added.wait()
        return self._sessions[node_id]

    def image_inspectors(self) -> Iterator[Session]:
        """Returns the sessions of the nodes that can inspect images, sorted by name."""
        found = (session for session in self._sessions.values() if session.examines_images)
        return iter(sorted(found, key=lambda session: session.node_name))

    def volume_reports(self) -> dict[str, VolumeReport]:
        """Returns the reports of the connected nodes on their volumes, by node ID."""
        return {key: s.volume_report for key, s in self._sessions.items() if s.volume_report}

    def edge_reports(self) -> dict[str, EdgeReport]:
        """Returns the latest report of each connected ingress node, keyed by node name."""
        return {s.node_name: s.edge for s in self._sessions.values() if s.edge is not None}

    def edge_applied_indexes(self) -> dict[str, int]:
        """Returns the applied index of each ingress node that has reported, keyed by node name."""
        return {s.node_name: s.applied_index for s in self._sessions.values() if s.edge is not None}

    def link_reports(self, peering: Peering) -> LinkReports:
        """Returns the latest report of each link, from the link's own border node only."""
        return {
            link.block: report
            for link in peering.links
            if (session := self._sessions.get(link.node_id)) is not None
            for report in session.links
            if report.block == link.block
        }

    def identity_reports(self) -> dict[str, IdentityReport]:
        """Returns the latest identity report of each connected node, keyed by node ID."""
        sessions = self._sessions.values()
        return {s.node_id: s.identity_report for s in sessions if s.identity_report is not None}

    def ca_followed(self) -> dict[str, int]:
        """Returns the CA rotation step that each node has applied, keyed by node ID."""
        return {node_id: session.ca_followed for node_id, session in self._sessions.items()}
