"""Runs one task on this host, from its assignment until it is cleaned up.

The runner repeats step -> act -> observe: `core/tasks/lifecycle.py` decides, the runtime acts, and
the runtime's response or the next poll is the observation. Runtime errors become task status and
never stop the runner. A failed action is retried with backoff, or as soon as a new assignment
arrives.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import assert_never

from warren.core.tasks import lifecycle
from warren.core.traffic import dns
from warren.drivers.ports import Mount, Prober, Runtime, StartRequest
from warren.model import hardening, placeholders
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.model.instances import Instance, InstanceState
from warren.model.services import Port, Protocol
from warren.model.tasks import DesiredState, Task
from warren.retrying import RetryBackoff
from warren.worker.logs import task_logs
from warren.worker.tasks.admission import Admission
from warren.worker.tasks.health_checks import HealthCheckLoop, ProbeTarget
from warren.worker.tasks.images import ImagePuller
from warren.worker.tasks.local_store import ProgressFile
from warren.worker.tasks.observer import Observer
from warren.worker.tasks.reporter import StatusReporter
from warren.worker.tasks.start_limiter import StartLimiter
from warren.worker.tasks.task_files import TaskFileStore
from warren.worker.tasks.volumes import VolumeManager

log = logging.getLogger(__name__)

BACKOFF = Backoff(first=timedelta(seconds=0.5))
"""The backoff before a failed action is retried. The restart policy governs task restarts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DnsSettings:
    """The DNS settings for tasks. Without addresses, tasks use the host's DNS servers."""

    addresses: tuple[str, ...] = ()
    domain: str = ""
    node_address: str = ""
    """The address that the names of a task in the node's network resolve to."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RunnerContext:
    """The dependencies that all runners of a host share."""

    node_name: str
    log_dir: Path
    runtime: Runtime
    prober: Prober
    observer: Observer
    images: ImagePuller
    reporter: StatusReporter
    progress_file: ProgressFile
    starts: StartLimiter
    network_ready: asyncio.Event
    """The event that is set once tasks can be given addresses."""
    now: Callable[[], datetime]
    dns_settings: Callable[[], DnsSettings]
    wait_withdrawn: Callable[[Task], Awaitable[None]]
    """Waits until this host sends no new connections to a task."""
    files: TaskFileStore
    volumes: VolumeManager
    admission: Admission


@dataclass(frozen=True, slots=True, kw_only=True)
class ServicePorts:
    """The ports on which a task receives traffic, as declared by its service."""

    declared: tuple[Port, ...] = ()
    open: bool = False
    """True if all other ports are reachable as well."""

    def __bool__(self) -> bool:
        return self.open or bool(self.declared)


class TaskRunner:
    """Drives one task through its lifecycle on this host."""

    def __init__(
        self,
        context: RunnerContext,
        task_id: str,
        task: Task | None,
        ports: ServicePorts = ServicePorts(),
    ) -> None:
        self._context = context
        self._task_id = task_id
        self._task = task
        self._ports = ports
        self._assigned = task is not None
        stored = context.progress_file.get(task_id)
        self._progress = stored or lifecycle.initial_progress(task, context.now())
        self._instances: tuple[Instance, ...] = ()
        self._ignore_until_poll = 0
        self._changed = asyncio.Event()
        self._interrupt: asyncio.Timeout | None = None
        self._retrying = defaultdict[type[lifecycle.Action], RetryBackoff](
            lambda: RetryBackoff(BACKOFF)
        )

    def assign(self, task: Task | None, ports: ServicePorts = ServicePorts()) -> None:
        """Updates the task and its service's ports. None means that it is no longer assigned."""
        if task is not None:
            self._assigned = True
            if (task, ports) == (self._task, self._ports):
                return
            self._task, self._ports = task, ports
        elif self._assigned:
            self._assigned = False
        else:
            return
        self._changed.set()
        if self._interrupt is not None and not self._should_run:
            self._interrupt.reschedule(asyncio.get_running_loop().time())

    def on_poll(self) -> None:
        """Wakes the runner if the observer's latest poll changed the task's instances."""
        if self._known_instances() != self._instances:
            self._changed.set()

    @property
    def progress(self) -> lifecycle.TaskProgress:
        """The local progress of the task."""
        return self._progress

    @property
    def running_instance(self) -> Instance | None:
        """The instance that is known to be running, if any."""
        found = (i for i in self._instances if i.state is InstanceState.RUNNING)
        return max(found, key=lambda instance: instance.attempt, default=None)

    async def run(self) -> None:
        """Runs until the task has been removed from this host."""
        async with asyncio.TaskGroup() as group:
            health_checks = HealthCheckLoop(
                self._context.prober,
                group,
                now=self._context.now,
                record=lambda: self._progress.checks,
                checked=self._on_check_result,
            )
            await self._run_steps(health_checks)
            health_checks.set_target(None)

    async def _run_steps(self, health_checks: HealthCheckLoop) -> None:
        while True:
            self._changed.clear()
            self._instances = self._known_instances()
            step = lifecycle.step(
                lifecycle.TaskContext(
                    task=self._task,
                    assigned=self._assigned,
                    instances=self._instances,
                    progress=self._progress,
                    now=self._context.now(),
                    receives=bool(self._ports),
                )
            )
            self._advance(step.progress)
            health_checks.set_target(self._probe_target())
            if self._progress.status.state.terminal and self.running_instance is None:
                self._context.files.remove(self._task_id)
                await self._context.volumes.remove(self._task_id)
            if isinstance(step.action, lifecycle.Purge):
                await self._context.volumes.remove(self._task_id)
                self._clean_up()
                return
            await self._act(step.action)

    def _probe_target(self) -> ProbeTarget | None:
        """Returns the running instance as a probe target, if its service has a health check.

        Returns None if the check needs a port and there is none. The manager rejects such a
        service, so this only means that the ports are not known yet.
        """
        instance, task = self.running_instance, self._task
        if not self._assigned or task is None or task.template.health is None or instance is None:
            return None
        if task.desired is DesiredState.STOPPED:
            return None
        check = task.template.health
        tcp = (port.target for port in self._ports.declared if port.protocol is Protocol.TCP)
        port = check.port or next(tcp, 0)
        if check.port is not None and not port:
            return None
        return ProbeTarget(check=check, instance=instance, port=port)

    def _on_check_result(self, event: lifecycle.AttemptChecked) -> None:
        """Records a health check result, and wakes the runner only if it changed the progress."""
        before = self._progress
        self._handle_event(event)
        if self._progress != before:
            self._changed.set()

    @property
    def _should_run(self) -> bool:
        task = self._task
        return (
            self._assigned
            and task is not None
            and task.desired is DesiredState.RUNNING
            and not task.status.state.terminal
        )

    def _known_instances(self) -> tuple[Instance, ...]:
        """Returns the instances from a poll started after the last action, or from that action."""
        snapshot = self._context.observer.last
        if snapshot.number > self._ignore_until_poll:
            return snapshot.instances.get(self._task_id, ())
        return self._instances

    def _record_action(self, instances: tuple[Instance, ...]) -> None:
        """Records the result of an action, and ignores polls that began before it finished."""
        self._instances = instances
        self._ignore_until_poll = self._context.observer.last_started

    async def _refresh(self) -> None:
        self._ignore_until_poll = self._context.observer.last_started
        self._context.observer.request_poll()
        await self._context.observer.wait_poll(self._ignore_until_poll)

    def _advance(self, progress: lifecycle.TaskProgress) -> None:
        """Stores the new progress, reports it to the manager and logs status changes."""
        if self._task is not None and progress.status != self._progress.status:
            redacted = self._context.files.redact(self._task.template, progress.status)
            progress = replace(progress, status=redacted)
        before, self._progress = self._progress, progress
        if not self._assigned or self._task is None:
            return
        self._context.progress_file.keep(self._task_id, progress)
        self._context.reporter.put(self._task_id, progress.status)
        status = progress.status
        if (status.state, status.message) != (before.status.state, before.status.message):
            detail = f": {status.message}" if status.message else ""
            log.info(
                "task %s (%s) %s%s", self._task.name, self._task_id, status.state.value, detail
            )

    def _handle_event(self, event: lifecycle.Event) -> None:
        if self._task is not None:
            now = self._context.now()
            self._advance(lifecycle.after(self._task.template, self._progress, event, now))

    def _clean_up(self) -> None:
        self._context.observer.forget(self._task_id)
        self._context.reporter.forget(self._task_id)
        self._context.files.remove(self._task_id)
        task_logs.remove(self._context.log_dir, self._task_id)
        self._context.progress_file.forget(self._task_id)
        log.info("task %s cleaned up", self._task_id)

    async def _act(self, action: lifecycle.Action) -> None:
        try:
            await self._perform(action)
        except WarrenError as error:
            await self._handle_failure(action, str(error), transient=error.transient)
        except Exception as error:
            # A bug in a driver must not stop the other tasks.
            log.exception("task %s: %s failed", self._task_id, type(action).__name__)
            await self._handle_failure(action, f"internal error: {error}", transient=False)
        else:
            self._retrying[type(action)].succeeded()

    async def _perform(self, action: lifecycle.Action) -> None:
        match action:
            case lifecycle.Wait():
                await self._wait(action.until)
            case lifecycle.EnsureImage():
                await self._ensure_image(action)
            case lifecycle.Start():
                await self._start(action)
            case lifecycle.InspectExit():
                path = task_logs.path_of(self._context.log_dir, self._task_id, action.attempt)
                last_log = lifecycle.normalize_exec_error(task_logs.last_line(path))
                reason = await self._context.images.explain_exit(self._task, last_log)
                self._handle_event(
                    lifecycle.AttemptEnded(
                        instance=action.instance, last_log=last_log, reason=reason
                    )
                )
                task_logs.prune(self._context.log_dir, self._task_id)
            case lifecycle.Stop():
                # A draining task is already out of the load balancer. A lost one is not, so wait
                # for that first.
                if self._task is not None and self._ports:
                    await self._context.wait_withdrawn(self._task)
                instance = action.instance
                await self._context.runtime.stop(instance, signal=action.signal, grace=action.grace)
                await self._refresh()
            case lifecycle.Remove():
                if not self._assigned and self.running_instance is None:
                    # The runtime needs disk space for the removal, and the logs may have taken it.
                    task_logs.remove(self._context.log_dir, self._task_id)
                ended = self._progress.status.state.terminal
                if ended or not self._should_run:  # Otherwise the next attempt is waiting for it.
                    await self._context.starts.wait_before_removal()
                await self._context.runtime.remove(action.instance)
                self._record_action(tuple(i for i in self._instances if i != action.instance))
            case lifecycle.Purge():
                raise AssertionError("run() returns before this action")
            case _:
                assert_never(action)

    async def _handle_failure(
        self, action: lifecycle.Action, reason: str, *, transient: bool
    ) -> None:
        """Handles a failed action.

        A permanent failure to pull or start counts as an attempt. Anything else is retried after a
        backoff and a new poll.
        """
        if isinstance(action, lifecycle.EnsureImage | lifecycle.Start) and not transient:
            self._handle_event(lifecycle.StartFailed(reason=reason))
            self._record_action(self._instances)
            return
        if self._progress.status.state.terminal:  # A final status cannot carry the error.
            log.warning("task %s: %s", self._task_id, reason)
        is_job = self._task is not None and bool(self._task.run)
        self._handle_event(lifecycle.ActionInterrupted(reason=reason, keeps_attempt=is_job))
        await self._retrying[type(action)].wait(self._changed.wait())
        await self._refresh()

    async def _wait(self, until: datetime | None) -> None:
        delay = None if until is None else max((until - self._context.now()).total_seconds(), 0)
        try:
            async with asyncio.timeout(delay):
                await self._changed.wait()
        except TimeoutError:
            return

    async def _ensure_image(self, action: lifecycle.EnsureImage) -> None:
        """Pulls the image. This may take minutes, so `assign` interrupts it if the task stops."""
        try:
            async with asyncio.timeout(None) as self._interrupt:
                digest = await self._context.images.ensure(action.template, self._report_waiting)
        except TimeoutError:
            if self._should_run:
                raise
            return
        finally:
            self._interrupt = None
        self._handle_event(lifecycle.ImageReady(digest=digest))

    def _report_waiting(self, reason: str) -> None:
        self._handle_event(lifecycle.StartDeferred(reason=reason))

    async def _start(self, action: lifecycle.Start) -> None:
        """Starts an attempt.

        The runtime call is never interrupted, because whatever it had created would then have to be
        found again.
        """
        files, volumes = self._context.files, self._context.volumes
        task = placeholders.expand_task(action.task, self._context.node_name)
        template = hardening.in_effect(task.template)
        task = replace(task, template=template)
        self._context.admission.require(template)
        try:
            async with asyncio.timeout(None) as self._interrupt:
                await files.wait(template, self._report_waiting)
                await volumes.wait(task, self._report_waiting)
                await self._context.network_ready.wait()
                # A mount may hang, so it must not hold one of the few start slots.
                placed = await volumes.place(task, action.attempt, self._report_waiting)
                await self._context.starts.acquire()
        except TimeoutError:
            if self._should_run:
                raise
            return
        finally:
            self._interrupt = None
        names = self._context.dns_settings()
        try:
            mounts = _outer_first((*placed, *files.place(task)))
            instance = await self._context.runtime.start(
                StartRequest(
                    dns_servers=names.addresses,
                    dns_domain=names.domain,
                    node_address=names.node_address,
                    dns_name=dns.name_of(task, names.domain),
                    task=task,
                    attempt=action.attempt,
                    sandbox_id=action.sandbox_id,
                    node_name=self._context.node_name,
                    mounts=mounts,
                    seccomp=files.seccomp(task),
                    secret_env=files.variables(task.template),
                    log_path=task_logs.path_of(
                        self._context.log_dir, self._task_id, action.attempt
                    ),
                )
            )
        finally:
            self._context.starts.release()
        self._record_action((*self._instances, instance))


def _outer_first(mounts: Iterable[Mount]) -> tuple[Mount, ...]:
    """Sorts mounts so that a nested one comes after its parent, which would otherwise hide it."""
    return tuple(sorted(mounts, key=lambda mount: mount.target.count("/")))
