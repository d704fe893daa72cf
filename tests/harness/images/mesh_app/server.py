"""Serves HTTP on port 8080, TCP on 7000 and, with GRPC=1, gRPC on 9090, inside a test task.

    /                 the task's name, VERSION, the Warren-Caller header and the peer address
    /status/503       the same, with that status
    /sleep/0.5        the same, after that many seconds
    /call/api:8080    what that service answers to this task, or 502
    /healthz          always 200, and not counted
    /control?status=503&delay=0.5
                      sets how all requests are answered, and returns and resets the counters

A request with `Upgrade` gets 101, and its connection then echoes. The TCP port sends the task's
name first, and then echoes. The gRPC methods are `/mesh.App/Call` and the echoing `/mesh.App/Chat`.
"""

import asyncio
import json
import os
import signal
import socket
import urllib.request
from contextlib import suppress
from http.client import HTTPException
from urllib.parse import parse_qsl

TASK = socket.gethostname()
VERSION = os.environ.get("VERSION", "1")


class Application:
    """The behavior and the counters that all ports share."""

    def __init__(self):
        self.status, self.delay = 200, 0.0
        self.requests = self.concurrent = self.most_concurrent = 0
        self.is_stopping = False
        self.http_clients = set()

    async def serve_http(self, reader, writer):
        self.http_clients.add(asyncio.current_task())
        with suppress(ConnectionError, asyncio.IncompleteReadError):
            while await self._serve_request(reader, writer):
                pass
        self.http_clients.discard(asyncio.current_task())
        writer.close()

    async def serve_tcp(self, reader, writer):
        writer.write(f"{TASK}\n".encode())
        with suppress(ConnectionError):
            await echo(reader, writer)
        writer.close()

    async def count(self, delay=0.0):
        """Counts a request, and waits as configured."""
        self.requests += 1
        self.concurrent += 1
        self.most_concurrent = max(self.most_concurrent, self.concurrent)
        if delay or self.delay:
            await asyncio.sleep(delay or self.delay)
        self.concurrent -= 1

    async def _serve_request(self, reader, writer):
        """Serves one request, and returns whether the connection stays open."""
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
        headers = {n.lower(): value for n, _, value in (line.partition(": ") for line in lines)}
        await reader.readexactly(int(headers.get("content-length", 0)))
        if "upgrade" in headers:
            upgrade = f"Connection: Upgrade\r\nUpgrade: {headers['upgrade']}"
            writer.write(f"HTTP/1.1 101 Switching Protocols\r\n{upgrade}\r\n\r\n".encode())
            await echo(reader, writer)
            return False
        method, target, _ = first.split(" ")
        status, answer = await self._answer(target, headers, writer.get_extra_info("peername")[0])
        body = json.dumps(answer).encode() + b"\n"
        closes = self.is_stopping or headers.get("connection", "").lower() == "close"
        head = f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n"
        head += "Connection: close\r\n\r\n" if closes else "\r\n"
        writer.write(head.encode() + (b"" if method == "HEAD" else body))
        return not closes

    async def _answer(self, target, headers, peer):
        path, _, query = target.partition("?")
        _, kind, value, *_ = f"{path}/".split("/")
        if kind == "healthz":
            return 200, {}
        if kind == "control":
            settings = dict(parse_qsl(query))
            self.status = int(settings.get("status", self.status))
            self.delay = float(settings.get("delay", self.delay))
            counters = {"requests": self.requests, "most_concurrent": self.most_concurrent}
            self.requests = self.most_concurrent = 0
            return 200, counters
        await self.count(float(value) if kind == "sleep" else 0)
        if kind == "call":
            return await asyncio.to_thread(call_service, value)
        answer = {**describe(headers), "peer": peer}
        return int(value) if kind == "status" else self.status, answer


def describe(headers):
    return {"task": TASK, "version": VERSION, "caller": headers.get("warren-caller", "")}


def call_service(address):
    try:
        with urllib.request.urlopen(f"http://{address}/", timeout=10) as response:
            return 200, json.load(response)
    except (OSError, HTTPException) as error:
        return 502, {"error": str(error)}


async def echo(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
        await writer.drain()


async def start_grpc(application):
    import grpc

    async def call(_request, context):
        await application.count()
        if application.status != 200:
            await context.abort(grpc.StatusCode.UNAVAILABLE, "told to fail")
        return json.dumps(describe(dict(context.invocation_metadata()))).encode()

    async def chat(requests, _context):
        async for request in requests:
            yield request

    methods = {
        "Call": grpc.unary_unary_rpc_method_handler(call),
        "Chat": grpc.stream_stream_rpc_method_handler(chat),
    }
    # A stopping server cancels the calls that are just arriving. Without a proxy, only a limit on
    # the age of connections moves the clients away before that.
    age = os.environ.get("GRPC_CONNECTION_AGE_MS")
    server = grpc.aio.server(
        handlers=[grpc.method_handlers_generic_handler("mesh.App", methods)],
        options=[("grpc.max_connection_age_ms", int(age))] if age else [],
    )
    server.add_insecure_port("0.0.0.0:9090")
    await server.start()
    return server


async def main():
    application, stop = Application(), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    grpc_server = await start_grpc(application) if os.environ.get("GRPC") else None
    await asyncio.start_server(application.serve_tcp, "0.0.0.0", 7000)
    await asyncio.start_server(application.serve_http, "0.0.0.0", 8080, backlog=1024)
    await stop.wait()
    # Like other servers, it closes each busy connection after a response, and the idle ones last.
    application.is_stopping = True
    if application.http_clients:
        await asyncio.wait(application.http_clients, timeout=1)
    if grpc_server is not None:
        await grpc_server.stop(grace=2)
    os._exit(0)


if __name__ == "__main__":
    asyncio.run(main())
