"""The real `Manager` over the fake log, for synchronous tests.

It is m1, the leader of the cluster `demo`, whose nodes m1, m2 and m3 are managers and workers.
Every method returns after the manager and the simulated workers have finished reacting to it.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any
from unittest import mock

import grpc
import pytest
from warren.api import channels, convert
from warren.bootstrap import join, node_files
from warren.config import Config
from warren.core.assignments import assignment
from warren.core.rollouts import starts
from warren.core.views import object_views
from warren.drivers.checks.protocols import ProbeResult
from warren.drivers.volumes.builtin import LocalVolumes
from warren.drivers.volumes.protocols import MountDrivers
from warren.manager.authorization import ROOT
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.gateway import application  # noqa: F401 - its lazy import would block the loop
from warren.manager.leader.reconciler import Reconciler
from warren.manager.manager import Manager
from warren.manager.rpc.tls_credentials import CredentialFiles
from warren.model.assignments import Assignment
from warren.model.errors import Unavailable
from warren.model.events import Event
from warren.model.nodes import Node
from warren.model.peerings import PeeringContact
from warren.model.services import ServiceSpec
from warren.model.volumes import LOCAL, VolumeReport
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.state.commands import Command
from warren.store.audit_file import AuditFile
from warren.store.locking import Keyring
from warren.store.log import LogMember
from warren.store.movable import MovableLog
from warren.store.store import Store
from warren.testing.builders import a_condition, a_node, a_state, counting_ids
from warren.worker.session.command_streams import ExecStreamServer
from warren.worker.tasks.volumes import VolumeManager

from tests.harness.in_memory.engines import MemoryEngine, MemoryEngines
from tests.harness.in_memory.followers import LocalForwarder
from tests.harness.in_memory.interceptor import Faults, Interceptor
from tests.harness.in_memory.loop import TIMEOUT_SECONDS, BackgroundLoop
from tests.harness.in_memory.workers import Hosts, SimulatedWorker
from tests.unit.manager.manager_kit import BOTH, an_address

NODES = ("m1", "m2", "m3")

_DELAYS = {
    "warren.manager.api.ca.POLL_INTERVAL": timedelta(milliseconds=10),
    "warren.manager.api.watches.THROTTLE_SECONDS_MAX": 0,
    "warren.manager.write_coalescer.RESPONSE_WAIT": 0,
    "warren.manager.workers.publisher.PAUSE_PER_MESSAGE": 0,
    "warren.manager.workers.reports.TRANSITIONAL_WAIT": timedelta(),
}
"""The manager uses these delays to batch work. With them, an idle loop could have work left."""


@contextmanager
def isolated() -> Iterator[None]:
    """Removes the delays, and keeps managers from contacting an ACME server or another host."""
    with ExitStack() as stack:
        for name, value in _DELAYS.items():
            stack.enter_context(mock.patch(name, value))
        stack.enter_context(
            mock.patch("warren.manager.leader.issuer.CertificateIssuer.run", _do_nothing)
        )
        refusal = AssertionError("the manager in memory must not connect to another manager")
        stack.enter_context(mock.patch.object(channels, "for_manager", side_effect=refusal))
        stack.enter_context(mock.patch.object(channels, "for_peer", _loopback_only))
        stack.enter_context(mock.patch.object(join, "served_chain", _loopback_chain))
        yield


def _loopback_only(
    address: str, tls: grpc.ChannelCredentials, connect: Any = channels.for_peer
) -> grpc.aio.Channel:
    """Makes the nodes' made-up addresses, which catalogs list, refuse connections."""
    return connect(address if address.startswith("127.") else "unix:/nonexistent", tls)


def _loopback_chain(address: str, fetch: Any = join.served_chain) -> list[bytes]:
    """Does the same for the addresses in an invitation."""
    if not address.startswith("127."):
        raise Unavailable("connection refused")
    return fetch(address)


