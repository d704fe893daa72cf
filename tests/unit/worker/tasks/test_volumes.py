"""Tests task mounts on a node: volume holds, the bind mount policy and cleanup."""

import asyncio
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import pytest
from warren.drivers.host.protocols import Mount
from warren.drivers.volumes.protocols import MountDrivers
from warren.model.errors import DriverError, FailedPrecondition
from warren.model.services import MountSpec
from warren.model.tasks import Task, TaskState
from warren.model.units import Bytes
from warren.model.volumes import MountKind, Volume
from warren.testing.builders import a_mount, a_volume
from warren.testing.fake_runtime import FakeRuntime
from warren.testing.fake_volumes import FakeMounts, FakeVolumes, fake_mount_drivers
from warren.worker.tasks.volumes import VolumeManager

from tests.unit.worker.executor_kit import an_agent
from tests.unit.worker.virtual_time import in_virtual_time, now
from tests.unit.worker.worker_kit import a_task, stopped

DATA = a_volume(node="node-1")


def a_task_with(*mounts: MountSpec, slot: int = 1) -> Task:
    task = a_task(slot)
    return replace(task, template=replace(task.template, mounts=mounts))


def volumes_of(directory: Path, drivers: MountDrivers, *known: Volume) -> VolumeManager:
    """Creates a volume manager as a newly started agent would."""
    volumes = VolumeManager(drivers, "w1", directory / "volumes.json")
    volumes.learn(known or (DATA,))
    return volumes


async def refusal(volumes: VolumeManager, mount: MountSpec) -> str:
    with pytest.raises(FailedPrecondition) as caught:
        await volumes.place(a_task_with(mount), 0)
    return str(caught.value)


async def test_gives_a_task_its_volume(tmp_path: Path) -> None:
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path))
    task = a_task_with(a_mount(), a_mount(target="/ro", read_only=True))

    await volumes.wait(task)
    placed = await volumes.place(task, 0)

    path = tmp_path / "volumes" / "data.v1"
    assert placed == (
        Mount(source=path, target="/data", read_only=False),
        Mount(source=path, target="/ro", read_only=True),
    )


async def test_the_image_fills_volumes_that_are_directories_of_the_node(tmp_path: Path) -> None:
    drivers = fake_mount_drivers(tmp_path)
    drivers = replace(drivers, volumes={**drivers.volumes, "nfs": drivers.volumes["local"]})
    volumes = volumes_of(tmp_path, drivers, DATA, a_volume("export", driver="nfs"))
    there = a_mount(from_image=True)
    away = a_mount("export", target="/export", from_image=True)

    placed = await volumes.place(a_task_with(there, away), 0)

    assert [mount.from_image for mount in placed] == [True, False]


async def test_the_next_writer_waits_until_the_previous_one_has_exited(tmp_path: Path) -> None:
    drivers = fake_mount_drivers(tmp_path)
    old, new = a_task_with(a_mount(), slot=1), a_task_with(a_mount(), slot=2)
    await volumes_of(tmp_path, drivers).wait(old)
    volumes = volumes_of(tmp_path, drivers)  # The agent restarts.

    waiting = asyncio.create_task(volumes.wait(new))
    await asyncio.sleep(0)
    missing, done = volumes.missing(new), waiting.done()
    await volumes.remove(old.id)
    await waiting

    assert not done
    assert missing == f"waiting for task {old.id} to exit, because it writes to volume data"
    assert volumes.task_ids() == {new.id}


async def test_tasks_that_share_a_volume_or_only_read_it_do_not_wait(tmp_path: Path) -> None:
    volumes = volumes_of(
        tmp_path, fake_mount_drivers(tmp_path), DATA, a_volume("logs", shared=True)
    )
    await volumes.wait(a_task_with(a_mount(), a_mount("logs", "/logs"), slot=1))

    await volumes.wait(a_task_with(a_mount("logs", "/logs"), slot=2))
    await volumes.wait(a_task_with(a_mount(read_only=True), slot=3))

    assert len(volumes.task_ids()) == 3


