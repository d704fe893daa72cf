"""Tests the connections of the isolation tests, between sockets on the loopback interface."""

import socket
from collections.abc import Iterator
from ipaddress import IPv4Network
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import task_probes

OWN = Path("/proc/self/ns/net")


@pytest.fixture
def server(monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    """Yields a listening socket in the only network of the cluster. It is the control too."""
    monkeypatch.setattr(task_probes, "cluster_networks", lambda: [IPv4Network("127.0.0.0/30")])
    monkeypatch.setattr(task_probes, "namespace_of", lambda _: OWN)
    with socket.create_server(("127.0.0.1", 0)) as listening:
        monkeypatch.setattr(task_probes, "_DNS_PORT", listening.getsockname()[1])
        yield listening


def outcome(target: socket.socket, **values: Any) -> Any:
    address, port = target.getsockname()
    probe = {"task_id": "t", "task": "web.1", "source": "127.0.0.2", "control": "127.0.0.1"}
    (done,) = task_probes.run_all([{**probe, "address": address, "port": port, **values}])
    return done.get("reached", done.get("skipped", done.get("error")))


def test_an_open_port_is_reached_from_the_address_of_the_task(server: socket.socket) -> None:
    assert outcome(server) is True

    connection, (client, _) = server.accept()
    connection.close()
    assert client == "127.0.0.2"


@pytest.mark.usefixtures("server")
def test_a_port_that_nothing_listens_on_does_not_pass() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))

        assert outcome(closed).startswith("the control failed: the node cannot reach port")


@pytest.mark.parametrize(
    ("control", "expected"), [(0, False), (110, "the control failed: web.1 cannot reach its node")]
)
def test_a_dropped_connection_passes_only_if_the_task_has_a_network(
    server: socket.socket, monkeypatch: pytest.MonkeyPatch, control: int, expected: object
) -> None:
    answers = iter((110, 0, control))
    monkeypatch.setattr(task_probes, "connect", lambda *_: next(answers))

    assert outcome(server) == expected


@pytest.mark.usefixtures("server")
def test_an_address_outside_the_cluster_gets_no_connection() -> None:
    with socket.create_server(("127.0.0.9", 0)) as outside:
        outside.setblocking(False)

        assert outcome(outside) == "127.0.0.9 is not in the cluster's networks"
        with pytest.raises(BlockingIOError):
            outside.accept()


def test_a_task_is_found_by_its_hosts_file(tmp_path: Path) -> None:
    (tmp_path / "7").mkdir()
    (tmp_path / "7/mountinfo").write_text("9 8 0:1 /log/tasks/web-1-abc/hosts /etc/hosts rw\n")

    assert task_probes.namespace_of("web-1-abc", tmp_path) == tmp_path / "7/ns/net"
    assert task_probes.namespace_of("eb-1-abc", tmp_path) is None
