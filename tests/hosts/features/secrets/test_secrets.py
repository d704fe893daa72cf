"""Tests that a secret reaches its tasks on real hosts and leaks nowhere else."""

import subprocess
import uuid
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path

import pytest
from warren.client import rollouts
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model import manifest
from warren.model.secrets import ConfigReference, ConfigSpec, SecretReference, SecretSpec
from warren.model.services import ServiceSpec
from warren.model.units import parse_duration

from tests.harness.commands import run
from tests.harness.documented import services_in
from tests.harness.shared import FLEET, HOSTS, REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.markers import Marker, places_of
from tests.hosts.support.tasks import run_in_task

IMAGE = f"{REGISTRY}/hello:1"
MINUTE = timedelta(minutes=1)
NEEDS_GOOD = "busybox grep -q good /run/secrets/p && exec busybox sleep 99999"
Playbook = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields a name for a service, a secret and a config, and removes them afterwards."""
    name = f"scratch-{uuid.uuid4().hex[:6]}"
    yield name
    if any(view.service.spec.name == name for view in client.list_services()):
        client.delete_service(name)
        wait_service_gone(client, name, timeout=MINUTE)
    client.delete_secret(name)
    client.delete_config(name)


def deploy(client: Client, name: str) -> None:
    spec = ServiceSpec(
        name=name,
        image=IMAGE,
        secrets=(SecretReference(name=name, target="db/password", uid=7, mode="0440"),),
        configs=(ConfigReference(name=name, target="/etc/settings", template=True),),
    )
    client.apply_service(spec, ("name", "image", "secrets", "configs"))
    wait_service(client, name, timeout=MINUTE)


def test_a_secret_is_in_its_task_and_nowhere_else(
    client: Client, playbook: Playbook, name: str, tmp_path: Path
) -> None:
    one, two = Marker(), Marker()
    client.apply_secret(SecretSpec(name=name), (), one.value)
    client.apply_config(ConfigSpec(name=name), (), b"{{ task.name }} on {{ node.name }}")
    deploy(client, name)
    node = client.get_service(name).node_names[0]

    read = run_in_task(client, name, "busybox cat /run/secrets/db/password")
    assert read.encode() == one.value
    mode = run_in_task(client, name, "busybox stat -c '%a %u' /run/secrets/db/password")
    assert mode == "440 7"
    assert run_in_task(client, name, "busybox cat /etc/settings") == f"{name}.1 on {node}"
    assert run_in_task(client, name, "echo x > /run/secrets/new 2> /dev/null; echo $?") != "0"
    for place in one.places():
        assert place.startswith(("/run/warren/files/", "/run/warren/tasks/")), place

    variables = tmp_path / "value.yml"
    variables.write_text(f'{{secret_name: {name}, secret_value: "{two.value.decode()}"}}\n')
    rotated = playbook("rotate-secret.yml", "-e", f"@{variables}", "-vvv")
    variables.unlink()
    assert rotated.returncode == 0, rotated.stdout
    assert two.value.decode() not in rotated.stdout + rotated.stderr
    read = run_in_task(client, name, "busybox cat /run/secrets/db/password")
    assert read.encode() == two.value

    client.delete_service(name)
    wait_service_gone(client, name, timeout=MINUTE)
    assert client.delete_secret(name)
    wait_until(lambda: not places_of(one, two), seconds=60)


def test_a_bad_secret_version_is_rolled_back(client: Client, name: str) -> None:
    client.apply_secret(SecretSpec(name=name), (), b"good")
    client.apply_config(ConfigSpec(name=name), (), b"x")
    spec = ServiceSpec(
        name=name,
        image=IMAGE,
        command=("busybox", "sh", "-c", NEEDS_GOOD),
        secrets=(SecretReference(name=name, target="p"),),
    )
    client.apply_service(spec, ("name", "image", "command", "secrets"))
    wait_service(client, name, timeout=MINUTE)

    applied = client.apply_secret(SecretSpec(name=name), (), b"bad")

    with pytest.raises(rollouts.RolloutWaitFailed, match="rolled back to revision 1"):
        rollouts.wait_followers(client, applied.rollouts, timeout=parse_duration("3m"))
    assert client.get_service(name).service.spec.secrets[0].pinned == 1


def test_a_secret_variable_reaches_the_program_and_no_answer_or_log(client, name):
    """Runs the example of docs/deploy/secrets.md with a program that prints its password."""
    value = Marker().value
    client.apply_secret(SecretSpec(name=name), (), value)
    (example,) = (each for each in services_in("deploy/secrets.md") if each["name"] == "billing")
    example["secrets"][0]["name"] = name
    script = 'test ! -e /run/secrets && echo "cannot log in with $DB_PASSWORD"; exit 3'
    example |= {"name": name, "image": IMAGE, "command": ["busybox", "sh", "-c", script]}
    example["restart"] = {"condition": "none"}

    applied = client.apply_service(*manifest.parse_service(example))
    wait_until(lambda: any(t.status.last_log for t in client.get_service(name).tasks), seconds=60)

    view = client.get_service(name)
    assert view.tasks[0].status.last_log == "cannot log in with (hidden)"
    warren = ("warren", "--context", FLEET)
    assert value.decode() in run(*warren, "logs", name).stdout
    events = run(*warren, "events", "--since", "5m", "-o", "json").stdout
    journals = [on_host(host, "journalctl --since -5min") for host in HOSTS]
    assert name in events
    assert not [
        text for text in (repr(applied), repr(view), events, *journals) if value.decode() in text
    ]