async def test_a_volume_is_unmounted_with_its_last_task(tmp_path: Path) -> None:
    drivers = fake_mount_drivers(tmp_path)
    local = drivers.volumes["local"]
    assert isinstance(local, FakeVolumes)
    volumes = volumes_of(tmp_path, drivers, replace(DATA, spec=replace(DATA.spec, shared=True)))
    one, other = a_task_with(a_mount(), slot=1), a_task_with(a_mount(), slot=2)
    for task in (one, other):
        await volumes.wait(task)
        await volumes.place(task, 0)

    await volumes.remove(one.id)
    kept = set(local.mounted)
    await volumes.remove(other.id)

    assert (kept, local.mounted) == ({"data.v1"}, set())
    assert (tmp_path / "volumes" / "data.v1").exists()


async def test_a_failed_unmount_does_not_block_other_volumes(tmp_path: Path) -> None:
    drivers = fake_mount_drivers(tmp_path)
    local = drivers.volumes["local"]
    assert isinstance(local, FakeVolumes)
    odd = a_volume("a-first", node="node-1")
    volumes = volumes_of(tmp_path, drivers, odd, DATA)
    task = a_task_with(a_mount("a-first", "/a"), a_mount())
    await volumes.wait(task)
    await volumes.place(task, 0)

    # The agent restarts without the third-party driver.
    volumes.learn((replace(odd, spec=replace(odd.spec, driver="ceph")), DATA))
    await volumes.remove(task.id)

    assert local.mounted == {"a-first.v1"}


@in_virtual_time
async def test_a_restarted_agent_unmounts_the_volumes_that_no_task_holds(tmp_path: Path) -> None:
    remote = FakeVolumes(tmp_path / "remote")
    drivers = replace(fake_mount_drivers(tmp_path), volumes={"nfs": remote})
    tasks = {n: a_task_with(a_mount(n), slot=slot) for slot, n in enumerate(("a", "b", "c"), 1)}
    volumes = volumes_of(tmp_path, drivers, *(a_volume(name, driver="nfs") for name in tasks))
    for task in tasks.values():
        await volumes.wait(task)
        await volumes.place(task, 0)
    with patch.object(remote, "unmount", side_effect=DriverError("it is busy")):
        await volumes.remove(tasks["a"].id)

    volumes = volumes_of(tmp_path, drivers)  # Its assignment has none of these volumes.
    running = asyncio.create_task(volumes.run())
    await volumes.remove(tasks["b"].id)
    await asyncio.sleep(60)
    running.cancel()
    await asyncio.wait([running])

    assert remote.mounted == {"c.v1"}


@in_virtual_time
async def test_a_failed_unmount_is_repeated(tmp_path: Path) -> None:
    drivers = fake_mount_drivers(tmp_path)
    errors = [DriverError("it is busy")] * 2

    class Busy(FakeVolumes):
        async def unmount(self, volume: Volume) -> None:
            if errors:
                raise errors.pop()
            await super().unmount(volume)

    busy = Busy(tmp_path / "volumes")
    volumes = volumes_of(tmp_path, replace(drivers, volumes={"local": busy}))
    running, task = asyncio.create_task(volumes.run()), a_task_with(a_mount())
    await volumes.wait(task)
    await volumes.place(task, 0)

    await volumes.remove(task.id)
    kept = set(busy.mounted)
    await asyncio.sleep(60)
    running.cancel()
    await asyncio.wait([running])

    assert (kept, busy.mounted) == ({"data.v1"}, set())


