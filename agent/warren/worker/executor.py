"""All tasks of this host: one runner each, started, told and ended as assignments come.

Nothing is done before both an assignment and a first look at the runtime are there: until then a
container could be taken for a stray. Once a manager has sent the assignment, every container, log
directory and kept progress belongs to an assigned task or is removed. The assignment from the disk
may be outdated, so nothing is removed because of it. Ending the executor touches no container.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

from warren.core.tasks.task import TaskProgress
from warren.drivers.ports import ExecOutput, ImageStore, Prober, Runtime
from warren.model.assignments import ServiceTraffic
from warren.model.errors import FailedPrecondition, NotFound
from warren.model.instances import Instance
from warren.model.security import Allowances
from warren.model.tasks import Task
from warren.retrying import Retrying
from warren.worker import task_logs
from warren.worker.conditions import Check, ignore
from warren.worker.consent import Consent
from warren.worker.images import PULLS_AT_ONCE, Images
from warren.worker.local_store import ProgressFile
from warren.worker.observer import Observer
from warren.worker.reporter import Reporter
from warren.worker.runner import NameServers, Runner, RunnerContext, ServicePorts
from warren.worker.starts import Starts
from warren.worker.task_files import TaskFileStore
from warren.worker.volumes import Volumes

log = logging.getLogger(__name__)


async def at_once(_: Task) -> None:
    """Without traffic there is nothing to wait for."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExecutorContext:
    """What the executor works with."""

    node_name: str
    log_dir: Path
    runtime: Runtime
    prober: Prober
    reporter: Reporter
    progress_file: ProgressFile
    files: TaskFileStore
    volumes: Volumes
    network_ready: asyncio.Event
    now: Callable[[], datetime]
    name_servers: Callable[[], NameServers] = NameServers
    withdrawn: Callable[[Task], Awaitable[None]] = at_once
    """Waits until this host sends no new connections to a task."""
    image_store: ImageStore | None = None
    consent: Consent | None = None
    """None: the host's owner allows nothing that needs it."""
    pulls_at_once: int = PULLS_AT_ONCE
    runtime_checked: Check = ignore
    """Gets the result of each attempt to list the containers."""


class Executor:
    """Runs what is assigned and removes what is not."""

    def __init__(self, context: ExecutorContext) -> None:
        self._observer = Observer(context.runtime, self._on_look, context.runtime_checked)
        self._context = RunnerContext(
            node_name=context.node_name,
            log_dir=context.log_dir,
            runtime=context.runtime,
            prober=context.prober,
            observer=self._observer,
            images=Images(
                context.runtime,
                context.files,
                context.image_store,
                pulls_at_once=context.pulls_at_once,
            ),
            reporter=context.reporter,
            progress_file=context.progress_file,
            starts=Starts(),
            network_ready=context.network_ready,
            now=context.now,
            name_servers=context.name_servers,
            withdrawn=context.withdrawn,
            files=context.files,
            volumes=context.volumes,
            consent=context.consent or Consent(context.node_name, Allowances()),
        )
        self._tasks: dict[str, Task] = {}
        self._services: Mapping[str, ServiceTraffic] = {}
        self._is_stale = True
        self._runners: dict[str, Runner] = {}
        self._assigned = asyncio.Event()
        self._group: asyncio.TaskGroup | None = None

    def assign(
        self,
        tasks: Sequence[Task],
        services: Mapping[str, ServiceTraffic] | None = None,
        *,
        stale: bool = False,
    ) -> None:
        """These are the tasks of this node; services by name, for their ports.

        `stale`: the node may have other tasks as well, which are left alone.
        """
        was_stale, self._is_stale = self._is_stale, stale
        self._tasks = {task.id: task for task in tasks}
        self._services = services or {}
        self._assigned.set()
        if was_stale and self._group is not None:
            self._adopt_leftovers()
        self._tell_runners()

    async def run(self) -> None:
        """Until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._observer.run())
            await self._observer.wait_look(0)
            await self._assigned.wait()
            self._group = group
            self._adopt_leftovers()
            self._tell_runners()

    @property
    def images(self) -> Images:
        """On their way, for all tasks."""
        return self._context.images

    @property
    def starts(self) -> Starts:
        """Under way, of all tasks."""
        return self._context.starts

    def running(self) -> Sequence[Instance]:
        """Every instance that runs now, as far as is known."""
        found = (runner.running_instance for runner in self._runners.values())
        return [instance for instance in found if instance is not None]

    def progress(self) -> Mapping[str, TaskProgress]:
        """How far this node is with each task, by id."""
        return {task_id: runner.progress for task_id, runner in self._runners.items()}

    async def execute(self, task_id: str, command: Sequence[str], timeout: timedelta) -> ExecOutput:
        """Run a command in a task that runs here."""
        return await self._context.runtime.execute(self.instance_of(task_id), command, timeout)

    def instance_of(self, task_id: str) -> Instance:
        """That of a task that runs here."""
        runner = self._runners.get(task_id)
        if runner is None:
            raise NotFound(f"task {task_id} is not on node {self._context.node_name}")
        instance = runner.running_instance
        if instance is None:
            raise FailedPrecondition(f"task {task_id} is not running")
        return instance

    def _adopt_leftovers(self) -> None:
        """Start a runner for each task that has files on this host."""
        context = self._context
        found = context.progress_file.task_ids() | task_logs.task_ids(context.log_dir)
        for task_id in sorted(found | context.files.task_ids() | context.volumes.task_ids()):
            self._ensure_runner(task_id)

    def _on_look(self) -> None:
        if self._group is None:
            return
        for runner in self._runners.values():
            runner.look()
        for task_id in self._observer.last.instances.keys() - self._runners.keys():
            self._ensure_runner(task_id)

    def _tell_runners(self) -> None:
        if self._group is None:
            return
        for task_id, runner in self._runners.items():
            runner.assign(self._tasks.get(task_id), self._ports(task_id))
        for task_id in (*self._tasks, *self._observer.last.instances):
            self._ensure_runner(task_id)

    def _ensure_runner(self, task_id: str) -> None:
        if task_id in self._runners:
            return
        assert self._group is not None
        task = self._tasks.get(task_id)
        if task is None:
            if self._is_stale:
                return
            log.info("task %s is not assigned to this node, removing what is left of it", task_id)
        self._runners[task_id] = self._runner(task_id)
        self._group.create_task(self._run(task_id), name=f"task {task_id}")

    def _runner(self, task_id: str) -> Runner:
        return Runner(self._context, task_id, self._tasks.get(task_id), self._ports(task_id))

    def _ports(self, task_id: str) -> ServicePorts:
        task = self._tasks.get(task_id)
        service = self._services.get(task.service) if task is not None else None
        if service is None:
            return ServicePorts()
        return ServicePorts(declared=service.ports, open=service.open_ports)

    async def _run(self, task_id: str) -> None:
        """Until nothing is left of the task. A bug must not end the others: another runner begins
        with what is there, as after a restart of the agent."""
        retrying = Retrying()
        while True:
            try:
                await self._runners[task_id].run()
            except Exception:
                log.exception("task %s: a defect in Warren, its runner begins anew", task_id)
                await retrying.wait()
                self._runners[task_id] = self._runner(task_id)
            else:
                del self._runners[task_id]
                return
