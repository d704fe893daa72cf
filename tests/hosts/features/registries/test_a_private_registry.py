"""Tests pulls from a registry with a password and a private CA, on real hosts.

The test uses a wrong, a correct and a rotated password, and checks that none of them leaks.
"""

import json
import subprocess
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path

import pytest
import yaml
from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.secrets import SecretSpec
from warren.model.services import Placement, PullPolicy, ServiceSpec
from warren.model.tasks import Task

from tests.contract.support import registries
from tests.contract.support.registries import Settings
from tests.harness.commands import run
from tests.harness.fleet.registry import program
from tests.harness.shared import CLUSTER, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.markers import Marker

PULLING = "w1,w2"
SETTINGS = Settings(host=CLUSTER.gateway, port=5443, tls=True, htpasswd="nobody:x\n")
IMAGE = f"{SETTINGS.address}/hello:{uuid.uuid4().hex[:8]}"
USER = "deploy"
IN_MEMORY = "/run/warren/files/"
"""The directory in which workers keep secrets. It is in memory."""
MINUTE = timedelta(minutes=1)
Playbook = Callable[..., subprocess.CompletedProcess[str]]


@dataclass(frozen=True, slots=True, kw_only=True)
class Registry:
    """A running registry with one account and an image that no host has."""

    directory: Path

    def let_in(self, password: Marker) -> None:
        """Replaces the account's password."""
        command = ("mkpasswd", "--method=bcrypt", "--stdin")
        hashed = subprocess.run(
            command, input=password.text, capture_output=True, check=True, text=True
        )
        accounts = f"{USER}:{hashed.stdout.strip()}\n"
        registries.set_accounts(self.directory, SETTINGS, accounts)

    def push(self, password: Marker) -> None:
        accounts = self.directory / "accounts.json"
        entry = {"username": USER, "password": password.text}
        accounts.write_text(json.dumps({"auths": {SETTINGS.address: as_docker(entry)}}))
        options = ("--src-tls-verify=false", "--dest-tls-verify=false", "--authfile", str(accounts))
        source, target = f"docker://{REGISTRY}/hello:1", f"docker://{IMAGE}"
        run("skopeo", "copy", "--quiet", *options, source, target)
        accounts.unlink()

    @property
    def certificate(self) -> str:
        return registries.certificate_of(self.directory, SETTINGS).read_text()


@pytest.fixture
def registry(playbook: Playbook, tmp_path: Path) -> Iterator[Registry]:
    """Yields a registry whose certificate the hosts trust, and reverts their configuration
    afterwards.
    """
    settings = replace(SETTINGS, program=str(program()))
    with registries.running(tmp_path, settings):
        found = Registry(directory=tmp_path)
        known = [
            {"host": REGISTRY, "insecure": True},
            {"host": SETTINGS.address, "ca_certificate": found.certificate},
        ]
        variables = tmp_path / "registries.yml"
        variables.write_text(yaml.safe_dump({"warren_containerd_registries": known}))
        options = ("site.yml", "--limit", PULLING, "--tags", "containerd")
        done = playbook(*options, "-e", f"@{variables}")
        assert done.returncode == 0, done.stdout[-3000:]
        yield found
        done = playbook(*options)
        assert done.returncode == 0, done.stdout[-3000:]


@pytest.fixture
def name(client: Client) -> Iterator[str]:
    """Yields a name for a secret and a prefix for services, and removes them afterwards."""
    name = f"scratch-{uuid.uuid4().hex[:6]}"
    yield name
    for view in client.list_services():
        found = view.service.spec.name
        if found.startswith(name):
            client.delete_service(found)
            wait_service_gone(client, found, timeout=MINUTE)
    client.delete_secret(name)


def as_docker(entry: dict[str, str]) -> dict[str, str]:
    """Returns the credentials as an entry of a Docker auth file, for skopeo."""
    text = f"{entry['username']}:{entry['password']}"
    encoded = subprocess.run(["base64", "-w0"], input=text, capture_output=True, text=True)
    return {"auth": encoded.stdout}


def credentials(password: Marker) -> bytes:
    return json.dumps({"username": USER, "password": password.text}).encode()