async def test_a_tmpfs_is_new_for_each_attempt_and_removed_with_the_task(tmp_path: Path) -> None:
    drivers = fake_mount_drivers(tmp_path)
    assert isinstance(drivers.mounts, FakeMounts)
    volumes = volumes_of(tmp_path, drivers)
    memory = MountSpec(type=MountKind.TMPFS, target="/tmp", size=Bytes(65536), mode="0700")
    task = a_task_with(memory)
    await volumes.wait(task)

    await volumes.place(task, 0)
    await volumes.place(task, 1)
    mounted = dict(drivers.mounts.mounted)
    await volumes.remove(task.id)

    path = tmp_path / "mounts" / "tasks" / task.id / "1.0"
    options = ("size=65536", "mode=0700", "nosuid", "nodev")
    assert mounted == {path: ("tmpfs", "tmpfs", options)}
    assert (drivers.mounts.mounted, path.parent.exists()) == ({}, False)


async def test_shared_memory_of_a_custom_size_is_mounted_and_removed_with_the_task(
    tmp_path: Path,
) -> None:
    drivers = fake_mount_drivers(tmp_path)
    assert isinstance(drivers.mounts, FakeMounts)
    volumes = volumes_of(tmp_path, drivers)
    task = a_task()
    task = replace(task, template=replace(task.template, shm_size=Bytes(2**28)))
    await volumes.wait(task)

    placed = await volumes.place(task, 0)
    mounted = dict(drivers.mounts.mounted)
    await volumes.remove(task.id)

    path = tmp_path / "mounts" / "tasks" / task.id / "0.0"
    options = ("size=268435456", "mode=1777", "nosuid", "nodev", "noexec")
    assert placed == (Mount(source=path, target="/dev/shm", read_only=False),)
    assert mounted == {path: ("tmpfs", "tmpfs", options)}
    assert drivers.mounts.mounted == {}


async def test_an_allowed_path_and_its_subdirectories_can_be_mounted(tmp_path: Path) -> None:
    (tmp_path / "srv" / "web").mkdir(parents=True)
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path, bind_paths=(f"{tmp_path}/srv",)))
    mount = MountSpec(type=MountKind.BIND, source=f"{tmp_path}/srv/web", target="/web")

    (placed,) = await volumes.place(a_task_with(mount), 0)

    assert placed == Mount(source=tmp_path / "srv" / "web", target="/web", read_only=False)


async def test_a_disallowed_path_is_rejected_by_name(tmp_path: Path) -> None:
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path, bind_paths=("/srv",)))
    mount = MountSpec(type=MountKind.BIND, source="/etc", target="/etc-of-host")

    assert await refusal(volumes, mount) == "w1 does not allow tasks to mount /etc: see bind_paths"


async def test_a_link_to_a_disallowed_path_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "srv").mkdir()
    (tmp_path / "srv" / "link").symlink_to("/etc")
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path, bind_paths=(f"{tmp_path}/srv",)))
    mount = MountSpec(type=MountKind.BIND, source=f"{tmp_path}/srv/link", target="/web")

    assert await refusal(volumes, mount) == (
        f"w1 does not allow tasks to mount {tmp_path}/srv/link (which resolves to /etc): see "
        "bind_paths"
    )


async def test_a_missing_path_is_not_created(tmp_path: Path) -> None:
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path, bind_paths=(str(tmp_path),)))
    mount = MountSpec(type=MountKind.BIND, source=f"{tmp_path}/none", target="/web")

    assert await refusal(volumes, mount) == (
        f"{tmp_path}/none does not exist on w1, or is hidden from the agent, as /home, /root, "
        "/tmp and /var/tmp are"
    )


async def test_a_volume_in_use_is_not_deleted(tmp_path: Path) -> None:
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path))
    task = a_task_with(a_mount())
    await volumes.wait(task)
    await volumes.place(task, 0)

    with pytest.raises(FailedPrecondition, match=f"it is still in use by {task.id}"):
        await volumes.delete(DATA)
    await volumes.remove(task.id)
    await volumes.delete(DATA)

    assert not (tmp_path / "volumes" / "data.v1").exists()


