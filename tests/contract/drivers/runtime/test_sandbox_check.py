"""Tests on a real containerd that the check finds what prevents sandboxes, and nothing else."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from warren.drivers.runtime import sandbox_check
from warren.drivers.runtime.cni import CniNetwork
from warren.drivers.runtime.containerd import Containerd
from warren.model.errors import DriverError
from warren.model.instances import InstanceState
from warren.model.security import Security

from tests.contract.drivers.runtime.test_reserve import a_worker, fill, of_reserve
from tests.contract.support import images, namespaces
from tests.contract.support.private_containerd import PrivateContainerd
from tests.contract.support.start_requests import a_start_request


@pytest.fixture
async def runtime(
    real_runtime: Containerd, containerd: PrivateContainerd
) -> AsyncIterator[Containerd]:
    """Provides a runtime whose check has passed."""
    keeping = a_worker(containerd)
    await keeping.reserve.check()
    yield keeping
    await keeping.close()


@contextmanager
def without_the_plugin(containerd: PrivateContainerd) -> Iterator[None]:
    plugin = containerd.cni_bin_dir / "ptp"
    away = plugin.rename(plugin.with_name("away"))
    try:
        yield
    finally:
        away.rename(plugin)


@contextmanager
def without_the_image(containerd: PrivateContainerd) -> Iterator[None]:
    ctr = f"ctr -a {containerd.socket} -n k8s.io images"
    namespaces.run(f"{ctr} rm --sync {images.PAUSE}")
    try:
        yield
    finally:
        namespaces.run(f"{ctr} import {containerd.directory}/pause.tar")


@contextmanager
def without_runc(containerd: PrivateContainerd) -> Iterator[None]:
    containerd.oci_runtime.unlink()
    try:
        yield
    finally:
        containerd.use("runc")


def created(containerd: PrivateContainerd) -> int:
    return (containerd.directory / "containerd.log").read_text().count("returns sandbox id")


async def test_a_success_leaves_nothing_and_is_not_repeated(runtime, containerd):
    before = created(containerd)

    await runtime.reserve.check()

    assert (created(containerd), of_reserve(containerd)) == (before, set())


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        (without_the_plugin, r"the CNI plugin ptp is not in /\S+; run site.yml"),
        (without_the_image, f"the sandbox image is missing; run site.yml .*{images.PAUSE}"),
    ],
)
async def test_a_fault_is_found_before_a_task_fails(runtime, containerd, log_dir, fault, cause):
    running = await runtime.start(a_start_request(log_dir))

    with fault(containerd):
        for _ in range(6):
            with pytest.raises(DriverError, match=f"cannot create a sandbox: {cause}"):
                await runtime.reserve.check()
            await runtime.instances()
        assert len(of_reserve(containerd)) <= 3
    await runtime.reserve.check()

    assert await fill(runtime, containerd, size=0) == set()
    assert [(each.container_id, each.state) for each in await runtime.instances()] == [
        (running.container_id, InstanceState.RUNNING)
    ]


async def test_a_removed_program_is_found_before_a_task_fails(runtime, containerd, monkeypatch):
    monkeypatch.setenv("PATH", str(containerd.oci_runtime.parent), prepend=":")
    await runtime.reserve.check()

    with without_runc(containerd), pytest.raises(DriverError, match="cannot create a sandbox"):
        await runtime.reserve.check()


async def test_any_other_fault_is_found_after_a_failed_start(runtime, containerd, log_dir):
    with without_runc(containerd):
        with pytest.raises(DriverError):
            await runtime.start(a_start_request(log_dir))
        with pytest.raises(DriverError, match=r"cannot create a sandbox: .*oci-runtime"):
            await runtime.reserve.check()

    await runtime.reserve.check()


async def test_any_other_fault_is_found_when_the_success_expires(runtime, containerd, monkeypatch):
    monkeypatch.setattr(sandbox_check, "VALID_SECONDS", 0)
    runtime.reserve.discard()
    await runtime.reserve.check()

    with without_runc(containerd), pytest.raises(DriverError, match="cannot create a sandbox"):
        await runtime.reserve.check()


async def test_the_error_of_one_task_is_not_the_fault_of_the_node(runtime, log_dir):
    security = Security(sysctls={"net.core.no_such_setting": "1"})
    with pytest.raises(DriverError, match="has no sysctl"):
        await runtime.start(a_start_request(log_dir, security=security))

    await runtime.reserve.check()


async def test_a_node_without_a_free_address_passes(runtime, containerd, log_dir, tmp_path: Path):
    network = CniNetwork(containerd.cni_config_dir, shared_dir=tmp_path, leases_dir=tmp_path)
    await network.configure("10.88.2.0/30", 1420)
    async with asyncio.timeout(10):
        while "10.88.2.0/30" not in (await runtime._status_info())["cniconfig"]:
            await runtime.instances()
    await runtime.start(a_start_request(log_dir))
    with pytest.raises(DriverError, match="no IP addresses available"):
        await runtime.reserve.adjust(1)

    await runtime.reserve.check()
