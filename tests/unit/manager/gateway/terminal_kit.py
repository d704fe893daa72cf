"""Gives a gateway's cluster a worker whose commands run locally, and opens terminals on it."""

import asyncio
import base64
import json
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any
from unittest import mock

import grpc
from warren.api import channels
from warren.bootstrap import node_files
from warren.model.services import ServiceSpec
from warren.model.tasks import TaskState
from warren.worker.session.command_streams import ExecStreamServer

from tests.harness.in_memory.commands import ScriptedCommands
from tests.harness.in_memory.workers import Hosts, SimulatedWorker
from tests.unit.manager.gateway.gateway_kit import HttpResponse, Site

TIMEOUT = 20


@asynccontextmanager
async def a_worker(site: Site, spec: ServiceSpec) -> AsyncIterator[ScriptedCommands]:
    """Runs the service on the manager's own node, and yields the driver of its commands.

    The site must listen on `manager_kit.PORTS`, because exec streams use the network.
    """
    context, hosts = site.manager.context, Hosts()
    hosts.commands.run_locally = True
    own, leader = node_files.read_credentials(context.config), context.leader()
    assert leader is not None
    pems = (own.ca_certificate, own.key, own.certificate)
    tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
    streams = ExecStreamServer(
        hosts.commands,
        lambda _: mock.sentinel.instance,
        lambda: channels.for_worker(leader.api, tls),
        mock.sentinel.volumes,
    )
    (node,) = context.store.state.nodes.values()
    dispatcher = site.manager.manager.dispatcher
    images = hosts.image_stores.add(node.id, node.mesh.address)
    worker = SimulatedWorker(node, hosts, dispatcher, streams.begin, images)
    running = [asyncio.create_task(each) for each in (streams.run(), worker.run())]
    try:
        await site.apply(spec)
        await until(
            lambda: any(
                task.status.state is TaskState.RUNNING
                for task in context.store.state.tasks_of(spec.name)
            )
        )
        yield hosts.commands
    finally:
        for each in running:
            each.cancel()
        await asyncio.gather(*running, return_exceptions=True)


async def until(condition: Callable[[], object]) -> None:
    """Waits until the condition is true."""
    async with asyncio.timeout(TIMEOUT):
        while not condition():  # noqa: ASYNC110 - processes have no event to wait for
            await asyncio.sleep(0.01)


@dataclass(kw_only=True)
class Terminal:
    """The client's end of a terminal."""

    site: Site
    reader: asyncio.StreamReader
    headers: dict[str, str]
    id: str = ""
    output: bytes = b""

    async def next_line(self) -> dict[str, Any]:
        """Reads one line, which is one chunk of the response."""
        async with asyncio.timeout(TIMEOUT):
            size = int(await self.reader.readline(), 16)
            line: dict[str, Any] = json.loads((await self.reader.readexactly(size + 2)).strip())
        self.output += base64.b64decode(line.get("output", ""))
        return line

    async def wait_output(self, text: bytes) -> None:
        while text not in self.output:
            assert "output" in await self.next_line()

    async def last_line(self) -> dict[str, Any]:
        while "output" in (line := await self.next_line()):
            pass
        return line

    async def send(self, sequence: int, data: bytes = b"", **size: int) -> HttpResponse:
        body = {"sequence": sequence, "data": base64.b64encode(data).decode(), **size}
        return await self.site.ask("POST", f"/terminals/{self.id}/input", body, **self.headers)


@asynccontextmanager
async def a_terminal(site: Site, body: dict[str, Any], **headers: str) -> AsyncIterator[Terminal]:
    """Opens a terminal in `web`, and closes its connection afterwards."""
    reader, writer = await site.connect()
    data = json.dumps(body).encode()
    length = str(len(data))
    writer.write(site.head("POST", "/tasks/web/terminal", content_length=length, **headers) + data)
    try:
        head = await reader.readuntil(b"\r\n\r\n")
        assert head.startswith(b"HTTP/1.1 200"), head + await reader.read(1000)
        headers = {"host": site.address, **headers}
        terminal = Terminal(site=site, reader=reader, headers=headers)
        terminal.id = (await terminal.next_line())["terminal"]
        yield terminal
    finally:
        writer.transport.abort()