async def test_a_bug_in_a_third_party_driver_is_reported_as_a_driver_error(tmp_path: Path) -> None:
    """Otherwise the exception would repeatedly end the node's session."""

    class Broken(FakeVolumes):
        async def delete(self, volume: Volume) -> None:
            raise KeyError("pool")

    drivers = replace(fake_mount_drivers(tmp_path), volumes={"ceph": Broken(tmp_path)})
    volume = a_volume(driver="ceph")

    with pytest.raises(DriverError) as caught:
        await volumes_of(tmp_path, drivers, volume).delete(volume)

    assert str(caught.value) == "volume driver ceph failed unexpectedly: KeyError('pool')"


async def test_measures_existing_volumes(tmp_path: Path) -> None:
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path))
    task = a_task_with(a_mount())
    nothing = await volumes.measure([DATA])
    (placed,) = await volumes.place(task, 0)
    (placed.source / "row").write_bytes(b"12345")

    (usage,) = await volumes.measure([DATA])

    assert nothing == ()
    assert (usage.name, usage.path, usage.size) == ("data", str(placed.source), 5)


@in_virtual_time
async def test_a_lost_task_exits_before_the_next_writer_starts(tmp_path: Path) -> None:
    """The node was unreachable and returns with a new agent while the container is still
    running.
    """
    runtime = FakeRuntime(now=now)
    old, new = a_task_with(a_mount(), slot=1), a_task_with(a_mount(), slot=2)
    async with an_agent(tmp_path, runtime, [old], volumes=[DATA]):
        pass
    lost = replace(old, status=replace(old.status, state=TaskState.LOST))
    runtime.hold["stop"] = asyncio.Event()

    async with an_agent(tmp_path, runtime, [lost, new], volumes=[DATA]) as agent:
        await asyncio.sleep(5)
        waiting, orders = agent.status(new), len(runtime.orders)
        runtime.hold["stop"].set()
        await asyncio.sleep(5)
        running = agent.status(new)

    assert waiting.message == f"waiting for task {old.id} to exit, because it writes to volume data"
    assert (orders, [stop[0] for stop in runtime.stops]) == (1, [old.id])
    assert (running.state, len(runtime.orders)) == (TaskState.RUNNING, 2)


@in_virtual_time
async def test_the_container_gets_its_mounts_with_parent_directories_first(
    tmp_path: Path,
) -> None:
    runtime = FakeRuntime(now=now)
    task = a_task_with(a_mount("logs", "/data/deep/logs"), a_mount("data", "/data"))
    known = [DATA, a_volume("logs", shared=True)]

    async with an_agent(tmp_path, runtime, [task], volumes=known):
        pass

    (order,) = runtime.orders
    assert [mount.target for mount in order.mounts] == ["/data", "/data/deep/logs"]


@in_virtual_time
async def test_a_path_that_is_rejected_is_the_reason_of_the_failure(tmp_path: Path) -> None:
    runtime = FakeRuntime(now=now)
    task = a_task_with(MountSpec(type=MountKind.BIND, source="/etc", target="/of-host"))

    async with an_agent(tmp_path, runtime, [task]) as agent:
        status = agent.status(task)

    assert status.state is TaskState.RESTARTING
    assert status.message.startswith(
        "w1 does not allow tasks to mount /etc: see bind_paths; restarting"
    )
    assert runtime.orders == []


@in_virtual_time
async def test_a_volume_is_released_once_its_task_has_stopped(tmp_path: Path) -> None:
    runtime, task = FakeRuntime(now=now), a_task_with(a_mount())

    async with an_agent(tmp_path, runtime, [task], volumes=[DATA]) as agent:
        held = agent.volumes.task_ids()
        agent.executor.assign([stopped(task)])
        await asyncio.sleep(5)
        after = agent.volumes.task_ids()

    assert held == {task.id}
    assert not after


async def test_a_volume_is_not_deleted_during_a_copy(tmp_path: Path) -> None:
    volumes = volumes_of(tmp_path, fake_mount_drivers(tmp_path))

    async with volumes.mounted(DATA) as directory:
        with pytest.raises(FailedPrecondition, match="a copy is still in progress"):
            await volumes.delete(DATA)

        assert directory.is_dir()
