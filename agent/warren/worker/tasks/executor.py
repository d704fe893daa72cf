"""Manages the tasks of this host: starts, updates and stops one runner for each task.

The executor does nothing until it has both an assignment and a first snapshot of the runtime,
because it could otherwise mistake a container for an orphan. Once a manager has sent the
assignment, every container, log directory and progress record either belongs to an assigned task or
is removed. An assignment loaded from disk may be stale, so it never causes a removal. Stopping the
executor does not affect any container.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

from warren.core.tasks.lifecycle import TaskProgress
from warren.daemon_log import about_task
from warren.drivers.checks.protocols import Prober
from warren.drivers.runtime.protocols import ExecOutput, ImageStore, Runtime
from warren.model import containers
from warren.model.assignments import ServiceTraffic
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.instances import Instance
from warren.model.security import Allowances
from warren.model.tasks import Task
from warren.retrying import RetryBackoff
from warren.worker.conditions import Check, ignore
from warren.worker.logs import task_logs
from warren.worker.tasks.admission import Admission
from warren.worker.tasks.devices import DeviceManager
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.image_volumes import FILE_NAME, ImageVolumeSaver
from warren.worker.tasks.images import MAX_CONCURRENT_PULLS, ImagePuller
from warren.worker.tasks.local_store import ProgressFile
from warren.worker.tasks.observer import Observer
from warren.worker.tasks.proxies import ProxyController
from warren.worker.tasks.pushed_images import PushedImages
from warren.worker.tasks.reporter import StatusReporter
from warren.worker.tasks.runner import DnsSettings, RunnerContext, ServicePorts, TaskRunner
from warren.worker.tasks.start_limiter import StartLimiter
from warren.worker.tasks.task_files import TaskFileStore
from warren.worker.tasks.volumes import VolumeManager

log = logging.getLogger(__name__)


async def no_wait(_: Task) -> None:
    """Returns immediately. Without load balancing there is nothing to wait for."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutorContext:
    """The dependencies of the executor."""

    node_name: str
    log_dir: Path
    runtime: Runtime
    prober: Prober
    reporter: StatusReporter
    progress_file: ProgressFile
    files: TaskFileStore
    identities: IdentityStore
    volumes: VolumeManager
    network_ready: asyncio.Event
    now: Callable[[], datetime]
    dns_settings: Callable[[], DnsSettings] = DnsSettings
    wait_withdrawn: Callable[[Task], Awaitable[None]] = no_wait
    """Waits until this host sends no new connections to a task."""
    image_store: ImageStore | None = None
    pushed_images: PushedImages | None = None
    admission: Admission | None = None
    """The admission check. None rejects every task that needs the owner's permission."""
    devices: DeviceManager | None = None
    """The node's counted devices. With None, it has none."""
    proxies: ProxyController | None = None
    """The controller of the tasks' proxies. With None, tasks with a proxy cannot start."""
    max_concurrent_pulls: int = MAX_CONCURRENT_PULLS
    runtime_checked: Check = ignore
    """Receives the result of each attempt to list the containers."""


