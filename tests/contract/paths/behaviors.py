"""The behaviors of clients and servers. Each has a port of its own, and returns what it observed.

A behavior can wait for the phases of the test, in which the proxies are reloaded, the application
stops listening, and its host loses power.
"""

import asyncio
import socket
import struct
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from enum import IntEnum

import grpc
from warren.model.proxies import AppProtocol

from tests.contract.paths.paths import CONNECTIONS_MAX, TIMEOUT, CallPath, host_of
from tests.contract.support import namespaces, proxy_clients
from tests.contract.support.proxy_clients import Connection, read_message

TCP, HTTP, GRPC = AppProtocol.TCP, AppProtocol.HTTP, AppProtocol.GRPC
OK = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
KEY, ACCEPT = "dGhlIHNhbXBsZSBub25jZQ==", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="  # RFC 6455
WEBSOCKET = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Key": KEY}
PATIENCE = 30
NEVER = 3
"""The seconds to wait for something that a path is known not to do."""
RESET_SECONDS_MAX = 10


class Phase(IntEnum):
    RELOADED = 1
    CROWDED = 2
    """One behavior uses up the connections."""
    NOT_LISTENING = 3
    LOST = 4


class Case:
    """One behavior's port on a path."""

    def __init__(self, path: CallPath, port: int, *, is_known_to_differ: bool) -> None:
        self.path, self.port, self.host = path, port, host_of(port)
        self.patience = NEVER if is_known_to_differ else PATIENCE
        self.servers: list[asyncio.Server] = []
        self.phases = {phase: asyncio.Event() for phase in Phase}
        self.is_ready_for = {phase: asyncio.Event() for phase in Phase}

    async def until(self, phase: Phase) -> None:
        """Lets the test advance to the phase, and waits until it has."""
        self.finish(phase)
        await self.phases[phase].wait()

    def finish(self, last: Phase = Phase.LOST) -> None:
        for phase in Phase:
            if phase <= last:
                self.is_ready_for[phase].set()

    async def listen(self, handler) -> None:
        self.servers.append(await self.path.server.listen(self.port, handler))

    async def connect(self) -> Connection:
        return await self.path.client.connect(*self.path.target(self.port))

    def head(self, start: str = "GET /", version: str = "1.1", **headers: str) -> bytes:
        lines = "".join(f"{name.replace('_', '-')}: {each}\r\n" for name, each in headers.items())
        return f"{start} HTTP/{version}\r\nHost: {self.host}\r\n{lines}\r\n".encode()

    async def send(self, data: bytes) -> Connection:
        connection = await self.connect()
        connection.writer.write(data)
        return connection

    async def status(self, request: bytes, response: bytes = OK) -> int:
        """Returns the status that a request gets if the server sends this response."""

        async def respond(reader, writer):
            await read_message(reader)
            writer.write(response)
            await reader.read()

        await self.listen(respond)
        return int((await (await self.send(request)).reader.readline()).split()[1])

    async def upgrade(self, protocol: str = "websocket") -> Connection:
        connection = await self.send(self.head(**{**WEBSOCKET, "Upgrade": protocol}))
        assert (await connection.response()).status == 101
        return connection

    async def happens(self, event: Awaitable[object]) -> bool:
        with suppress(TimeoutError):
            async with asyncio.timeout(self.patience):
                await event
                return True
        return False

    async def serve_grpc(self) -> asyncio.Event:
        """Serves the methods of the gRPC behaviors. Returns an event for a canceled `Watch`."""
        canceled = asyncio.Event()

        async def ping(request, _):
            return request

        async def flood(_, __):
            while True:
                yield bytes(16_000)

        async def ignore(_, __):
            await asyncio.Event().wait()

        async def echo(requests, _):
            try:
                async for each in requests:
                    yield each
                await asyncio.Event().wait()
            finally:
                canceled.set()

        methods = {
            "Ping": grpc.unary_unary_rpc_method_handler(ping),
            "Flood": grpc.unary_stream_rpc_method_handler(flood),
            "Ignore": grpc.stream_unary_rpc_method_handler(ignore),
            "Echo": grpc.stream_stream_rpc_method_handler(echo),
        }
        server = grpc.aio.server(handlers=(grpc.method_handlers_generic_handler("t", methods),))
        with namespaces.entered(self.path.server.namespace):
            server.add_insecure_port(f"{self.path.server.address}:{self.port}")
        await server.start()
        self.path.server.stack.push_async_callback(server.stop, None)
        return canceled

    async def channel(self) -> grpc.aio.Channel:
        client = self.path.client
        target = await client.grpc_target(*self.path.target(self.port))
        options = (("grpc.default_authority", self.host), ("grpc.enable_retries", 0))
        return await client.stack.enter_async_context(grpc.aio.insecure_channel(target, options))


