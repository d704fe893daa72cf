"""Tests that secrets and configs in a real runtime are read-only and readable only by their
users.
"""

import shutil
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.files.protocols import PlacedFile
from warren.drivers.files.task_files import HostTaskFiles
from warren.drivers.runtime.containerd import Containerd
from warren.model.instances import Instance

from tests.contract.support.start_requests import a_start_request

FILES = (
    PlacedFile(path="/run/secrets/db/password", data=b"marker-1c", uid=1234, mode=0o400),
    PlacedFile(path="/run/secrets/root", data=b"marker-2d", mode=0o400),
    PlacedFile(path="/etc/settings.ini", data=b"settings", mode=0o444),
)


@pytest.fixture
def files(tmp_path: Path) -> Iterator[HostTaskFiles]:
    directory = Path(tempfile.mkdtemp(dir="/dev/shm", prefix="warren-"))
    yield HostTaskFiles(directory, tmp_path)
    shutil.rmtree(directory)


async def run_shell(runtime: Containerd, instance: Instance, command: str) -> tuple[int, str]:
    """Returns the exit code and output of a shell command in the task."""
    answer = await runtime.execute(instance, ["sh", "-c", command], timedelta(seconds=10))
    return answer.exit_code, answer.stdout.decode()


async def test_a_task_can_read_its_own_files(
    real_runtime: Containerd, files: HostTaskFiles, log_dir: Path
) -> None:
    order = a_start_request(log_dir, user="1234")
    order = replace(order, mounts=files.place(order.task.id, FILES))

    started = await real_runtime.start(order)

    own = await run_shell(real_runtime, started, "cat /run/secrets/db/password /etc/settings.ini")
    assert own == (0, "marker-1csettings")
    assert (await run_shell(real_runtime, started, "cat /run/secrets/root 2>&1"))[0] == 1
    for path in ("/run/secrets/new", "/run/secrets/db/password", "/etc/settings.ini"):
        assert (await run_shell(real_runtime, started, f"echo x 2>&1 > {path}"))[0] != 0
    assert "marker" not in (await run_shell(real_runtime, started, "env"))[1]


async def test_root_of_a_task_cannot_write_either(
    real_runtime: Containerd, files: HostTaskFiles, log_dir: Path
) -> None:
    order = a_start_request(log_dir)
    order = replace(order, mounts=files.place(order.task.id, FILES))

    started = await real_runtime.start(order)

    assert await run_shell(real_runtime, started, "cat /run/secrets/root") == (0, "marker-2d")
    assert (await run_shell(real_runtime, started, "echo x 2>&1 > /run/secrets/root"))[0] != 0


async def test_another_task_cannot_see_the_files(
    real_runtime: Containerd, files: HostTaskFiles, log_dir: Path
) -> None:
    order = a_start_request(log_dir)
    await real_runtime.start(replace(order, mounts=files.place(order.task.id, FILES)))

    other = await real_runtime.start(a_start_request(log_dir, task="web-2-bbbbb"))

    assert (await run_shell(real_runtime, other, "cat /run/secrets/root 2>&1"))[0] == 1


async def test_files_persist_for_the_next_attempt_and_are_then_removed(
    real_runtime: Containerd, files: HostTaskFiles, log_dir: Path
) -> None:
    order = a_start_request(log_dir)
    first = await real_runtime.start(replace(order, mounts=files.place(order.task.id, FILES)))
    await real_runtime.stop(first, signal="", grace=timedelta(seconds=5))

    again = replace(
        a_start_request(log_dir, attempt=1, sandbox_id=first.sandbox_id),
        mounts=files.place(order.task.id, FILES),
    )
    second = await real_runtime.start(again)

    assert await run_shell(real_runtime, second, "cat /run/secrets/root") == (0, "marker-2d")
    for instance in (first, second):
        await real_runtime.stop(instance, signal="", grace=timedelta())
        await real_runtime.remove(instance)
    files.remove(order.task.id)
    assert files.task_ids() == frozenset()
