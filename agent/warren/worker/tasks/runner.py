"""Runs one task on this host, from its assignment until it is cleaned up.

The runner repeats step -> act -> observe: `core/tasks/lifecycle.py` and `sidecars.py` decide, the
runtime acts, and the runtime's response or the next poll is the observation. Runtime errors become
task status and never stop the runner. A failed action is retried with backoff, or as soon as a new
assignment arrives.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from typing import assert_never

from warren.core.tasks import identities, lifecycle, proxy_sidecar, sidecars
from warren.core.traffic import dns
from warren.daemon_log import about_task
from warren.drivers.checks.protocols import Prober
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime.protocols import Runtime, StartRequest
from warren.model import containers, hardening, image_volumes, placeholders, proxies
from warren.model.backoff import Backoff
from warren.model.checks import HealthCheck
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.instances import Instance, InstanceState
from warren.model.records import replace_if_changed
from warren.model.services import Port, Protocol
from warren.model.tasks import DesiredState, Task
from warren.retrying import RetryBackoff
from warren.worker.logs import task_logs
from warren.worker.tasks.admission import Admission
from warren.worker.tasks.devices import DeviceManager
from warren.worker.tasks.health_checks import HealthCheckLoop, ProbeTarget
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.image_volumes import ImageVolumeSaver
from warren.worker.tasks.images import ImagePuller
from warren.worker.tasks.local_store import ProgressFile
from warren.worker.tasks.observer import Observer
from warren.worker.tasks.proxies import ProxyController
from warren.worker.tasks.proxy_loop import ProxyOwner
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
    identities: IdentityStore
    volumes: VolumeManager
    image_volumes: ImageVolumeSaver
    admission: Admission
    devices: DeviceManager
    proxies: ProxyController | None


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
        self._task = proxy_sidecar.add(task) if task is not None else None
        self._ports = ports
        self._assigned = task is not None
        stored = context.progress_file.get(task_id)
        self._progress = stored or lifecycle.initial_progress(task, context.now())
        self._reported = self._progress.status
        self._instances: tuple[Instance, ...] = ()
        self._ignore_until_poll = 0
        self._holders_tried: frozenset[tuple[str, str]] | None = None
        """The holders of pushed images that the last pull knew, unless it succeeded."""
        self._changed = asyncio.Event()
        self._interrupt: asyncio.Timeout | None = None
        self._retrying = defaultdict[type[lifecycle.Action], RetryBackoff](
            lambda: RetryBackoff(BACKOFF)
        )

    def assign(self, task: Task | None, ports: ServicePorts = ServicePorts()) -> None:
        """Updates the task and its service's ports. None means that it is no longer assigned."""
        if task is not None:
            self._assigned, task = True, proxy_sidecar.add(task)
            if (task, ports) == (self._task, self._ports) and not self._has_new_holder:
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
    def running(self) -> Mapping[str, Instance]:
        """The latest instance of each container that is known to be running, by its name."""
        found = (i for i in self._instances if i.state is InstanceState.RUNNING)
        return {i.container: i for i in sorted(found, key=lambda instance: instance.attempt)}

    async def run(self) -> None:
        """Runs until the task has been removed from this host."""
        async with asyncio.TaskGroup() as group:
            health_checks: dict[str, HealthCheckLoop] = {}
            await self._run_steps(group, health_checks)
            for loop in health_checks.values():
                loop.set_target(None)

    async def _run_steps(
        self, group: asyncio.TaskGroup, health_checks: dict[str, HealthCheckLoop]
    ) -> None:
        while True:
            self._changed.clear()
            if self._has_new_holder:
                self._holders_tried = None
                self._handle_event(lifecycle.ImageOffered())
            self._instances = self._known_instances()
            if not await self._save_image_volumes():
                continue
            step = sidecars.step(
                lifecycle.TaskContext(
                    task=self._task,
                    assigned=self._assigned,
                    instances=self._instances,
                    progress=self._progress,
                    now=self._context.now(),
                    receives=bool(self._ports),
                )
            )
            self._track_identity(step.progress)
            self._track_proxy(step)
            self._advance(step.progress)
            for container, check in self._health_checks().items():
                if container not in health_checks:
                    health_checks[container] = self._health_check_loop(group, container)
                health_checks[container].set_target(self._probe_target(container, check))
            if self._progress.status.state.terminal and not self.running:
                self._context.files.remove(self._task_id)
                self._context.devices.release(self._task_id)
                await self._context.volumes.remove(self._task_id)
            if isinstance(step.action, lifecycle.Purge):
                await self._context.volumes.remove(self._task_id)
                self._clean_up()
                return
            await self._act(step.action)

    async def _save_image_volumes(self) -> bool:
        """Saves what the removal of an ended container would delete. Returns False to retry."""
        saver, retrying = self._context.image_volumes, self._retrying[lifecycle.Remove]
        try:
            if self._task is not None:
                await saver.track(self._task, self._instances)
            await saver.save(self._task_id, self._instances, self._report_waiting)
        except WarrenError as error:
            log.warning("task %s: %s", self._task_id, error, extra=about_task(self._task_id))
            if self._instances and all(i.state is InstanceState.RUNNING for i in self._instances):
                return True  # Nothing is at risk yet.
            self._report_waiting(str(error))
            await retrying.wait(self._changed.wait())
            return False
        return True

    def _track_identity(self, progress: lifecycle.TaskProgress) -> None:
        """Keeps the task's identity valid for as long as the task may use it."""
        task, store = self._task, self._context.identities
        if task is not None and not task.template.has_identity:
            return
        has_ended = progress.status.state.terminal and not self.running
        if task is None or not self._assigned or has_ended:
            store.forget(self._task_id)
        else:
            store.track(task, self.running, self._changed.set)

    def _track_proxy(self, step: lifecycle.TaskStep) -> None:
        """Hands the running proxy to its controller until it is about to stop."""
        task, controller = self._task, self._context.proxies
        if controller is None or (task is not None and task.template.proxy is None):
            return
        instance = self.running.get(proxies.CONTAINER)
        has_ended = step.progress.status.state.terminal and not self.running
        if has_ended or isinstance(step.action, lifecycle.Purge):
            controller.remove(self._task_id)
        elif task is not None:
            stops = isinstance(step.action, lifecycle.Stop) and step.action.instance == instance
            owner = ProxyOwner(
                task=task,
                has_served=sidecars.checks_of(step.progress, proxies.CONTAINER).been_good,
                on_checked=partial(self._on_check_result, proxies.CONTAINER),
                on_problem=self._changed.set,
            )
            controller.track(owner, None if stops else instance)

    def _health_checks(self) -> Mapping[str, HealthCheck]:
        """Returns the health check of each container that has one, by its name."""
        if self._task is None:
            return {}
        template = self._task.template
        found = {containers.MAIN: template.health, **{s.name: s.health for s in template.sidecars}}
        found.pop(proxies.CONTAINER, None)  # Its controller reports the results.
        return {name: check for name, check in found.items() if check is not None}

    def _health_check_loop(self, group: asyncio.TaskGroup, container: str) -> HealthCheckLoop:
        return HealthCheckLoop(
            self._context.prober,
            group,
            now=self._context.now,
            record=lambda: sidecars.checks_of(self._progress, container),
            checked=partial(self._on_check_result, container),
        )

    def _probe_target(self, container: str, check: HealthCheck) -> ProbeTarget | None:
        """Returns the container's running instance as a probe target, if it has one.

        Returns None if the check needs a port and there is none. The manager rejects such a
        service, so this only means that the ports are not known yet.
        """
        instance, task = self.running.get(container), self._task
        if not self._assigned or task is None or instance is None:
            return None
        if task.desired is DesiredState.STOPPED:
            return None
        tcp = (port.target for port in self._ports.declared if port.protocol is Protocol.TCP)
        port = check.port or next(tcp, 0)
        if check.port is not None and not port:
            return None
        return ProbeTarget(check=check, instance=instance, port=port)

    def _on_check_result(self, container: str, event: lifecycle.AttemptChecked) -> None:
        """Records a health check result, and wakes the runner only if it changed the progress."""
        before = self._progress
        self._handle_event(event, container)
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

    @property
    def _has_new_holder(self) -> bool:
        if self._task is None or self._holders_tried is None:
            return False
        return not self._context.images.holders(self._task.template) <= self._holders_tried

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
        self._progress = progress
        if not self._assigned or self._task is None:
            return
        self._context.progress_file.keep(self._task_id, progress)
        status = sidecars.status_of(self._task, progress, self._instances)
        status = identities.status_of(status, self._context.identities.expiry(self._task_id))
        if self._task.template.proxy is not None and self._context.proxies is not None:
            problem = self._context.proxies.problem(self._task_id)
            status = proxy_sidecar.with_problem(self._task, status, problem)
        held = () if status.state.terminal else image_volumes.held_by(self.running)
        status = replace_if_changed(status, image_volumes=held)
        before, self._reported = self._reported, status
        self._context.reporter.put(self._task_id, status)
        if (status.state, status.message) != (before.state, before.message):
            detail = f": {status.message}" if status.message else ""
            log.info(
                "task %s (%s) %s%s",
                self._task.name,
                self._task_id,
                status.state.value,
                detail,
                extra=about_task(self._task_id),
            )

    def _handle_event(self, event: lifecycle.Event, container: str = containers.MAIN) -> None:
        if self._task is not None:
            now, event = self._context.now(), self._context.files.redact(self._task.template, event)
            self._advance(sidecars.after(self._task, self._progress, container, event, now))

    def _clean_up(self) -> None:
        self._context.observer.forget(self._task_id)
        self._context.reporter.forget(self._task_id)
        self._context.files.remove(self._task_id)
        self._context.devices.release(self._task_id)
        task_logs.remove(self._context.log_dir, self._task_id)
        self._context.progress_file.forget(self._task_id)
        self._context.image_volumes.forget(self._task_id)
        log.info("task %s cleaned up", self._task_id, extra=about_task(self._task_id))

    async def _act(self, action: lifecycle.Action) -> None:
        try:
            await self._perform(action)
        except WarrenError as error:
            await self._handle_failure(action, str(error), transient=error.transient)
        except Exception as error:
            # A bug in a driver must not stop the other tasks.
            log.exception(
                "task %s: %s failed",
                self._task_id,
                type(action).__name__,
                extra=about_task(self._task_id),
            )
            await self._handle_failure(action, f"internal error: {error}", transient=False)
        else:
            self._retrying[type(action)].succeeded()

    async def _perform(self, action: lifecycle.Action) -> None:
        match action:
            case lifecycle.Wait():
                await self._wait(action.until)
                if action.then_poll:
                    self._context.observer.request_poll()
            case lifecycle.EnsureImage():
                await self._ensure_image(action)
            case lifecycle.Start():
                await self._start(action)
            case lifecycle.InspectExit():
                await self._inspect_exit(action)
            case lifecycle.Stop():
                await self._stop(action)
            case lifecycle.Remove():
                if not self._assigned and not self.running:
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

    async def _stop(self, action: lifecycle.Stop) -> None:
        task, instance, controller = self._task, action.instance, self._context.proxies
        # A draining task is already out of the load balancer. A lost one is not, so wait for that.
        if task is not None and self._ports and not sidecars.is_optional(task, instance.container):
            await self._context.wait_withdrawn(task)
        if instance.container == proxies.CONTAINER and action.grace and controller is not None:
            await controller.wait_idle(self._task_id)
        await self._context.runtime.stop(instance, signal=action.signal, grace=action.grace)
        await self._refresh()

    async def _inspect_exit(self, action: lifecycle.InspectExit) -> None:
        key = task_logs.key_of(self._task_id, action.container)
        path = task_logs.path_of(self._context.log_dir, key, action.attempt)
        last_log = lifecycle.normalize_exec_error(task_logs.last_line(path))
        view = _view(self._task, action.container) if self._task is not None else None
        reason = await self._context.images.explain_exit(view, last_log)
        event = lifecycle.AttemptEnded(instance=action.instance, last_log=last_log, reason=reason)
        self._handle_event(event, action.container)
        task_logs.prune(self._context.log_dir, key)

    async def _handle_failure(
        self, action: lifecycle.Action, reason: str, *, transient: bool
    ) -> None:
        """Handles a failed action.

        A permanent failure to pull or start counts as an attempt. Anything else is retried after a
        backoff and a new poll.
        """
        container = action.container if isinstance(action, lifecycle.Start) else containers.MAIN
        if isinstance(action, lifecycle.EnsureImage | lifecycle.Start) and not transient:
            self._handle_event(lifecycle.StartFailed(reason=reason), container)
            self._record_action(self._instances)
            return
        if self._progress.status.state.terminal:  # A final status cannot carry the error.
            log.warning("task %s: %s", self._task_id, reason, extra=about_task(self._task_id))
        is_job = self._task is not None and bool(self._task.run)
        self._handle_event(
            lifecycle.ActionInterrupted(reason=reason, keeps_attempt=is_job), container
        )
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
        """Pulls the images. This may take minutes, so `assign` interrupts it if the task stops."""
        images, digests = self._context.images, dict[str, str]()
        self._holders_tried = images.holders(action.template)
        try:
            async with asyncio.timeout(None) as self._interrupt:
                for view in containers.containers_of(action.template):
                    if view.image not in digests:
                        digests[view.image] = await images.ensure(view, self._report_waiting)
        except TimeoutError:
            if self._should_run:
                raise
            return
        finally:
            self._interrupt = None
        self._holders_tried = None
        self._handle_event(lifecycle.ImageReady(digest=digests[action.template.image]))

    def _report_waiting(self, reason: str, container: str = containers.MAIN) -> None:
        self._handle_event(lifecycle.StartDeferred(reason=reason), container)

    async def _start(self, action: lifecycle.Start) -> None:
        """Starts an attempt of one container.

        The runtime call is never interrupted, because whatever it had created would then have to be
        found again.
        """
        files, volumes = self._context.files, self._context.volumes
        task = placeholders.expand_task(action.task, self._context.node_name)
        template = hardening.in_effect(task.template)
        task = replace(task, template=template)
        self._context.admission.require(template)
        container, view = action.container, _view(task, action.container)
        report = partial(self._report_waiting, container=container)
        try:
            async with asyncio.timeout(None) as self._interrupt:
                await files.wait(template, report)
                if template.has_identity:
                    await self._context.identities.wait(task, report)
                await self._context.image_volumes.wait(task, report)
                await volumes.wait(task, report)
                device_edits = await self._context.devices.acquire(view, report)
                await self._context.network_ready.wait()
                # A mount may hang, so it must not hold one of the few start slots.
                if template.sidecars and not action.sandbox_id:
                    await volumes.reset_shared(task, report)
                if container == proxies.CONTAINER:
                    view, placed = await self._require_proxies().prepare(task)
                else:
                    placed = await volumes.place(task, action.attempt, report, container)
                await self._context.starts.acquire()
        except TimeoutError:
            if self._should_run:
                raise
            return
        finally:
            self._interrupt = None
        names, log_key = self._context.dns_settings(), task_logs.key_of(task.id, container)
        try:
            identity = self._context.identities.place(task, container)
            mounts = _outer_first((*placed, *identity, *files.place(view, container)))
            instance = await self._context.runtime.start(
                StartRequest(
                    dns_servers=names.addresses,
                    dns_domain=names.domain,
                    node_address=names.node_address,
                    dns_name=dns.name_of(task, names.domain),
                    task=view,
                    container=container,
                    whole_template=template if template.sidecars else None,
                    attempt=action.attempt,
                    sandbox_id=action.sandbox_id,
                    node_name=self._context.node_name,
                    mounts=mounts,
                    device_edits=device_edits,
                    seccomp=files.seccomp(view),
                    secret_env=files.variables(view.template),
                    log_path=task_logs.path_of(self._context.log_dir, log_key, action.attempt),
                )
            )
        finally:
            self._context.starts.release()
        self._record_action((*self._instances, instance))

    def _require_proxies(self) -> ProxyController:
        if self._context.proxies is None:
            raise FailedPrecondition("this node cannot run proxies")
        return self._context.proxies


def _view(task: Task, container: str) -> Task:
    """Returns the task with the view of one container as its template."""
    if not task.template.sidecars:
        return task
    return replace(task, template=containers.by_name(task.template)[container])


def _outer_first(mounts: Iterable[Mount]) -> tuple[Mount, ...]:
    """Sorts mounts so that a nested one comes after its parent, which would otherwise hide it."""
    return tuple(sorted(mounts, key=lambda mount: mount.target.count("/")))
