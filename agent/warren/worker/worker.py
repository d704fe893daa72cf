"""Wires the worker's components together: the session receives assignments, the rest apply them.

Each assignment goes to the executor, the traffic controller and the network first, and is then
saved to disk. Stopping the worker closes the session gracefully and leaves all containers, rules
and interfaces in place.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import grpc

import warren
from warren.api import channels, convert, warren_pb2
from warren.bootstrap import volume_places
from warren.config import Config
from warren.core.cluster import addresses
from warren.core.specs.placeholders import NodeFacts
from warren.core.traffic import dns
from warren.drivers.checks.node_checks import CheckHost
from warren.drivers.checks.protocols import Prober
from warren.drivers.edge.protocols import Ingress
from warren.drivers.files.protocols import TaskFiles
from warren.drivers.host import own_addresses, systemd
from warren.drivers.images.protocols import ImagePeers
from warren.drivers.runtime.protocols import (
    Commands,
    ContentStore,
    ImageStore,
    Runtime,
    SandboxReserve,
)
from warren.drivers.volumes.protocols import MountDrivers
from warren.model.assignments import Assignment
from warren.model.cdi import CdiSpecs
from warren.model.certificates import DNS_HOOK_SETTINGS
from warren.model.conditions import Subsystem
from warren.model.edges import EdgeReport
from warren.model.errors import WarrenError
from warren.model.features import Feature
from warren.model.links import BorderReport
from warren.model.nodes import HeldPort
from warren.model.proxy_stats import ProxyStats
from warren.model.tasks import Task
from warren.model.views import MeshLink
from warren.model.volumes import LOCAL
from warren.telemetry import exposition
from warren.telemetry.metrics_server import MetricsServer
from warren.worker import certificates
from warren.worker.conditions import ConditionTracker
from warren.worker.disk_check import DiskCheck
from warren.worker.host_runtime import HostRuntimeMonitor
from warren.worker.logs.log_rotation import LogRotator
from warren.worker.logs.metadata import MetadataWriter
from warren.worker.logs.reader import LogFileReader
from warren.worker.metrics import node_metrics, proxy_metrics, task_metrics
from warren.worker.metrics.calls import CallCollector
from warren.worker.metrics.history import HistoryContext, HistoryRecorder
from warren.worker.metrics.usages import UsageCollector
from warren.worker.network import mesh_probe, node_network, traffic
from warren.worker.network.border_role import BorderDrivers, BorderRole
from warren.worker.network.edge import IngressController
from warren.worker.network.host_ports import HostPortMonitor
from warren.worker.network.node_network import NetworkDrivers
from warren.worker.network.protection import ProtectionController, ProtectionDrivers
from warren.worker.node_checks import CheckContext, NodeChecker
from warren.worker.notify import LatestValue
from warren.worker.session import describe, manager_session, membership, requests
from warren.worker.session.assignment_store import AssignmentStore
from warren.worker.session.command_streams import ExecStreamServer
from warren.worker.session.features import FeatureMonitor
from warren.worker.tasks import executor
from warren.worker.tasks.admission import Admission
from warren.worker.tasks.devices import DeviceManager
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.image_calls import ImageRpcClient
from warren.worker.tasks.image_usage import ImageUsageStore
from warren.worker.tasks.local_store import ProgressFile
from warren.worker.tasks.proxies import ProxyController, ProxyDrivers
from warren.worker.tasks.pruner import DiskThresholds, Pruner
from warren.worker.tasks.pushed_images import PushedImages
from warren.worker.tasks.reporter import StatusReporter
from warren.worker.tasks.runner import DnsSettings
from warren.worker.tasks.sandbox_pool import SandboxPoolController
from warren.worker.tasks.task_files import TaskFileStore
from warren.worker.tasks.volume_backups import VolumeBackups
from warren.worker.tasks.volume_transfers import VolumeTransfers
from warren.worker.tasks.volumes import VolumeManager

if TYPE_CHECKING:
    from warren.worker.network.floating_addresses import FloatingAddressController

log = logging.getLogger(__name__)

_CLOSE_TIMEOUT_SECONDS = 10.0
"""The time to tell the leader about a restart, which may include a new session on a busy host."""
_SAVE_INTERVAL = 0.1
"""The seconds between saves of the assignment, which changes with every task that starts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Drivers:
    """The drivers through which the worker acts on this host."""

    runtime: Runtime
    commands: Commands
    prober: Prober
    network: NetworkDrivers
    traffic: traffic.TrafficDrivers
    files: TaskFiles
    mounts: MountDrivers
    images: ImageStore | None = None
    """The image store. None disables image inspection and pruning."""
    content: ContentStore | None = None
    """The blobs of pushed images, which also require `image_peers`."""
    image_peers: ImagePeers | None = None
    reserve: SandboxReserve | None = None
    """The sandbox pool. With None, each task waits for its sandbox to be created."""
    read_cdi_specs: Callable[[], CdiSpecs] | None = None
    """Reads the host's CDI specs. With None, the node has no counted devices."""
    cdi_dirs: tuple[Path, ...] = ()
    """The directories in which a first spec appears. With none, `read_cdi_specs` is polled."""
    proxies: ProxyDrivers | None = None
    """The drivers for the proxies of tasks. With None, the node gets no such task."""
    border: BorderDrivers | None = None
    """The driver for links to peered clusters. With None, the node cannot be a border node."""
    protection: ProtectionDrivers | None = None
    """The drivers that keep tasks from the node. With None, it is never protected."""
    check_host: CheckHost | None = None
    """The host's part of the node check. With None, the node cannot be checked."""


