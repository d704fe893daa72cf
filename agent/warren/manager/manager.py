"""Assembles all parts of the manager daemon, and runs them from start to stop."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING

import warren
from warren.api import methods
from warren.bootstrap import demotion, node_files
from warren.drivers.checks.analysis import HttpAnalysisRunner
from warren.drivers.checks.protocols import AnalysisRunner
from warren.manager import identity_metrics, metrics, receivers
from warren.manager.api import ca, identities
from warren.manager.api.command_streams import StreamRelays
from warren.manager.authorization import ROOT
from warren.manager.context import ManagerContext
from warren.manager.event_log import EventLog
from warren.manager.federation import metrics as federation_metrics
from warren.manager.federation.exchange import CatalogExchange
from warren.manager.federation.files import FileExporter, FileImporter
from warren.manager.federation.link_keeper import LinkKeeper
from warren.manager.gateway.gateway import Gateway
from warren.manager.handlers import api_handlers, peer_handlers, session_handlers
from warren.manager.leader.analysis import AnalysisLoop
from warren.manager.leader.autoscaler import Autoscaler
from warren.manager.leader.backup_runner import BackupRunner
from warren.manager.leader.cluster_init import initialize_cluster
from warren.manager.leader.demotion import remove_demoted
from warren.manager.leader.image_keeper import ImageKeeper
from warren.manager.leader.ingress_monitor import IngressMonitor
from warren.manager.leader.isolation_monitor import IsolationMonitor
from warren.manager.leader.issuer import CertificateIssuer
from warren.manager.leader.leadership import Leadership
from warren.manager.leader.one_off_remover import OneOffRemover
from warren.manager.leader.prepuller import ImagePrepuller
from warren.manager.leader.reconciler import Reconciler
from warren.manager.leader.reencryptor import SecretReencryptor
from warren.manager.leader.volume_mover import VolumeMover
from warren.manager.leader.volume_recorder import VolumeRecorder
from warren.manager.leader.volume_remover import VolumeRemover
from warren.manager.lock_monitor import LockMonitor
from warren.manager.log_discovery import follow_moves
from warren.manager.log_membership import join_log, refresh_managers, wait_demoted
from warren.manager.loop_monitor import EventLoopMonitor
from warren.manager.rpc.forwarding import Forwarder
from warren.manager.rpc.router import Router
from warren.manager.rpc.server import RpcServer
from warren.manager.rpc.tls_credentials import CredentialFiles
from warren.manager.tracing import Tracing, provider_for
from warren.manager.workers.convergence import ConvergenceTracker
from warren.manager.workers.dispatcher import Dispatcher
from warren.manager.workers.liveness import NodeLiveness
from warren.manager.workers.metrics import session_metrics
from warren.manager.workers.reports import StatusBatcher
from warren.manager.workers.sessions import Sessions
from warren.model.errors import WarrenError
from warren.pki import certificates
from warren.store.watch import wait_until
from warren.telemetry import exposition
from warren.telemetry.metrics_server import MetricsServer

if TYPE_CHECKING:
    from warren.core.problems.problem import Problem

logger = logging.getLogger(__name__)

FIRST_LEADER_TIMEOUT = timedelta(seconds=5)
TRANSFER_TIMEOUT = timedelta(seconds=1)


class Manager:
    """A cluster manager. It starts and stops the store in its context."""

    def __init__(self, context: ManagerContext, examiner: AnalysisRunner | None = None) -> None:
        self._context = context
        self._credentials = CredentialFiles(context.config)
        self._forwarder = Forwarder(context, self._credentials.newest)
        sessions, liveness, reports = Sessions(), NodeLiveness(), StatusBatcher(context)
        self._sessions = sessions
        self.gateway = Gateway(context)
        self._event_log = EventLog(context, self.gateway.on_state_change)
        streams = StreamRelays(context, sessions)
        prepuller = ImagePrepuller(context, sessions, liveness)
        self._autoscaler = Autoscaler(context, sessions)
        image_keeper = ImageKeeper(context, sessions)
        handlers = api_handlers(
            context,
            sessions,
            self._forwarder.member,
            self._event_log,
            self._forwarder.unlock_member,
            ConvergenceTracker(liveness),
            streams,
            prepuller,
            self.gateway,
            lambda: liveness.silence,
            self._forwarder.call_manager,
            autoscale_status=self._autoscaler.status_of,
            image_keeper=image_keeper,
            find_problems=self._find_problems,
        )
        self.dispatcher = Dispatcher(context, sessions, liveness, reports)
        handlers.update(session_handlers(self.dispatcher, streams))
        exchange = CatalogExchange(context, FileExporter(context).value)
        handlers.update(peer_handlers(exchange))
        provider = provider_for(context.config.traces_endpoint, context.membership.name)
        self._tracing = Tracing(context, provider) if provider is not None else None
        if self._tracing is not None:
            handlers = self._tracing.instrument(handlers)
        self._router = Router(context, self._forwarder, handlers)
        self._server = RpcServer(context, self._router)
        reconciler = Reconciler(context, liveness, prepuller)
        loops: tuple[Callable[[], Awaitable[None]], ...] = (
            lambda: initialize_cluster(context),
            reconciler.run,
            prepuller.run,
            AnalysisLoop(context, sessions, examiner or HttpAnalysisRunner()).run,
            self._autoscaler.run,
            reports.run,
            self.dispatcher.publisher.run,
            self.dispatcher.identities.run,
            SecretReencryptor(context).run,
            FileImporter(context, context.peers.fetch_file).run,
            CertificateIssuer(context, liveness).run,
            VolumeMover(context, sessions, prepuller).run,
            BackupRunner(context, sessions).run,
            VolumeRecorder(context, sessions).run,
            VolumeRemover(context, sessions).run,
            OneOffRemover(context, streams.attached).run,
            image_keeper.run,
            exchange.run,
            IngressMonitor(context, sessions).run,
            lambda: self._notify(as_leader=True),
            LinkKeeper(context, sessions).run,
            IsolationMonitor(context, liveness, self._forwarder.member).run,
            lambda: remove_demoted(context),
            lambda: ca.run_rotation(context, sessions),
            lambda: identities.run_rotation(context, sessions),
            *((self._tracing.run,) if self._tracing is not None else ()),
        )
        self._metrics = MetricsServer(exposition.MetricsRegistry(self._collect_metrics).text)
        self._leadership = Leadership(context, liveness, loops)
        self._liveness = liveness
        self._loop_monitor = EventLoopMonitor(liveness.record_lag)
        self._is_demoted = False
        self._lock_monitor = LockMonitor(context, self._forwarder.member)

    async def run(self, stop: asyncio.Event, ready: Callable[[], None] = lambda: None) -> None:
        """Serves until `stop` is set. Calls `ready` once requests are accepted."""
        await self._context.store.start()
        try:
            await self._server.start(self._credentials)
            await self._start_metrics()
            await self._run_loops(stop, ready)
            await self._transfer_leadership()
        finally:
            await self._metrics.stop()
            await self._server.stop()
            await self._forwarder.close()
            self._context.webhooks.sender.close()
            await self._context.store.stop()
            if self._tracing is not None:
                await asyncio.to_thread(self._tracing.close)
        if self._is_demoted:
            demotion.remove_log(self._context.config, self._context.membership)

    async def _run_loops(self, stop: asyncio.Event, ready: Callable[[], None]) -> None:
        async with asyncio.TaskGroup() as group:
            loops = [
                group.create_task(self._loop_monitor.run()),
                group.create_task(self._router.open_calls.run()),
                group.create_task(self._leadership.run()),
                group.create_task(self._join(stop)),
                group.create_task(follow_moves(self._context, self._forwarder.call_manager)),
                group.create_task(refresh_managers(self._context)),
                group.create_task(self._stop_when_demoted(stop)),
                group.create_task(self._event_log.run(self._catch_up)),
                group.create_task(self._lock_monitor.run()),
                group.create_task(self._notify(as_leader=False)),
                group.create_task(self._remove_backup_locks()),
                group.create_task(self.gateway.run(self._router, self._event_log)),
            ]
            await self._wait_first_leader(stop)
            ready()
            await stop.wait()
            for loop in loops:
                loop.cancel()

    async def _notify(self, *, as_leader: bool) -> None:
        """Runs a notifier. A cluster without receivers does not even import it."""
        context, store = self._context, self._context.store
        await wait_until(lambda: receivers.exist(store.state), store.changes)
        from warren.manager.notifier import Notifier

        await Notifier(context, self._find_problems if as_leader else None).run()

    async def _remove_backup_locks(self) -> None:
        """Cleans up after this manager's last backup of the state, whenever it stops leading."""
        context, store = self._context, self._context.store

        def is_due() -> bool:
            cluster = store.state.cluster
            is_enabled = cluster and cluster.spec.state_backup and not store.state.is_restored_copy
            return bool(is_enabled) and not context.is_leader()

        while True:
            await wait_until(is_due, store.changes)
            from warren.manager import state_repository

            await state_repository.remove_own_locks(context.config)
            await wait_until(context.is_leader, store.changes)

    async def _find_problems(self) -> "tuple[Problem, ...]":
        from warren.manager import problem_facts

        return await problem_facts.problems(self._context, self._router.handle)

    async def _catch_up(self) -> None:
        await self._router.read(methods.control("Events"), ROOT, stale=False)

    async def _join(self, stop: asyncio.Event) -> None:
        if not await join_log(self._context, self._credentials.newest):
            self._leave(stop)

    async def _stop_when_demoted(self, stop: asyncio.Event) -> None:
        await wait_demoted(self._context, self._credentials.newest)
        self._leave(stop)

    def _leave(self, stop: asyncio.Event) -> None:
        logger.warning("this node is no longer a manager; stopping and removing its log")
        self._is_demoted = True
        stop.set()

    async def _start_metrics(self) -> None:
        config = self._context.config
        where, _, port = config.metrics_address.partition(":")
        if where == "unix":
            await self._metrics.start_unix(config.metrics_socket_path)
        elif where == "mesh":
            await self._metrics.start_tcp(self._context.membership.mesh_address, int(port))

    async def _collect_metrics(self, _details: frozenset[str]) -> tuple[exposition.Metric, ...]:
        store = self._context.store
        sessions = session_metrics(len(self._sessions), self.dispatcher.publisher.counts)
        measure = partial(
            metrics.manager_metrics,
            await store.metrics(),
            store.status,
            store.state.fork(),
            version=warren.__version__,
            locked=self._context.keyring.is_locked(store.state.secret_keys),
            backup_at=self._context.backups.value,
            certificate_end=certificates.read_expiry(
                node_files.pki_path(self._context.config) / "node.crt"
            ),
            silent_nodes=self._liveness.silence.count if store.status.is_leader else 0,
            loop_lag=self._loop_monitor.metric(),
            autoscale=self._autoscaler.statuses(),
        )
        identity = identity_metrics.of_cluster(
            store.state, self._sessions.identity_reports(), self._context.now()
        )
        federation: tuple[exposition.Metric, ...] = ()
        if store.status.is_leader:
            peerings = federation_metrics.peering_views(self._context, self._sessions)
            federation = await asyncio.to_thread(
                federation_metrics.of_cluster, store.state.fork(), peerings
            )
        admission = self._context.admission_counts.metrics(store.state)
        admission += self._context.webhooks.metrics(store.state)
        # The metrics go over all tasks, which takes too long for the event loop of a large cluster.
        return sessions + identity + federation + admission + await asyncio.to_thread(measure)

    async def _wait_first_leader(self, stop: asyncio.Event) -> None:
        """Waits for a leader before reporting ready, which rolling restarts of managers rely on.

        The wait is bounded, because after a full shutdown the first managers must start without a
        quorum.
        """
        waits = [
            asyncio.create_task(self._context.wait_leader()),
            asyncio.create_task(stop.wait()),
        ]
        await asyncio.wait(
            waits, timeout=FIRST_LEADER_TIMEOUT.total_seconds(), return_when=asyncio.FIRST_COMPLETED
        )
        for wait in waits:
            wait.cancel()

    async def _transfer_leadership(self) -> None:
        """Transfers leadership while still serving, so that calls are forwarded to the new
        leader.
        """
        if not self._context.is_leader() or len(self._context.store.status.roster) < 2:
            return
        begin = time.monotonic()
        try:
            await self._context.store.transfer_leadership(timeout=TRANSFER_TIMEOUT)
        except WarrenError as error:
            logger.warning("stopping without transferring leadership: %s", error)
            return
        milliseconds = (time.monotonic() - begin) * 1000
        leader = self._context.leader()
        name = leader.name if leader is not None else "another manager"
        logger.info("transferred leadership to %s in %.0f ms", name, milliseconds)
