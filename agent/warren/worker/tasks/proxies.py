"""Runs the proxies of this node's tasks, each with a loop of its own (`proxy_loop.py`).

Task runners start and stop the containers, and say which ones are running. `core/proxies/` plans
each proxy from the assignment, and the driver applies the plan. A task is not stopped until no
proxy sends calls to it, so proxies count toward the node's applied index, as the ingress does. A
node without proxies does no work here.
"""

import asyncio
import logging
import math
import shlex
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from warren.core.proxies import plan
from warren.core.tasks import proxy_sidecar
from warren.daemon_log import about_task
from warren.drivers.host.protocols import Mount
from warren.drivers.proxy import haproxy
from warren.drivers.proxy.protocols import Proxies
from warren.drivers.proxy.proxy_programs import ProxyPrograms
from warren.drivers.runtime.protocols import Runtime
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.backoff import Backoff
from warren.model.clusters import DefaultAccess
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.identities import TaskIdentity
from warren.model.instances import Instance
from warren.model.proxies import proxy_source
from warren.model.proxy_plans import DesiredProxy
from warren.model.proxy_stats import ProxyStats
from warren.model.tasks import Task
from warren.retrying import RetryBackoff
from warren.worker.notify import Notifier
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.proxy_loop import ProxyLoop, ProxyLoopContext, ProxyOwner

log = logging.getLogger(__name__)

RESTART_INTERVAL_SECONDS = 5.0
"""The least time between two restarts of frozen proxies. If many freeze, the host is the cause."""
STATS_TIMEOUT_SECONDS = 2.0
IDLE_TIMEOUT_SECONDS = 2.0
"""The longest delay of a proxy's stop. A connection pool may keep a half-closed connection open."""
_IDLE_BACKOFF = Backoff(first=timedelta(milliseconds=10), longest=timedelta(milliseconds=200))
_NO_HAPROXY = "HAProxy is not installed on this node: run site.yml with warren_node_proxies: true"


@dataclass(frozen=True, slots=True, kw_only=True)
class ProxyDrivers:
    """The drivers for the proxies of tasks."""

    proxies: Proxies
    find_programs: Callable[[], ProxyPrograms | None]


