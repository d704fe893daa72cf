"""Tests that container start errors have the same message with every OCI runtime."""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from warren.core.tasks.lifecycle import normalize_exec_error
from warren.drivers.host.protocols import Mount
from warren.drivers.runtime.containerd import Containerd
from warren.model.errors import DriverError
from warren.worker.logs.task_logs import last_line

from tests.contract.support.start_requests import a_start_request

pytestmark = pytest.mark.usefixtures("each_oci_runtime")


@pytest.mark.parametrize(
    ("template", "reason"),
    [
        ({"command": ("serve",)}, "serve is not in the image, or not in its PATH"),
        ({"command": ("/srv/web",)}, "/srv/web is not in the image"),
        ({"command": ("/etc",)}, "/etc is not executable"),
        ({"command": ("",)}, "the command is empty"),
        ({"working_dir": "/etc/passwd"}, "working_dir /etc/passwd is a file in the image"),
    ],
)
async def test_invalid_process_settings_are_reported(
    real_runtime: Containerd, log_dir: Path, template: dict[str, Any], reason: str
) -> None:
    with pytest.raises(DriverError) as refused:
        await real_runtime.start(a_start_request(log_dir, **template))

    assert str(refused.value) == f"cannot start web.1: {reason}"


@pytest.mark.parametrize(("source", "target"), [(".", "/etc/passwd"), ("file", "/bin")])
async def test_a_mount_that_does_not_fit_is_named(
    real_runtime: Containerd, log_dir: Path, tmp_path: Path, source: str, target: str
) -> None:
    (tmp_path / "file").touch()
    mount = Mount(source=tmp_path / source, target=target, read_only=True)

    with pytest.raises(DriverError) as refused:
        await real_runtime.start(replace(a_start_request(log_dir), mounts=(mount,)))

    assert str(refused.value) == (
        f"cannot start web.1: cannot mount at {target}: a directory would be mounted over a file, "
        "or the reverse"
    )


@pytest.mark.parametrize(
    ("content", "reason"), [("x", "exec format error"), ("#!/no\n", "no such file or directory")]
)
async def test_a_program_that_the_kernel_does_not_take_leaves_one_line(
    real_runtime: Containerd, log_dir: Path, tmp_path: Path, content: str, reason: str
) -> None:
    (tmp_path / "web").write_text(content)
    (tmp_path / "web").chmod(0o755)
    mount = Mount(source=tmp_path / "web", target="/web", read_only=True)
    order = replace(a_start_request(log_dir, command=("/web",)), mounts=(mount,))

    await real_runtime.start(order)
    async with asyncio.timeout(30):
        while not (line := last_line(order.log_path)):  # noqa: ASYNC110 - a file tells nobody
            await asyncio.sleep(0.02)

    assert normalize_exec_error(line) == f"exec /web: {reason}"
