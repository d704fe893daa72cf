"""Tests that tasks keep running while their node is renamed and renamed back."""

import subprocess
from collections.abc import Callable
from datetime import timedelta

from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.services import Placement, ServiceMode, ServiceSpec

from tests.harness.shared import REGISTRY

NODE = "w2"
MINUTE = timedelta(minutes=1)
Playbook = Callable[..., subprocess.CompletedProcess[str]]


def test_a_renamed_node_keeps_its_tasks(client: Client, playbook: Playbook) -> None:
    stays = ServiceSpec(
        name="stays",
        image=f"{REGISTRY}/hello:1",
        mode=ServiceMode.GLOBAL,
        placement=Placement(constraints=(f"node.name in {NODE}, edge-2",)),
    )
    client.apply_service(stays, ("image", "mode", "placement"))
    wait_service(client, "stays", timeout=MINUTE)
    before = client.get_service("stays")
    rename = ("rename-node.yml", "--limit", NODE)
    renamed = (*rename, "-e", "warren_node_name=edge-2")

    done = playbook(*renamed)
    after = client.get_service("stays")
    again = playbook(*renamed)
    back = playbook(*rename)

    assert [each.returncode for each in (done, again, back)] == [0, 0, 0], done.stdout
    assert " changed=0 " in again.stdout
    assert (before.node_names, after.node_names) == ((NODE,), ("edge-2",))
    assert [task.id for task in after.tasks] == [task.id for task in before.tasks]
    assert client.get_service("stays").node_names == (NODE,)
    client.delete_service("stays")
    wait_service_gone(client, "stays", timeout=MINUTE)