@dataclass(frozen=True, eq=False)
class Behavior:
    title: str
    protocol: AppProtocol
    expected: object
    """The result with the kernel's load balancer."""
    run: Callable[[Case], Awaitable[object]]


BEHAVIORS: list[Behavior] = []


def behavior(title: str, protocol: AppProtocol, expected: object):
    return lambda run: BEHAVIORS.append(Behavior(title, protocol, expected, run))


async def ending(reader: asyncio.StreamReader) -> str:
    try:
        await reader.read()
    except ConnectionError:
        return "reset"
    return "closed"


def reset(writer: asyncio.StreamWriter) -> None:
    linger = struct.pack("ii", 1, 0)
    writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
    writer.transport.abort()


async def echoes(connection: Connection) -> bool:
    connection.writer.write(b"x")
    return await connection.reader.read(1) == b"x"


async def switch_protocols(reader, writer):
    """Accepts any upgrade and echoes, or responds with 200."""
    while not (protocol := (await read_message(reader)).header("upgrade")):
        writer.write(OK)
    headers = f"Connection: Upgrade\r\nUpgrade: {protocol}\r\nSec-WebSocket-Accept: {ACCEPT}"
    writer.write(f"HTTP/1.1 101 X\r\n{headers}\r\n\r\n".encode())
    await proxy_clients.echo(reader, writer)


async def greet_and_count(reader, writer):
    writer.write(b"hello ")
    writer.write(b"%d" % len(await reader.read()))


async def ping(channel: grpc.aio.Channel) -> None:
    await channel.unary_unary("/t/Ping")(b"")


async def calls_beside_an_upload(
    case: Case, uploading: grpc.aio.Channel, calling: grpc.aio.Channel
):
    """Returns whether calls succeed after an upload that its handler does not read has stalled."""
    upload, calls_since_progress = uploading.stream_unary("/t/Ignore")(), 0

    async def write():
        nonlocal calls_since_progress
        with suppress(asyncio.InvalidStateError, grpc.aio.AioRpcError):
            while True:
                await upload.write(bytes(100_000))
                calls_since_progress = 0

    writing = asyncio.create_task(write())
    while calls_since_progress < 100 and await case.happens(ping(calling)):
        calls_since_progress += 1
    writing.cancel()
    return calls_since_progress >= 100


# -------------------------------------------------------------------- TCP


@behavior("The server speaks first", TCP, b"hello ")
async def _(case):
    await case.listen(greet_and_count)
    return await (await case.connect()).reader.readexactly(6)


@behavior("The client half-closes after its data", TCP, b"hello 1000000")
async def _(case):
    await case.listen(greet_and_count)
    connection = await case.send(bytes(1_000_000))
    connection.writer.write_eof()
    return await connection.reader.read()


@behavior("The client half-closes without any data", TCP, {b"hello 0": 10})
async def _(case):
    await case.until(Phase.RELOADED)  # The first phase keeps the proxies busy.
    await case.listen(greet_and_count)
    results = Counter()
    for _ in range(10):
        connection = await case.connect()
        connection.writer.write_eof()
        results[await connection.reader.read()] += 1
    return results


@behavior("The server half-closes", TCP, b"late")
async def _(case):
    received = asyncio.Future()

    async def only_listen(reader, writer):
        writer.write_eof()
        received.set_result(await reader.read())

    await case.listen(only_listen)
    connection = await case.connect()
    await connection.reader.read()
    connection.writer.write(b"late")
    connection.writer.close()
    return await received