class ProxyController:
    """Manages the proxies of one node."""

    def __init__(
        self,
        drivers: ProxyDrivers,
        runtime: Runtime,
        identities: IdentityStore,
        *,
        cluster_id: str,
        now: Callable[[], datetime],
        on_applied: Callable[[], None],
        wait_guarded: Callable[[Task], Awaitable[None]] | None = None,
    ) -> None:
        """`on_applied` is called when `index` or `sends_to` may have changed. A proxy, and so its
        task, starts only after `wait_guarded` has returned.
        """
        self._wait_guarded = wait_guarded
        self._drivers = drivers
        self._identities = identities
        self._cluster_id = cluster_id
        self._context = ProxyLoopContext(
            driver=drivers.proxies,
            runtime=runtime,
            nft=lambda: (drivers.find_programs() or ProxyPrograms()).nft,
            now=now,
            on_served=identities.confirm_served,
            on_applied=on_applied,
            may_restart=self._take_restart_turn,
        )
        self._latest: tuple[Assignment, Mapping[str, ServiceTraffic]] | None = None
        self._callees = plan.CalleeIndex()
        self._prepared: dict[str, Assignment] = {}
        """The assignment from which the files of each proxy that is starting were written."""
        self._loops: dict[str, ProxyLoop] = {}
        self._runs: dict[str, asyncio.Task[None]] = {}
        self._restarted_at = -math.inf
        self._assigned = Notifier()
        identities.subscribe(self._on_identity)

    # ------------------------------------------------------------------ for runners

    async def prepare(self, task: Task) -> tuple[Task, tuple[Mount, ...]]:
        """Writes the files for the next start of a proxy whose task has an identity.

        Returns the task with the view of the proxy's container, and that container's mounts.
        """
        programs = self._drivers.find_programs()
        if programs is None:
            raise FailedPrecondition(_NO_HAPROXY)
        while self._latest is None or all(each.id != task.id for each in self._latest[0].tasks):
            await self._assigned.wait()
        if self._wait_guarded is not None:
            await self._wait_guarded(task)
        assignment, identity = self._assignment(), self._identities.get(task.id)
        assert identity is not None, "the runner has waited for the identity"
        desired = self._plan(task, assignment, identity, task.status.address)
        directory = await self._drivers.proxies.prepare(task.id, desired)
        self._prepared[task.id] = assignment
        load_rules = shlex.join(haproxy.rules_command(programs.nft))
        script = f"{load_rules} && exec {shlex.join(haproxy.haproxy_command(programs.haproxy))}"
        view = proxy_sidecar.view(
            task, (programs.shell, "-c", script), programs.env, directory.target
        )
        return view, (*programs.mounts, directory)

    def track(self, owner: ProxyOwner, instance: Instance | None) -> None:
        """Sets the running container of a task's proxy, or None if there is none to control."""
        task_id = owner.task.id
        known = self._loops.get(task_id)
        if known is not None and known.instance == instance:
            known.owner = owner
            return
        self._stop_loop(task_id)
        if instance is not None:
            loop = ProxyLoop(self._context, owner, instance, self._prepared.pop(task_id, None))
            self._loops[task_id] = loop
            self._runs[task_id] = asyncio.create_task(loop.run(), name=f"proxy {task_id}")
            self._update(loop)

    def problem(self, task_id: str) -> str:
        """Returns the reason why a task's running proxy is not up to date or is full, or ""."""
        loop = self._loops.get(task_id)
        return loop.problem if loop is not None else ""

    async def wait_idle(self, task_id: str) -> None:
        """Waits, with a timeout, until a proxy has forwarded what its ended containers sent."""
        retrying = RetryBackoff(_IDLE_BACKOFF)
        with suppress(WarrenError, TimeoutError):
            async with asyncio.timeout(IDLE_TIMEOUT_SECONDS):
                while await self._drivers.proxies.is_busy(task_id):
                    await retrying.wait()

    def remove(self, task_id: str) -> None:
        """Removes the files of a proxy that will not run again."""
        self._stop_loop(task_id)
        self._prepared.pop(task_id, None)
        try:
            self._drivers.proxies.remove(task_id)
        except WarrenError as error:
            log.warning("%s", error, extra=about_task(task_id))

    def task_ids(self) -> frozenset[str]:
        """Returns the IDs of the tasks whose proxies have files on this host."""
        return self._drivers.proxies.task_ids()

    # ------------------------------------------------------------------ for the worker

    def can_run(self) -> bool:
        """Returns whether the host has the programs that proxies need."""
        return self._drivers.find_programs() is not None

    def set_desired(self, assignment: Assignment, services: Mapping[str, ServiceTraffic]) -> None:
        """Sets the assignment, and its services with the statuses of this node's tasks."""
        self._latest = assignment, services
        self._assigned.notify_all()
        for loop in self._loops.values():
            self._update(loop)

    @property
    def index(self) -> int | None:
        """The index of the assignment that all proxies serve, or None if there are none."""
        applied = self._applied()
        latest = self._latest[0].index if self._latest is not None else 0
        # A higher index than the latest comes from a different log.
        return min((a.index if a and a.index <= latest else 0 for a in applied), default=None)

    def sends_to(self, task: Task) -> bool:
        """Returns True if new calls may reach the task through a proxy of this node."""
        return any(each is None or _has_endpoint(each, task) for each in self._applied())

    async def stats(self) -> Mapping[str, ProxyStats]:
        """Returns the counters of each proxy that responds, by task ID."""
        task_ids = tuple(self._loops)
        found = zip(task_ids, await asyncio.gather(*map(self._stats_of, task_ids)), strict=True)
        return {task_id: each for task_id, each in found if each is not None}

    async def close(self) -> None:
        """Stops all loops. The proxies keep running."""
        runs = tuple(self._runs.values())
        for each in runs:
            each.cancel()
        await asyncio.gather(*runs, return_exceptions=True)

    # ------------------------------------------------------------------ single proxies

    def _update(self, loop: ProxyLoop) -> None:
        task = loop.owner.task
        # A task that is no longer assigned has no renewals, and keeps its identity until it stops.
        kept = loop.desired.identity if loop.desired is not None else None
        identity = self._identities.get(task.id) or kept
        if self._latest is not None and identity is not None:
            assignment = self._assignment()
            desired = self._plan(task, assignment, identity, loop.instance.address)
            loop.set_desired(desired, assignment)

    def _assignment(self) -> Assignment:
        """Returns the latest assignment with the local statuses, and indexes its callees."""
        assert self._latest is not None
        assignment, services = self._latest
        if assignment.services is not services:
            assignment = replace(assignment, services=services)
            self._latest = assignment, services
        if self._callees.services is not services:
            self._callees = plan.update_index(self._callees, services)
        return assignment

    def _plan(
        self, task: Task, assignment: Assignment, identity: TaskIdentity, address: str
    ) -> DesiredProxy:
        assert task.template.proxy is not None
        is_closed = assignment.spec.default_access is DefaultAccess.CLOSED
        return DesiredProxy(
            cluster_id=self._cluster_id,
            plan=plan.for_service(self._callees, task.service, closed=is_closed),
            identity=identity,
            settings=task.template.proxy,
            address=address,
            source=proxy_source(assignment.spec.task_network),
        )

    def _on_identity(self, task_id: str) -> None:
        if task_id in self._loops:
            self._update(self._loops[task_id])

    def _stop_loop(self, task_id: str) -> None:
        if self._loops.pop(task_id, None) is not None:
            self._runs.pop(task_id).cancel()
            self._context.on_applied()

    def _applied(self) -> list[Assignment | None]:
        """Returns what each proxy serves, without those that the node no longer waits for."""
        loops = self._loops.values()
        return [each.applied for each in loops if each.desired and not each.has_timed_out]

    def _take_restart_turn(self) -> bool:
        now = asyncio.get_running_loop().time()
        if now < self._restarted_at + RESTART_INTERVAL_SECONDS:
            return False
        self._restarted_at = now
        return True

    async def _stats_of(self, task_id: str) -> ProxyStats | None:
        try:
            async with asyncio.timeout(STATS_TIMEOUT_SECONDS):
                return await self._drivers.proxies.statistics(task_id)
        except (WarrenError, TimeoutError):
            return None


def _has_endpoint(assignment: Assignment, task: Task) -> bool:
    traffic = assignment.services.get(task.service)
    return traffic is not None and any(each.task_id == task.id for each in traffic.endpoints)