class Executor:
    """Runs the assigned tasks and removes all others."""

    def __init__(self, context: ExecutorContext) -> None:
        self._observer = Observer(context.runtime, self._on_poll, context.runtime_checked)
        self._context = RunnerContext(
            node_name=context.node_name,
            log_dir=context.log_dir,
            runtime=context.runtime,
            prober=context.prober,
            observer=self._observer,
            images=ImagePuller(
                context.runtime,
                context.files,
                context.image_store,
                max_concurrent_pulls=context.max_concurrent_pulls,
                pushed=context.pushed_images,
            ),
            reporter=context.reporter,
            progress_file=context.progress_file,
            starts=StartLimiter(),
            network_ready=context.network_ready,
            now=context.now,
            dns_settings=context.dns_settings,
            wait_withdrawn=context.wait_withdrawn,
            files=context.files,
            identities=context.identities,
            volumes=context.volumes,
            image_volumes=ImageVolumeSaver(
                context.volumes,
                context.runtime,
                context.progress_file.directory / FILE_NAME,
            ),
            admission=context.admission or Admission(context.node_name, Allowances()),
            devices=context.devices or DeviceManager(context.runtime),
            proxies=context.proxies,
        )
        self._tasks: dict[str, Task] = {}
        self._services: Mapping[str, ServiceTraffic] = {}
        self._is_stale = True
        self._runners: dict[str, TaskRunner] = {}
        self._ignored: set[str] = set()
        self._assigned = asyncio.Event()
        self._group: asyncio.TaskGroup | None = None

    def assign(
        self,
        tasks: Sequence[Task],
        services: Mapping[str, ServiceTraffic] | None = None,
        *,
        stale: bool = False,
    ) -> None:
        """Sets the tasks of this node. `services` is keyed by name and provides their ports.

        If `stale` is True, the node may have other tasks as well, and they are left alone.
        """
        was_stale, self._is_stale = self._is_stale, stale
        self._tasks = {task.id: task for task in tasks}
        self._services = services or {}
        self._assigned.set()
        if was_stale and self._group is not None:
            self._adopt_leftovers()
        self._update_runners()

    async def run(self) -> None:
        """Runs the observer and the task runners until canceled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._observer.run())
            await self._observer.wait_poll(0)
            await self._assigned.wait()
            self._group = group
            self._adopt_leftovers()
            self._update_runners()

    @property
    def images(self) -> ImagePuller:
        """The image puller that all tasks share."""
        return self._context.images

    @property
    def starts(self) -> StartLimiter:
        """The start limiter that all tasks share."""
        return self._context.starts

    @contextmanager
    def ignoring(self, task_id: str) -> Iterator[None]:
        """Lets the caller run a task of its own. Whatever remains afterward is an orphan."""
        self._ignored.add(task_id)
        try:
            yield
        finally:
            self._ignored.remove(task_id)
            self._observer.forget(task_id)
            self._observer.request_poll()

    def running(self) -> Sequence[Instance]:
        """Returns every instance that is known to be running, including sidecars."""
        return [each for runner in self._runners.values() for each in runner.running.values()]

    def progress(self) -> Mapping[str, TaskProgress]:
        """Returns the local progress of each task, by task ID."""
        return {task_id: runner.progress for task_id, runner in self._runners.items()}

    async def execute(self, task_id: str, command: Sequence[str], timeout: timedelta) -> ExecOutput:
        """Runs a command in a task on this node. `task_id` is as for `instance_of`."""
        return await self._context.runtime.execute(self.instance_of(task_id), command, timeout)

    def instance_of(self, task_id: str) -> Instance:
        """Returns the running instance of a task on this node, or of a sidecar for `ID/NAME`."""
        task_id, container = containers.split(task_id)
        runner = self._runners.get(task_id)
        if runner is None:
            raise NotFound(f"task {task_id} is not on node {self._context.node_name}")
        instance = runner.running.get(container)
        if instance is None:
            sidecar = f"sidecar {container} of " if container else ""
            raise FailedPrecondition(f"{sidecar}task {task_id} is not running")
        return instance

    def _adopt_leftovers(self) -> None:
        """Starts a runner for each task that has files on this host."""
        context = self._context
        found = context.progress_file.task_ids() | task_logs.task_ids(context.log_dir)
        found |= context.devices.task_ids() | context.image_volumes.task_ids()
        if context.proxies is not None:
            found |= context.proxies.task_ids()
        for task_id in sorted(found | context.files.task_ids() | context.volumes.task_ids()):
            self._ensure_runner(task_id)

    def _on_poll(self) -> None:
        if self._group is None:
            return
        for runner in self._runners.values():
            runner.on_poll()
        for task_id in self._observer.last.instances.keys() - self._runners.keys():
            self._ensure_runner(task_id)

    def _update_runners(self) -> None:
        if self._group is None:
            return
        for task_id, runner in self._runners.items():
            runner.assign(self._tasks.get(task_id), self._ports(task_id))
        for task_id in (*self._tasks, *self._observer.last.instances):
            self._ensure_runner(task_id)

    def _ensure_runner(self, task_id: str) -> None:
        if task_id in self._runners or task_id in self._ignored:
            return
        assert self._group is not None
        task = self._tasks.get(task_id)
        if task is None:
            if self._is_stale:
                return
            log.info(
                "task %s is not assigned to this node, cleaning it up",
                task_id,
                extra=about_task(task_id),
            )
        self._runners[task_id] = self._runner(task_id)
        self._group.create_task(self._run(task_id), name=f"task {task_id}")

    def _runner(self, task_id: str) -> TaskRunner:
        return TaskRunner(self._context, task_id, self._tasks.get(task_id), self._ports(task_id))

    def _ports(self, task_id: str) -> ServicePorts:
        task = self._tasks.get(task_id)
        service = self._services.get(task.service) if task is not None else None
        if service is None:
            return ServicePorts()
        return ServicePorts(declared=service.ports, open=service.open_ports)

    async def _run(self, task_id: str) -> None:
        """Runs the task's runner until the task is cleaned up.

        A bug in one runner must not stop the others. A new runner takes over from the current
        state, as it does after an agent restart.
        """
        retrying = RetryBackoff()
        while True:
            try:
                await self._runners[task_id].run()
            except Exception:
                log.exception(
                    "task %s: internal error, restarting its runner",
                    task_id,
                    extra=about_task(task_id),
                )
                await retrying.wait()
                self._runners[task_id] = self._runner(task_id)
            else:
                del self._runners[task_id]
                return
