"""Tests where the data of an image's `VOLUME` ends up, with the real runtime and local volumes."""

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from warren.core.specs.placeholders import NodeFacts
from warren.drivers.checks.probes import HealthProber
from warren.drivers.runtime.image_volumes import ImageVolumes
from warren.drivers.volumes.builtin import LocalVolumes
from warren.model.services import ServiceSpec
from warren.model.tasks import DesiredState, TaskState
from warren.model.volumes import MountKind, MountSpec
from warren.testing.builders import a_mount, a_task, a_volume
from warren.testing.fake_task_files import FakeTaskFiles
from warren.testing.fake_volumes import fake_mount_drivers
from warren.worker.tasks.executor import Executor, ExecutorContext
from warren.worker.tasks.identities import IdentityStore
from warren.worker.tasks.local_store import ProgressFile
from warren.worker.tasks.reporter import StatusReporter
from warren.worker.tasks.task_files import TaskFileStore
from warren.worker.tasks.volumes import VolumeManager

from tests.contract.support import images, namespaces

IMAGE = "warren.test/volumes:1"
"""An image whose volumes are /work, which has a file, and /srv/db/data, which it lacks."""
VOLUME = a_volume("db", node="w1")


@pytest.fixture(scope="module", autouse=True)
def image(containerd, tmp_path_factory):
    archive = tmp_path_factory.mktemp("image") / "image.tar"
    images.write_busybox(archive, IMAGE, Volumes={"/work": {}, "/srv/db/data/": {}})
    namespaces.run(f"ctr -a {containerd.socket} -n k8s.io images import {archive}")


class Agent:
    def __init__(self, directory, runtime):
        self.reporter, self.runtime = StatusReporter(), runtime
        self.data = directory / "volumes" / VOLUME.directory
        drivers = replace(
            fake_mount_drivers(directory, bind_paths=(str(directory),)),
            volumes={"local": LocalVolumes(directory / "volumes")},
        )
        volumes = VolumeManager(drivers, "w1", directory / "volumes.json")
        volumes.learn([VOLUME])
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
                volumes=volumes,
                network_ready=ready,
                now=lambda: datetime.now(UTC),
            )
        )

    async def reach(self, task, state=TaskState.RUNNING):
        """Assigns only this task, and returns its status once it has the state."""
        self.executor.assign([task])
        async with asyncio.timeout(60):
            while (
                status := self.reporter.latest.get(task.id)
            ) is None or status.state is not state:
                await self.reporter.wait_unsent()
                self.reporter.take()
        return status

    async def stop(self, task):
        await self.reach(replace(task, desired=DesiredState.STOPPED), TaskState.STOPPED)

    async def sh(self, task, script):
        done = await self.executor.execute(task.id, ("sh", "-c", script), timedelta(seconds=30))
        return (done.stdout + done.stderr).decode().strip()


@asynccontextmanager
async def an_agent(directory, runtime):
    agent = Agent(directory, runtime)
    running = asyncio.create_task(agent.executor.run())
    try:
        yield agent
    finally:
        running.cancel()
        await asyncio.wait([running])


def task(name, *mounts):
    spec = ServiceSpec(name="db", image=IMAGE, init=True, mounts=mounts)
    return a_task(1, "w1", service="db", id=f"db-1-{name}", spec=spec, state=TaskState.ASSIGNED)


async def start_as_before(agent, old):
    """Starts a task as 0.3.0 did, with containerd's own directories, and writes to them."""

    async def nothing(*_):
        pass

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ImageVolumes, "redirect", nothing)
        status = await agent.reach(old)
    await agent.sh(old, "echo rows > /srv/db/data/table; busybox chown -R app /srv/db/data")
    return status


@pytest.mark.parametrize("kind", [MountKind.VOLUME, MountKind.BIND])
async def test_a_volume_below_a_mount_is_stored_in_it(real_runtime, tmp_path, kind):
    (tmp_path / "bound").mkdir()
    source = "db" if kind is MountKind.VOLUME else str(tmp_path / "bound")
    mount = MountSpec(type=kind, source=source, target="/srv")
    first, second = task("first", mount), task("second", mount)

    async with an_agent(tmp_path, real_runtime) as agent:
        status = await agent.reach(first)
        await agent.sh(first, "echo rows > /srv/db/data/table")
        root = agent.data if kind is MountKind.VOLUME else tmp_path / "bound"
        stored = (root / "db/data/table").read_text()
        await agent.stop(first)
        await agent.reach(second)

        assert (stored, await agent.sh(second, "cat /srv/db/data/table")) == ("rows\n", "rows")
        assert status.image_volumes == ("/work",)


async def test_the_data_of_an_earlier_release_is_in_the_volume_when_its_task_has_stopped(
    real_runtime, tmp_path
):
    old = task("old", a_mount("db", "/srv/db"))

    async with an_agent(tmp_path, real_runtime) as agent:
        status = await start_as_before(agent, old)
        (agent.data / "data" / "hidden").write_text("below containerd's mount")
        await agent.stop(old)

        files = sorted(str(each.relative_to(agent.data)) for each in agent.data.glob("*/*"))
        assert files == ["data.before-db-1-old/hidden", "data/table"]
        assert (agent.data / "data").stat().st_uid == 1234
        assert status.image_volumes == ("/srv/db/data", "/work")


@pytest.mark.parametrize("is_added", [False, True])
async def test_the_successor_gets_the_data_after_a_reboot(real_runtime, tmp_path, is_added):
    mount = a_mount("db", "/srv/db/data" if is_added else "/srv")
    old, new = task("old", mount), task("new", mount)
    async with an_agent(tmp_path, real_runtime) as agent:
        await start_as_before(agent, task("old") if is_added else old)
        agent.executor.assign([old])
        async with asyncio.timeout(30):
            while not (tmp_path / "image-volumes.json").exists():
                await agent.sh(old, "true")
    for instance in await real_runtime.instances():
        await real_runtime.stop(instance, signal="SIGKILL", grace=timedelta())

    async with an_agent(tmp_path, real_runtime) as agent:
        await agent.reach(new)

        assert await agent.sh(new, "cat /srv/db/data/table") == "rows"
