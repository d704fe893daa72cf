"""Tests the volume driver contract, with real mounts and a real task.

The test machine's kernel may lack NFS. The driver therefore gets a `mount` that bind-mounts a
directory in place of each export, and the tests check the command that would have run.
"""

import errno
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.host import commands
from warren.drivers.host.host_mounts import SystemMounts, is_mounted, mounted
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.volumes.builtin import LocalVolumes, NfsVolumes
from warren.model.errors import DriverError
from warren.model.instances import Instance
from warren.testing import volume_contract
from warren.testing.builders import a_volume
from warren.testing.fake_volumes import FakeVolumes
from warren.testing.volume_contract import Subject

from tests.contract.support.start_requests import a_start_request

Law = Callable[[Subject], Awaitable[None]]
EXPORTS = {
    "options": {"server": "192.0.2.30", "path": "/export/data", "options": "nfsvers=4.2"},
    "other_options": {"server": "192.0.2.30", "path": "/export/logs"},
}


class Exports:
    """Replaces `mount` and an NFS server, using local directories as exports."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.ran: list[Sequence[str]] = []

    async def __call__(self, command: Sequence[str]) -> tuple[int, str, str]:
        self.ran.append(command)
        if command[0] == "mount":
            export = self._directory / command[-2].partition(":/")[2]
            export.mkdir(parents=True, exist_ok=True)
            command = ("mount", "--bind", str(export), command[-1])
        return await commands.run(command)


@pytest.fixture
async def exports(tmp_path: Path) -> AsyncIterator[Exports]:
    yield Exports(tmp_path / "exports")
    for point in mounted():
        if point.startswith(str(tmp_path)):
            await commands.run(("umount", "--lazy", point))


def nfs(directory: Path, exports: Exports) -> NfsVolumes:
    return NfsVolumes(directory / "volumes", SystemMounts(exports))


@pytest.fixture(params=["fake", "local", "nfs"])
def subject(request: pytest.FixtureRequest, tmp_path: Path, exports: Exports) -> Subject:
    if request.param == "fake":
        return Subject(make=lambda: FakeVolumes(tmp_path))
    if request.param == "local":
        return Subject(make=lambda: LocalVolumes(tmp_path / "volumes"))
    return Subject(
        make=lambda: nfs(tmp_path, exports),
        driver="nfs",
        deletes=False,
        measures=False,
        options=EXPORTS["options"],
        other_options=EXPORTS["other_options"],
    )


@pytest.mark.parametrize("law", volume_contract.CHECKS, ids=lambda law: law.__name__)
async def test_volume_drivers_keep_the_contract(law: Law, subject: Subject) -> None:
    await law(subject)


async def test_deleting_a_volume_follows_no_link(subject: Subject, tmp_path: Path) -> None:
    driver, volume = subject.make(), a_volume(driver=subject.driver, options=subject.options)
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "row").write_text("1")
    (await driver.mount(volume) / "link").symlink_to(outside)

    await driver.delete(volume)

    assert (outside / "row").read_text() == "1"


async def test_an_export_is_mounted_once_and_unmounted_with_the_last_task(
    tmp_path: Path, exports: Exports
) -> None:
    driver = nfs(tmp_path, exports)
    volume = a_volume(driver="nfs", options=EXPORTS["options"])
    target = tmp_path / "volumes" / "data.v1"

    assert await driver.mount(volume) == await driver.mount(volume) == target
    await driver.unmount(volume)

    source = "192.0.2.30:/export/data"
    assert exports.ran == [
        ("mount", "-t", "nfs", "-o", "nfsvers=4.2,retry=0", "--", source, str(target)),
        ("umount", "--lazy", str(target)),
    ]
    assert not target.exists()


async def test_a_server_that_refuses_is_named_with_its_reason(tmp_path: Path) -> None:
    async def refuse(_: Sequence[str]) -> tuple[int, str, str]:
        return 32, "", "mount.nfs: access denied by server"

    driver = NfsVolumes(tmp_path, SystemMounts(refuse))

    with pytest.raises(DriverError) as caught:
        await driver.mount(a_volume(driver="nfs", options=EXPORTS["options"]))

    assert str(caught.value) == (
        "cannot mount 192.0.2.30:/export/data: mount.nfs: access denied by server"
    )


async def test_a_mounted_export_that_does_not_answer_is_an_error(
    tmp_path: Path, exports: Exports, monkeypatch: pytest.MonkeyPatch
) -> None:
    def stale(_: Path) -> None:
        raise OSError(errno.ESTALE, os.strerror(errno.ESTALE))

    driver, volume = nfs(tmp_path, exports), a_volume(driver="nfs", options=EXPORTS["options"])
    await driver.mount(volume)
    monkeypatch.setattr(os, "statvfs", stale)

    with pytest.raises(DriverError, match="cannot use volume data: Stale file handle"):
        await driver.mount(volume)


@pytest.mark.parametrize(
    ("options", "refusal"),
    [
        ({"server": "-v"}, "options.server: '-v' is neither a host name nor an address"),
        (
            {"options": "soft,bind"},
            "options.options: 'bind' is not an allowed mount option; see nfs(5)",
        ),
    ],
)
async def test_invalid_options_stored_by_an_earlier_release_are_not_mounted(
    tmp_path: Path, exports: Exports, options: dict[str, str], refusal: str
) -> None:
    volume = a_volume(driver="nfs", options={**EXPORTS["options"], **options})

    with pytest.raises(DriverError) as caught:
        await nfs(tmp_path, exports).mount(volume)

    assert str(caught.value) == f"cannot mount volume data: {refusal}"
    assert exports.ran == []


async def test_memory_is_mounted_with_its_size_and_mode_and_is_gone_after(tmp_path: Path) -> None:
    mounts, target = SystemMounts(), tmp_path / "memory"

    await mounts.mount("tmpfs", "tmpfs", target, ("size=65536", "mode=0750"))

    assert is_mounted(target)
    assert target.stat().st_mode & 0o7777 == 0o750
    with pytest.raises(OSError, match="No space left"):
        (target / "file").write_bytes(b"x" * 200_000)
    await mounts.unmount(target)
    assert not target.exists()


async def run_shell(runtime: Containerd, instance: Instance, command: str) -> tuple[int, str]:
    """Returns the exit code and output of a shell command in the task."""
    answer = await runtime.execute(instance, ["sh", "-c", command], timedelta(seconds=10))
    return answer.exit_code, answer.stdout.decode()


async def test_what_a_task_writes_the_next_one_reads(
    real_runtime: Containerd, tmp_path: Path, log_dir: Path
) -> None:
    path = await LocalVolumes(tmp_path / "volumes").mount(a_volume(uid=1234, mode="0700"))
    writable = Mount(source=path, target="/data", read_only=False)
    order = replace(a_start_request(log_dir, user="1234"), mounts=(writable,))
    first = await real_runtime.start(order)

    assert await run_shell(real_runtime, first, "echo 1 > /data/row && echo written") == (
        0,
        "written\n",
    )
    await real_runtime.stop(first, signal="SIGKILL", grace=timedelta())
    await real_runtime.remove(first)
    reader = Mount(source=path, target="/data", read_only=True)
    other = a_start_request(log_dir, task="web-2-bbbbb", user="1234")
    second = await real_runtime.start(replace(other, mounts=(reader,)))

    assert await run_shell(real_runtime, second, "cat /data/row") == (0, "1\n")
    assert (await run_shell(real_runtime, second, "echo 2 2>&1 > /data/row"))[0] != 0
