"""Runs an executor in the test's event loop."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from warren.core.specs.placeholders import NodeFacts
from warren.drivers.runtime.protocols import ImageStore, Runtime
from warren.model.assignments import ServiceTraffic
from warren.model.security import Allowances
from warren.model.services import Port
from warren.model.tasks import Task, TaskState, TaskStatus
from warren.model.volumes import Volume
from warren.testing.fake_prober import FakeProber
from warren.testing.fake_task_files import FakeTaskFiles
from warren.testing.fake_volumes import fake_mount_drivers
from warren.worker.tasks import executor
from warren.worker.tasks.admission import Admission
from warren.worker.tasks.executor import Executor, ExecutorContext
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.local_store import ProgressFile
from warren.worker.tasks.proxies import ProxyController
from warren.worker.tasks.pushed_images import PushedImages
from warren.worker.tasks.reporter import StatusReporter
from warren.worker.tasks.runner import DnsSettings
from warren.worker.tasks.task_files import TaskFileStore
from warren.worker.tasks.volumes import VolumeManager

from tests.unit.worker.virtual_time import now

SERVICES = {"web": ServiceTraffic(name="web", ports=(Port(target=8080),))}


class Agent:
    """An executor that runs in the current event loop."""

    def __init__(
        self,
        directory: Path,
        runtime: Runtime,
        *,
        network_ready: bool = True,
        prober: FakeProber | None = None,
        wait_withdrawn: Callable[[Task], Awaitable[None]] = executor.no_wait,
        files: FakeTaskFiles | None = None,
        volumes: Iterable[Volume] = (),
        names: DnsSettings | None = None,
        image_store: ImageStore | None = None,
        pushed_images: PushedImages | None = None,
        allows: Allowances | None = None,
        reporter: StatusReporter | None = None,
        new_proxies: Callable[[IdentityStore], ProxyController] | None = None,
    ) -> None:
        self.reporter = reporter or StatusReporter()
        files = files or FakeTaskFiles()
        self.identities = IdentityStore(files, runtime, now)
        self.files = TaskFileStore(files, lambda: NodeFacts(id="n1", name="w1"))
        self.mounts = fake_mount_drivers(directory / "host")
        self.volumes = VolumeManager(self.mounts, "w1", directory / "volumes.json")
        self.volumes.learn(volumes)
        self.network_ready = asyncio.Event()
        if network_ready:
            self.network_ready.set()
        self.executor = Executor(
            ExecutorContext(
                node_name="w1",
                log_dir=directory / "logs",
                runtime=runtime,
                prober=prober or FakeProber(),
                reporter=self.reporter,
                progress_file=ProgressFile(directory / "tasks.json"),
                network_ready=self.network_ready,
                now=now,
                dns_settings=lambda: names or DnsSettings(),
                wait_withdrawn=wait_withdrawn,
                files=self.files,
                identities=self.identities,
                volumes=self.volumes,
                image_store=image_store,
                pushed_images=pushed_images,
                proxies=new_proxies(self.identities) if new_proxies else None,
                admission=Admission("w1", allows or Allowances()),
            )
        )

    def states(self) -> Mapping[str, TaskState]:
        """The reported state of each task, by task name."""
        return {name_of(task_id): s.state for task_id, s in self.reporter.latest.items()}

    def status(self, task: Task) -> TaskStatus:
        return self.reporter.latest[task.id]


@asynccontextmanager
async def an_agent(
    directory: Path, runtime: Runtime, tasks: Sequence[Task] | None = None, **options: Any
) -> AsyncIterator[Agent]:
    """Runs an agent, and stops it as abruptly as SIGKILL when the context exits."""
    agent = Agent(directory, runtime, **options)
    if tasks is not None:
        agent.executor.assign(tasks, SERVICES)
    running = asyncio.create_task(agent.executor.run())
    await settle()
    try:
        yield agent
    finally:
        running.cancel()
        await asyncio.wait([running])


async def settle() -> None:
    """Runs all work that does not wait for a timer."""
    await asyncio.sleep(0.001)


def name_of(task_id: str) -> str:
    return task_id.rsplit("-", 1)[0]
