"""Serves the manager's requests within a session: logs, exec, probes, usage, volumes, images.

Each request runs as a job, and the number of jobs is bounded. A job always ends with a final
message, which may be an error, unless the session ends first. An error affects only its own job.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Protocol

from warren.api import convert, warren_pb2
from warren.drivers.runtime.protocols import ExecOutput, ImageStore
from warren.model.backups import BackupOrder
from warren.model.errors import FailedPrecondition
from warren.model.node_checks import NodeCheckOrder
from warren.model.pushed_images import HoldOrder, ImageSource
from warren.model.services import PullPolicy, RegistryAuth
from warren.model.views import MeshLink
from warren.model.volume_moves import TransferOrder
from warren.model.volumes import Volume
from warren.worker import failures
from warren.worker.logs.log_times import Period
from warren.worker.logs.reader import LogFileReader
from warren.worker.metrics.calls import CallCollector
from warren.worker.metrics.history import HistoryRecorder
from warren.worker.metrics.usages import UsageCollector
from warren.worker.node_checks import NodeChecker
from warren.worker.tasks.images import ImagePuller
from warren.worker.tasks.pruner import Pruner
from warren.worker.tasks.pushed_images import PushedImages
from warren.worker.tasks.volume_backups import VolumeBackups
from warren.worker.tasks.volume_transfers import VolumeTransfers
from warren.worker.tasks.volumes import VolumeManager

MAX_JOBS = 64
_DEFAULT_TIMEOUT = timedelta(minutes=1)

Send = Callable[[warren_pb2.WorkerMessage], Awaitable[None]]
Handler = Callable[[Any, Any], Awaitable[None]]
"""A function that takes a command and fills in its response. It may raise any exception."""


class Execute(Protocol):
    """The signature of `Executor.execute`."""

    async def __call__(
        self, task_id: str, command: Sequence[str], timeout: timedelta
    ) -> ExecOutput: ...


Measure = Callable[[Collection[str]], Awaitable[Sequence[MeshLink]]]
"""A function that probes the mesh links to the named nodes, or to all if none is named."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RequestContext:
    """The dependencies of the request handlers."""

    logs: LogFileReader
    execute: Execute
    measure: Measure
    volumes: VolumeManager
    transfers: VolumeTransfers
    backups: VolumeBackups
    pruner: Pruner | None
    images: ImagePuller
    image_store: ImageStore | None
    pushed_images: PushedImages | None
    usages: UsageCollector
    calls: CallCollector
    history: HistoryRecorder
    checker: NodeChecker | None
    begin_stream: Callable[[str], None]
    """Opens an exec stream, which has its own connection."""


class RequestServer:
    """Serves the requests of successive sessions."""

    def __init__(self, context: RequestContext) -> None:
        self._context = context

    def begin_session(self, group: asyncio.TaskGroup, send: Send) -> "SessionRequests":
        """Returns the handler for a new session. Its jobs run in the session's task group."""
        return SessionRequests(self._context, group, send)


