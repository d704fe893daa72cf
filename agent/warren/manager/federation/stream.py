"""Speaks the protocol of one open stream between two leaders, which is the same on both sides.

Each side sends its catalog first and after every change, and requests the values of files. The
reader never waits for the writer or for the log, so neither cluster can block the other.
"""

import asyncio
import itertools
import logging
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta

import grpc
from google.protobuf.message import DecodeError

from warren.api import convert, warren_pb2
from warren.core.federation import stream_problems
from warren.manager.context import ManagerContext
from warren.manager.federation import catalog_codec
from warren.manager.federation.session import PeerSession
from warren.model.catalogs import ExportedFile
from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable, WarrenError
from warren.model.secrets import VALUE_BYTES_MAX
from warren.store.watch import Watch, wait_any_newer

logger = logging.getLogger(__name__)

HEARTBEAT_INTERVAL = timedelta(seconds=15)
SILENCE_TIMEOUT = timedelta(seconds=40)
"""The time without a message that ends a stream. gRPC's pings detect a broken connection sooner,
but are also answered by a manager that hangs.
"""
CLOSE_TIMEOUT = timedelta(seconds=1)
FETCH_TIMEOUT = timedelta(seconds=30)
FETCHES_MAX = 4
REQUESTS_MAX = 32
"""The number of unanswered file requests at which a peer's stream is ended."""
STREAM_ERRORS = (
    grpc.aio.BaseError,
    grpc.aio.AioRpcError,
    asyncio.InvalidStateError,
)
"""The errors with which gRPC reports that a stream has ended."""

ReadFile = Callable[[str, ExportedFile], bytes]
"""Returns the value of a file for the named peer, or raises a WarrenError that it may see."""


