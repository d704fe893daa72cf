"""Tests on a real containerd that a task cannot tell a pre-created sandbox from a new one."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.drivers.runtime.containerd import Containerd
from warren.model.errors import DriverError
from warren.model.instances import InstanceState
from warren.model.security import Security
from warren.model.services import ResourceLimits, Resources
from warren.testing.fake_reserve import FakeReserve

from tests.contract.conftest import CLUSTER
from tests.contract.drivers.runtime.test_runtime import wait_exited
from tests.contract.support import namespaces
from tests.contract.support.private_containerd import PrivateContainerd
from tests.contract.support.start_requests import FAILS, a_start_request

_SOON = timedelta(seconds=10)
WHO_AM_I = (
    "hostname; echo $HOSTNAME; cat /etc/hostname /etc/resolv.conf;"
    " cat /proc/sys/net/ipv4/ip_unprivileged_port_start; grep -E 'Seccomp:|CapEff' /proc/1/status"
)


@pytest.fixture
async def runtime(
    real_runtime: Containerd, containerd: PrivateContainerd
) -> AsyncIterator[Containerd]:
    """Provides a runtime with a reserve. `real_runtime` has none, as in `reset.yml`, and cleans
    up.
    """
    keeping = a_worker(containerd)
    yield keeping
    await keeping.close()


def a_worker(containerd):
    return Containerd(
        containerd.endpoint,
        cluster_id=CLUSTER,
        cgroup_parent=containerd.cgroup_parent,
        keeps_reserve=True,
    )


def order(log_dir, **options):
    return replace(
        a_start_request(log_dir, **options),
        dns_servers=("10.88.1.1",),
        dns_domain="warren.internal",
    )


def of_reserve(containerd):
    """Returns the IDs of the sandboxes created for the reserve, whether used or not."""
    ctr = f"ctr -a {containerd.socket} -n k8s.io containers ls -q"
    return set(namespaces.run(f'{ctr} labels."warren.reserve"==true').split())


def limits_of_processes(containerd, task_id):
    parents = Path("/sys/fs/cgroup").glob(f"*{containerd.cgroup_parent}/{task_id}")
    root = Path(f"/sys/fs/cgroup{containerd.cgroup_parent}/{task_id}")
    files = (file for parent in (root, *parents) for file in parent.rglob("pids.max"))
    return {file.read_text() for file in files} - {"max\n"}


async def fill(runtime, containerd, size=1):
    await runtime.instances()
    while await runtime.reserve.adjust(size):
        await runtime.instances()
    return of_reserve(containerd)


async def seen_inside(runtime, instance, script=WHO_AM_I):
    answer = await runtime.execute(instance, ["sh", "-c", script], _SOON)
    assert (answer.exit_code, answer.stderr) == (0, b"")
    return answer.stdout.decode()


@pytest.mark.usefixtures("each_oci_runtime")
async def test_a_task_sees_the_same_as_in_a_sandbox_of_its_own(runtime, containerd, log_dir):
    wanted = order(log_dir, stack="shop")
    own = await runtime.start(wanted)
    expected = await seen_inside(runtime, own)
    await runtime.remove(own)
    ready = await fill(runtime, containerd)
    assert await runtime.instances() == ()

    started = await runtime.start(wanted)

    assert {started.sandbox_id} == ready
    assert await seen_inside(runtime, started) == expected
    assert expected.split()[:3] == ["web.1"] * 3
    assert await runtime.instances() == (started,)
    assert await runtime.start(wanted) == started
    await runtime.remove(started)
    assert of_reserve(containerd) == set()


async def test_the_next_attempt_under_another_worker_sees_the_same(runtime, containerd, log_dir):
    ready = await fill(runtime, containerd)
    await runtime.start(order(log_dir, command=FAILS))
    ended = await wait_exited(runtime, "web-1-aaaaa")
    later = a_worker(containerd)
    assert await fill(later, containerd, size=0) == ready

    second = await later.start(order(log_dir, attempt=1, sandbox_id=ended.sandbox_id))

    await later.close()
    assert (second.sandbox_id, second.address) == (ended.sandbox_id, ended.address)
    script = "hostname; grep nameserver /etc/resolv.conf"
    assert await seen_inside(runtime, second, script) == "web.1\nnameserver 10.88.1.1\n"


async def test_limits_and_usage_are_the_tasks_own(runtime, containerd, log_dir):
    await fill(runtime, containerd)

    started = await runtime.start(
        order(log_dir, resources=Resources(limits=ResourceLimits(pids=20)))
    )

    assert limits_of_processes(containerd, "web-1-aaaaa") == {"20\n"}
    assert list(await runtime.usages([started])) == ["web-1-aaaaa"]


async def test_a_task_with_sysctls_gets_a_sandbox_of_its_own(runtime, containerd, log_dir):
    ready = await fill(runtime, containerd)
    security = Security(sysctls={"net.ipv4.ip_unprivileged_port_start": "80"})

    started = await runtime.start(order(log_dir, security=security))

    assert started.sandbox_id not in ready
    assert await fill(runtime, containerd) == ready


async def test_a_sandbox_whose_start_failed_serves_nobody_else(runtime, containerd, log_dir):
    used = await fill(runtime, containerd)
    with pytest.raises(DriverError):
        await runtime.start(order(log_dir, command=("/none",)))

    (ready,) = await fill(runtime, containerd)

    assert ready not in used


async def test_a_dead_sandbox_is_skipped(runtime, containerd, real_runtime, log_dir):
    (dead,) = await fill(runtime, containerd)
    await real_runtime.remove(*await real_runtime.instances())

    started = await runtime.start(order(log_dir))

    assert (started.sandbox_id == dead, started.state) == (False, InstanceState.RUNNING)


async def test_sandboxes_of_another_worker_or_network_are_recreated(runtime, containerd):
    first = await fill(runtime, containerd)
    later = a_worker(containerd)

    second = await fill(later, containerd)
    later.reserve.discard()
    third = await fill(later, containerd)
    none = await fill(later, containerd, size=0)

    await later.close()
    assert (len(first | second | third), len(third), none) == (3, 1, set())


async def test_tasks_that_start_together_get_one_each(runtime, containerd, log_dir):
    ready = await fill(runtime, containerd, size=2)
    orders = [order(log_dir, task=f"web-{slot}-aaaaa") for slot in (1, 2, 3)]

    *started, _ = await asyncio.gather(*map(runtime.start, orders), fill(runtime, containerd, 2))

    sandboxes = {each.sandbox_id for each in started}
    assert (len(sandboxes), sandboxes >= ready) == (3, True)
    assert await runtime.instances() == tuple(started)


@pytest.fixture(params=["fake", "real"])
def either(request):
    """Provides a reserve, and a function that lists its sandboxes after polling the runtime."""
    if request.param == "fake":
        fake = FakeReserve()

        async def of_fake():
            return set(fake.sandboxes)

        return fake, of_fake
    real, containerd = request.getfixturevalue("runtime"), request.getfixturevalue("containerd")

    async def of_real():
        await real.instances()
        return of_reserve(containerd)

    return real.reserve, of_real


async def steps(either, size):
    """Returns the sandboxes before the first step toward `size`, and after each step."""
    reserve, sandboxes = either
    found = [await sandboxes()]
    while await reserve.adjust(size):
        found.append(await sandboxes())
    return found


async def test_each_step_makes_or_removes_one_sandbox(either):
    up, down = await steps(either, 2), await steps(either, 0)

    assert [len(each) for each in up + down] == [0, 1, 2, 2, 1, 0]


async def test_discarded_sandboxes_are_removed_before_new_ones_are_made(either):
    old = (await steps(either, 1))[-1]

    either[0].discard()
    found = await steps(either, 1)

    assert [len(each) for each in found] == [1, 0, 1]
    assert found[-1] != old