class InMemoryManager:
    """A manager that starts immediately, and accepts calls after `listen_unix` or `listen_tls`."""

    def __init__(self, loop: BackgroundLoop, directory: Path, cluster_id: str = "c1") -> None:
        self.calls: list[str] = []
        """The names of the Control methods that were called."""
        self.faults = Faults()
        self.hosts = Hosts()
        self.authority = certificates.create_ca(cluster_id, "demo", datetime.now(UTC))
        self.config = Config(
            state_dir=directory / "state",
            run_dir=directory / "run",
            audit_dir=directory / "audit",
            advertise_address=an_address(),
            listen_address=an_address(),
            gateway_names=(an_address(),),
            metrics_address="off",
        )
        self._directory = directory
        self._loop = loop
        self._keyrings = {name: Keyring() for name in NODES}
        self._servers: list[grpc.aio.Server] = []
        self._workers: dict[str, SimulatedWorker] = {}
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._stop = asyncio.Event()
        self._run(self._start)

    @property
    def state(self) -> ClusterState:
        """The replicated state. Assigning to it installs a snapshot."""
        return self._run(lambda: self._context.store.state)

    @state.setter
    def state(self, state: ClusterState) -> None:
        snapshot = convert.to_message(replace(state, index=self.state.index + 1))
        self._run(lambda: self._log.install_snapshot(snapshot.SerializeToString()))

    def listen_unix(self, path: Path) -> str:
        """Serves root's socket at `path`, and returns the endpoint."""
        self._run(lambda: self._listen(lambda server: server.add_insecure_port(f"unix:{path}")))
        return f"unix://{path}"

    def listen_tls(self) -> str:
        """Serves mutual TLS on the loopback interface, and returns the endpoint."""
        return self._run(self._listen_tls)

    def listen_join(self) -> str:
        """Serves the join port on the loopback interface, and returns the endpoint."""
        return self._run(lambda: self._listen_tls(requires_client=False))

    def stop(self) -> None:
        """Stops serving, and raises any error that stopped the manager or a worker."""
        self._run(self._shut_down)

    def put(self, spec: ServiceSpec) -> None:
        """Commits a service to the log without a call. A changed template starts a rollout."""
        before = self.state.services.get(spec.name)
        command = starts.change_command(
            before,
            spec,
            expected_version=before.version if before else 0,
            new_id=self._context.new_id(),
            by=ROOT.name,
            now=datetime.now(UTC),
        )
        self._run(lambda: self._context.store.commit(command))

    def commit(self, command: Command) -> None:
        """Commits a command to the log without a call."""
        self._run(lambda: self._context.store.commit(command))

    def contact(self, peering: str) -> PeeringContact:
        """Returns what the leader knows about a peer from its memory."""
        return self._run(lambda: self._context.peers.contact(peering))

    def wait_until(self, condition: Callable[[ClusterState], object]) -> None:
        """Waits for a state that a peer causes. The loop is idle while a message is on its way."""

        async def wait() -> None:
            store = self._context.store
            async with asyncio.timeout(TIMEOUT_SECONDS / 2):
                while not condition(store.state):
                    await store.changes.wait_newer(store.changes.count)

        self._run(wait)

    def change_task(self, name: str, *, revision: int = 0, **values: Any) -> None:
        """Makes the worker report a new status for the task. `revision` selects one of two tasks in
        a slot.
        """
        task = next(
            task
            for task in self.state.tasks.values()
            if task.name == name and task.wanted and revision in (0, task.revision)
        )
        self._run(lambda: self._workers[task.node_id].report(task, **values))

    def add_node(self, node: Node) -> None:
        """Adds a node to the cluster, and starts its worker."""
        self.state = replace(self.state, nodes={**self.state.nodes, node.id: node})
        self._run(lambda: self._start_worker(node))

    def assignment_of(self, name: str) -> Assignment:
        """Returns the assignment that a worker has put together from what it was sent."""
        return self._run(lambda: self._workers[name].assignment)

    def store_conditions(self) -> None:
        """Gives every node a condition, as real agents do. The simulated workers report none."""
        state, conditions = self.state, (a_condition("mesh"),)
        nodes = {key: replace(node, conditions=conditions) for key, node in state.nodes.items()}
        self.state = replace(state, nodes=nodes)

    def disconnect(self, *names: str) -> None:
        """Ends the sessions of these workers. Their nodes stay ready."""
        for name in names:
            self._run(self._workers[name].announce_restart)
            self._run(self._tasks[name].cancel)

    def crash(self, name: str) -> None:
        """Ends a worker's session, as if its last heartbeat had been long ago."""
        self._run(self._tasks[name].cancel)
        self._run(lambda: self._manager._liveness.grant_grace_period(name, -timedelta(days=1)))

    def volume_directory(self, name: str) -> Path:
        """Returns the directory of a local volume on its node. Only a copy creates it."""
        volume = self.state.volumes[name]
        return self._directory / volume.node_id / "volumes" / volume.directory

    def report_volumes(self, name: str, **values: Any) -> None:
        """Makes a worker send a `VolumeReport` with these fields."""
        report = convert.to_message(VolumeReport(**values))
        self._run(lambda: self._workers[name]._session.say(volume_report=report))

    def downgrade_managers(self, version: int) -> None:
        """Makes the cluster behave as if some manager supported only this command set."""
        self._log.known_version = version

    def downgrade_workers(self) -> None:
        """Makes the leader treat all workers as if they ran the previous release."""
        for name in NODES:
            self._manager.dispatcher._sessions.get(name).copies_files = False

    def reason(self, name: str) -> str:
        """Returns the reason why the service has not converged."""
        return object_views.service_view(self.state, name, datetime.now(UTC)).status.reason

    def record_events(self, *events: Event) -> None:
        """Adds events to the manager's event log."""
        self._run(lambda: self._manager._event_log._append(*events))

    def write_audit(self, lines: Iterable[str]) -> None:
        """Replaces the audit trail on the manager's disk."""
        self.config.audit_dir.mkdir(exist_ok=True)
        text = "".join(f"{line}\n" for line in lines)
        (self.config.audit_dir / "0000000001.jsonl").write_text(text)

    def restart_managers(self, *names: str) -> None:
        """Makes these managers discard the unlock key, as a restart does."""
        for name in names:
            self._run(self._keyrings[name].__init__)

    def locked(self) -> list[str]:
        """Returns the names of the locked managers."""
        keys = self.state.secret_keys
        return [name for name, ring in self._keyrings.items() if ring.is_locked(keys)]

    @property
    def _log(self) -> MemoryEngine:
        return self.engines.current

    def _run(self, action: Callable[[], Any]) -> Any:
        """Runs a function or coroutine function in the loop while the cluster is idle."""

        async def run() -> Any:
            await self._loop.wait_idle()
            result = action()
            if isinstance(result, Awaitable):
                result = await result
            await self._loop.wait_idle()
            return result

        return self._loop.run(run())

    async def _start(self) -> None:
        state = self._first_state()
        spec, m1 = cluster_of(state).spec, state.nodes["m1"]
        addresses = [assignment.manager_address(spec, node) for node in state.managers()]
        membership = node_files.membership_of(m1, self.authority.cluster_id, spec, addresses[:1])
        membership = replace(membership, api_port=0, join_port=0)
        node_files.install(self.config, membership, self._credentials(m1))
        snapshot = convert.to_message(state).SerializeToString()
        self.engines = MemoryEngines(MemoryEngine(membership.raft_address, snapshot=snapshot))
        log = MovableLog(self.engines, on_failure=pytest.fail)
        self._log.set_members(
            *(LogMember(node_id=each.node_id, address=each.raft) for each in addresses)
        )
        self._context = ManagerContext(
            config=self.config,
            membership=membership,
            store=Store(log, AuditFile(self.config.audit_dir)),
            log=log,
            new_id=counting_ids(),
            keyring=self._keyrings["m1"],
        )
        with mock.patch.multiple(
            "warren.manager.manager",
            Forwarder=partial(LocalForwarder, self._keyrings),
            Reconciler=_reconciler_with_own_ids,
        ):
            self._manager = Manager(self._context, _PassingAnalysisRunner())
        ready = asyncio.Event()
        self._running = asyncio.create_task(self._manager.run(self._stop, ready.set))
        self._running.add_done_callback(lambda _: ready.set())
        await ready.wait()
        if self._running.done():
            self._running.result()
        self._node_endpoint = await self._listen_tls()
        for node in state.nodes.values():
            self._start_worker(node)

    def _first_state(self) -> ClusterState:
        nodes = [a_node(name, roles=BOTH) for name in NODES]
        state = a_state(nodes=nodes, name="demo")
        cluster = replace(
            cluster_of(state),
            id=self.authority.cluster_id,
            ca_certificate=self.authority.certificate,
            ca_key=self.authority.key,
        )
        return replace(state, cluster=cluster)

    def _credentials(self, node: Node) -> node_files.NodeCredentials:
        key = certificates.new_key()
        certificate = certificates.sign_node(
            self.authority,
            certificates.signing_request(key, node.spec.name),
            node_id=node.id,
            name=node.spec.name,
            roles=[role.value for role in node.spec.roles],
            now=datetime.now(UTC),
        )
        return node_files.NodeCredentials(
            ca_certificate=self.authority.certificate, certificate=certificate, key=key
        )

    def _start_worker(self, node: Node) -> None:
        """Starts a simulated worker. Its exec streams use the real worker code over TLS."""

        def connect() -> grpc.aio.Channel:
            own = self._credentials(node)
            pems = (own.ca_certificate, own.key, own.certificate)
            tls = grpc.ssl_channel_credentials(*(pem.encode() for pem in pems))
            return channels.for_worker(self._node_endpoint, tls)

        local = {LOCAL: LocalVolumes(self._directory / node.id / "volumes")}
        drivers = MountDrivers(volumes=local, mounts=mock.sentinel.mounts, mounts_dir=Path())
        volumes = VolumeManager(drivers, node.spec.name, self._directory / node.id / "holds.json")
        commands = self.hosts.commands
        pushed = self.hosts.image_stores.add(node.id, node.mesh.address)
        streams = ExecStreamServer(
            commands, lambda _: mock.sentinel.instance, connect, volumes, pushed
        )
        worker = SimulatedWorker(node, self.hosts, self._manager.dispatcher, streams.begin, pushed)

        async def run() -> None:
            async with asyncio.TaskGroup() as group:
                group.create_task(streams.run())
                group.create_task(worker.run())

        self._workers[node.id], self._tasks[node.id] = worker, asyncio.create_task(run())

    async def _listen_tls(self, *, requires_client: bool = True) -> str:
        tls = CredentialFiles(self.config).server(requires_client=requires_client)
        port = await self._listen(lambda server: server.add_secure_port("127.0.0.1:0", tls))
        return f"127.0.0.1:{port}"

    async def _listen(self, add_port: Callable[[grpc.aio.Server], int]) -> int:
        server = grpc.aio.server(options=channels.server_options())
        router, settle = self._manager._router, self._loop.wait_idle
        server.add_generic_rpc_handlers((Interceptor(router, self.faults, self.calls, settle),))
        port = add_port(server)
        await server.start()
        self._servers.append(server)
        return port

    async def _shut_down(self) -> None:
        for server in self._servers:
            await server.stop(None)
        for task in self._tasks.values():
            task.cancel()
        await asyncio.wait(self._tasks.values())
        self._stop.set()
        await self._running
        for task in self._tasks.values():
            if not task.cancelled():
                task.result()


class _PassingAnalysisRunner:
    """Passes every analysis of a rollout, because no task listens at its address."""

    async def examine(self, analysis: object, address: str, port: int) -> ProbeResult:
        return ProbeResult(healthy=True)


def _reconciler_with_own_ids(context: ManagerContext, *others: Any) -> Reconciler:
    """Returns a reconciler that numbers tasks from 00001, however many IDs the handlers used."""
    return Reconciler(replace(context, new_id=counting_ids()), *others)


async def _do_nothing(_self: object) -> None:
    pass