class Worker:
    """The worker of one node."""

    def __init__(
        self,
        config: Config,
        member: membership.NodeMembership,
        drivers: Drivers,
        *,
        connect: Callable[[str], grpc.aio.Channel] | None = None,
        host_ends: Callable[[], Awaitable[bool]] = systemd.is_shutting_down,
    ) -> None:
        """`host_ends` returns True if the host is shutting down, which also stops its tasks."""
        self._config = config
        self._member = member
        self._drivers = drivers
        self._identity = certificates.files(config.state_dir)
        self._admission = Admission(member.name, config.allows)
        self._connect = connect or partial(self._connect_with_certificate, channels.for_worker)
        self._host_ends = host_ends
        self._store = AssignmentStore(config.state_dir / "worker" / "assignment.db")
        self._assignment: Assignment | None = None
        self._managers = member.managers
        """The managers as currently stored in node.json."""
        self._unsaved = asyncio.Event()
        self._reporter = StatusReporter(changed=lambda: self._traffic.refresh())
        self._applied_index = manager_session.AppliedIndex()
        self._held_ports = LatestValue[tuple[HeldPort, ...]]()
        self._ca_followed = LatestValue[int]()
        self._conditions = ConditionTracker(_now)
        self._host_runtime = HostRuntimeMonitor(config.runtime_dir)
        self._disk_check = DiskCheck(
            (config.state_dir, config.log_dir),
            drivers.images,
            self._conditions.new_check(Subsystem.DISK),
        )
        self._host_ports = HostPortMonitor(config, lambda: self._traffic.refresh())
        self._protection = ProtectionController(
            drivers.protection, config, lambda: self._host_ports.ports, self._conditions.new_check
        )
        self._network = node_network.NodeNetwork(
            drivers.network,
            mesh_interface=config.mesh_interface,
            keepalive_to_all=config.mesh_keepalive_peers == "all",
            is_protected=self._protection.ready,
            on_mesh_created=lambda: self._traffic.resync(),
            tasks_changed=drivers.reserve.discard if drivers.reserve else lambda: None,
            new_check=self._conditions.new_check,
        )
        self._files = TaskFileStore(drivers.files, self._node_facts)
        self._identities = IdentityStore(drivers.files, drivers.runtime, _now)
        self._edge_report = LatestValue[EdgeReport]()
        self._border_report = LatestValue[BorderReport]()
        self._border = BorderRole(
            drivers.border, self._border_report.put, self._conditions.new_check(Subsystem.BORDER)
        )
        self._edge = self._new_edge(drivers.traffic.ingress)
        self._floating = self._new_floating() if config.floating_addresses.exists() else None
        self._proxies = self._new_proxies(drivers.proxies) if drivers.proxies else None
        self._features = FeatureMonitor(
            {
                Feature.PROXIES: self._proxies.can_run if self._proxies else lambda: False,
                Feature.BACKUPS: config.restic.exists,
                Feature.DNS_CREDENTIALS: Path(DNS_HOOK_SETTINGS).exists,
            }
        )
        self._traffic = traffic.TrafficController(
            drivers.traffic,
            node_id=member.node_id,
            mesh_interface=config.mesh_interface,
            own_addresses=tuple(filter(None, (config.advertise_address, config.public_address))),
            listen_address=config.listen_address,
            reporter=self._reporter,
            on_applied=self._applied_index.put,
            held=self._held_ports.put,
            host_ports=lambda: self._host_ports.ports,
            edge=self._edge,
            proxies=self._proxies,
            new_check=self._conditions.new_check,
        )
        self._volumes = VolumeManager(
            drivers.mounts,
            member.name,
            config.state_dir / "worker" / "volumes.json",
            lambda: volume_places.active_transfers(config),
        )
        self._devices = DeviceManager(
            drivers.runtime,
            read_specs=drivers.read_cdi_specs,
            spec_dirs=drivers.cdi_dirs,
            allowed_kinds=config.device_kinds,
            path=config.state_dir / "worker" / "devices.json",
            running=self._running_tasks,
        )
        self._transfers = VolumeTransfers(config, self._volumes, self._mesh_address)
        self._backups = VolumeBackups(config, self._volumes)
        self._pushed_images = (
            PushedImages(drivers.content, drivers.image_peers)
            if drivers.content and drivers.image_peers
            else None
        )
        self._executor = executor.Executor(
            executor.ExecutorContext(
                node_name=member.name,
                admission=self._admission,
                devices=self._devices,
                proxies=self._proxies,
                log_dir=config.log_dir,
                runtime=drivers.runtime,
                prober=drivers.prober,
                reporter=self._reporter,
                progress_file=ProgressFile(config.state_dir / "worker" / "tasks.json"),
                network_ready=self._network.ready,
                now=_now,
                dns_settings=self._dns_settings,
                wait_withdrawn=self._traffic.wait_withdrawn,
                files=self._files,
                identities=self._identities,
                volumes=self._volumes,
                image_store=drivers.images,
                pushed_images=self._pushed_images,
                max_concurrent_pulls=config.image_pulls_at_once,
                runtime_checked=self._conditions.new_check(Subsystem.RUNTIME),
            )
        )
        self._reserve = (
            SandboxPoolController(
                drivers.reserve,
                self._executor.starts,
                config.sandbox_reserve,
                self._conditions.new_check(Subsystem.RUNTIME),
            )
            if drivers.reserve is not None
            else None
        )
        self._pruner = self._new_pruner(drivers.images) if drivers.images is not None else None
        self._checker = self._new_checker(drivers.check_host) if drivers.check_host else None
        self._usages = UsageCollector(
            drivers.runtime,
            running=self._executor.running,
            tasks=self._tasks,
            now=_now,
            ingress=drivers.traffic.ingress,
        )
        self._history = HistoryRecorder(
            HistoryContext(
                runtime=drivers.runtime,
                ingress=drivers.traffic.ingress,
                assignment=lambda: self._assignment,
                running=self._executor.running,
                proxy_stats=self._proxy_stats,
            )
        )
        self._metrics = MetricsServer(exposition.MetricsRegistry(self._collect_metrics).text)
        self._log_metadata = MetadataWriter(config.log_dir, member.name)
        self._log_rotation = LogRotator(config.log_dir, drivers.runtime, self._executor.running)
        self._command_streams = ExecStreamServer(
            drivers.commands,
            self._executor.instance_of,
            lambda: self._connect(self._session.target),
            self._volumes,
            self._pushed_images,
        )
        self._session = manager_session.ManagerSession(
            manager_session.SessionContext(
                connect=connect or partial(self._connect_with_certificate, channels.for_session),
                hello=self._hello,
                assigned=self._handle_assignment,
                files=self._handle_files,
                identities=self._identities,
                reporter=self._reporter,
                several_starting=self._executor.starts.are_several,
                applied_index=self._applied_index,
                mesh_keys=self._network.mesh.updates,
                ca_trust=lambda trust: self._renewer.trust(trust),
                ca_followed=self._ca_followed,
                held_ports=self._held_ports,
                edge_report=self._edge_report,
                border_report=self._border_report,
                conditions=self._conditions.updates,
                host_runtime=self._host_runtime.updates,
                devices=self._devices.updates,
                features=self._features.updates,
                reserved_ports=self._host_ports.updates,
                floating_addresses=self._floating.updates if self._floating else LatestValue(),
                removed=self._floating.leave if self._floating else lambda: None,
                volume_drivers=self._volumes.driver_updates,
                volume_reports=self._volumes.reports,
                requests=requests.RequestServer(
                    requests.RequestContext(
                        logs=LogFileReader(config.log_dir),
                        execute=self._executor.execute,
                        measure=self._measure_mesh,
                        volumes=self._volumes,
                        transfers=self._transfers,
                        backups=self._backups,
                        pruner=self._pruner,
                        images=self._executor.images,
                        image_store=drivers.images,
                        pushed_images=self._pushed_images,
                        usages=self._usages,
                        calls=CallCollector(self._proxy_stats, self._tasks),
                        history=self._history,
                        checker=self._checker,
                        begin_stream=self._command_streams.begin,
                    )
                ),
            ),
            tuple(manager.api for manager in member.managers),
        )
        self._renewer = certificates.CertificateRenewer(
            self._identity,
            connect=lambda: self._connect(self._session.target),
            now=_now,
            roles=member.roles,
            certified=lambda roles: membership.write_roles(config.state_dir / "node.json", roles),
            ca_followed=self._ca_followed.put,
        )

    async def run(self, stop: asyncio.Event) -> None:
        """Runs the worker until `stop` is set."""
        stored = self._store.load()
        if stored is not None:
            log.info("resuming with assignment %d from disk", stored.index)
            active = (task.id for task in stored.tasks if not task.status.state.terminal)
            self._reporter.expect(active)
            self._distribute(stored, stale=True)
        await self._start_metrics()
        async with asyncio.TaskGroup() as group:
            session_task = group.create_task(self._session.run())
            others = [
                group.create_task(self._executor.run()),
                group.create_task(self._network.run()),
                group.create_task(self._traffic.run()),
                group.create_task(self._protection.run()),
                group.create_task(self._border.run()),
                group.create_task(self._save_assignments()),
                group.create_task(self._renewer.run()),
                group.create_task(self._identities.run()),
                group.create_task(self._log_rotation.run()),
                group.create_task(self._disk_check.run()),
                group.create_task(self._history.run()),
                group.create_task(self._host_runtime.run()),
                group.create_task(self._devices.run()),
                group.create_task(self._features.run()),
                group.create_task(self._host_ports.run()),
                group.create_task(self._volumes.run()),
                group.create_task(self._command_streams.run()),
                group.create_task(self._remove_leftovers()),
            ]
            if self._floating is not None:
                others.append(group.create_task(self._floating.run()))
            if self._pruner is not None:
                others.append(group.create_task(self._pruner.run()))
            if self._pushed_images is not None:
                others.append(group.create_task(self._pushed_images.run()))
            if self._checker is not None:
                others.append(group.create_task(self._checker.remove_leftovers()))
            if self._reserve is not None:
                others.append(group.create_task(self._reserve.run(self._network.ready)))
            await stop.wait()
            self._session.close(is_away=not await self._host_ends())
            await asyncio.wait([session_task], timeout=_CLOSE_TIMEOUT_SECONDS)
            for task in (session_task, *others):
                task.cancel()
        if self._proxies is not None:
            await self._proxies.close()
        await self._transfers.close()
        await self._backups.close()
        await self._metrics.stop()
        self._save_assignment()
        self._store.close()
        await self._close_drivers()

    def _new_edge(self, ingress: Ingress | None) -> IngressController | None:
        if ingress is None:
            return None
        return IngressController(
            ingress,
            secret=self._files.secret,
            on_applied=lambda: self._traffic.on_proxy_applied(),
            on_report=self._edge_report.put,
            checked=self._conditions.new_check(Subsystem.INGRESS),
        )

    def _new_floating(self) -> "FloatingAddressController":
        from warren.drivers.keepalived.daemon import Keepalived
        from warren.worker.network import floating_addresses

        return floating_addresses.FloatingAddressController(
            floating_addresses.load(self._config.floating_addresses),
            Keepalived(self._config.run_dir / "keepalived"),
            node_id=self._member.node_id,
            now=_now,
        )

    def _new_proxies(self, drivers: ProxyDrivers) -> ProxyController:
        return ProxyController(
            drivers,
            self._drivers.runtime,
            self._identities,
            cluster_id=self._member.cluster_id,
            now=_now,
            on_applied=lambda: self._traffic.on_proxy_applied(),
            wait_guarded=lambda task: self._traffic.wait_guarded(task),
        )

    def _new_checker(self, host: CheckHost) -> NodeChecker:
        return NodeChecker(
            CheckContext(
                node_id=self._member.node_id,
                node_name=self._member.name,
                log_dir=self._config.log_dir,
                host=host,
                runtime=self._drivers.runtime,
                local_volumes=self._drivers.mounts.volumes[LOCAL],
                volumes=self._volumes,
                executor=self._executor,
                traffic=self._traffic,
                assignment=lambda: self._assignment,
                dns_settings=self._dns_settings,
                now=_now,
            )
        )

    def _handle_files(self, message: warren_pb2.TaskFiles) -> None:
        self._files.take(message)
        if self._edge is not None:
            self._edge.refresh()

    def _new_pruner(self, store: ImageStore) -> Pruner:
        config = self._config
        return Pruner(
            store,
            self._executor.images,
            ImageUsageStore(config.state_dir / "worker" / "assignment.db"),
            ImageRpcClient(lambda: self._connect(self._session.target)),
            thresholds=DiskThresholds(begin=config.image_prune_begin, end=config.image_prune_end),
            tasks=lambda: self._assignment.tasks if self._assignment is not None else None,
            now=_now,
            held=self._pushed_images.held if self._pushed_images is not None else None,
        )

    async def _remove_leftovers(self) -> None:
        """Removes the leftovers of interrupted volume restores, which can take a while."""
        try:
            removed = await asyncio.to_thread(volume_places.remove_leftovers, self._config)
        except OSError as error:
            log.warning("cannot remove the leftovers of an interrupted restore: %s", error)
            return
        for path in removed:
            log.info("removed %s, a leftover of an interrupted restore", path)

    def _handle_assignment(self, assignment: Assignment) -> None:
        """Handles an assignment from a manager."""
        self._distribute(assignment)
        self._renewer.set_roles(assignment.roles)
        self._unsaved.set()

    def _distribute(self, assignment: Assignment, *, stale: bool = False) -> None:
        """Passes an assignment to all components. A `stale` one is from disk and may lack tasks."""
        self._assignment = assignment
        self._conditions.set_edge(is_edge=assignment.edge is not None)
        self._conditions.set_border(is_border=assignment.border is not None)
        edge_secrets = assignment.edge.secrets if assignment.edge is not None else {}
        if not stale:
            self._files.retain(assignment.tasks, edge_secrets)
        self._identities.assign(assignment.services, assignment.spec.effective_identity_lifetime)
        self._log_metadata.assign(assignment)
        self._volumes.learn(assignment.volumes)
        self._volumes.presume(assignment.tasks)
        if self._pushed_images is not None:
            self._pushed_images.assign(assignment)
        self._executor.assign(assignment.tasks, assignment.services, stale=stale)
        self._traffic.assign(assignment)
        self._protection.assign(assignment)
        self._network.assign(assignment)
        self._border.assign(assignment, stale=stale)
        if self._floating is not None:
            self._floating.assign(assignment)
        if self._reserve is not None:
            self._reserve.assign(assignment)
        self._session.learn(assignment)

    def _tasks(self) -> tuple[Task, ...]:
        return self._assignment.tasks if self._assignment is not None else ()

    def _running_tasks(self) -> Sequence[Task]:
        running = {each.task_id for each in self._executor.running() if not each.container}
        return [task for task in self._tasks() if task.id in running]

    def _mesh_address(self) -> str:
        assignment = self._assignment
        return assignment.mesh.address if assignment is not None else self._member.mesh_address

    def _node_facts(self) -> NodeFacts:
        """Returns the current node facts for rendering config templates."""
        labels = self._assignment.labels if self._assignment is not None else {}
        return NodeFacts(id=self._member.node_id, name=self._member.name, labels=labels)

    def _dns_settings(self) -> DnsSettings:
        """Returns the DNS settings for tasks that start now."""
        if self._assignment is None:
            return DnsSettings()
        if self._drivers.traffic.resolver is None:
            return DnsSettings(node_address=self._assignment.mesh.address)
        return DnsSettings(
            node_address=self._assignment.mesh.address,
            addresses=dns.servers(self._assignment, self._member.node_id),
            domain=self._assignment.spec.dns_domain,
        )

    async def _save_assignments(self) -> None:
        """Saves each assignment after it has been distributed, so that the disk delays no task."""
        while True:
            await self._unsaved.wait()
            self._save_assignment()
            await asyncio.sleep(_SAVE_INTERVAL)

    def _save_assignment(self) -> None:
        self._unsaved.clear()
        assignment = self._assignment
        if assignment is None:
            return
        self._store.save(assignment)
        if assignment.managers != self._managers:
            membership.refresh_managers(self._config.state_dir / "node.json", assignment.managers)
            self._managers = assignment.managers

    async def _hello(self) -> warren_pb2.Hello:
        address = self._config.advertise_address
        drivers = self._drivers
        found = await describe.describe(drivers.runtime, drivers.network.mesh, address)
        description = replace(
            found,
            public_address=self._config.public_address,
            keepalive_peers=self._config.mesh_keepalive_peers,
            volume_drivers=self._volumes.drivers,
            custom_volume_drivers=self._volumes.custom_drivers,
            bind_paths=self._volumes.bind_paths,
            allows=self._admission.allows,
            host_runtime=self._host_runtime.read(),
            devices=await self._devices.scan(),
            features=self._features.read(),
            reserved_ports=self._host_ports.ports,
            protection=self._config.protection,
            floating_addresses=self._floating.current if self._floating else (),
        )
        keys = await self._network.mesh.keys()
        return warren_pb2.Hello(
            description=convert.to_message(description),
            public_key=keys.public_key,
            endpoint=f"{address}:{self._member.mesh_port}",
            next_public_key=keys.next_public_key,
            serves_images=self._pruner is not None,
            examines_images=drivers.images is not None,
            takes_streams=True,
            copies_files=True,
            follows_ca=True,
            guards=drivers.traffic.guard is not None,
            measures_usage=True,
            keeps_usage_history=True,
            samples_mesh=True,
            checks_node=self._checker is not None,
            conditions=map(convert.to_message, self._conditions.current),
        )

    async def _measure_mesh(self, targets: Collection[str]) -> Sequence[MeshLink]:
        assignment = self._assignment
        if assignment is None:
            return ()
        return await mesh_probe.measure(
            self._drivers.network.mesh,
            tuple(peer for peer in assignment.peers if not targets or peer.name in targets),
            source=self._member.name,
            mtu=assignment.mtu,
            now=_now(),
        )

    async def _start_metrics(self) -> None:
        """Starts the metrics server. A failure is logged and does not stop the worker."""
        config = self._config
        where, _, port = config.worker_metrics_address.partition(":")
        try:
            if where == "unix":
                await self._metrics.start_unix(config.worker_metrics_socket_path)
            elif where == "mesh" and self._member.mesh_address:
                await self._metrics.start_tcp(self._member.mesh_address, int(port))
        except WarrenError as error:
            log.warning("%s", error)

    async def _collect_metrics(self, details: frozenset[str]) -> tuple[exposition.Metric, ...]:
        try:
            statuses = await self._drivers.network.mesh.peers()
        except WarrenError:
            statuses = ()
        assignment = self._assignment
        return node_metrics.of_worker(
            assignment.peers if assignment is not None else (),
            statuses,
            mtu=assignment.mtu if assignment is not None else 0,
            balancer=self._drivers.traffic.balancer.layout,
            version=warren.__version__,
            now=_now(),
            volumes=self._volumes.usages(),
            images=self._pruner.metrics if self._pruner is not None else None,
            guard=await self._guard_metrics(),
            ingress=await self._ingress_metrics(),
            tasks=await self._task_metrics(),
            proxies=proxy_metrics.of_proxies(await self._proxy_stats(), self._active_tasks()),
            certificate=exposition.certificate_expiry(
                certificates.expiry_of(self._identity.certificate)
            ),
            each_peer=node_metrics.PEERS in details,
        )

    async def _task_metrics(self) -> tuple[exposition.Metric, ...]:
        try:
            usages = await self._usages.of_tasks()
        except WarrenError:
            usages = ()
        return (
            *task_metrics.of_tasks(usages, self._tasks(), self._executor.progress()),
            *task_metrics.of_identities(self._identities.served(), self._tasks()),
        )

    async def _guard_metrics(self) -> tuple[exposition.Metric, ...]:
        guard, assignment = self._drivers.traffic.guard, self._assignment
        if guard is None or assignment is None:
            return ()
        try:
            dropped = await guard.dropped()
        except WarrenError:
            return ()
        return node_metrics.of_guard(dropped, self._active_tasks())

    def _active_tasks(self) -> Iterator[Task]:
        """Yields the assigned tasks that have not ended, with their local status."""
        statuses = self._reporter.latest
        active = (task for task in self._tasks() if not task.status.state.terminal)
        return (replace(task, status=statuses.get(task.id, task.status)) for task in active)

    async def _proxy_stats(self) -> Mapping[str, ProxyStats]:
        return await self._proxies.stats() if self._proxies is not None else {}

    async def _ingress_metrics(self) -> tuple[exposition.Metric, ...]:
        ingress, assignment = self._drivers.traffic.ingress, self._assignment
        if ingress is None or assignment is None or assignment.edge is None:
            return ()
        return node_metrics.of_ingress(await ingress.figures())

    def _connect_with_certificate(
        self, open_channel: Callable[[str, grpc.ChannelCredentials], grpc.aio.Channel], address: str
    ) -> grpc.aio.Channel:
        managers = self._session.managers or self._member.managers
        manager = next((each for each in managers if each.api == address), None)
        if manager is not None:
            found = addresses.of_manager(
                manager,
                node_id=self._member.node_id,
                listen_address=self._config.listen_address,
                is_local=own_addresses.is_local,
            )
            address = channels.any_of(found)
        return open_channel(address, self._identity.channel_credentials())

    async def _close_drivers(self) -> None:
        await self._drivers.prober.close()
        await self._drivers.runtime.close()
        if self._drivers.images is not None:
            await self._drivers.images.close()
        if self._drivers.content is not None:
            await self._drivers.content.close()
        await self._drivers.network.mesh.close()
        await self._drivers.traffic.balancer.close()
        if self._drivers.traffic.resolver is not None:
            await self._drivers.traffic.resolver.close()


def _now() -> datetime:
    return datetime.now(UTC)
