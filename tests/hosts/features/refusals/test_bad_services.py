"""Tests that an invalid service fails with one line that names the field or the task."""

import subprocess
from collections.abc import Callable
from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.waits import wait_service_gone

from tests.harness.shared import CLUSTER, REGISTRY

Playbook = Callable[..., subprocess.CompletedProcess[str]]
IMAGE = f"{REGISTRY}/hello:1"


@pytest.mark.parametrize(
    ("service", "sentence"),
    [
        (f"name: web, image: '{IMAGE}', ports: [{{targt: 80}}]", "web.ports[0].targt: unknown key"),
        (
            f"name: web, image: '{IMAGE}', ports: [{{target: 80, published: 8080}}]",
            "web.ports[0].published: 8080/tcp is already published by service hello",
        ),
    ],
)
def test_an_invalid_field_is_reported_and_nothing_is_created(
    playbook: Playbook, client: Client, service: str, sentence: str
) -> None:
    """The first case is rejected on the control node. Only the cluster can detect the second."""
    run = playbook("deploy-service.yml", "-e", f"{{service: {{{service}}}}}")

    assert run.returncode != 0
    assert sentence in run.stdout
    assert "web" not in {view.service.spec.name for view in client.list_services()}


@pytest.mark.parametrize(
    ("image", "sentence"),
    [
        (f"{REGISTRY}/missing:9", f"{REGISTRY}/missing:9 does not exist"),
        (f"{CLUSTER.gateway}:5998/hello:1", f"registry {CLUSTER.gateway}:5998 is down"),
    ],
)
def test_an_unavailable_image_is_reported_with_the_reason(
    playbook: Playbook, client: Client, image: str, sentence: str
) -> None:
    run = playbook("deploy-service.yml", "-e", f"{{service: {{name: web, image: '{image}'}}}}")

    client.delete_service("web")
    wait_service_gone(client, "web", timeout=timedelta(seconds=30))
    assert run.returncode != 0
    assert sentence in run.stdout


def test_a_task_that_fits_no_node_reports_the_missing_resource(
    playbook: Playbook, client: Client
) -> None:
    resources = "{reservations: {memory: 4TiB}}"
    service = f"{{service: {{name: web, image: '{IMAGE}', resources: {resources}}}}}"

    run = playbook("deploy-service.yml", "-e", service, "-e", "deploy_wait_timeout=5")

    client.delete_service("web")
    wait_service_gone(client, "web", timeout=timedelta(seconds=30))
    assert run.returncode != 0
    assert "no node has 4 TiB of memory free (5 of 5)" in run.stdout
