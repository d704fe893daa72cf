"""Tests exec and task usage requests over real TLS, from the client through a follower and the
leader to the node.
"""

import io
import secrets
import threading
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.client import Client, issuing
from warren.client.commands import finish
from warren.client.connection import Connection, Credentials
from warren.model.accesses import AccessRole
from warren.model.errors import (
    DeadlineExceeded,
    DriverError,
    InvalidInput,
    NotFound,
    PermissionDenied,
)
from warren.model.nodes import NodeRole, NodeSpec
from warren.model.services import ServiceSpec
from warren.testing.fake_commands import FakeCommands

from tests.contract.support.manager_processes import Host, form_cluster, hosts, members, wait_until
from tests.contract.support.namespaces import processes_with
from tests.contract.support.worker_threads import a_worker


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Host, FakeCommands]]:
    """Provides a follower, and the command driver on the node of the only task."""
    directory = tmp_path_factory.mktemp("exec")
    with hosts(directory, 2) as made:
        for host in made:  # Only the worker that is started below should be expected.
            host.node = NodeSpec(name=host.name, roles=(NodeRole.MANAGER,))
        leader = form_cluster(made)
        wait_until(lambda: members(made[1].cluster()) == ["m1", "m2"], "two members")
        with a_worker(Host(directory, 3), leader) as commands, leader.client() as client:
            client.apply_service(ServiceSpec(name="db", image="db:1"), ["image"])
            wait_until(lambda: client.get_service("db").status.running == 1, "the task runs")
            yield made[1], commands


@pytest.fixture
def client(cluster: tuple[Host, FakeCommands]) -> Iterator[Client]:
    with cluster[0].client() as made:
        yield made


@pytest.fixture
def commands(cluster: tuple[Host, FakeCommands]) -> Iterator[FakeCommands]:
    """Provides the command driver, and checks that no command outlives the test."""
    yield cluster[1]
    wait_until(lambda: not cluster[1].running, "the command has ended")


def test_task_usage_is_fetched_from_the_node(client: Client) -> None:
    (usage,) = client.measure_usage(["db"])

    assert [(task.name, task.usage.processes) for task in usage.tasks] == [("db.1", 1)]
    assert 0 < usage.host.memory_bytes < usage.host.memory_total_bytes


def test_input_of_any_size_arrives_intact_with_eof(client: Client, commands: FakeCommands) -> None:
    data = secrets.token_bytes(20 * 2**20 + 1)
    running = client.run("db", ["cat"], has_input=True)

    def feed() -> None:
        running.write(data)
        running.end_input()

    feeder = threading.Thread(target=feed)
    feeder.start()
    output = b"".join(part.data for part in running)
    feeder.join()

    assert (output == data, running.exit_code) == (True, 0)


def test_output_comes_while_the_command_runs(client: Client, commands: FakeCommands) -> None:
    running = client.run(
        "db.1", ["sh", "-c", "echo a; read b; echo $b >&2; exit 7"], has_input=True
    )
    parts = iter(running)

    first = next(parts)
    running.write(b"b\n")
    second, *rest = parts

    assert (first.data, first.stderr) == (b"a\n", False)
    assert (second.data, second.stderr, rest) == (b"b\n", True, [])
    assert running.exit_code == 7


def test_a_signal_overtakes_input_that_is_not_read(client: Client, commands: FakeCommands) -> None:
    mark = f"{secrets.randbelow(10**8) + 10**8}"
    waits = "sleep $0 & trap 'exit 130' INT; echo ready; while :; do sleep 0.05; done"
    running = client.run("db", ["sh", "-c", waits, mark], has_input=True)
    parts = iter(running)
    next(parts)
    feeder = threading.Thread(target=running.write, args=(bytes(5 * 2**20),))
    feeder.start()

    running.signal("SIGINT")

    assert (list(parts), running.exit_code) == ([], 130)
    wait_until(lambda: not processes_with(mark), "what it started is gone, too")
    feeder.join()


