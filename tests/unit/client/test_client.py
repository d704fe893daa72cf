"""Tests the client's calls, failover and connection errors against an in-memory manager."""

import socket
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import grpc
import pytest
from warren.api import warren_pb2
from warren.client import Client, connect
from warren.client.answers import Executed, ServiceDeleted
from warren.client.calls.attempts import Attempts
from warren.client.client import MAX_FORWARDED_CALLS
from warren.client.connection import Connection, Credentials
from warren.manager.api.services import ServicesApi
from warren.model.errors import (
    FailedPrecondition,
    InternalError,
    InvalidInput,
    NotFound,
    OutcomeUnknown,
    Unauthenticated,
    Unavailable,
    WarrenError,
)
from warren.model.nodes import Availability, NodeRole, NodeSpec
from warren.model.services import Port, ServiceSpec
from warren.model.views import Change
from warren.pki import certificates

from tests.contract.support.manager_processes import wait_until
from tests.harness.in_memory.manager import InMemoryManager

WEB = ServiceSpec(name="web", image="web:1", replicas=3)


@pytest.fixture(autouse=True)
def _no_early_retry(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keeps a slow machine from causing retries, which would change the calls that tests count."""
    monkeypatch.setattr("warren.client.calls.attempts.FIRST_ATTEMPT_TIMEOUT", 60.0)


@pytest.fixture
def client(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint], timeout=5.0) as connected:
        yield connected


def test_an_apply_returns_its_changes(client: Client) -> None:
    client.apply_service(WEB, ("image", "replicas"))

    applied = client.apply_service(ServiceSpec(name="web", image="", replicas=5), ("replicas",))

    assert applied.changed
    assert applied.changes == (Change(path="replicas", before="3", after="5"),)
    assert applied.after.image == "web:1"
    assert client.get_service("web").status.running == 5


def test_a_write_that_ends_with_an_internal_error_has_an_unknown_outcome(client, monkeypatch):
    monkeypatch.setattr(ServicesApi, "to_response", None)  # This fails after the commit.

    with pytest.raises(InternalError):
        client.apply_service(WEB, ("image",), dry_run=True)
    with pytest.raises(OutcomeUnknown, match=r"internal error.*whether the change was made"):
        client.apply_service(WEB, ("image",))

    assert client.get_service("web").service.spec.image == "web:1"


def test_a_dry_run_changes_nothing(client: Client) -> None:
    applied = client.apply_service(WEB, ("image",), dry_run=True)

    assert applied.changed
    assert client.list_services() == ()


def test_an_error_arrives_as_it_was_raised(client: Client) -> None:
    with pytest.raises(NotFound, match=r"^service web not found$"):
        client.get_service("web")


def test_a_rejected_field_arrives_with_its_path(client: Client) -> None:
    twice = ServiceSpec(
        name="web",
        image="web:1",
        ports=(Port(target=1, published=80), Port(target=2, published=80)),
    )

    with pytest.raises(InvalidInput) as refusal:
        client.apply_service(twice, ("image", "ports"))

    assert refusal.value.path == "web.ports[1].published"
    assert str(refusal.value).startswith("web.ports[1].published: 80/tcp is already published by")


def test_a_service_can_be_deleted_once(client: Client) -> None:
    client.apply_service(WEB, ("image",))

    deleted = client.delete_service("web")

    assert deleted == ServiceDeleted(changed=True, plan=("slot 1  -task on m1",))
    assert client.delete_service("web") == ServiceDeleted(changed=False, plan=())


def test_nodes_are_read_and_changed(client: Client) -> None:
    drained = NodeSpec(name="m2", availability=Availability.DRAIN)

    applied = client.apply_node("m2", drained, ("availability",))

    assert applied.changes == (Change(path="availability", before="active", after="drain"),)
    assert [view.node.spec.name for view in client.list_nodes()] == ["m1", "m2", "m3"]
    assert client.get_node("m2").node.spec.availability is Availability.DRAIN


def test_removing_a_live_node_needs_force(client: Client) -> None:
    with pytest.raises(FailedPrecondition, match="use force"):
        client.delete_node("m3")

    assert client.delete_node("m3", force=True)


def test_join_tokens_are_created_listed_and_revoked(client: Client) -> None:
    made = client.create_join_token(NodeRole.WORKER, timedelta(hours=1))

    assert made.token.startswith("warren-1-w-")
    assert made.expires_at - made.created_at > timedelta(minutes=59)
    assert [token.id for token in client.list_join_tokens()] == [made.id]
    assert client.delete_join_token(made.id)
    assert client.list_join_tokens() == ()


def test_the_cluster_summary_is_read(client: Client) -> None:
    view = client.get_cluster()

    assert (view.spec.name, view.leader, view.nodes_ready) == ("demo", "m1", 3)


def test_logs_come_line_by_line(client: Client, manager: InMemoryManager) -> None:
    client.apply_service(WEB, ("image",))
    manager.hosts.log_lines = [
        warren_pb2.LogLine(task_id="web.1", line=text) for text in (b"one", b"two")
    ]

    assert [line.line for line in client.logs(service="web", tail=1)] == [b"two"]


def test_a_command_in_a_task_is_not_repeated(client: Client, manager: InMemoryManager) -> None:
    manager.put(WEB)
    manager.faults.unavailable = 1

    with pytest.raises(Unavailable, match="no leader is known"):
        client.execute("web", ["true"], timeout=timedelta(seconds=1))

    assert manager.calls == ["Exec"]
    assert client.execute("web", ["true"], timeout=timedelta(seconds=1)) == Executed(
        stdout=b"hello\n", stderr=b"", exit_code=0, task_id="web-1-00001"
    )


def test_other_calls_wait_for_a_leader(client: Client, manager: InMemoryManager) -> None:
    manager.faults.unavailable = 2

    assert client.get_cluster().leader == "m1"
    assert manager.calls == ["GetCluster"] * 3


def test_waiting_for_a_leader_ends_with_the_timeout(
    endpoint: str, manager: InMemoryManager
) -> None:
    manager.faults.unavailable = 1000

    with (
        connect(endpoints=[endpoint], timeout=2.0) as client,
        pytest.raises(Unavailable, match=r"^no leader is known$"),
    ):
        client.get_cluster()


def test_the_refusal_is_reported_when_the_timeout_cuts_the_next_attempt_short(
    endpoint: str, manager: InMemoryManager
) -> None:
    manager.faults.unavailable, manager.faults.hanging = 1, True

    with (
        connect(endpoints=[endpoint], timeout=2.0) as client,
        pytest.raises(Unavailable, match=r"^no leader is known$"),
    ):
        client.get_cluster()


def test_the_next_manager_is_tried_when_one_is_unreachable(endpoint: str, tmp_path: Path) -> None:
    away = f"unix://{tmp_path}/away.sock"

    with connect(endpoints=[away, endpoint], timeout=5.0) as client:
        assert client.get_cluster().leader == "m1"


def test_a_slow_manager_is_tried_again_when_the_others_are_down(
    endpoint: str, manager: InMemoryManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    note = Attempts.note

    def recover(attempts: Attempts, error: grpc.RpcError) -> Exception:
        manager.faults.hanging = False
        return note(attempts, error)

    monkeypatch.setattr(Attempts, "note", recover)
    monkeypatch.setattr("warren.client.calls.attempts.FIRST_ATTEMPT_TIMEOUT", 0.1)
    manager.faults.hanging = True

    with connect(endpoints=[endpoint, f"unix://{tmp_path}/away.sock"], timeout=20.0) as client:
        assert client.get_cluster().leader == "m1"


def test_switches_to_the_leader_when_its_calls_are_forwarded(
    start_manager: Callable[[], InMemoryManager], endpoint: str, tmp_path: Path
) -> None:
    follower = start_manager()
    follower.faults.leader = endpoint
    asked = follower.listen_unix(tmp_path / "follower.sock")

    with Client(Connection(endpoints=(asked, endpoint), credentials=None, source="test")) as it:
        for _ in range(MAX_FORWARDED_CALLS + 2):
            it.get_cluster()

    assert follower.calls == ["GetCluster"] * MAX_FORWARDED_CALLS


def test_does_not_switch_to_the_leader_while_another_thread_waits_for_a_response(
    start_manager: Callable[[], InMemoryManager], endpoint: str, tmp_path: Path
) -> None:
    follower = start_manager()
    follower.faults.leader, follower.faults.hanging = endpoint, True
    endpoints = (follower.listen_unix(tmp_path / "follower.sock"), endpoint)
    connection = Connection(endpoints=endpoints, credentials=None, source="test")

    with ThreadPoolExecutor() as pool, closing(Client(connection)) as it:
        command = pool.submit(it.execute, "web.1", ("true",), timeout=timedelta(minutes=1))
        wait_until(lambda: follower.calls, "the command has arrived")
        follower.faults.hanging = False
        for _ in range(MAX_FORWARDED_CALLS + 2):
            it.get_cluster()

        assert follower.calls.count("GetCluster") == MAX_FORWARDED_CALLS + 2
        assert not command.done()


def test_does_not_switch_to_a_leader_that_is_not_a_configured_endpoint(
    endpoint: str, manager: InMemoryManager
) -> None:
    manager.faults.leader = "192.0.2.7:7443"

    with Client(Connection(endpoints=(endpoint,), credentials=None, source="test")) as it:
        for _ in range(MAX_FORWARDED_CALLS + 2):
            it.get_cluster()

    assert manager.calls == ["GetCluster"] * (MAX_FORWARDED_CALLS + 2)


def test_a_broken_stream_names_the_unreachable_manager(
    client: Client, endpoint: str, manager: InMemoryManager
) -> None:
    client.apply_service(WEB, ("image",))
    views = client.watch_service("web", timeout=60.0)
    next(views)
    manager.stop()

    with pytest.raises(Unavailable) as broken:
        list(views)

    assert str(broken.value) == f"{endpoint}: no such file or directory"


def test_reports_why_each_manager_is_unreachable(tmp_path: Path) -> None:
    refused = f"127.0.0.1:{_unused_port()}"
    away = f"unix://{tmp_path}/away.sock"
    credentials = _operator(certificates.create_ca("c1", "demo", _now()))

    with (
        Client(_connection(credentials, refused, away)) as client,
        pytest.raises(Unavailable) as no,
    ):
        client.get_cluster()

    assert str(no.value) == f"{refused}: connection refused; {away}: no such file or directory"


# ---------------------------------------------------------------- TLS


def test_speaks_mutual_tls_with_a_manager(manager: InMemoryManager) -> None:
    endpoint = manager.listen_tls()

    with Client(_connection(_operator(manager.authority), endpoint)) as client:
        assert client.get_cluster().leader == "m1"


def test_a_manager_of_another_cluster_is_recognized(manager: InMemoryManager) -> None:
    endpoint = manager.listen_tls()
    other = certificates.create_ca("c2", "other", _now())

    error = _failure(_connection(_operator(other), endpoint))

    assert str(error) == (
        f"{endpoint}: the server certificate is not signed by the CA of context demo (is this "
        "another cluster?)"
    )


def test_a_certificate_from_another_cluster_is_recognized(manager: InMemoryManager) -> None:
    endpoint = manager.listen_tls()
    foreign = _operator(certificates.create_ca("c2", "other", _now()))
    mixed = Credentials(
        ca_cert=manager.authority.certificate,
        client_cert=foreign.client_cert,
        client_key=foreign.client_key,
    )

    error = _failure(_connection(mixed, endpoint))

    assert str(error) == (
        f"{endpoint}: the client certificate (context demo) is not signed by its CA: it may "
        "belong to another cluster"
    )


def test_an_expired_certificate_is_recognized(manager: InMemoryManager) -> None:
    endpoint = manager.listen_tls()
    expired = _operator(manager.authority, now=_now() - timedelta(days=400))

    error = _failure(_connection(expired, endpoint))

    assert str(error) == f"{endpoint}: the client certificate (context demo) has expired"


def test_a_stream_does_not_wait_for_an_expired_certificate(manager: InMemoryManager) -> None:
    expired = _operator(manager.authority, now=_now() - timedelta(days=400))

    with (
        Client(_connection(expired, manager.listen_tls())) as client,
        pytest.raises(Unauthenticated, match=r"\(context demo\) has expired"),
    ):
        next(client.events(follow=True, timeout=20))


def test_an_invalid_key_is_recognized(manager: InMemoryManager) -> None:
    endpoint = manager.listen_tls()
    good = _operator(manager.authority)
    broken = Credentials(ca_cert=good.ca_cert, client_cert=good.client_cert, client_key="nonsense")

    error = _failure(_connection(broken, endpoint))

    assert str(error).startswith(f"{endpoint}: the certificate, key or CA of context demo cannot")


def test_a_port_without_tls_is_recognized() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        endpoint = f"127.0.0.1:{server.getsockname()[1]}"
        greeter = threading.Thread(target=_greet_all, args=(server,))
        greeter.start()
        credentials = _operator(certificates.create_ca("c1", "demo", _now()))

        error = _failure(_connection(credentials, endpoint), timeout=0.5)
        server.shutdown(socket.SHUT_RDWR)
        greeter.join()

    assert str(error) == f"{endpoint}: TLS failed (WRONG_VERSION_NUMBER)"


def _greet_all(server: socket.socket) -> None:
    connections = []
    with suppress(OSError):
        while True:
            connections.append(server.accept()[0])
            connections[-1].sendall(b"220 a mail server\r\n")
    for connection in connections:
        connection.close()


def _failure(connection: Connection, timeout: float = 5.0) -> WarrenError:
    with Client(connection, timeout=timeout) as client, pytest.raises(Unavailable) as failure:
        client.get_cluster()
    return failure.value


def _connection(credentials: Credentials, *endpoints: str) -> Connection:
    return Connection(endpoints=endpoints, credentials=credentials, source="context demo")


def _operator(authority: certificates.ClusterCa, now: datetime | None = None) -> Credentials:
    key = certificates.new_key()
    request = certificates.signing_request(key, "op")
    return Credentials(
        ca_cert=authority.certificate,
        client_cert=certificates.sign_operator(authority, request, name="op", now=now or _now()),
        client_key=key,
    )


def _unused_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port: int = server.getsockname()[1]
    return port


def _now() -> datetime:
    return datetime.now(UTC)