@behavior("The client sends data and closes at once", TCP, [b"note"] * 10)
async def _(case):
    received = asyncio.Queue()

    async def record(reader, _):
        received.put_nowait(await reader.read())

    await case.listen(record)
    for _ in range(10):
        (await case.send(b"note")).writer.close()
    return [await received.get() for _ in range(10)]


@behavior("The client reads only after the server has stalled", TCP, True)
async def _(case):
    sent = asyncio.Future()

    async def fill(_, writer):
        count = 0
        with suppress(TimeoutError):
            while True:
                writer.write(bytes(2**20))
                count += 2**20
                await asyncio.wait_for(writer.drain(), 1)
        sent.set_result(count)

    await case.listen(fill)
    connection = await case.connect()
    return await sent == len(await connection.reader.read())


@behavior("The server resets the connection", TCP, "reset")
async def _(case):
    async def abort(reader, writer):
        await reader.read(1)
        reset(writer)

    await case.listen(abort)
    return await ending((await case.send(b"x")).reader)


@behavior("The client resets the connection", TCP, "reset")
async def _(case):
    seen = asyncio.Future()

    async def watch(reader, writer):
        writer.write(b"x")
        seen.set_result(await ending(reader))

    await case.listen(watch)
    connection = await case.connect()
    await connection.reader.read(1)
    reset(connection.writer)
    return await seen


# -------------------------------------------------------------------- HTTP/1


@behavior("The server checks whether the client is local", HTTP, False)
async def _(case):
    await case.listen(proxy_clients.describe_requests)
    seen = (await (await case.send(case.head())).response()).seen
    return seen["source"] == seen["task"] or seen["source"].startswith("127.")


@behavior("The client sends a request and closes at once", HTTP, [b"note"] * 10)
async def _(case):
    received = asyncio.Queue()

    async def record(reader, writer):
        while True:
            received.put_nowait((await read_message(reader)).body)
            writer.write(OK)

    await case.listen(record)
    for _ in range(10):
        (await case.send(case.head("POST /", Content_Length="4") + b"note")).writer.close()
    return [await received.get() for _ in range(10)]


@behavior("The client half-closes after its request", HTTP, 200)
async def _(case):
    await case.listen(proxy_clients.describe_requests)
    connection = await case.send(case.head())
    connection.writer.write_eof()
    return (await connection.response()).status


async def notices_leaving(case: Case, *, keeps_writing: bool) -> bool:
    left = asyncio.Event()

    async def send_events(reader, writer):
        await read_message(reader)
        writer.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nfirst\r\n")
        end = asyncio.ensure_future(ending(reader))
        while (await asyncio.wait([end], timeout=0.05 if keeps_writing else None))[1]:
            writer.write(b"4\r\nmore\r\n")
        left.set()

    await case.listen(send_events)
    connection = await case.send(case.head())
    await connection.reader.readuntil(b"first")
    connection.writer.close()
    return await case.happens(left.wait())


@behavior("The client leaves while the server writes", HTTP, True)
async def _(case):
    return await notices_leaving(case, keeps_writing=True)


@behavior("An HTTP/1 client leaves while the server is silent", HTTP, True)
async def _(case):
    return await notices_leaving(case, keeps_writing=False)


@behavior("The client uploads slowly", HTTP, [b"1", b"2", b"3"])
async def _(case):
    received, parts = asyncio.Queue(), []

    async def take(reader, _):
        await reader.readuntil(b"\r\n\r\n")
        while data := await reader.read(1):
            received.put_nowait(data)

    await case.listen(take)
    connection = await case.send(case.head("PUT /", Content_Length="3"))
    for part in (b"1", b"2", b"3"):
        connection.writer.write(part)
        parts.append(await received.get())
    return parts


@behavior("The server closes an idle connection just as a request arrives", HTTP, [200] * 6)
async def _(case):
    async def serve_once(reader, writer):
        await read_message(reader)
        writer.write(OK)
        await reader.read(1)

    await case.listen(serve_once)
    statuses = []
    for method in ("GET", "POST", "POST", "GET", "GET", "POST"):
        connection = await case.send(case.head(f"{method} /", Content_Length="0"))
        statuses.append((await connection.response()).status)
        connection.writer.close()
    return statuses


