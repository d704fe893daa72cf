"""Tests `warren port-forward` as a subprocess. The task's network is this machine's loopback."""

import json
import logging
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.api import warren_pb2
from warren.client import issuing
from warren.client.client import connect
from warren.model.accesses import AccessRole
from warren.model.errors import InvalidInput
from warren.model.proxies import ProxySettings
from warren.testing.builders import a_spec
from warren.worker.session import command_streams

from tests.harness.in_memory.manager import NODES, InMemoryManager
from tests.unit.cli.command import CliResult, Run

Forward = Callable[..., tuple["subprocess.Popen[str]", int]]
TIMEOUT = 60


@pytest.fixture(autouse=True)
def database(manager: InMemoryManager, endpoint: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    manager.put(a_spec("db"))


@pytest.fixture
def server() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0), backlog=256) as listener:
        listener.settimeout(TIMEOUT)
        yield listener


@pytest.fixture
def forward(server: socket.socket) -> Iterator[Forward]:
    """Provides a function that forwards a free port to the server, and returns that port."""

    def start() -> tuple["subprocess.Popen[str]", int]:
        words = ("port-forward", "db", f":{server.getsockname()[1]}", "-o", "json")
        command, pipe = (sys.executable, "-m", "warren.cli.main", *words), subprocess.PIPE
        process = stack.enter_context(
            subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True)
        )
        stack.callback(process.kill)
        (found,) = json.loads("".join(iter(process.stdout.readline, "]\n")) + "]")
        assert found["address"] == "127.0.0.1"
        return process, found["local"]

    with ExitStack() as stack:
        yield start


def dial(port: int) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT)


def accept(server: socket.socket) -> socket.socket:
    made, _ = server.accept()
    made.settimeout(TIMEOUT)
    return made


def read_all(connection: socket.socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(65536), b""))


def send_all(connection: socket.socket, data: bytes) -> None:
    connection.sendall(data)
    connection.shutdown(socket.SHUT_WR)


def use_credential(
    manager: InMemoryManager, config_dir: Path, monkeypatch: pytest.MonkeyPatch, role: AccessRole
) -> None:
    with connect() as client:
        issued = issuing.issue(client, "ann", role=role, valid=timedelta(days=1))
    context = replace(issued, endpoints=(manager.listen_tls(),), renew_at="")
    issuing.write(config_dir / "contexts/ann.yml", context)
    monkeypatch.delenv("WARREN_ENDPOINTS")
    monkeypatch.setenv("WARREN_CONTEXT", "ann")


