"""Tests that the edits of CDI devices reach real containers."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.protocols import Runtime
from warren.model.cdi import ContainerEdits, DeviceMount, DeviceNode, Hook

from tests.contract.drivers.runtime.test_security import words
from tests.contract.support.start_requests import a_start_request


async def test_the_runtime_attaches_devices(runtime: Runtime) -> None:
    assert await runtime.attaches_devices()


@pytest.mark.usefixtures("each_oci_runtime")
async def test_every_kind_of_edit_applies(
    real_runtime: Containerd, log_dir: Path, tmp_path: Path
) -> None:
    (tmp_path / "library").write_text("driver\n")
    (tmp_path / "library").chmod(0o644)
    mount = DeviceMount(source=f"{tmp_path}/library", target="/lib/cuda.so", options=("ro", "bind"))
    script = f"echo $STAGE > {tmp_path}/hook"
    hook = Hook(
        stage="createContainer", path="/bin/sh", args=("sh", "-c", script), env=("STAGE=1",)
    )
    zero = DeviceNode(path="/dev/dri/card0", type="c", major=1, minor=5, mode=0o600)
    edits = (
        ContainerEdits(env=("VISIBLE=void",), mounts=(mount,), hooks=(hook,), groups=(44,)),
        ContainerEdits(nodes=(zero,)),
    )
    request = a_start_request(log_dir, user="app", env={"VISIBLE": "all"})

    started = await real_runtime.start(replace(request, device_edits=edits))

    probe = "echo $VISIBLE; cat /lib/cuda.so; head -c 3 /dev/dri/card0 | wc -c"
    assert await words(real_runtime, started, probe) == ["void", "driver", "3"]
    assert "44" in await words(real_runtime, started, "grep Groups: /proc/1/status")
    assert (tmp_path / "hook").read_text() == "1\n"