@behavior("Requests are pipelined", HTTP, [200, 200])
async def _(case):
    await case.listen(proxy_clients.describe_requests)
    connection = await case.send(case.head() * 2)
    return [(await connection.response()).status for _ in range(2)]


@behavior("An HTTP/1.0 response has no length", HTTP, b"abc")
async def _(case):
    async def respond(reader, writer):
        await read_message(reader)
        writer.write(b"HTTP/1.0 200 OK\r\n\r\nabc")

    await case.listen(respond)
    response = await (await case.send(case.head(version="1.0"))).reader.read()
    return response.partition(b"\r\n\r\n")[2]


@behavior("The server sends early hints", HTTP, 103)
async def _(case):
    return await case.status(case.head(), b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK)


@behavior("The method is PROPFIND", HTTP, 200)
async def _(case):
    return await case.status(case.head("PROPFIND /"))


@behavior("The method is `CONNECT`", HTTP, 200)
async def _(case):
    return await case.status(case.head(f"CONNECT {case.host}:80"))


@behavior("The client upgrades to another protocol", HTTP, [True, True])
async def _(case):
    await case.listen(switch_protocols)
    return [await echoes(await case.upgrade(each)) for each in ("websocket", "tcp")]


@behavior("The client offers `Upgrade: h2c`", HTTP, 101)
async def _(case):
    await case.listen(switch_protocols)
    connection = await case.send(case.head(Connection="Upgrade", Upgrade="h2c"))
    return (await connection.response()).status


@behavior("Headers have 15 KB", HTTP, 200)
async def _(case):
    return await case.status(case.head(Cookie="c" * 15_000))


@behavior("Request headers exceed the limit", HTTP, 200)
async def _(case):
    return await case.status(case.head(Cookie="c" * 60_000))


@behavior("A URL has unescaped UTF-8", HTTP, 200)
async def _(case):
    return await case.status(case.head("GET /é"))


@behavior("A response has `Transfer-Encoding: chunked` twice", HTTP, 200)
async def _(case):
    twice = b"Transfer-Encoding: chunked\r\n" * 2
    return await case.status(case.head(), b"HTTP/1.1 200 OK\r\n" + twice + b"\r\n0\r\n\r\n")


@behavior("A header has an uncommon name", HTTP, ["X-Own"])
async def _(case):
    await case.listen(proxy_clients.describe_requests)
    seen = (await (await case.send(case.head(X_Own="1"))).response()).seen
    return [name for name in seen["headers"] if name.lower() == "x-own"]


# -------------------------------------------------------------------- gRPC


@behavior("The client makes a call for each message of a stream", GRPC, 200)
async def _(case):
    await case.serve_grpc()
    channel, count = await case.channel(), 0
    stream = channel.unary_stream("/t/Flood")(b"")
    while count < 200:
        await stream.read()
        await ping(channel)
        count += 1
    stream.cancel()
    return count


@behavior("A client does not read its stream, and another one calls", GRPC, True)
async def _(case):
    await case.serve_grpc()
    other = await case.channel()
    await ping(other)
    stream = (await case.channel()).unary_stream("/t/Flood")(b"")
    await stream.read()
    for _ in range(200):
        await ping(other)
    return stream.cancel()


@behavior("A handler does not read its upload, and another client calls", GRPC, True)
async def _(case):
    await case.serve_grpc()
    return await calls_beside_an_upload(case, await case.channel(), await case.channel())


@behavior("A gRPC handler does not read its upload, and the same channel makes a call", GRPC, True)
async def _(case):
    await case.serve_grpc()
    channel = await case.channel()
    return await calls_beside_an_upload(case, channel, channel)


@behavior("The client cancels a call", GRPC, True)
async def _(case):
    canceled = await case.serve_grpc()
    stream = (await case.channel()).stream_stream("/t/Echo")()
    await stream.write(b"x")
    await stream.read()
    stream.cancel()
    return await case.happens(canceled.wait())


# -------------------------------------------------------------------- limits and faults