@pytest.mark.parametrize("first", ["client", "server"])
def test_each_direction_ends_on_its_own(
    forward: Forward, server: socket.socket, first: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    data, (process, port) = os.urandom(3_000_001), forward()

    with dial(port) as local, accept(server) as remote, ThreadPoolExecutor() as pool:
        for sender, receiver in ((local, remote), (remote, local))[
            :: 1 if first == "client" else -1
        ]:
            pool.submit(send_all, sender, data)
            assert read_all(receiver) == data

    process.send_signal(signal.SIGINT)
    assert (process.wait(TIMEOUT), process.stderr.read()) == (130, "")
    assert f"root connects to port {server.getsockname()[1]} in db.1" in caplog.messages


def test_many_connections_are_open_at_once_and_keep_no_command_out(
    forward: Forward, server: socket.socket, warren: Run
) -> None:
    _, port = forward()
    count = command_streams.MAX_STREAMS + 1

    with ExitStack() as stack:
        locals_ = [stack.enter_context(dial(port)) for _ in range(count)]
        remotes = [stack.enter_context(accept(server)) for _ in range(count)]
        for number, local in enumerate(locals_):
            send_all(local, b"%d" % number)
        for remote in remotes:
            remote.sendall(read_all(remote))

        assert [int(local.recv(9)) for local in locals_] == list(range(count))
        assert warren("exec", "-n", "db", "true").code == 0


def test_a_server_that_does_not_read_blocks_only_its_own_client(
    forward: Forward, server: socket.socket
) -> None:
    _, port = forward()

    with dial(port) as blocked, accept(server):
        blocked.settimeout(1)
        with pytest.raises(TimeoutError):
            list(map(blocked.sendall, [bytes(2**20)] * 256))
        with dial(port) as local, accept(server) as remote:
            send_all(local, b"ping")
            assert read_all(remote) == b"ping"


def test_a_killed_client_resets_the_connection(forward: Forward, server: socket.socket) -> None:
    process, port = forward()

    with dial(port), accept(server) as remote:
        process.kill()

        with pytest.raises(ConnectionResetError):
            read_all(remote)


def test_a_refused_port_is_reported_and_forwarding_continues(
    forward: Forward, server: socket.socket
) -> None:
    process, port = forward()
    remote = server.getsockname()[1]
    server.close()

    for _ in range(2):
        with dial(port) as local, pytest.raises(ConnectionResetError):
            local.recv(1)
        assert process.stderr.readline() == (
            f"connection to port {remote} failed: connection refused: nothing listens on port "
            f"{remote} in the task\n"
        )


def test_a_new_connection_goes_to_the_replacement_of_the_task(
    forward: Forward, server: socket.socket, manager: InMemoryManager, warren: Run
) -> None:
    process, port = forward()
    assert warren("service", "restart", "db").code == 0
    (task,) = (each for each in manager.state.tasks_of("db") if each.wanted)

    with dial(port), accept(server):
        assert process.stderr.readline() == f"now forwarding to task {task.id}\n"


@pytest.mark.parametrize("is_idle", [False, True])
def test_a_revocation_ends_it(
    forward: Forward,
    server: socket.socket,
    manager: InMemoryManager,
    config_dir: Path,
    monkeypatch: pytest.MonkeyPatch,
    is_idle: bool,
) -> None:
    with connect() as root, ExitStack() as stack:
        use_credential(manager, config_dir, monkeypatch, AccessRole.OPERATOR)
        process, port = forward()
        ends = [] if is_idle else [dial(port), accept(server)]

        root.revoke_access("ann")

        assert process.wait(TIMEOUT) == 1
        assert "warren: the credential of ann was revoked\n" in process.stderr.read()
        for end in map(stack.enter_context, ends):
            with pytest.raises(ConnectionResetError):
                read_all(end)


def test_it_needs_the_role_of_exec(
    manager: InMemoryManager, config_dir: Path, monkeypatch: pytest.MonkeyPatch, warren: Run
) -> None:
    use_credential(manager, config_dir, monkeypatch, AccessRole.DEPLOYER)

    refused, of_exec = warren("port-forward", "db", ":80"), warren("exec", "-n", "db", "true")

    assert refused == replace(of_exec, err=of_exec.err.replace("ExecStream", "PortForward"))
    assert refused.code == 1


def test_the_proxy_is_refused_as_for_exec(manager: InMemoryManager, warren: Run) -> None:
    manager.put(a_spec("api", proxy=ProxySettings()))

    refused = warren("port-forward", "api/proxy", ":80")

    assert refused == warren("exec", "-n", "api/proxy", "true")
    assert "cannot use the proxy" in refused.err


def test_the_exec_stream_does_not_forward(server: socket.socket, manager: InMemoryManager) -> None:
    start = warren_pb2.ExecStart(task="db", port=server.getsockname()[1])

    with connect() as client:
        with pytest.raises(InvalidInput, match="command: must not be empty"):
            client.open_stream("ExecStream", start)
        start.command.append("true")
        list(client.open_stream("ExecStream", start))

    assert manager.hosts.commands.started == [("true",)]


def test_older_managers_and_workers_are_named(manager: InMemoryManager, warren: Run) -> None:
    for name in NODES:
        session = manager._manager.dispatcher._sessions.get(name)
        session.description = replace(session.description, features=())
    of_worker = warren("port-forward", "db", ":80")
    manager.faults.unimplemented = {"PortForward"}

    of_manager = warren("port-forward", "db", ":80")

    assert (of_worker.code, of_manager.code) == (1, 1)
    assert of_worker.err.startswith("warren: cannot forward ports: node m")
    assert of_worker.err.endswith(" runs an older release of Warren; upgrade it\n")
    assert of_manager.err.startswith("warren: cannot forward ports: the manager runs an older")


def test_a_busy_local_port_is_reported(server: socket.socket, warren: Run) -> None:
    port = server.getsockname()[1]

    assert warren("port-forward", "db", f"{port}:5432") == CliResult(
        1,
        "",
        f"warren: cannot listen on 127.0.0.1:{port}: Address already in use; use another local "
        "port, or :5432 for a free one\n",
    )


@pytest.mark.parametrize(
    ("port", "reason"),
    [
        ("0", "between 1 and 65535"),
        ("70000:80", "between 1 and 65535"),
        ("53/udp", "only TCP"),
        ("0.0.0.0:80:80", "--address"),
        ("http", "is not like 5432"),
    ],
)
def test_an_invalid_port_is_a_usage_error(warren: Run, port: str, reason: str) -> None:
    ran = warren("port-forward", "db", port)

    assert (ran.code, reason in ran.err) == (2, True)
