"""Tests the effect of `security` settings from inside a real container."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from warren.drivers.runtime.containerd import Containerd
from warren.drivers.runtime.protocols import Runtime
from warren.model import hardening
from warren.model.errors import DriverError
from warren.model.instances import Instance
from warren.model.security import Capabilities, Device, Security
from warren.model.services import TaskTemplate

from tests.contract.drivers.runtime.test_containerd import _SOON, output_of
from tests.contract.support.start_requests import a_start_request

pytestmark = pytest.mark.usefixtures("each_oci_runtime")
_NET_BIND_SERVICE = 10
_USUAL = 0xA80425FB
"""The bitmask of Docker's 14 default capabilities."""


async def words(runtime: Containerd, instance: Instance, script: str) -> list[str]:
    """Returns the words that a shell command in the task prints to stdout and stderr."""
    answer = await runtime.execute(instance, ["sh", "-c", f"({script}) 2>&1; true"], _SOON)
    return answer.stdout.decode().split()


async def status_of(runtime: Containerd, instance: Instance) -> dict[str, str]:
    """Returns the fields of /proc/self/status for a process in the task."""
    text = await output_of(runtime, instance, "cat /proc/self/status")
    return {key: value.strip() for key, _, value in (li.partition(":") for li in text.splitlines())}


async def test_containers_have_dockers_defaults(real_runtime: Containerd, log_dir: Path) -> None:
    started = await real_runtime.start(a_start_request(log_dir))

    status = await status_of(real_runtime, started)
    memory = await output_of(real_runtime, started, "df -k /dev/shm | tail -n 1")

    assert int(status["CapEff"], 16) == _USUAL
    assert (status["NoNewPrivs"], status["Seccomp"]) == ("1", "2")
    assert await output_of(real_runtime, started, "touch /x") == ""
    assert memory.split()[1] == str(64 * 1024)


async def test_a_hardened_task_has_nothing_to_write_to_and_one_capability(
    real_runtime: Containerd, log_dir: Path
) -> None:
    template = hardening.in_effect(TaskTemplate(image="", security=Security(hardened=True)))

    started = await real_runtime.start(a_start_request(log_dir, security=template.security))
    status = await status_of(real_runtime, started)

    assert int(status["CapBnd"], 16) == int(status["CapEff"], 16) == 1 << _NET_BIND_SERVICE
    assert (status["NoNewPrivs"], status["Seccomp"]) == ("1", "2")
    for path in ("/x", "/etc/hosts"):
        assert "Read-only" in await words(real_runtime, started, f"echo 1 > {path}")


async def test_a_service_may_choose_its_rights(real_runtime: Containerd, log_dir: Path) -> None:
    security = Security(
        capabilities=Capabilities(add=("cap_chown", "KILL"), drop=("all",)),
        no_new_privileges=False,
        seccomp="unconfined",
        sysctls={"net.ipv4.tcp_fin_timeout": "17", "net.ipv4.ip_unprivileged_port_start": "90"},
    )

    started = await real_runtime.start(a_start_request(log_dir, security=security))
    status = await status_of(real_runtime, started)
    settings = "cd /proc/sys/net/ipv4; cat tcp_fin_timeout ip_unprivileged_port_start"

    assert int(status["CapEff"], 16) == 1 << 0 | 1 << 5
    assert (status["NoNewPrivs"], status["Seccomp"]) == ("0", "0")
    assert await words(real_runtime, started, settings) == ["17", "90"]


async def test_a_custom_profile_is_enforced(real_runtime: Containerd, log_dir: Path) -> None:
    calls = [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}]
    profile = json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": calls}).encode()
    order = a_start_request(log_dir, security=Security(seccomp="no-directories"))

    started = await real_runtime.start(replace(order, seccomp=profile))

    assert "permitted" in await words(real_runtime, started, "mkdir /x")
    assert await words(real_runtime, started, "touch /x") == []


async def test_with_init_nothing_stays_a_zombie(real_runtime: Containerd, log_dir: Path) -> None:
    """Uses `sleep` as the main process, because it never reaps children."""
    started = await real_runtime.start(
        a_start_request(log_dir, init=True, command=("sleep", "3600"))
    )

    reaped = "orphan=$(sh -c 'true & echo $!'); while [ -e /proc/$orphan ]; do :; done"

    assert await output_of(real_runtime, started, reaped) == ""


async def test_ulimits_hold_for_the_process_and_for_commands_beside_it(
    real_runtime: Containerd, log_dir: Path
) -> None:
    """Excludes the soft `nofile` limit of exec commands. See decision 51."""
    security = Security(ulimits={"nofile": "100:200", "sigpending": "300:400", "core": "0"})
    command = ("sh", "-c", "ulimit -Sn; ulimit -Hn; sleep 3600")
    order = a_start_request(log_dir, security=security, command=command)

    started = await real_runtime.start(order)
    beside = await words(real_runtime, started, "ulimit -Si; ulimit -Hi; ulimit -Hn; ulimit -c")
    own = await words(real_runtime, started, "grep 'open files' /proc/1/limits")

    assert beside == ["300", "400", "200", "0"]
    assert own[:5] == ["Max", "open", "files", "100", "200"]


async def test_a_device_of_the_node_may_be_given(real_runtime: Containerd, log_dir: Path) -> None:
    devices = (Device(path="/dev/zero", target="/dev/nothing", read_only=True),)

    started = await real_runtime.start(a_start_request(log_dir, security=Security(devices=devices)))

    assert await words(real_runtime, started, "head -c 3 /dev/nothing | wc -c") == ["3"]


async def test_a_privileged_task_has_the_rights_of_root_on_its_node(
    real_runtime: Containerd, log_dir: Path
) -> None:
    started = await real_runtime.start(a_start_request(log_dir, security=Security(privileged=True)))

    status = await status_of(real_runtime, started)

    assert int(status["CapEff"], 16) & ~_USUAL
    assert status["Seccomp"] == "0"
    assert await words(real_runtime, started, "mkdir /m; mount -t tmpfs none /m") == []


@pytest.mark.parametrize(
    ("security", "reason"),
    [
        (
            Security(sysctls={"net.ipv4.no_such_thing": "1"}),
            "this node's kernel has no sysctl net.ipv4.no_such_thing",
        ),
        (
            Security(sysctls={"net.ipv4.tcp_fin_timeout": "soon"}),
            "invalid value for sysctl net.ipv4.tcp_fin_timeout",
        ),
        (Security(ulimits={"nofile": "unlimited"}), "its ulimits exceed what this node allows"),
    ],
)
async def test_settings_that_the_kernel_rejects_are_reported(
    real_runtime: Containerd, log_dir: Path, security: Security, reason: str
) -> None:
    with pytest.raises(DriverError) as refused:
        await real_runtime.start(a_start_request(log_dir, security=security))

    assert str(refused.value) == f"cannot start web.1: {reason}"
    assert await real_runtime.instances() == ()


async def test_a_task_has_the_names_that_its_service_gives_it(
    runtime: Runtime, log_dir: Path
) -> None:
    names: Any = {"hostname": "db", "extra_hosts": {"nas": "192.0.2.9", "ldap.local": "192.0.2.8"}}

    started = await runtime.start(a_start_request(log_dir, **names))
    answer = await runtime.execute(started, ["cat", "/etc/hosts"], _SOON)

    assert answer.stdout.decode().splitlines()[2:] == [
        f"{started.address} db",
        "192.0.2.8 ldap.local",
        "192.0.2.9 nas",
    ]
