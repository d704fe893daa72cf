"""Provides builders and a small in-process manager for the worker tests."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from contextlib import asynccontextmanager, closing
from dataclasses import asdict, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import grpc
from warren.api import convert, warren_pb2, warren_pb2_grpc
from warren.config import Config
from warren.drivers.checks.node_checks import CheckHost
from warren.drivers.runtime.protocols import ImageStore, SandboxReserve
from warren.model.assignments import Assignment, ManagerAddress
from warren.model.cdi import CdiSpecs
from warren.model.clusters import ClusterSpec
from warren.model.nodes import NodeMesh, NodeRole
from warren.model.services import RestartPolicy, TaskTemplate
from warren.model.tasks import DesiredState, Task, TaskState, TaskStatus
from warren.testing.builders import a_mesh_key
from warren.testing.fake_balancer import FakeBalancer
from warren.testing.fake_commands import FakeCommands
from warren.testing.fake_mesh import FakeMesh
from warren.testing.fake_network import FakeTaskNetwork
from warren.testing.fake_prober import FakeProber
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_task_files import FakeTaskFiles
from warren.testing.fake_volumes import fake_mount_drivers
from warren.worker.network import node_network, traffic
from warren.worker.session.assignment_store import AssignmentStore
from warren.worker.session.membership import NodeMembership
from warren.worker.worker import Drivers, Worker

START = datetime(2026, 1, 1, tzinfo=UTC)
MESH = NodeMesh(
    public_key=a_mesh_key("key"),
    endpoint="10.77.0.21:51820",
    address="10.86.0.4",
    subnet="10.88.1.0/24",
)


@asynccontextmanager
async def running(loop: Coroutine[None, None, None]) -> AsyncIterator[None]:
    """Runs one of the worker's loops until the context exits."""
    async with asyncio.TaskGroup() as group:
        task = group.create_task(loop)
        yield
        task.cancel()


def a_task(
    slot: int = 1,
    *,
    service: str = "web",
    image: str = "example:1",
    restart: RestartPolicy | None = None,
    desired: DesiredState = DesiredState.RUNNING,
    state: TaskState = TaskState.ASSIGNED,
) -> Task:
    """Returns a service task that is assigned to this node."""
    return Task(
        id=f"{service}-{slot}-abcde",
        service=service,
        slot=slot,
        revision=1,
        template=TaskTemplate(image=image, restart=restart or RestartPolicy()),
        created_at=START,
        node_id="node-1",
        desired=desired,
        status=TaskStatus(state=state, since=START),
    )


def stopped(task: Task) -> Task:
    """Returns the task with the desired state STOPPED."""
    return replace(task, desired=DesiredState.STOPPED)


def an_assignment(
    *tasks: Task, index: int = 1, managers: tuple[str, ...] = (), heartbeat_ms: int = 1000
) -> Assignment:
    """Returns an assignment for this node."""
    return Assignment(
        index=index,
        tasks=tasks,
        spec=ClusterSpec(heartbeat_interval=timedelta(milliseconds=heartbeat_ms)),
        mesh=MESH,
        managers=tuple(
            ManagerAddress(node_id=f"m{number}", name=f"m{number}", api=api, raft="10.86.0.1:7445")
            for number, api in enumerate(managers, 1)
        ),
    )


