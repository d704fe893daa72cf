"""Tests that both runtimes run several containers of one task in one sandbox."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.protocols import Runtime, StartRequest
from warren.model import containers
from warren.model.errors import DriverError, RuntimeUnavailable
from warren.model.instances import Instance, InstanceState
from warren.model.resources import ResourceLimits, Resources
from warren.model.security import Security
from warren.model.sidecars import Sidecar

from tests.contract.drivers.runtime.test_security import words
from tests.contract.support.images import BUSYBOX
from tests.contract.support.start_requests import SLEEPS, a_start_request

TUNNEL = Sidecar(name="tunnel", image=BUSYBOX, command=SLEEPS)


def requests(log_dir: Path, sidecar: Sidecar = TUNNEL, **own: Any) -> list[StartRequest]:
    """Returns the requests for the service's own container and for its sidecar."""
    order = a_start_request(log_dir, sidecars=(sidecar,), **own)
    return [
        replace(
            order,
            task=replace(order.task, template=view),
            container=name,
            whole_template=order.task.template,
            log_path=order.log_path.parent / name / "0.log",
        )
        for name, view in containers.by_name(order.task.template).items()
    ]


async def start_both(runtime: Runtime, own: StartRequest, sidecar: StartRequest) -> list[Instance]:
    first = await runtime.start(sidecar)
    return [await runtime.start(replace(own, sandbox_id=first.sandbox_id)), first]


async def test_containers_share_the_sandbox_until_the_last_is_removed(
    runtime: Runtime, log_dir: Path
) -> None:
    own, sidecar = await start_both(runtime, *requests(log_dir))

    assert await runtime.instances() == (own, sidecar)
    assert (own.container, sidecar.container) == ("", "tunnel")
    assert (own.sandbox_id, own.address) == (sidecar.sandbox_id, sidecar.address)
    await runtime.remove(sidecar)
    assert await runtime.instances() == (own,)
    await runtime.remove(own)
    assert await runtime.instances() == ()


async def test_a_failed_start_leaves_the_sidecar_running(runtime: Runtime, log_dir: Path) -> None:
    with pytest.raises(DriverError):
        await start_both(runtime, *requests(log_dir, user="nobody-here"))

    left = await runtime.instances()
    assert [(each.container, each.state) for each in left] == [("tunnel", InstanceState.RUNNING)]


async def test_a_container_does_not_start_without_its_sidecars_sandbox(
    runtime: Runtime, log_dir: Path
) -> None:
    own, sidecar = requests(log_dir)
    first = await runtime.start(sidecar)
    await runtime.remove(first)

    with pytest.raises(RuntimeUnavailable, match=r"the sandbox of web\.1 has stopped"):
        await runtime.start(replace(own, sandbox_id=first.sandbox_id))


async def test_each_container_has_its_own_privileges_and_limits(
    real_runtime: Containerd, log_dir: Path
) -> None:
    limited = replace(TUNNEL, resources=Resources(limits=ResourceLimits(pids=8)))
    security = Security(privileged=True, ulimits={"sigpending": "300"})
    started = await start_both(real_runtime, *requests(log_dir, limited, security=security))

    script = "ulimit -i; mkdir /m; mount -t tmpfs none /m && echo mounted; "
    script += "for i in 1 2 3 4 5 6 7 8; do sleep 5 >&- 2>&- & done"
    own, sidecar = [await words(real_runtime, each, script) for each in started]

    assert own == ["300", "mounted"]
    assert ("300" in sidecar, "mounted" in sidecar, "fork:" in sidecar) == (False, False, True)


async def test_a_sidecar_without_an_image_uses_the_sandbox_image(
    runtime: Runtime, log_dir: Path
) -> None:
    without_image = replace(TUNNEL, image="", command=())

    own, sidecar = await start_both(runtime, *requests(log_dir, without_image))

    assert sidecar.state is InstanceState.RUNNING
    assert sidecar.image_digest != own.image_digest


async def test_a_sidecar_that_starts_first_can_stay_out_of_the_hosts_pid_namespace(
    real_runtime: Containerd, log_dir: Path
) -> None:
    own, sidecar = requests(log_dir, host_pid=True)
    private = replace(sidecar.task, template=replace(sidecar.task.template, host_pid=False))

    started = await start_both(real_runtime, own, replace(sidecar, task=private))

    script = "ls -l /proc/self/ns/pid"
    namespaces = [(await words(real_runtime, each, script))[-1] for each in started]
    host = str(Path("/proc/self/ns/pid").readlink())  # noqa: ASYNC240 - /proc does not block
    assert [each == host for each in namespaces] == [True, False]
