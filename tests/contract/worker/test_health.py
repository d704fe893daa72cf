"""Tests the example in docs/deploy/health-checks.md on a real runtime: healthy, unhealthy, then
restarted.
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

from warren.core.specs import health_specs
from warren.core.specs.placeholders import NodeFacts
from warren.drivers.checks.probes import HealthProber
from warren.drivers.runtime.containerd import Containerd
from warren.model.assignments import ServiceTraffic
from warren.model.instances import InstanceState
from warren.model.manifest import parse_service
from warren.model.services import template_of
from warren.model.tasks import Health, Task, TaskState, TaskStatus
from warren.testing.fake_task_files import FakeTaskFiles
from warren.testing.fake_volumes import fake_mount_drivers
from warren.worker.tasks.executor import Executor, ExecutorContext
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.local_store import ProgressFile
from warren.worker.tasks.reporter import StatusReporter
from warren.worker.tasks.task_files import TaskFileStore
from warren.worker.tasks.volumes import VolumeManager

from tests.contract.support.images import BUSYBOX
from tests.harness.documented import services_in

_SERVER = "mkdir /tmp/www; echo ok > /tmp/www/healthz; busybox httpd -f -p 8080 -h /tmp/www"
_BREAK = ("busybox", "rm", "/tmp/www/healthz")
_SOON = timedelta(seconds=10)


def the_example() -> tuple[Task, ServiceTraffic]:
    """Returns the documented service, changed to run a server from the test image."""
    (manifest,) = services_in("deploy/health-checks.md")
    spec, _ = parse_service({**manifest, "image": BUSYBOX, "command": ["sh", "-c", _SERVER]})
    health_specs.check(spec)
    now = datetime.now(UTC)
    task = Task(
        id="web-1-aaaaa",
        service=spec.name,
        slot=1,
        revision=1,
        template=replace(template_of(spec), drain_delay=timedelta(milliseconds=200)),
        created_at=now,
        status=TaskStatus(state=TaskState.ASSIGNED, since=now),
    )
    return task, ServiceTraffic(name=spec.name, ports=spec.ports)


class RecordingReporter(StatusReporter):
    """A reporter that keeps every status, because a state may end before a poll would see it."""

    def __init__(self) -> None:
        super().__init__()
        self.statuses: asyncio.Queue[TaskStatus] = asyncio.Queue()

    def put(self, task_id: str, status: TaskStatus) -> None:
        super().put(task_id, status)
        self.statuses.put_nowait(status)


class Agent:
    """An executor that runs the example, together with its status reports."""

    def __init__(self, directory: Path, runtime: Containerd) -> None:
        self.reporter = RecordingReporter()
        self.task, traffic = the_example()
        ready = asyncio.Event()
        ready.set()
        self.executor = Executor(
            ExecutorContext(
                node_name="w1",
                log_dir=directory / "logs",
                runtime=runtime,
                prober=HealthProber(runtime),
                reporter=self.reporter,
                progress_file=ProgressFile(directory / "tasks.json"),
                identities=IdentityStore(FakeTaskFiles(), runtime, lambda: datetime.now(UTC)),
                files=TaskFileStore(FakeTaskFiles(), lambda: NodeFacts(id="n1", name="w1")),
                volumes=VolumeManager(
                    fake_mount_drivers(directory), "w1", directory / "volumes.json"
                ),
                network_ready=ready,
                now=lambda: datetime.now(UTC),
            )
        )
        self.executor.assign([self.task], {traffic.name: traffic})

    async def wait(self, condition: Callable[[TaskStatus], bool]) -> TaskStatus:
        """Returns the next status that satisfies the condition."""
        async with asyncio.timeout(60):
            while True:
                if condition(status := await self.reporter.statuses.get()):
                    return status


@asynccontextmanager
async def an_agent(directory: Path, runtime: Containerd) -> AsyncIterator[Agent]:
    """Runs an agent, and stops it as abruptly as SIGKILL on exit."""
    agent = Agent(directory, runtime)
    running = asyncio.create_task(agent.executor.run())
    try:
        yield agent
    finally:
        running.cancel()
        await asyncio.wait([running])


async def test_an_unhealthy_task_is_restarted_with_the_same_address(
    real_runtime: Containerd, tmp_path: Path
) -> None:
    async with an_agent(tmp_path, real_runtime) as agent:
        healthy = await agent.wait(lambda status: status.health is Health.HEALTHY)
    async with an_agent(tmp_path, real_runtime) as agent:
        adopted = await agent.wait(lambda status: status.state is TaskState.RUNNING)
        await agent.executor.execute(agent.task.id, _BREAK, _SOON)
        sick = await agent.wait(lambda status: status.health is Health.UNHEALTHY)
        restarting = await agent.wait(lambda status: status.state is TaskState.RESTARTING)
        again = await agent.wait(lambda status: status.health is Health.HEALTHY)

    said = f"GET /healthz on {healthy.address}:8080: 404"
    assert (adopted.health, adopted.since) == (Health.HEALTHY, healthy.since)
    assert (sick.state, sick.message) == (TaskState.RUNNING, f"unhealthy: {said} (3 times)")
    assert sick.health_output == said
    assert restarting.message == f"unhealthy: {said} (3 times); restarting in 1s"
    assert (again.address, again.failures, again.health_output) == (healthy.address, 1, "")
    instances = await real_runtime.instances()
    assert [(i.attempt, i.state) for i in instances] == [(1, InstanceState.RUNNING)]