class FakeManager(warren_pb2_grpc.DispatcherServicer, warren_pb2_grpc.ManagersServicer):
    """A scripted manager without TLS. `test_manager_contract.py` compares it with a real one."""

    def __init__(self) -> None:
        self.leader: str | None = None
        """The leader's address: None if this manager leads, and empty if the leader is unknown."""
        self.lost_lead = ""
        """The address to redirect sessions to while this manager still claims to be the leader."""
        self.assignment: Assignment | None = an_assignment()
        """The assignment that is sent after the first status report of each session."""
        self.answers_heartbeats = True
        self.address = ""
        self.received: list[warren_pb2.WorkerMessage] = []
        """The messages of all sessions in order, except heartbeats."""
        self.heartbeats = 0
        self.sessions = 0
        self.ended = 0
        self.statuses: dict[str, TaskStatus] = {}
        self._changed = asyncio.Condition()
        self._outgoing: asyncio.Queue[warren_pb2.ManagerMessage] = asyncio.Queue()
        self._server = grpc.aio.server()

    async def start(self) -> None:
        """Starts listening on a free port."""
        port = self._server.add_insecure_port("127.0.0.1:0")
        self.address = f"127.0.0.1:{port}"
        warren_pb2_grpc.add_DispatcherServicer_to_server(self, self._server)
        warren_pb2_grpc.add_ManagersServicer_to_server(self, self._server)
        await self._server.start()

    async def stop(self) -> None:
        """Stops the server immediately."""
        await self._server.stop(None)

    async def assign(self, assignment: Assignment) -> None:
        """Sends an assignment to the open session and to all later ones."""
        self.assignment = assignment
        await self.send(warren_pb2.ManagerMessage(assignment=convert.to_message(assignment)))

    async def send(self, message: warren_pb2.ManagerMessage) -> None:
        """Sends a message to the open session."""
        await self._outgoing.put(message)

    async def wait(self, condition: Callable[["FakeManager"], bool]) -> None:
        """Waits until the received messages satisfy the condition."""
        async with asyncio.timeout(10), self._changed:
            await self._changed.wait_for(lambda: condition(self))

    async def wait_states(self, states: Mapping[str, TaskState]) -> None:
        """Waits until the tasks are reported in the given states."""
        await self.wait(
            lambda m: all(
                m.statuses[i].state is s if i in m.statuses else False for i, s in states.items()
            )
        )

    async def Session(  # noqa: N802 - the schema's name
        self,
        request_iterator: AsyncIterator[warren_pb2.WorkerMessage],
        context: grpc.aio.ServicerContext[warren_pb2.WorkerMessage, warren_pb2.ManagerMessage],
    ) -> AsyncIterator[warren_pb2.ManagerMessage]:
        """Serves one session."""
        if self.lost_lead:
            context.set_trailing_metadata((("warren-leader", self.lost_lead),))
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, "not the leader")
        await context.send_initial_metadata((("warren-session", "open"),))
        self.sessions += 1
        self._outgoing = asyncio.Queue()
        receiver = asyncio.create_task(self._receive(request_iterator))
        try:
            while True:
                sender = asyncio.ensure_future(self._outgoing.get())
                await asyncio.wait({sender, receiver}, return_when=asyncio.FIRST_COMPLETED)
                if not sender.done():
                    sender.cancel()
                    return
                yield sender.result()
        finally:
            receiver.cancel()
            self.ended += 1
            await self._note()

    async def GetLeader(  # noqa: N802 - the schema's name
        self,
        request: warren_pb2.GetLeaderRequest,
        context: grpc.aio.ServicerContext[
            warren_pb2.GetLeaderRequest, warren_pb2.GetLeaderResponse
        ],
    ) -> warren_pb2.GetLeaderResponse:
        """Returns the leader's address."""
        leader = self.address if self.leader is None else self.leader
        address = warren_pb2.ManagerAddress(api=leader)
        return warren_pb2.GetLeaderResponse(leader=address if leader else None)

    async def _receive(self, requests: AsyncIterator[warren_pb2.WorkerMessage]) -> None:
        has_reported = False
        async for message in requests:
            if message.HasField("status") and not has_reported:
                has_reported = True
                if self.assignment is not None:
                    await self.assign(self.assignment)
            if message.WhichOneof("message") == "heartbeat":
                self.heartbeats += 1
                if self.answers_heartbeats:
                    await self.send(warren_pb2.ManagerMessage(heard=warren_pb2.Heard()))
            else:
                self.received.append(message)
                for report in message.status.tasks:
                    self.statuses[report.task_id] = convert.from_message(report.status, TaskStatus)
            await self._note()

    async def _note(self) -> None:
        async with self._changed:
            self._changed.notify_all()


def stored_assignment(path: Path) -> Assignment | None:
    with closing(AssignmentStore(path)) as store:
        return store.load()


def write_node_file(state_dir: Path, member: NodeMembership) -> None:
    """Writes node.json as joining a cluster would."""
    state_dir.mkdir(parents=True, exist_ok=True)
    values = {**asdict(member), "cluster": "demo", "roles": ["worker"]}
    (state_dir / "node.json").write_text(json.dumps(values))


class RunningWorker:
    """A worker with fake drivers that runs in the current event loop inside `async with`."""

    def __init__(
        self,
        directory: Path,
        *managers: str,
        runtime: FakeRuntime | None = None,
        images: ImageStore | None = None,
        reserve: SandboxReserve | None = None,
    ) -> None:
        self.images = images
        self.reserve = reserve
        self.directory = directory / "host"
        self.runtime = runtime or FakeRuntime(now=lambda: datetime.now(UTC))
        self.commands = FakeCommands()
        self.mesh = FakeMesh()
        self.balancer = FakeBalancer()
        self.prober = FakeProber()
        self.task_network = FakeTaskNetwork()
        self.files = FakeTaskFiles()
        self.config = Config(
            state_dir=directory / "state",
            log_dir=directory / "logs",
            volumes_dir=directory / "volumes",
            advertise_address="10.77.0.21",
            mesh_interface="warren-test",
        )
        self.member = NodeMembership(
            cluster_id="cluster-1",
            node_id="node-1",
            name="w1",
            mesh_port=51820,
            managers=an_assignment(managers=managers).managers,
            roles=(NodeRole.WORKER,),
        )
        self.host_ends = False
        self.read_cdi_specs: Callable[[], CdiSpecs] | None = None
        self.mounts = fake_mount_drivers(self.directory)
        self.check_host: CheckHost | None = None
        self._stop = asyncio.Event()
        write_node_file(self.config.state_dir, self.member)

    async def __aenter__(self) -> "RunningWorker":
        self.worker = Worker(
            self.config,
            self.member,
            Drivers(
                runtime=self.runtime,
                commands=self.commands,
                prober=self.prober,
                network=node_network.NetworkDrivers(mesh=self.mesh, task_network=self.task_network),
                traffic=traffic.TrafficDrivers(balancer=self.balancer),
                files=self.files,
                mounts=self.mounts,
                check_host=self.check_host,
                images=self.images,
                reserve=self.reserve,
                read_cdi_specs=self.read_cdi_specs,
            ),
            connect=lambda address: grpc.aio.insecure_channel(
                address, options=[("grpc.use_local_subchannel_pool", 1)]
            ),
            host_ends=self._ends,
        )
        self._run = asyncio.create_task(self.worker.run(self._stop))
        return self

    async def __aexit__(self, *_: object) -> None:
        self._stop.set()
        await self._run

    async def _ends(self) -> bool:
        return self.host_ends
