"""Tests a terminal through a follower's gateway. tests/hosts/dashboard/ uses it in a browser."""

import base64
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
import requests
from warren.client import contexts
from warren.client.client import Client
from warren.model.clusters import ClusterSpec

from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until
from tests.hosts.support.sidecars import deploy, shell
from tests.hosts.support.tasks import run_in_task
from tests.terraform.gateway import PORT, Gateway

NAME = "terminal"


@pytest.fixture
def follower(client: Client, addresses: dict[str, str], tmp_path: Path) -> Iterator[Gateway]:
    """Yields the gateway of a follower, and runs a task."""
    cluster = client.get_cluster()
    name = next(name for name in ("m1", "m2") if name != cluster.leader)
    (tmp_path / "ca.pem").write_text(contexts.load(FLEET).ca_cert)
    deploy(client, {"name": NAME, **shell("trap exit TERM; busybox sleep 600 & wait")})
    yield Gateway.enable(client, [addresses[name]], tmp_path / "ca.pem")
    client.apply_cluster(ClusterSpec(gateway_port=cluster.spec.gateway_port), ("gateway_port",))
    client.delete_service(NAME)


def test_a_command_gets_input_and_ends_with_its_connection(client: Client, follower: Gateway):
    api = f"https://{follower.addresses[0]}:{PORT}/api/v1"
    script = 'read a; echo "got $a $(busybox stty size)"; exec busybox sleep 4242'
    start = {"command": ["busybox", "sh", "-c", script], "columns": 90, "rows": 30}
    with requests.Session() as session:
        session.trust_env, session.verify = False, str(follower.ca)
        session.headers["authorization"] = f"Bearer {follower.token}"

        url = f"{api}/tasks/{NAME}.1/terminal"
        with session.post(url, json=start, stream=True, timeout=20) as response:
            lines = map(json.loads, filter(None, response.iter_lines()))
            url = f"{api}/terminals/{next(lines)['terminal']}/input"
            typed = {"sequence": 1, "data": base64.b64encode(b"it\r").decode()}
            assert session.post(url, json=typed, timeout=20).status_code == 204
            output = b""
            while b"got it 30 90" not in output:
                output += base64.b64decode(next(lines)["output"])

    wait_until(lambda: "4242" not in run_in_task(client, NAME, "busybox ps -o args"), seconds=20)
