"""Tests which processes count as an orchestrator's overhead, and how they are measured."""

import os
import time

import pytest

from tests.bench import hosts
from tests.bench.processes import Process


@pytest.mark.parametrize(
    ("program", "cgroup", "component"),
    [
        ("dockerd", "0::/m4/system.slice/docker.service", "docker"),
        ("docker-proxy", "0::/m4/system.slice/docker.service", "docker"),
        ("/usr/bin/containerd-shim-runc-v2", "0::/m4/system.slice/containerd.service", hosts.SHIMS),
        ("/catatonit", "0::/m1/warren.slice/cri-containerd-1f.scope", hosts.SANDBOXES),
        ("/bin/catatonit", "0::/m4/system.slice/docker-1f.scope", ""),
        ("sshd", "0::/m4/system.slice/ssh.service", ""),
    ],
)
def test_overhead_is_everything_except_tasks_and_the_operating_system(
    program: str, cgroup: str, component: str
) -> None:
    assert hosts.component_of(program, cgroup, "docker|containerd") == component


def test_cpu_time_includes_the_process_and_its_exited_children() -> None:
    children = os.times().children_user + os.times().children_system
    before = time.process_time()

    seconds = Process(pid=os.getpid()).seconds_with_children

    assert before - 1e-6 <= seconds - children <= time.process_time() + 1e-6