def test_a_revocation_stops_the_commands_and_the_follower_says_why(
    cluster: tuple[Host, FakeCommands], client: Client, commands: FakeCommands
) -> None:
    issued = issuing.issue(client, "anna", role=AccessRole.OPERATOR, valid=timedelta(days=1))
    credentials = Credentials(
        ca_cert=issued.ca_cert, client_cert=issued.client_cert, client_key=issued.client_key
    )
    follower = tuple(each for each in issued.endpoints if f"{cluster[0].address}:" in each)
    with Client(Connection(endpoints=follower, credentials=credentials, source="test")) as anna:
        idle, unread = anna.run("db", ["cat"], has_input=True), anna.run("db", ["yes"])
        events = anna.events(follow=True)
        next(events)

        client.revoke_access("anna")

        wait_until(lambda: not commands.running, "the commands have ended")
        for stream in (idle, unread, events, anna.events(timeout=20)):
            with pytest.raises(PermissionDenied, match="the credential of anna was revoked"):
                list(stream)


def test_a_client_disconnect_stops_the_command(client: Client, commands: FakeCommands) -> None:
    mark = f"{secrets.randbelow(10**8) + 10**8}"
    running = client.run("db", ["sh", "-c", "sleep $0 & echo a; wait", mark], has_input=True)
    parts = iter(running)
    next(parts)
    assert processes_with(mark)

    running.close()

    wait_until(lambda: not processes_with(mark), "nothing is left")


def test_input_rejected_by_the_node_is_reported(client: Client, commands: FakeCommands) -> None:
    running = client.run("db", ["cat"], has_input=True)
    running.signal("NONSENSE")

    with pytest.raises(InvalidInput, match="'NONSENSE' is not a valid signal"):
        list(running)


def test_a_command_that_takes_too_long_is_ended(client: Client, commands: FakeCommands) -> None:
    running = client.run("db", ["sleep", "60"], timeout=timedelta(seconds=0.3))

    with pytest.raises(DeadlineExceeded, match="sleep did not finish within"):
        list(running)


def test_errors_from_every_hop_reach_the_client(client: Client, commands: FakeCommands) -> None:
    with pytest.raises(NotFound, match="task web not found"):
        client.run("web", ["true"])
    with pytest.raises(DriverError, match="cannot run nonsense: "):
        client.run("db", ["nonsense"])


def test_a_file_round_trips_intact(client: Client, commands: FakeCommands, tmp_path: Path) -> None:
    data, there = secrets.token_bytes(3 * 2**20 + 1), str(tmp_path / "there")

    write = client.run("db", ["sh", "-c", 'cat > "$0"', there], has_input=True)
    wrote = finish(write, source=io.BytesIO(data))
    with (tmp_path / "back").open("wb") as back:
        read = finish(client.run("db", ["cat", there]), target=back)

    assert (wrote.exit_code, read.exit_code, read.stdout) == (0, 0, b"")
    assert (tmp_path / "back").read_bytes() == data


def test_log_lines_are_filtered_by_time_on_the_node(
    client: Client, cluster: tuple[Host, FakeCommands]
) -> None:
    (task,) = client.get_service("db").tasks
    path = cluster[0].directory.with_name("m3") / "task-logs" / task.id / "0.log"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"2026-01-01T00:00:0{n}Z stdout F {n}\n" for n in range(10)))
    since, until = (datetime(2026, 1, 1, 0, 0, n, tzinfo=UTC) for n in (2, 5))

    lines = client.logs(service="db", tail=3, since=since, until=until)

    assert [line.line for line in lines] == [b"3", b"4", b"5"]


def test_a_slow_reader_holds_up_nothing_but_the_command(
    client: Client, commands: FakeCommands
) -> None:
    running = client.run("db", ["cat", "/dev/zero"])
    parts = iter(running)
    next(parts)

    time.sleep(4)  # A session times out after 3 s without messages.

    assert client.get_node("m3").node.status.state.value == "ready"
    next(parts)
    running.close()
