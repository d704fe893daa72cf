"""Tests worker sessions: what a worker may send, what it receives, and when it is disconnected."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from warren.api import convert, warren_pb2
from warren.core.assignments import assignment
from warren.core.cluster.nodes import RESTART_GRACE_PERIOD
from warren.manager.workers import descriptions
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.reports import StatusBatcher
from warren.manager.workers.sessions import Session, Sessions
from warren.manager.workers.task_files import SecretDecryptor, SentFiles
from warren.model.backoff import Backoff
from warren.model.errors import (
    FailedPrecondition,
    InvalidInput,
    LeaderMoved,
    NotFound,
    Unavailable,
)
from warren.model.host_runtimes import HostRuntime
from warren.model.nodes import HeldPort, NodeDescription, NodeState
from warren.model.reserved_ports import ETCD, ReservedPort
from warren.model.secrets import (
    ConfigReference,
    FileKey,
    FileKind,
    SecretReference,
    TaskFile,
)
from warren.model.security import Allowances
from warren.model.services import Port, Protocol
from warren.model.tasks import Health, Task, TaskState, TaskStatus
from warren.state.commands import AddNode, RemoveNode, SetTaskStatus
from warren.state.versions import COMMANDS_VERSION
from warren.store import encryption
from warren.store.locking import Keyring
from warren.testing.builders import (
    NOON,
    a_config,
    a_floating_node,
    a_mesh_key,
    a_node,
    a_portable_runtime,
    a_secret,
    a_service,
    a_task,
    at,
)

from tests.unit.manager.manager_kit import (
    Kit,
    RunningManager,
    ScriptedWorker,
    a_cluster_state,
    a_kit,
    outgoing,
    publishing,
    running_manager,
)


def node_id(manager: RunningManager) -> str:
    return next(iter(manager.context.store.state.nodes))


async def wait_ready(manager: RunningManager) -> None:
    store = manager.context.store
    async with asyncio.timeout(10):
        while store.state.nodes[node_id(manager)].status.state is not NodeState.READY:
            await store.changes.wait_newer(store.changes.count)


async def test_a_session_begins_with_hello() -> None:
    async with running_manager() as manager:
        worker = ScriptedWorker(manager, node_id(manager))
        worker.say(heartbeat=warren_pb2.Heartbeat())

        with pytest.raises(InvalidInput, match="a session must begin with Hello"):
            await worker.session


async def test_a_removed_node_is_notified_of_its_removal() -> None:
    async with running_manager() as manager:
        worker = ScriptedWorker(manager, "gone")
        worker.say(hello=warren_pb2.Hello())

        with pytest.raises(NotFound, match="node gone is not in the cluster: it was removed"):
            await worker.session


async def test_a_session_ends_when_its_node_is_removed() -> None:
    async with running_manager() as manager:
        store = manager.context.store
        await store.commit(AddNode(node=a_node("w1", number=2)))
        worker = ScriptedWorker(manager, "w1")
        worker.say(hello=warren_pb2.Hello())
        await worker.hears_assignment()

        await store.commit(RemoveNode(node_id="w1", now=NOON))

        with pytest.raises(NotFound):
            await worker.session


async def test_a_node_description_is_stored_once() -> None:
    description = NodeDescription(cpus=2.0, kernel="6.1")
    hello = warren_pb2.Hello(
        description=convert.to_message(description),
        public_key=a_mesh_key("new"),
        endpoint="127.0.0.1:1",
    )
    async with running_manager() as manager:
        for _ in range(2):
            worker = ScriptedWorker(manager, node_id(manager))
            worker.say(hello=hello)
            await worker.hears_assignment()
            await wait_ready(manager)
            worker.leave()
            await worker.session

        node = manager.context.store.state.nodes[node_id(manager)]
        assert node.description == NodeDescription(address="127.0.0.1", cpus=2.0, kernel="6.1")
        assert (node.mesh.public_key, node.mesh.endpoint) == (a_mesh_key("new"), "127.0.0.1:1")
        kinds = [convert.command_from_bytes(entry) for entry in manager.log.entries]
        assert len(kinds) == 3, "the cluster, the host's words, the node is ready"


@pytest.mark.parametrize(
    ("hello", "path"),
    [
        (warren_pb2.Hello(public_key="x"), "public_key"),
        (warren_pb2.Hello(next_public_key="x"), "next_public_key"),
        (warren_pb2.Hello(endpoint="127.0.0.1:99999"), "endpoint"),
        (
            warren_pb2.Hello(description=convert.to_message(NodeDescription(address="w 1"))),
            "description.address",
        ),
    ],
)
async def test_mesh_data_that_would_break_other_nodes_is_rejected(
    hello: warren_pb2.Hello, path: str
) -> None:
    async with running_manager() as manager:
        before = manager.context.store.state.nodes
        worker = ScriptedWorker(manager, node_id(manager))
        worker.say(hello=hello)

        with pytest.raises(InvalidInput) as refused:
            await worker.session

        assert refused.value.path == path
        assert manager.context.store.state.nodes == before


async def test_a_node_keeps_its_mtu_if_its_worker_connects_before_the_network_is_up() -> None:
    async with running_manager() as manager:
        for mtu in (1380, 0):
            worker = ScriptedWorker(manager, node_id(manager))
            description = convert.to_message(NodeDescription(mtu=mtu))
            worker.say(hello=warren_pb2.Hello(description=description))
            await worker.hears_assignment()
            worker.leave()
            await worker.session

        assert manager.context.store.state.nodes[node_id(manager)].description.mtu == 1380


async def test_a_newer_worker_is_accepted_while_managers_are_upgraded() -> None:
    """Host properties that older managers cannot store are recorded when the worker reconnects."""
    allows = Allowances(devices=("/dev/kvm",), apparmor_profiles=("unconfined",))
    description = NodeDescription(
        address="127.0.0.1", cpus=2.0, volume_drivers=("local",), allows=allows
    )
    hello = warren_pb2.Hello(description=convert.to_message(description))
    noted = []
    async with running_manager() as manager:
        for known in (3, 4, 5, 6):
            manager.log.known_version = known
            worker = ScriptedWorker(manager, node_id(manager))
            worker.say(hello=hello)
            await worker.hears_assignment()
            noted.append(manager.context.store.state.nodes[node_id(manager)].description)
            worker.leave()
            await worker.session

    of_version_4 = replace(description, allows=Allowances())
    of_version_3 = replace(of_version_4, volume_drivers=())
    of_version_5 = replace(description, allows=Allowances(devices=("/dev/kvm",)))
    assert noted == [of_version_3, of_version_4, of_version_5, description]


async def wait_runtime(manager: RunningManager, expected: HostRuntime) -> None:
    store = manager.context.store
    async with asyncio.timeout(10):
        while store.state.nodes[node_id(manager)].description.host_runtime != expected:
            await store.changes.wait_newer(store.changes.count)


async def test_newer_fields_are_stored_once_all_managers_are_upgraded_and_on_each_change(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    soon = timedelta(milliseconds=10)
    monkeypatch.setattr(descriptions, "BACKOFF", Backoff(first=soon, longest=soon))
    refreshed = a_portable_runtime(at(60))
    description = NodeDescription(
        address="127.0.0.1", cpus=2.0, host_runtime=a_portable_runtime(), features=("sidecars",)
    )
    async with running_manager() as manager:
        manager.log.known_version = 5
        worker = ScriptedWorker(manager, node_id(manager))
        worker.say(hello=warren_pb2.Hello(description=convert.to_message(description)))
        await worker.hears_assignment()
        while_mixed = manager.context.store.state.nodes[node_id(manager)].description

        manager.log.known_version = 6
        await wait_runtime(manager, description.host_runtime)
        worker.say(features=warren_pb2.NodeFeatures(features=("sidecar proxies",)))
        worker.say(host_runtime=convert.to_message(refreshed))
        await wait_runtime(manager, refreshed)
        last = manager.context.store.state.nodes[node_id(manager)].description
        worker.leave()
        await worker.session

    assert while_mixed == replace(description, host_runtime=HostRuntime(), features=())
    assert last == replace(description, host_runtime=refreshed, features=("sidecar proxies",))


async def test_reserved_ports_wait_for_upgraded_managers_without_holding_back_other_fields(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    soon = timedelta(milliseconds=10)
    monkeypatch.setattr(descriptions, "BACKOFF", Backoff(first=soon, longest=soon))
    first, second = (ReservedPort(port=port, component=ETCD) for port in (2379, 12379))
    description = NodeDescription(address="127.0.0.1", features=("a",), reserved_ports=(first,))
    async with running_manager() as manager:
        manager.log.known_version = 6
        worker = ScriptedWorker(manager, node_id(manager))
        worker.say(hello=warren_pb2.Hello(description=convert.to_message(description)))
        await worker.hears_assignment()
        while_mixed = manager.context.store.state.nodes[node_id(manager)].description

        manager.log.known_version = 7
        worker.say(reserved_ports=warren_pb2.ReservedPorts(ports=[convert.to_message(second)]))
        worker.say(host_runtime=convert.to_message(a_portable_runtime()))
        await wait_runtime(manager, a_portable_runtime())
        last = manager.context.store.state.nodes[node_id(manager)].description
        worker.leave()
        await worker.session

    assert while_mixed == replace(description, reserved_ports=())
    assert last.reserved_ports == (second,)


async def test_floating_addresses_wait_for_upgraded_managers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    soon = timedelta(milliseconds=10)
    monkeypatch.setattr(descriptions, "BACKOFF", Backoff(first=soon, longest=soon))
    held = a_floating_node(held=True).description.floating_addresses
    async with running_manager() as manager:
        manager.log.known_version = 6
        worker = ScriptedWorker(manager, node_id(manager))
        worker.say(
            hello=warren_pb2.Hello(description=convert.to_message(a_floating_node().description))
        )
        await worker.hears_assignment()
        while_mixed = manager.context.store.state.nodes[node_id(manager)].description

        manager.log.known_version = 7
        addresses = map(convert.to_message, held)
        worker.say(floating_addresses=warren_pb2.FloatingAddresses(addresses=addresses))
        worker.say(host_runtime=convert.to_message(a_portable_runtime()))
        await wait_runtime(manager, a_portable_runtime())
        last = manager.context.store.state.nodes[node_id(manager)].description
        worker.leave()
        await worker.session

    assert (while_mixed.floating_addresses, last.floating_addresses) == ((), held)


async def test_a_new_session_replaces_the_old_one() -> None:
    async with running_manager() as manager:
        old = ScriptedWorker(manager, node_id(manager))
        old.say(hello=warren_pb2.Hello())
        await old.hears_assignment()
        new = ScriptedWorker(manager, node_id(manager))
        new.say(hello=warren_pb2.Hello())
        await new.hears_assignment()
        await wait_ready(manager)

        with pytest.raises(Unavailable, match="the node opened another session"):
            await old.session
        new.leave()
        await new.session


def running() -> TaskStatus:
    return TaskStatus(state=TaskState.RUNNING, since=NOON)


async def test_reports_count_only_for_the_nodes_own_living_tasks() -> None:
    tasks = [
        a_task(1, "w1", state=TaskState.STARTING),
        a_task(2, "w2", state=TaskState.STARTING),
        a_task(3, "w1", state=TaskState.LOST),
        a_task(4, "w1", address="10.88.0.4"),
    ]
    state = a_cluster_state(
        nodes=[a_node("w1"), a_node("w2")], services=[a_service(replicas=4)], tasks=tasks
    )
    async with a_kit(state) as kit:
        reports = StatusBatcher(kit.context)
        loop = asyncio.create_task(reports.run())
        unchanged = kit.state.tasks["web-4-r1"].status

        reports.add(
            "w1",
            {
                "web-1-r1": running(),
                "web-2-r1": running(),
                "web-3-r1": running(),
                "web-4-r1": unchanged,
                "gone": running(),
            },
        )
        async with asyncio.timeout(10):
            await kit.wait_newer_state(100)
        loop.cancel()

        states = {task.slot: task.status.state.value for task in kit.state.tasks.values()}
        assert states == {1: "running", 2: "starting", 3: "lost", 4: "running"}
        assert len(kit.log.entries) == 1


async def test_a_report_that_could_not_be_committed_is_not_lost(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("warren.manager.workers.reports.BACKOFF", Backoff(first=timedelta()))
    task = a_task(1, "w1", state=TaskState.STARTING)
    state = a_cluster_state(nodes=[a_node("w1")], services=[a_service()], tasks=[task])
    async with a_kit(state) as kit:
        kit.log.fail_next(outcome_unknown=True)
        reports = StatusBatcher(kit.context)
        loop = asyncio.create_task(reports.run())
        await asyncio.sleep(0)

        reports.add("w1", {task.id: running()})
        async with asyncio.timeout(10):
            await kit.wait_newer_state(100)
        loop.cancel()

        assert kit.state.tasks[task.id].status == running()


def lines(*texts: str) -> list[warren_pb2.LogLine]:
    return [warren_pb2.LogLine(task_id="t", line=text.encode()) for text in texts]


async def test_lines_of_a_task_come_in_chunks_until_the_end() -> None:
    session = Session("w1", "w1")
    stream = session.logs(["t"], follow=False, tail=10)
    first = asyncio.create_task(anext(stream))
    command = (await outgoing(session)).logs

    await session.deliver(
        command.request_id, warren_pb2.LogChunk(request_id=1, lines=lines("a", "b"))
    )
    await session.deliver(command.request_id, warren_pb2.LogChunk(request_id=1, end=True))

    received = [(await first).line, *[line.line async for line in stream]]
    assert (list(command.task_ids), command.tail, command.follow) == (["t"], 10, False)
    assert received == [b"a", b"b"]


async def test_the_worker_is_notified_when_the_log_reader_leaves() -> None:
    session = Session("w1", "w1")
    stream = session.logs(["t"], follow=True, tail=0)
    first = asyncio.create_task(anext(stream))
    command = (await outgoing(session)).logs
    await session.deliver(command.request_id, warren_pb2.LogChunk(lines=lines("a")))
    await first

    await stream.aclose()

    cancel = await outgoing(session)
    assert cancel.cancel.request_id == command.request_id
    await session.deliver(command.request_id, warren_pb2.LogChunk(lines=lines("late")))


async def test_a_broken_connection_ends_the_lines_with_an_error() -> None:
    session = Session("w1", "w1")
    stream = session.logs(["t"], follow=True, tail=0)
    first = asyncio.create_task(anext(stream))
    await outgoing(session)

    session.end()

    with pytest.raises(Unavailable, match="the connection to w1 was lost"):
        await first


async def test_a_command_runs_and_its_result_is_returned() -> None:
    session = Session("w1", "w1")
    result = asyncio.create_task(session.execute("t", ["ls"], timeout=timedelta(seconds=1)))
    command = (await outgoing(session)).exec

    await session.deliver(
        command.request_id,
        warren_pb2.ExecResult(response=warren_pb2.ExecResponse(stdout=b"bin\n", exit_code=0)),
    )

    assert (command.task_id, list(command.command)) == ("t", ["ls"])
    assert (await result).stdout == b"bin\n"


async def test_a_command_that_cannot_run_reports_why() -> None:
    session = Session("w1", "w1")
    result = asyncio.create_task(session.execute("t", ["ls"], timeout=timedelta(seconds=1)))
    command = (await outgoing(session)).exec

    await session.deliver(command.request_id, warren_pb2.ExecResult(error="t does not run here"))

    with pytest.raises(FailedPrecondition, match="t does not run here"):
        await result


class Leader:
    """A leader that runs no controllers, so that tests write the state themselves."""

    def __init__(self, kit: Kit) -> None:
        self.kit = kit
        self.contacts = NodeLiveness()
        self.reports = StatusBatcher(kit.context)
        self.dispatcher = Dispatcher(kit.context, Sessions(), self.contacts, self.reports)

    async def hears_carried(self, node_id: str, index: int) -> None:
        """Waits until the leader knows that the node has applied `index`."""
        async with asyncio.timeout(10):
            self.contacts.awaited = frozenset({index})
            count = 0
            while self.contacts.applied_indexes().get(node_id, 0) < index:
                count = await self.contacts.updates.wait_newer(count)

    async def set(self, task: Task) -> int:
        """Commits the status of a task, and returns the index of the change."""
        status = SetTaskStatus(task_id=task.id, status=task.status)
        return (await self.kit.context.store.commit(status)).index


@asynccontextmanager
async def a_leader() -> AsyncIterator[Leader]:
    state = a_cluster_state(
        nodes=[a_node("w1"), a_node("w2")],
        services=[a_service("web", ports=(Port(target=80),)), a_service("db")],
        tasks=[a_task(1, "w1"), a_task(1, "w2", service="db")],
    )
    async with a_kit(state) as kit:
        leader = Leader(kit)
        async with publishing(leader.dispatcher):
            yield leader


def unhealthy(task: Task) -> Task:
    return replace(task, status=replace(task.status, health=Health.UNHEALTHY))


async def test_a_worker_gets_no_assignment_before_it_has_reported() -> None:
    async with a_leader() as leader:
        worker = ScriptedWorker(leader.dispatcher, "w1", reports=False)
        loop = asyncio.create_task(leader.reports.run())
        task = leader.kit.state.tasks["web-1-r1"]
        sick = unhealthy(task).status

        worker.say(hello=warren_pb2.Hello())
        worker.say(heartbeat=warren_pb2.Heartbeat())
        first = await worker.hears()
        leader.contacts.check(leader.kit.state, NOON, COMMANDS_VERSION)
        before = leader.contacts.unreported()
        report = warren_pb2.TaskReport(task_id=task.id, status=convert.to_message(sick))
        worker.say(status=warren_pb2.StatusReport(tasks=[report]))
        assignment = await worker.hears_assignment()

        assert first.WhichOneof("message") == "heard"
        assert (before, leader.contacts.unreported()) == ({"w1", "w2"}, {"w2"})
        assert convert.from_message(assignment.tasks[0].status, TaskStatus) == sick
        assert not assignment.services["web"].endpoints
        loop.cancel()
        worker.leave()
        await worker.session


async def test_a_change_is_sent_as_a_delta_to_the_affected_nodes() -> None:
    async with a_leader() as leader:
        one, other = (ScriptedWorker(leader.dispatcher, name) for name in ("w1", "w2"))
        for worker in (one, other):
            worker.say(hello=warren_pb2.Hello())
            await worker.hears_assignment()
        bases = [worker.assignment.index for worker in (one, other) if worker.assignment]
        web = unhealthy(leader.kit.state.tasks["web-1-r1"])

        index = await leader.set(web)
        deltas = [(await worker.hears()).delta for worker in (one, other)]

        assert [(delta.base, delta.index) for delta in deltas] == [(base, index) for base in bases]
        assert [[task.id for task in delta.tasks] for delta in deltas] == [[web.id], []]
        assert [[s.name for s in delta.services] for delta in deltas] == [["web"], ["web"]]
        for worker in (one, other):
            worker.leave()
            await worker.session


@pytest.mark.parametrize(
    "late", [None, {"heartbeat": warren_pb2.Heartbeat()}, {"carried": warren_pb2.Carried(index=1)}]
)
async def test_a_worker_that_announced_a_restart_is_not_marked_down(late) -> None:
    """Workers of earlier releases can send another message after `away`."""
    async with a_leader() as leader:
        worker = ScriptedWorker(leader.dispatcher, "w1")
        worker.say(hello=warren_pb2.Hello())
        await worker.hears_assignment()

        worker.say(away=warren_pb2.Away())
        if late:
            worker.say(**late)
        worker.leave()
        await worker.session

        alone = a_cluster_state(nodes=[a_node("w1")])
        down_at = leader.contacts.check(alone, NOON, COMMANDS_VERSION).wake_at
        assert down_at is not None
        assert down_at > NOON + RESTART_GRACE_PERIOD


async def test_a_delta_begins_where_the_last_message_ended() -> None:
    async with a_leader() as leader:
        worker = ScriptedWorker(leader.dispatcher, "w1")
        worker.say(hello=warren_pb2.Hello())
        base = (await worker.hears_assignment()).index
        tasks = leader.kit.state.tasks
        status = replace(tasks["db-1-r1"].status, message="of no interest to others")

        await leader.set(replace(tasks["db-1-r1"], status=status))
        index = await leader.set(unhealthy(tasks["web-1-r1"]))
        delta = (await worker.hears()).delta

        assert (delta.base, delta.index) == (base, index)
        worker.leave()
        await worker.session


async def test_the_applied_index_covers_acknowledged_and_unrelated_changes() -> None:
    async with a_leader() as leader:
        worker = ScriptedWorker(leader.dispatcher, "w1")
        worker.say(hello=warren_pb2.Hello())
        told = (await worker.hears_assignment()).index
        tasks = leader.kit.state.tasks
        before = leader.contacts.applied_indexes().get("w1", 0)

        worker.say(carried=warren_pb2.Carried(index=told))
        await leader.hears_carried("w1", told)
        status = replace(tasks["db-1-r1"].status, message="of no interest to others")
        quiet = await leader.set(replace(tasks["db-1-r1"], status=status))
        await leader.hears_carried("w1", quiet)
        loud = await leader.set(unhealthy(tasks["web-1-r1"]))
        await worker.hears_assignment()
        behind = leader.contacts.applied_indexes()["w1"]
        worker.say(carried=warren_pb2.Carried(index=loud))
        await leader.hears_carried("w1", loud)

        assert (before, behind) == (0, quiet)
        worker.leave()
        await worker.session


async def test_a_node_reports_the_ports_in_use_on_its_host() -> None:
    held = HeldPort(service="web", port=80, protocol=Protocol.TCP, holder="nginx (pid 7)")
    async with a_leader() as leader:
        worker = ScriptedWorker(leader.dispatcher, "w1")
        worker.say(hello=warren_pb2.Hello())
        await worker.hears_assignment()
        count = leader.kit.context.store.changes.count

        for _ in range(2):
            worker.say(held_ports=warren_pb2.HeldPorts(ports=[convert.to_message(held)]))
        worker.say(heartbeat=warren_pb2.Heartbeat())
        await worker.hears()

        assert leader.kit.state.nodes["w1"].held_ports == (held,)
        assert leader.kit.context.store.changes.count == count + 1
        worker.leave()
        await worker.session


async def test_only_an_awaited_index_wakes_the_leader() -> None:
    contacts = NodeLiveness()
    contacts.awaited = frozenset({7})
    news = []
    for index in (5, 6, 8, 9):
        contacts.set_applied_index("w1", index)
        news.append(contacts.updates.count)

    assert news == [0, 0, 1, 1]


async def test_a_session_ends_when_the_leader_steps_down() -> None:
    async with running_manager() as manager:
        worker = ScriptedWorker(manager, node_id(manager))
        worker.say(hello=warren_pb2.Hello())
        await worker.hears_assignment()

        manager.log.follow("10.86.0.2:7445")

        with pytest.raises(LeaderMoved):
            await worker.session


async def test_a_session_lasts_no_longer_than_a_term() -> None:
    """Reports sent to another leader are lost, and only a new session sends them again."""
    async with a_leader() as leader:
        worker = ScriptedWorker(leader.dispatcher, "w1")
        worker.say(hello=warren_pb2.Hello())
        await worker.hears_assignment()

        leader.kit.log.follow("10.86.0.2:7445")
        leader.kit.log.lead()
        worker.say(heartbeat=warren_pb2.Heartbeat())

        with pytest.raises(LeaderMoved):
            await worker.session


async def test_secrets_are_sent_before_the_tasks_that_use_them() -> None:
    keys = encryption.new_keys("c1", NOON)
    version = encryption.SecretCipher("c1", keys).seal("db", 1, b"marker-4d", NOON)
    secret = replace(a_secret(), versions=(version,))
    reference = SecretReference(name="db", pinned=1)
    nodes = [a_node("w1"), a_node("w2", number=2)]
    task = a_task(1, "w1", state=TaskState.ASSIGNED)
    services = [a_service("web", secrets=(reference,))]
    state = a_cluster_state(nodes=nodes, services=services, tasks=[task], secrets=[secret])
    async with a_kit(replace(state, secret_keys=keys)) as kit:
        opener, key = SecretDecryptor(Keyring()), FileKey(kind=FileKind.SECRET, name="db", number=1)
        newest = assignment.build(kit.state)
        consumer, other = SentFiles(opener, "w1"), SentFiles(opener, "w2")

        (message,) = consumer.updates(newest)

        (file,) = message.files.files
        told = convert.from_message(file, TaskFile)
        assert told == TaskFile(key=key, data=b"marker-4d")
        assert "marker" not in repr(told)
        assert consumer.updates(newest) == ()
        assert other.updates(newest) == ()


async def test_an_undecryptable_secret_is_sent_with_the_error(
    caplog: pytest.LogCaptureFixture,
) -> None:
    reference = SecretReference(name="db", pinned=1)
    state = a_cluster_state(
        nodes=[a_node("w1")],
        services=[a_service("web", secrets=(reference,))],
        tasks=[a_task(1, "w1", state=TaskState.ASSIGNED)],
        secrets=[a_secret()],
    )
    state = replace(state, secret_keys=encryption.new_keys("c1", NOON))

    (message,) = SentFiles(SecretDecryptor(Keyring()), "w1").updates(assignment.build(state))

    reason = "secret db version 1 cannot be decrypted: its key is not in the cluster"
    assert message.files.files[0].error == reason
    assert caplog.messages == [reason]


async def test_files_come_before_the_tasks_that_refer_to_them() -> None:
    reference = ConfigReference(name="nginx", pinned=1)
    state = a_cluster_state(
        nodes=[a_node("w1")],
        services=[a_service("web", configs=(reference,))],
        tasks=[a_task(1, "w1", state=TaskState.ASSIGNED)],
        configs=[a_config()],
    )
    async with a_kit(state) as kit:
        dispatcher = Leader(kit).dispatcher
        worker = ScriptedWorker(dispatcher, "w1")
        worker.say(hello=warren_pb2.Hello())

        async with publishing(dispatcher):
            kinds = [(await worker.hears()).WhichOneof("message") for _ in range(2)]
            worker.leave()
            await worker.session

        assert kinds == ["files", "assignment"]
