"""Runs the Terraform example with the real `tofu` and a deployer's token, on real hosts."""

import zipfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.client import contexts
from warren.client.client import Client, connect
from warren.model.clusters import ClusterSpec
from warren.model.errors import NotFound
from warren.model.nodes import NodeState

from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task, wait_connected
from tests.terraform.gateway import Gateway
from tests.terraform.tofu import Tofu, install_provider

MANAGERS = ("m1", "m2", "m3")
EXAMPLE = (ROOT / "examples/terraform/main.tf").read_text()
SHOP = "warren_service.shop"
PASSWORD = "correct-horse-battery"


@pytest.fixture(scope="module")
def gateway(
    addresses: dict[str, str], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Gateway]:
    for version in ("1", "2"):
        run("examples/hello/build.sh", REGISTRY, version)
    ca = tmp_path_factory.mktemp("gateway") / "ca.pem"
    ca.write_text(contexts.load(FLEET).ca_cert)
    with connect(context=FLEET) as client:
        try:
            yield Gateway.enable(client, [addresses[name] for name in MANAGERS], ca)
        finally:
            client.apply_cluster(ClusterSpec(gateway_port=0), ("gateway_port",))
            for user in ("terraform", "by-hand"):
                with suppress(NotFound):
                    client.revoke_access(user)


@pytest.fixture(scope="module")
def cli_config(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return install_provider(tmp_path_factory.mktemp("mirror"))


@pytest.fixture
def tofu(gateway: Gateway, cli_config: Path, tmp_path: Path) -> Iterator[Tofu]:
    variables = {"TF_VAR_image": f"{REGISTRY}/hello:1", "TF_VAR_db_password": PASSWORD}
    made = Tofu(tmp_path, cli_config, {**gateway.variables(), **variables})
    made.write(EXAMPLE)
    yield made
    made.write(EXAMPLE)
    made.succeed("destroy", "-auto-approve")
    for collection in ("services", "secrets", "configs", "volumes", "routes"):
        assert not [name for name in gateway.names(collection) if name.startswith("shop")]


def test_apply_drift_import_rollback_and_destroy(
    tofu: Tofu, gateway: Gateway, client: Client, tmp_path: Path, playbook: Callable[..., Any]
) -> None:
    tofu.plan()
    with zipfile.ZipFile(tofu.directory / "plan") as plan:
        assert not any(PASSWORD.encode() in plan.read(name) for name in plan.namelist())
    tofu.succeed("apply", "plan")
    assert PASSWORD not in (tofu.directory / "terraform.tfstate").read_text()
    wait_connected(client, "shop")
    assert run_in_task(client, "shop", "busybox cat /run/secrets/shop-db-password") == PASSWORD
    assert tofu.json("output", "-json", "running_tasks") == 2
    assert tofu.plan().actions == {}

    gateway.ask("PATCH", "/services/shop", {"replicas": 3})
    drift = tofu.plan()
    assert (drift.actions, drift.before[SHOP]["manifest"]["replicas"]) == ({SHOP: "update"}, 3)

    tofu.succeed("state", "rm", SHOP)
    tofu.succeed("import", SHOP, "shop")
    tofu.apply()
    service = client.get_service("shop")
    assert (service.service.revision, service.status.running) == (1, 2)

    declared = {"owner": "ansible", "services": {"shop": {"replicas": 3}}}
    task = {"warren.core.warren_apply": declared}
    local = {"ansible_connection": "warren.core.control_node"}
    play = {"hosts": "localhost", "gather_facts": False, "vars": local, "tasks": [task]}
    (tmp_path / "play.yml").write_text(yaml.safe_dump([play]))
    assert "is owned by terraform-shop" in playbook(str(tmp_path / "play.yml")).stdout

    tofu.write(EXAMPLE.replace("replicas  = 2", 'replicas = 2, command = ["busybox", "false"]'))
    assert "rolled back to revision 1" in tofu.fail("apply", "-auto-approve")
    assert tofu.plan().actions == {SHOP: "update"}
    # Until the failed task has stopped, a plan has an update that waits for the service.
    wait_until(lambda: client.get_service("shop").status.converged, seconds=60)
    assert tofu.plan(EXAMPLE).actions == {}


def test_an_apply_survives_the_loss_of_its_manager(
    tofu: Tofu,
    gateway: Gateway,
    client: Client,
    addresses: dict[str, str],
    fleet: Callable[..., str],
) -> None:
    leader = next(view.node.spec.name for view in client.list_nodes() if view.leader)
    in_order = sorted(MANAGERS, key=lambda name: name != leader)
    # The context's client certificate is the other way to authenticate.
    tofu.environment |= {"WARREN_GATEWAYS": "", "WARREN_TOKEN": "", "WARREN_CONTEXT": "copy"}
    context = replace(
        contexts.load(FLEET), endpoints=tuple(f"{addresses[n]}:7443" for n in in_order)
    )
    contexts.write_private(
        tofu.directory / ".config/warren/contexts/copy.yml", contexts.to_text(context)
    )
    on_workers = 'replicas = 2, placement = { constraints = ["node.role != manager"] }'
    tofu.apply(EXAMPLE.replace("replicas  = 2", on_workers))
    tofu.environment["TF_VAR_image"] = f"{REGISTRY}/hello:2"

    try:
        with tofu.start("apply", "-auto-approve") as process:
            wait_until(lambda: client.get_service("shop").service.revision == 2, seconds=60)
            fleet("kill", leader)
            was_running = process.poll() is None
            output, _ = process.communicate()
    finally:
        fleet("start", leader)

    assert (was_running, process.returncode) == (True, 0), output
    service = client.get_service("shop")
    assert (service.service.revision, service.status.up_to_date) == (2, 2)
    assert tofu.plan().actions == {}
    wait_until(
        lambda: all(v.node.status.state is NodeState.READY for v in client.list_nodes()), seconds=90
    )
    wait_until(gateway.is_up, seconds=60)
