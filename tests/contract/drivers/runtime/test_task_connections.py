"""Tests `Commands.connect` and deferred commands against the fake and the real driver."""

import asyncio
import secrets
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.protocols import CommandRequest, Commands
from warren.model.errors import DriverError, FailedPrecondition
from warren.model.instances import Instance
from warren.model.jobs import OneOff
from warren.model.security import Security
from warren.testing.fake_commands import FakeCommands

from tests.contract.drivers.runtime.test_commands import commands, instance, read_all
from tests.contract.support.start_requests import a_start_request

__all__ = ["commands", "instance"]
pytestmark = pytest.mark.usefixtures("each_oci_runtime")

PORT = 4567
Accept = Callable[[], Awaitable[tuple[asyncio.StreamReader, asyncio.StreamWriter]]]


async def a_listener(commands: Commands, instance: Instance, address: str) -> socket.socket:
    """Returns a socket that listens in the container's network, or for the fake in the test's."""
    if isinstance(commands, FakeCommands):
        made = socket.socket(socket.AF_INET6)
    else:
        made = await commands._sockets.take(instance.container_id)
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    made.bind((address if ":" in address else f"::ffff:{address}", PORT))
    made.listen(256)
    made.setblocking(False)
    return made


@pytest.fixture
async def accept(commands: Commands, instance: Instance) -> AsyncIterator[Accept]:
    """Provides a function that accepts a connection on the container's loopback."""
    writers: list[asyncio.StreamWriter] = []

    async def accepted() -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        made, _ = await asyncio.get_running_loop().sock_accept(listener)
        reader, writer = await asyncio.open_connection(sock=made)
        writers.append(writer)
        return reader, writer

    with await a_listener(commands, instance, "127.0.0.1") as listener:
        yield accepted
    for writer in writers:
        writer.transport.abort()
    await asyncio.sleep(0)


async def test_the_reply_follows_the_end_of_the_input(
    commands: Commands, instance: Instance, accept: Accept
) -> None:
    data = secrets.token_bytes(3_000_001)

    async with commands.connect(instance, PORT) as connection:
        reader, writer = await accept()
        receiving = asyncio.create_task(reader.read())
        await connection.write(data)
        await connection.end_input()
        writer.write(await receiving)
        writer.write_eof()

        assert (await read_all(connection), await connection.wait()) == (data, 0)


async def test_the_input_continues_after_the_end_of_the_output(
    commands: Commands, instance: Instance, accept: Accept
) -> None:
    async with commands.connect(instance, PORT) as connection:
        reader, writer = await accept()
        writer.write_eof()
        assert await read_all(connection) == b""

        await connection.write(b"late")
        await connection.end_input()

        assert await reader.read() == b"late"


async def test_interrupted_input_does_not_look_complete(
    commands: Commands, instance: Instance, accept: Accept
) -> None:
    async with commands.connect(instance, PORT) as connection:
        reader, _ = await accept()
        await connection.write(b"half a dump")

    with pytest.raises(ConnectionResetError):
        await reader.read()


async def test_a_reset_is_an_error(commands: Commands, instance: Instance) -> None:
    with await a_listener(commands, instance, "127.0.0.1") as listener:
        async with commands.connect(instance, PORT) as connection:
            listener.close()

            with pytest.raises(DriverError, match="reset"):
                await connection.read()


async def test_a_server_on_the_ipv6_loopback_is_found(
    commands: Commands, instance: Instance
) -> None:
    with await a_listener(commands, instance, "::1") as listener:
        async with commands.connect(instance, PORT):
            made, peer = listener.accept()
            made.close()

    assert peer[0] == "::1"


async def test_a_closed_port_is_refused(commands: Commands, instance: Instance) -> None:
    with pytest.raises(FailedPrecondition, match=f"nothing listens on port {PORT}"):
        async with commands.connect(instance, PORT):
            pass


@pytest.mark.parametrize("commands", ["real"], indirect=True)
async def test_the_task_has_its_own_address_and_not_the_nodes_ports(
    commands: Commands, instance: Instance
) -> None:
    with socket.create_server(("", PORT)), pytest.raises(FailedPrecondition):
        async with commands.connect(instance, PORT):
            pass
    with await a_listener(commands, instance, instance.address) as listener:
        async with commands.connect(instance, PORT):
            listener.accept()[0].close()


@pytest.mark.parametrize("init", [False, True])
async def test_a_deferred_command_runs_only_on_request(
    commands: Commands, real_runtime: Containerd, log_dir: Path, init: bool
) -> None:
    command, args = ("sh", "-c"), ("cat; exit 3",)
    request = a_start_request(
        log_dir,
        command=command,
        args=args,
        user="4321",
        init=init,
        security=Security(read_only=True),
        one_off=OneOff(service="web", attached=True),
    )
    waiting = await real_runtime.start(request)
    if isinstance(commands, FakeCommands):
        commands.deferred = (*command, *args)

    async with commands.run(waiting, CommandRequest(command=(), input=True)) as running:
        await running.write(b"dump")
        await running.end_input()
        assert (await read_all(running), await running.wait()) == (b"dump", 3)

    await real_runtime.stop(waiting, signal="SIGTERM", grace=timedelta(seconds=30))
    (ended,) = await real_runtime.instances()
    assert ended.exit_code != 128 + 9


async def test_an_ordinary_container_has_no_deferred_command(
    commands: Commands, instance: Instance
) -> None:
    with pytest.raises(FailedPrecondition, match="already running its command"):
        async with commands.run(instance, CommandRequest(command=())):
            pass