class PeerStream:
    """One stream to a peer."""

    def __init__(self, context: ManagerContext, session: PeerSession, read_file: ReadFile) -> None:
        self.is_paused_by_peer = False
        self._context = context
        self._session = session
        self._read_file = read_file
        self._ended = asyncio.Event()
        self._queued = Watch(None)
        self._own_requests: deque[warren_pb2.PeerFileRequest] = deque()
        self._peer_requests: deque[warren_pb2.PeerFileRequest] = deque()
        self._responses: dict[int, asyncio.Future[warren_pb2.PeerFileResponse | None]] = {}
        self._fetches = asyncio.Semaphore(FETCHES_MAX)
        self._ids = itertools.count(1)

    async def run(
        self, messages: AsyncIterator[bytes], write: Callable[[bytes], Awaitable[None]]
    ) -> None:
        """Exchanges messages until either side ends the stream."""
        self._session.opened()
        parts = [
            asyncio.create_task(self._read(messages)),
            asyncio.create_task(self._write(write)),
            asyncio.create_task(self._ended.wait()),
        ]
        try:
            done, _ = await asyncio.wait(parts, return_when=asyncio.FIRST_COMPLETED)
        finally:
            self.end()
            for part in parts:
                part.cancel()
            await asyncio.gather(*parts, return_exceptions=True)
        for part in done:
            if not part.cancelled():
                part.result()

    def end(self) -> None:
        """Ends the stream from this side."""
        if self._ended.is_set():
            return
        self._ended.set()
        self._context.peers.closed(self._session.name, self)
        self._session.closed()
        for response in self._responses.values():
            if not response.done():
                response.set_result(None)

    async def fetch_file(self, file: ExportedFile) -> bytes:
        """Returns the value of a file that the peer exports, or raises WarrenError."""
        name = self._session.name
        async with self._fetches:
            response = None if self._ended.is_set() else await self._request(file)
        if response is None:
            raise Unavailable(f"{name} is not connected")
        if response.error:
            raise FailedPrecondition(stream_problems.printable(response.error))
        if len(response.value) > VALUE_BYTES_MAX:
            raise FailedPrecondition(f"{name} sent more than {VALUE_BYTES_MAX // 2**10} KiB")
        return response.value

    async def _request(self, file: ExportedFile) -> warren_pb2.PeerFileResponse | None:
        request = warren_pb2.PeerFileRequest(id=next(self._ids), file=convert.to_message(file))
        self._responses[request.id] = asyncio.get_running_loop().create_future()
        self._own_requests.append(request)
        self._queued.set(None)
        try:
            async with asyncio.timeout(FETCH_TIMEOUT.total_seconds()):
                return await self._responses[request.id]
        except TimeoutError as error:
            raise DeadlineExceeded(f"{self._session.name} did not send the value") from error
        finally:
            del self._responses[request.id]
            if request in self._own_requests:
                self._own_requests.remove(request)

    async def _read(self, messages: AsyncIterator[bytes]) -> None:
        session = self._session
        try:
            while True:
                async with asyncio.timeout(SILENCE_TIMEOUT.total_seconds()):
                    data = await anext(messages, None)
                if data is None or self._ended.is_set():
                    return
                if not session.peering.spec.paused:
                    self._context.peers.heard(session.name, self, self._context.now())
                    self._handle(warren_pb2.PeerMessage.FromString(data))
                await session.messages.spend(len(data))
        except (TimeoutError, DecodeError, *STREAM_ERRORS) as error:
            logger.debug("peering %s: the stream has failed: %r", session.name, error)

    def _handle(self, message: warren_pb2.PeerMessage) -> None:
        match message.WhichOneof("kind"):
            case "catalog":
                self._session.receive(message.catalog)
            case "catalog_error":
                self._session.receive_error(message.catalog_error)
            case "paused":
                self.is_paused_by_peer = True
                self._session.report(stream_problems.paused(self._session.name))
                self.end()
            case "file_request":
                if len(self._peer_requests) >= REQUESTS_MAX:
                    self.end()
                self._peer_requests.append(message.file_request)
                self._queued.set(None)
            case "file_response":
                response = self._responses.get(message.file_response.id)
                if response is not None and not response.done():
                    response.set_result(message.file_response)

    async def _write(self, write: Callable[[bytes], Awaitable[None]]) -> None:
        try:
            async for message in self._outgoing():
                await write(message.SerializeToString())
        except STREAM_ERRORS:
            # The peer has ended the stream, and the reader may still get its last message.
            await self._ended.wait()

    async def _outgoing(self) -> AsyncIterator[warren_pb2.PeerMessage]:
        session, loop = self._session, asyncio.get_running_loop()
        catalog, error, heartbeat_at = None, "", 0.0
        while not session.peering.spec.paused:
            if catalog is not session.catalog:
                catalog = session.catalog
                yield warren_pb2.PeerMessage(catalog=catalog_codec.encode(catalog))
            elif error != session.catalog_error:
                error = session.catalog_error
                yield warren_pb2.PeerMessage(catalog_error=error)
            elif self._own_requests:
                yield warren_pb2.PeerMessage(file_request=self._own_requests.popleft())
            elif self._peer_requests:
                response = self._respond(self._peer_requests.popleft())
                yield warren_pb2.PeerMessage(file_response=response)
                await session.messages.spend(len(response.value))
            elif (left := heartbeat_at - loop.time()) <= 0:
                yield warren_pb2.PeerMessage(heartbeat=warren_pb2.PeerHeartbeat())
            else:
                seen = (session.changes, session.changes.count), (self._queued, self._queued.count)
                await wait_any_newer(*seen, timeout=left)
                continue
            heartbeat_at = loop.time() + HEARTBEAT_INTERVAL.total_seconds()
        yield warren_pb2.PeerMessage(paused=warren_pb2.PeerPaused())
        # The peer ends the stream when it has read that. Canceling the call could discard it.
        await wait_any_newer(timeout=CLOSE_TIMEOUT.total_seconds())

    def _respond(self, request: warren_pb2.PeerFileRequest) -> warren_pb2.PeerFileResponse:
        try:
            file = convert.from_message(request.file, ExportedFile)
            value = self._read_file(self._session.name, file)
        except WarrenError as error:
            return warren_pb2.PeerFileResponse(
                id=request.id, error=stream_problems.printable(str(error))
            )
        return warren_pb2.PeerFileResponse(id=request.id, value=value)
