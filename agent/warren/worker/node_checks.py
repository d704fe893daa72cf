"""Runs this node's part of a node check: a throwaway task, or a connection to another node's.

The task gets the same runtime, mounts, DNS server and rules as any other. If the worker ends during
a check, the next one removes the task as an orphan.
"""

import asyncio
import json
import logging
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path

from warren.core.cluster import node_checks
from warren.drivers.checks.node_checks import CheckHost
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime.protocols import Runtime, StartRequest
from warren.drivers.volumes.protocols import VolumeDriver
from warren.model.assignments import Assignment, ServiceTraffic
from warren.model.errors import DriverError, FailedPrecondition, WarrenError
from warren.model.instances import Instance
from warren.model.node_checks import (
    TASK_PORT,
    NodeCheckAction,
    NodeCheckOrder,
    NodeCheckReport,
    NodeCheckResult,
    NodeCheckStep,
)
from warren.model.tasks import Task
from warren.worker import failures
from warren.worker.logs import task_logs
from warren.worker.network.traffic import TrafficController
from warren.worker.tasks.executor import Executor
from warren.worker.tasks.runner import DnsSettings
from warren.worker.tasks.volumes import VolumeManager

log = logging.getLogger(__name__)

_PROBE_TIMEOUTS = 2
"""The timeout of the task's command, as a multiple of that after which its steps give up."""
_ABANDONED_TIMEOUTS = 2
"""The time for which a task waits for the leader to end the check, as a multiple of the timeout."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckContext:
    """The dependencies of the check."""

    node_id: str
    node_name: str
    log_dir: Path
    host: CheckHost
    runtime: Runtime
    local_volumes: VolumeDriver
    volumes: VolumeManager
    executor: Executor
    traffic: TrafficController
    assignment: Callable[[], Assignment | None]
    dns_settings: Callable[[], DnsSettings]
    now: Callable[[], datetime]


@dataclass(frozen=True, slots=True, kw_only=True)
class _OpenCheck:
    """A check whose task is running."""

    cleanup: AsyncExitStack
    host_state: object
    expiry: asyncio.Task[None]


class NodeChecker:
    """Runs one check of this node at a time."""

    def __init__(self, context: CheckContext) -> None:
        self._context = context
        self._volume = node_checks.volume(context.now())
        self._turn = asyncio.Lock()
        self._open: dict[str, _OpenCheck] = {}
        self._passed_state: object = None
        """The state of the host at its last check, if it passed."""

    async def perform(self, order: NodeCheckOrder) -> NodeCheckReport:
        """Performs one of the leader's requests."""
        match order.action:
            case NodeCheckAction.START:
                return await self._start(order)
            case NodeCheckAction.CONNECT:
                result = await self._connect(NodeCheckStep.OTHER_NODE, order, *order.endpoints)
            case NodeCheckAction.END:
                result = await self._end(order.id, passed=order.passed)
        return NodeCheckReport(results=(result,))

    async def remove_leftovers(self) -> None:
        """Removes the volume of a check that an earlier worker did not finish."""
        async with self._turn:
            await _result(NodeCheckStep.CLEANUP, self._context.local_volumes.delete(self._volume))

    async def _start(self, order: NodeCheckOrder) -> NodeCheckReport:
        async with AsyncExitStack() as cleanup:
            await cleanup.enter_async_context(self._turn)
            assignment = self._context.assignment()
            if assignment is None:
                raise FailedPrecondition("the node has no assignment yet")
            network = (assignment.spec, assignment.mesh, assignment.mtu, bool(assignment.peers))
            host_state = (await self._context.host.fingerprint(), *network)
            if order.skip_unchanged and host_state == self._passed_state:
                return NodeCheckReport()
            self._passed_state = None
            report = await self._run_task(order, assignment, cleanup)
            self._open[order.id] = _OpenCheck(
                cleanup=cleanup.pop_all(),
                host_state=host_state,
                expiry=asyncio.create_task(self._expire(order)),
            )
        return report

    async def _run_task(
        self, order: NodeCheckOrder, assignment: Assignment, cleanup: AsyncExitStack
    ) -> NodeCheckReport:
        context, step = self._context, NodeCheckStep.VOLUME
        command = context.host.command("serve", order.id, TASK_PORT)
        task = replace(node_checks.task(order.id, command, context.now()), node_id=context.node_id)
        cleanup.enter_context(context.executor.ignoring(task.id))
        try:
            mounts = await self._mount(task, cleanup)
            step = NodeCheckStep.START
            instance = await self._start_container(task, mounts, cleanup)
            step = NodeCheckStep.PUBLISHED_PORT
            port = context.host.unused_port(node_checks.unpublished_ports(assignment))
            service = node_checks.service(assignment, task, instance.address, port)
            cleanup.enter_context(context.traffic.serving(service))
            step = NodeCheckStep.START
            inside, published = await asyncio.gather(
                self._probe(order, instance, service),
                self._connect(
                    NodeCheckStep.PUBLISHED_PORT, order, f"{assignment.mesh.address}:{port}"
                ),
            )
        except (WarrenError, OSError) as error:
            last_line = task_logs.last_line(self._log_path(task))
            return NodeCheckReport(results=(_failure(step, error, last_line),))
        results = (NodeCheckResult(step=NodeCheckStep.START), *inside, published)
        return NodeCheckReport(results=results, address=instance.address, port=port)

    async def _mount(self, task: Task, cleanup: AsyncExitStack) -> tuple[Mount, ...]:
        """Mounts a local volume, and a tmpfs, which is mounted in the same way as remote ones."""
        context = self._context
        directory = await context.local_volumes.mount(self._volume)
        cleanup.push_async_callback(context.local_volumes.delete, self._volume)
        cleanup.push_async_callback(context.volumes.remove, task.id)
        await context.volumes.wait(task)
        volume = Mount(source=directory, target=node_checks.VOLUME_PATH, read_only=False)
        return (*context.host.mounts(), volume, *await context.volumes.place(task, 0))

    async def _start_container(
        self, task: Task, mounts: tuple[Mount, ...], cleanup: AsyncExitStack
    ) -> Instance:
        context, names = self._context, self._context.dns_settings()
        cleanup.callback(task_logs.remove, context.log_dir, task.id)
        instance = await context.runtime.start(
            StartRequest(
                task=task,
                attempt=0,
                node_name=context.node_name,
                log_path=self._log_path(task),
                # The DNS servers of other nodes would hide a failure of this node's.
                dns_servers=names.addresses[:1],
                dns_domain=names.domain,
                mounts=mounts,
            )
        )
        cleanup.push_async_callback(context.runtime.remove, instance)
        cleanup.push_async_callback(
            context.runtime.stop, instance, signal="SIGKILL", grace=timedelta()
        )
        return instance

    async def _probe(
        self, order: NodeCheckOrder, instance: Instance, service: ServiceTraffic
    ) -> tuple[NodeCheckResult, ...]:
        """Runs the steps inside the task."""
        context = self._context
        name = service.name if context.dns_settings().addresses else ""
        paths = (node_checks.VOLUME_PATH, node_checks.TMPFS_PATH)
        seconds = order.timeout.total_seconds()
        command = context.host.command(
            "probe", order.id, seconds, paths, name, service.vip, TASK_PORT
        )
        output = await context.runtime.execute(instance, command, _PROBE_TIMEOUTS * order.timeout)
        if output.exit_code:
            last_line = output.stderr.decode(errors="replace").strip().rpartition("\n")[2]
            raise DriverError(f"its program exited with code {output.exit_code}: {last_line}")
        errors = json.loads(output.stdout).items()
        return tuple(NodeCheckResult(step=NodeCheckStep(step), error=text) for step, text in errors)

    async def _connect(
        self, step: NodeCheckStep, order: NodeCheckOrder, *endpoints: str
    ) -> NodeCheckResult:
        connect = self._context.host.connect
        errors = await asyncio.gather(*(connect(order.id, to, order.timeout) for to in endpoints))
        return NodeCheckResult(step=step, error=", ".join(filter(None, errors)))

    async def _expire(self, order: NodeCheckOrder) -> None:
        await asyncio.sleep(_ABANDONED_TIMEOUTS * order.timeout.total_seconds())
        await self._end(order.id, passed=False)

    async def _end(self, check_id: str, *, passed: bool) -> NodeCheckResult:
        check = self._open.pop(check_id, None)
        if check is None:
            return NodeCheckResult(step=NodeCheckStep.CLEANUP)
        if check.expiry is not asyncio.current_task():
            check.expiry.cancel()
        result = await _result(NodeCheckStep.CLEANUP, check.cleanup.aclose())
        if passed and not result.error:
            self._passed_state = check.host_state
        return result

    def _log_path(self, task: Task) -> Path:
        return task_logs.path_of(self._context.log_dir, task.id, 0)


async def _result(step: NodeCheckStep, work: Awaitable[None]) -> NodeCheckResult:
    try:
        await work
    except (WarrenError, OSError) as error:
        return _failure(step, error)
    return NodeCheckResult(step=step)


def _failure(step: NodeCheckStep, error: Exception, last_line: str = "") -> NodeCheckResult:
    cause = failures.message_of(failures.reportable(error, "the node check"))
    log.warning("the node check failed at the step %s: %s", step.value, cause)
    return NodeCheckResult(step=step, error=f"{cause} ({last_line})" if last_line else cause)