def on(node: str, service: str, image: str, **values: object) -> ServiceSpec:
    placement = Placement(constraints=(f"node.name == {node}",))
    return ServiceSpec(name=service, image=image, placement=placement, **values)  # type: ignore[arg-type]


def tasks_of(client: Client, service: str) -> tuple[Task, ...]:
    return tuple(task for task in client.get_service(service).tasks if task.wanted)


def runs_on(client: Client, service: str) -> str:
    """Returns the node of the service's only task, or "" if the service has not converged."""
    view = client.get_service(service)
    return view.node_names[0] if view.status.converged else ""


def test_every_node_pulls_with_the_current_password(
    client: Client, playbook: Playbook, registry: Registry, name: str, tmp_path: Path
) -> None:
    wrong, right, later = Marker(), Marker(), Marker()
    registry.let_in(right)
    registry.push(right)
    fields = ("image", "registry_secret", "placement")
    guarded = on("w1", name, IMAGE, registry_secret=name)

    # A wrong password is reported and retried, and does not affect another service on the node.
    client.apply_secret(SecretSpec(name=name), (), credentials(wrong))
    client.apply_service(guarded, fields)
    refusal = (
        f"cannot pull image {IMAGE}: registry {SETTINGS.address} rejected the credentials of "
        f"secret {name}; restarting in "
    )
    wait_until(lambda: any(t.status.failures > 1 for t in tasks_of(client, name)), seconds=60)
    wait_until(lambda: tasks_of(client, name)[0].status.message.startswith(refusal), seconds=60)
    client.apply_service(on("w1", f"{name}-beside", f"{REGISTRY}/hello:1"), ("image", "placement"))
    wait_service(client, f"{name}-beside", timeout=MINUTE)
    (refused,) = tasks_of(client, name)
    assert all(place.startswith(IN_MEMORY) for place in wrong.places())

    # With the correct password, the same task starts on its next attempt.
    client.apply_secret(SecretSpec(name=name), (), credentials(right))
    wait_until(lambda: runs_on(client, name) == "w1", seconds=150)
    (running,) = tasks_of(client, name)
    assert running.id == refused.id
    kept = right.places()
    assert kept != []
    assert all(place.startswith(IN_MEMORY) for place in kept)
    assert wrong.places() == []

    # A rotated password restarts no task and is not printed. The next pull uses it, on another
    # node.
    registry.let_in(later)
    variables = tmp_path / "value.yml"
    variables.write_text(json.dumps({"secret_name": name, "secret_value": to_json(later)}))
    rotated = playbook("rotate-secret.yml", "-e", f"@{variables}", "-vvv")
    variables.unlink()
    assert rotated.returncode == 0, rotated.stdout
    assert later.text not in rotated.stdout + rotated.stderr
    (untouched,) = tasks_of(client, name)
    assert (untouched.id, untouched.status) == (running.id, running.status)
    client.apply_service(on("w2", name, IMAGE), ("placement",))
    wait_until(lambda: runs_on(client, name) == "w2", seconds=150)
    assert all(place.startswith(IN_MEMORY) for place in later.places())
    assert right.places() == []

    # With `pull: always`, a service without credentials cannot use the image that the node has.
    client.apply_service(
        on("w2", f"{name}-bare", IMAGE, pull=PullPolicy.ALWAYS), ("image", "placement", "pull")
    )
    wants = f"cannot pull image {IMAGE}: registry {SETTINGS.address} requires credentials"
    wait_until(lambda: tasks_of(client, f"{name}-bare"), seconds=60)
    wait_until(
        lambda: tasks_of(client, f"{name}-bare")[0].status.message.startswith(wants), seconds=60
    )

    client.delete_service(name)
    wait_service_gone(client, name, timeout=MINUTE)
    assert client.delete_secret(name)
    wait_until(lambda: not later.places(), seconds=60)


def to_json(password: Marker) -> str:
    """Returns the credentials as a Jinja expression, as they would appear in an inventory."""
    return f"{{{{ {{'username': '{USER}', 'password': '{password.text}'}} | to_json }}}}"