async def survives_reload_and_silence(case: Case, connect: Callable[[], Awaitable[Connection]]):
    old = await connect()
    assert await echoes(old)
    await case.until(Phase.RELOADED)
    new = await connect()
    with suppress(TimeoutError):
        await asyncio.wait_for(new.reader.read(1), 2 * TIMEOUT.total_seconds())
    return await echoes(old), await echoes(new)


@behavior("A session is idle, before and after a reload", TCP, (True, True))
async def _(case):
    await case.listen(proxy_clients.echo)
    return await survives_reload_and_silence(case, case.connect)


@behavior("A WebSocket is idle, before and after a reload", HTTP, (True, True))
async def _(case):
    await case.listen(switch_protocols)
    return await survives_reload_and_silence(case, case.upgrade)


@behavior("A stream is open during a reload", GRPC, b"after")
async def _(case):
    await case.serve_grpc()
    stream = (await case.channel()).stream_stream("/t/Echo")()
    await stream.write(b"before")
    await stream.read()
    await case.until(Phase.RELOADED)
    await stream.write(b"after")
    return await stream.read()


@behavior("The server is silent for longer than the timeout", HTTP, 200)
async def _(case):
    async def respond_late(reader, writer):
        await read_message(reader)
        with suppress(TimeoutError):
            await asyncio.wait_for(reader.read(1), 3 * TIMEOUT.total_seconds())
        writer.write(OK)

    await case.listen(respond_late)
    await case.until(Phase.RELOADED)
    return (await (await case.send(case.head())).response()).status


@behavior("A task has more connections than `max_connections`", HTTP, {101})
async def _(case):
    await case.listen(switch_protocols)
    await case.until(Phase.CROWDED)
    connections, statuses = [], set()
    while len(connections) <= CONNECTIONS_MAX and statuses <= {101}:
        connections.append(await case.send(case.head(**WEBSOCKET)))
        statuses.add((await connections[-1].response()).status)
    for each in connections:
        reset(each.writer)
    return statuses


async def refusal(case: Case) -> object:
    await case.until(Phase.NOT_LISTENING)
    try:
        line = await (await case.send(case.head())).reader.readline()
    except ConnectionRefusedError:
        return "refused"
    except ConnectionResetError:
        return "closed"
    return int(line.split()[1]) if line else "closed"


behavior("No task listens on a `tcp` port", TCP, "refused")(refusal)
behavior("No task listens on an HTTP port", HTTP, "refused")(refusal)


@behavior("The task is killed during a response", HTTP, "incomplete")
async def _(case):
    async def die(reader, writer):
        await read_message(reader)
        writer.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
        await writer.drain()

    await case.listen(die)
    try:
        return (await (await case.send(case.head())).response()).status
    except ConnectionError:
        return "incomplete"


async def ends_with_its_task(case: Case, start: Callable[[], Awaitable[Awaitable[object]]]):
    """Starts a call in a process that the reload replaces, and one in the process after it."""
    calls = [asyncio.ensure_future(await start())]
    await case.until(Phase.RELOADED)
    calls.append(asyncio.ensure_future(await start()))
    await case.until(Phase.LOST)
    began = time.monotonic()
    await asyncio.gather(*calls)
    return time.monotonic() - began < RESET_SECONDS_MAX


@behavior("The host is lost while the client waits", TCP, True)
async def _(case):
    async def start():
        connection = await case.connect()
        assert await echoes(connection)
        return ending(connection.reader)

    await case.listen(proxy_clients.echo)
    return await ends_with_its_task(case, start)


@behavior("The host is lost while the client sends", HTTP, True)
async def _(case):
    async def send_later(connection):
        await case.phases[Phase.LOST].wait()
        connection.writer.write(b"x")
        await ending(connection.reader)

    async def start():
        return send_later(await case.upgrade())

    await case.listen(switch_protocols)
    return await ends_with_its_task(case, start)


@behavior("The host is lost during a stream", GRPC, "UNAVAILABLE")
async def _(case):
    await case.serve_grpc()
    stream = (await case.channel()).stream_stream("/t/Echo")()
    await stream.write(b"x")
    await stream.read()
    await case.until(Phase.LOST)
    return (await asyncio.wait_for(stream.code(), RESET_SECONDS_MAX)).name