class SessionRequests:
    """Tracks the jobs of one session by request ID."""

    def __init__(self, context: RequestContext, group: asyncio.TaskGroup, send: Send) -> None:
        self._context = context
        self._group = group
        self._send = send
        self._jobs: dict[int, asyncio.Task[None]] = {}
        self._kinds: Mapping[str, tuple[str, Handler]] = {
            "logs": ("logs", self._read_logs),
            "exec": ("exec", self._run_command),
            "measure": ("measured", self._measure_mesh),
            "measure_volumes": ("volumes", self._measure_volumes),
            "delete_volume": ("volumes", self._delete_volume),
            "transfer": ("transfer", self._transfer_volume),
            "backup": ("backup", self._back_up_volume),
            "images": ("images", self._serve_images),
            "examine_image": ("image_examined", self._inspect_image),
            "fetch_image": ("image_fetched", self._fetch_image),
            "hold": ("hold", self._hold_image),
            "measure_usage": ("usage", self._measure_usage),
            "measure_calls": ("calls", self._measure_calls),
            "read_samples": ("samples", self._read_samples),
            "check": ("check", self._check_node),
        }
        """Maps each `ManagerMessage` field to its `WorkerMessage` response field and handler."""

    def handle(self, message: warren_pb2.ManagerMessage) -> None:
        """Starts or cancels a job. Other messages need no response."""
        kind = message.WhichOneof("message") or ""
        if kind in self._kinds:
            command = getattr(message, kind)
            job = self._jobs[command.request_id] = self._group.create_task(
                self._serve(kind, command)
            )
            job.add_done_callback(lambda _: self._jobs.pop(command.request_id, None))
        elif kind == "exec_stream":
            self._context.begin_stream(message.exec_stream.stream)
        elif kind == "cancel" and message.cancel.request_id in self._jobs:
            self._jobs[message.cancel.request_id].cancel()

    def cancel_all(self) -> None:
        """Cancels all jobs at the end of the session."""
        for job in self._jobs.values():
            job.cancel()

    async def _serve(self, kind: str, command: Any) -> None:
        """Runs the handler and sends its response or its error."""
        field, handler = self._kinds[kind]
        message = warren_pb2.WorkerMessage()
        response = getattr(message, field)
        response.request_id = command.request_id
        if isinstance(response, warren_pb2.LogChunk):
            response.end = True
        try:
            self._admit()
            await handler(command, response)
        except Exception as error:  # noqa: BLE001 - every error becomes the answer
            response.error = failures.message_of(failures.reportable(error, f"request {kind}"))
        await self._send(message)

    def _admit(self) -> None:
        if len(self._jobs) > MAX_JOBS:
            raise FailedPrecondition(
                f"the node is already serving {MAX_JOBS} requests; try again later"
            )

    async def _read_logs(self, command: warren_pb2.LogsCommand, _: warren_pb2.LogChunk) -> None:
        async for lines in self._context.logs.read(
            tuple(command.task_ids),
            tail=command.tail,
            follow=command.follow,
            period=convert.from_message(command.period, Period),
            container=command.container,
        ):
            chunk = warren_pb2.LogChunk(request_id=command.request_id, lines=lines)
            await self._send(warren_pb2.WorkerMessage(logs=chunk))

    async def _run_command(
        self, command: warren_pb2.ExecCommand, response: warren_pb2.ExecResult
    ) -> None:
        timeout = command.timeout.ToTimedelta() or _DEFAULT_TIMEOUT
        output = await self._context.execute(command.task_id, tuple(command.command), timeout)
        response.response.CopyFrom(
            warren_pb2.ExecResponse(
                stdout=output.stdout,
                stderr=output.stderr,
                exit_code=output.exit_code,
                task_id=command.task_id,
            )
        )

    async def _measure_mesh(
        self, command: warren_pb2.MeasureCommand, response: warren_pb2.MeshMeasured
    ) -> None:
        links = await self._context.measure(frozenset(command.targets))
        response.links.extend(convert.to_message(link) for link in links)

    async def _measure_volumes(
        self, command: warren_pb2.MeasureVolumesCommand, response: warren_pb2.VolumesAnswer
    ) -> None:
        requested = [convert.from_message(each, Volume) for each in command.volumes]
        usages = await self._context.volumes.measure(requested)
        response.volumes.extend(convert.to_message(usage) for usage in usages)

    async def _delete_volume(
        self, command: warren_pb2.DeleteVolumeCommand, _: warren_pb2.VolumesAnswer
    ) -> None:
        await self._context.volumes.delete(convert.from_message(command.volume, Volume))

    async def _transfer_volume(
        self, command: warren_pb2.TransferCommand, response: warren_pb2.TransferAnswer
    ) -> None:
        volume = convert.from_message(command.volume, Volume)
        order = convert.from_message(command.order, TransferOrder)
        status = await self._context.transfers.perform(volume, order)
        response.status.CopyFrom(convert.to_message(status))

    async def _back_up_volume(
        self, command: warren_pb2.BackupCommand, response: warren_pb2.BackupAnswer
    ) -> None:
        volume = convert.from_message(command.volume, Volume)
        order = convert.from_message(command.order, BackupOrder)
        report = await self._context.backups.perform(volume, order)
        response.report.CopyFrom(convert.to_message(report))

    async def _serve_images(
        self, command: warren_pb2.ImagesCommand, response: warren_pb2.ImagesAnswer
    ) -> None:
        if self._context.pruner is None:
            raise FailedPrecondition("this agent does not support image management")
        if command.prune:
            images = await self._context.pruner.prune(dry_run=command.dry_run)
        else:
            images = await self._context.pruner.list()
        response.images.CopyFrom(convert.to_message(images))

    async def _inspect_image(
        self, command: warren_pb2.ExamineImageCommand, response: warren_pb2.ImageExamined
    ) -> None:
        if self._context.image_store is None:
            raise FailedPrecondition("this agent does not support image management")
        findings = await self._context.image_store.examine(command.image, _auth_of(command))
        response.findings.CopyFrom(convert.to_message(findings))

    async def _fetch_image(
        self, command: warren_pb2.FetchImageCommand, _: warren_pb2.ImageFetched
    ) -> None:
        policy = PullPolicy.ALWAYS if command.always else PullPolicy.MISSING
        source = (
            convert.from_message(command.source, ImageSource)
            if command.HasField("source")
            else None
        )
        await self._context.images.fetch(command.image, source or policy, _auth_of(command))

    async def _hold_image(
        self, command: warren_pb2.HoldCommand, response: warren_pb2.HoldAnswer
    ) -> None:
        if self._context.pushed_images is None:
            raise FailedPrecondition("this agent does not support pushed images")
        order = convert.from_message(command.order, HoldOrder)
        response.digests.extend(await self._context.pushed_images.perform(order))

    async def _measure_usage(
        self, command: warren_pb2.UsageCommand, response: warren_pb2.UsageAnswer
    ) -> None:
        usage = await self._context.usages.measure(frozenset(command.services), command.routes)
        response.usage.CopyFrom(convert.to_message(usage))

    async def _measure_calls(
        self, command: warren_pb2.CallsCommand, response: warren_pb2.CallsAnswer
    ) -> None:
        window = command.window.ToTimedelta()
        calls = await self._context.calls.measure(frozenset(command.services), window)
        response.calls.CopyFrom(convert.to_message(calls))

    async def _read_samples(
        self, command: warren_pb2.SamplesCommand, response: warren_pb2.SamplesAnswer
    ) -> None:
        samples = self._context.history.samples(frozenset(command.keys))
        response.samples.CopyFrom(convert.to_message(samples))

    async def _check_node(
        self, command: warren_pb2.CheckCommand, response: warren_pb2.CheckAnswer
    ) -> None:
        if self._context.checker is None:
            raise FailedPrecondition("this agent does not support the node check")
        order = convert.from_message(command.order, NodeCheckOrder)
        response.report.CopyFrom(convert.to_message(await self._context.checker.perform(order)))


def _auth_of(
    command: warren_pb2.ExamineImageCommand | warren_pb2.FetchImageCommand,
) -> RegistryAuth | None:
    return convert.from_message(command.auth, RegistryAuth) if command.HasField("auth") else None
