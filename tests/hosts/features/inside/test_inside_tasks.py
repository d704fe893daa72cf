"""Tests container security settings and the task connection plugin on real hosts."""

import json
import subprocess
import uuid
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.client.client import Client
from warren.client.waits import wait_service_gone

from tests.harness.commands import run
from tests.harness.shared import REGISTRY

Playbook = Callable[..., subprocess.CompletedProcess[str]]
NAME = "{{ inventory_hostname }}"
INSPECT_SCRIPT = """
import json, os, resource, socket

def refusal(path):
    try:
        open(path, "w").close()
    except OSError as error:
        return error.strerror

status = dict(line.split(":", 1) for line in open("/proc/self/status"))
socket.socket().bind(("", 80))
print(json.dumps({
    "user": os.getuid(),
    "capabilities": int(status["CapBnd"], 16),
    "rights": [int(status["NoNewPrivs"]), int(status["Seccomp"])],
    "writes": [refusal("/x"), refusal("/etc/hosts"), refusal("/tmp/x")],
    "files": resource.getrlimit(resource.RLIMIT_NOFILE),
    "timeout": open("/proc/sys/net/ipv4/tcp_fin_timeout").read().strip(),
    "names": [socket.gethostname(), socket.gethostbyname("nas.example")],
    "first": open("/proc/1/comm").read().strip(),
}))
"""
EXPECTED_SETTINGS = {
    "user": 1000,
    "capabilities": 1 << 10,  # NET_BIND_SERVICE
    "rights": [1, 2],
    "writes": ["Read-only file system", "Read-only file system", None],
    "files": [200, 200],
    "timeout": "15",
    "names": ["gateway", "192.0.2.9"],
    "first": "catatonit",
}


@pytest.fixture(scope="module")
def image() -> str:
    return run("tests/harness/images/python/build.sh", REGISTRY).stdout.strip()


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields a unique service name, and removes the service afterwards."""
    name = f"inside-{uuid.uuid4().hex[:6]}"
    yield name
    client.delete_service(name)
    wait_service_gone(client, name, timeout=timedelta(seconds=60))


def a_service(name: str, image: str) -> dict[str, Any]:
    """Returns a fully hardened service with one task on each Debian release."""
    return {
        "name": name,
        "image": image,
        "replicas": 2,
        "user": "1000",
        "init": True,
        "hostname": "gateway",
        "extra_hosts": {"nas.example": "192.0.2.9"},
        "stop_grace_period": "1s",
        "placement": {"spread": ["node.os_version"], "constraints": ["node.kernel >= 5"]},
        "security": {
            "hardened": True,
            "ulimits": {"nofile": 200},
            "sysctls": {"net.ipv4.tcp_fin_timeout": 15},
        },
    }


def test_a_hardened_task_has_its_settings_and_works_as_an_ansible_host(
    playbook: Playbook, client: Client, image: str, name: str, tmp_path: Path
) -> None:
    deployed = playbook("deploy-service.yml", "-e", json.dumps({"service": a_service(name, image)}))
    assert deployed.returncode == 0, deployed.stdout
    (tmp_path / "here").write_bytes(bytes(range(256)) * 5000)

    played = playbook(*inside(tmp_path, f"{name}.1", f"{name}.2"))

    assert played.returncode == 0, played.stdout
    assert len(set(client.get_service(name).node_names[:2]) - {"w2"}) == 1
    for task in (f"{name}.1", f"{name}.2"):
        assert json.loads((tmp_path / f"{task}.json").read_text()) == EXPECTED_SETTINGS
        assert (tmp_path / task).read_bytes() == (tmp_path / "here").read_bytes()


def inside(directory: Path, *tasks: str) -> tuple[str, ...]:
    """Returns the arguments for a play that inspects the tasks and copies a file in and out."""
    there = "/tmp/there"
    steps = [
        {
            "ansible.builtin.command": {"argv": ["python3", "-c", INSPECT_SCRIPT]},
            "register": "asked",
        },
        {"ansible.builtin.copy": {"src": f"{directory}/here", "dest": there, "mode": "0600"}},
        {"ansible.builtin.fetch": {"src": there, "dest": f"{directory}/{NAME}", "flat": True}},
        {
            "ansible.builtin.copy": {
                "content": "{{ asked.stdout }}",
                "dest": f"{directory}/{NAME}.json",
                "mode": "0600",
            },
            "delegate_to": "localhost",
            "vars": {"ansible_connection": "local"},
        },
    ]
    play = {"hosts": "inside", "gather_facts": False, "tasks": steps}
    (directory / "play.yml").write_text(yaml.safe_dump([play]))
    settings = {"ansible_connection": "warren.core.task", "ansible_become": False}
    group = {"hosts": dict.fromkeys(tasks), "vars": settings}
    (directory / "hosts.yml").write_text(yaml.safe_dump({"inside": group}))
    return ("-i", str(directory / "hosts.yml"), str(directory / "play.yml"))
