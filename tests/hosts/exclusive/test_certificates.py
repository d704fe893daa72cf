"""Tests that certificates lose their permissions after a demotion or a CA rotation."""

from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from subprocess import CompletedProcess
from typing import Any

import pytest
from warren.client import contexts, issuing
from warren.client.client import Client, connect
from warren.model.accesses import AccessRole
from warren.model.errors import PermissionDenied, Unavailable
from warren.model.nodes import NodeRole, NodeSpec, NodeState

from tests.harness.shared import FLEET
from tests.harness.waiting import wait_until

Fleet = Callable[..., str]
WORKER = (NodeRole.WORKER,)


def test_a_demoted_manager_loses_its_manager_permissions(
    client: Client, fleet: Fleet, addresses: dict[str, str], tmp_path: Path
) -> None:
    name = next(each for each in ("m2", "m3") if each != client.get_cluster().leader)
    files = copied(fleet, name, tmp_path)

    set_roles(client, name, WORKER)
    wait_until(lambda: "raft" not in fleet("ssh", name, "ls /var/lib/warren").split(), seconds=40)
    with (
        connect(endpoints=[f"{addresses['m1']}:7443"], **files) as former,
        pytest.raises(PermissionDenied, match="is worker"),
    ):
        former.list_secrets()
    assert managers(client) == {"m1", "m2", "m3"} - {name}

    set_roles(client, name, (NodeRole.MANAGER, *WORKER))
    wait_until(lambda: "manager" in subject_of(fleet, name), seconds=20)
    fleet("ssh", name, "systemctl start warren-manager")
    wait_until(lambda: managers(client) == {"m1", "m2", "m3"}, seconds=40)


def test_certificates_of_the_old_ca_are_rejected(
    client: Client,
    fleet: Fleet,
    addresses: dict[str, str],
    playbook: Callable[..., CompletedProcess[str]],
) -> None:
    idle = issuing.issue(client, "idle", role=AccessRole.VIEWER, valid=timedelta(days=1))
    contexts.save("idle", idle)
    before = client.get_cluster().ca_digest

    played = playbook("rotate-ca.yml", "-e", "warren_ca_overlap=0s")

    assert played.returncode == 0, played.stdout
    with connect(context=FLEET) as renewed:
        assert renewed.get_cluster().ca_digest != before
        states = {view.node.spec.name: view.node.status.state for view in renewed.list_nodes()}
    assert states == dict.fromkeys(addresses, NodeState.READY)
    for name in addresses:
        pki = "/var/lib/warren/pki"
        assert "node.crt: OK" in fleet(
            "ssh", name, f"openssl verify -CAfile {pki}/ca.crt {pki}/node.crt"
        )
    with connect(context="idle", timeout=3) as left, pytest.raises(Unavailable):
        left.get_cluster()
    contexts.remove("idle")


def set_roles(client: Client, name: str, roles: tuple[NodeRole, ...]) -> None:
    client.apply_node(name, NodeSpec(name=name, roles=roles), ("roles",))


def managers(client: Client) -> set[str]:
    return {view.node.spec.name for view in client.get_cluster().managers if view.reachable}


def subject_of(fleet: Fleet, name: str) -> str:
    return fleet("ssh", name, "openssl x509 -noout -subject -in /var/lib/warren/pki/node.crt")


def copied(fleet: Fleet, name: str, directory: Path) -> dict[str, Any]:
    """Copies the node's credentials and returns them as options for `connect`."""
    paths = {}
    for option, file in (
        ("ca_cert", "ca.crt"),
        ("client_cert", "node.crt"),
        ("client_key", "node.key"),
    ):
        path = directory / file
        path.write_text(fleet("ssh", name, f"cat /var/lib/warren/pki/{file}"))
        paths[option] = str(path)
    return paths
