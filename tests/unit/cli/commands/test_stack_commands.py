"""Tests how the CLI lists and removes stacks."""

import json
from pathlib import Path

import pytest
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.cli.command import CliResult, Run, escaped

FILE = """
services:
  shop-web: {stack: shop, image: "web:1", secrets: [{name: shop-key}]}
  shop-db: {stack: shop, image: "db:1", aliases: [postgres], open_ports: true}
secrets: {shop-key: {value: hunter2}}
volumes: {shop-data: {}}
"""


@pytest.fixture
def shop(warren: Run, manager: InMemoryManager, tmp_path: Path) -> None:
    """Deploys a stack that has an owner, and a service that is not in a stack."""
    file = tmp_path / "shop.yml"
    file.write_text(FILE)
    assert warren("apply", "-f", str(file), "--owner", "shop").code == 0
    manager.put(ServiceSpec(name="db", image="db:1"))


@pytest.mark.usefixtures("shop")
def test_stacks_are_listed_with_services_that_are_not_running(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="blog", stack="blog", image="fails"))

    listed = warren("stack", "ls")
    data = json.loads(warren("stack", "ls", "-o", "json", "--filter", "name=shop").out)

    assert listed.out == (
        "NAME  SERVICES  TASKS  STATUS\n"
        f"blog  1         0/1    blog: {escaped(manager.reason('blog'))}\n"
        "shop  2         2/2    running\n"
    )
    status = {"desired": 2, "running": 2, "converged": True, "reason": ""}
    assert data == [{"name": "shop", "services": ["shop-db", "shop-web"], "status": status}]


@pytest.mark.usefixtures("shop")
def test_services_and_tasks_of_a_stack_are_listed(warren: Run) -> None:
    table = warren("stack", "services", "shop").out
    services = warren("stack", "services", "shop", "-q")
    tasks = json.loads(warren("stack", "ps", "shop", "-o", "json").out)
    filtered = [
        warren("service", "ls", "-q", "--filter", f"{of}=shop") for of in ("stack", "owner")
    ]

    assert table == (
        "NAME      REVISION  TASKS  IMAGE  PORTS  STATUS\n"
        "shop-db   1         1/1    db:1   open   running\n"
        "shop-web  1         1/1    web:1  -      running\n"
    )
    assert services.out == "shop-db\nshop-web\n"
    assert [task["name"] for task in tasks] == ["shop-db.1", "shop-web.1"]
    assert filtered == [services, services]


@pytest.mark.parametrize("verb", ["ps", "services", "rm"])
def test_an_unknown_stack_is_reported(warren: Run, verb: str) -> None:
    assert warren("stack", verb, "nope") == CliResult(1, "", "warren: stack nope not found\n")


@pytest.mark.usefixtures("shop")
def test_a_stack_is_removed_as_one_and_keeps_its_data(
    warren: Run, manager: InMemoryManager
) -> None:
    manager.put(ServiceSpec(name="shop-tool", stack="shop", image="tool:1"))
    keeps = "volume shop-data: retained: use --volumes to remove it with its data"

    planned = warren("stack", "rm", "shop", "--dry-run")
    untouched = set(manager.state.services)
    removed = warren("stack", "rm", "shop")

    names = ("service shop-tool", "service shop-db", "service shop-web", "secret shop-key")
    assert planned.out.splitlines() == [*(f"{name}: will be removed" for name in names), keeps]
    assert untouched == {"db", "shop-db", "shop-tool", "shop-web"}
    assert removed.out.splitlines() == [*(f"{name}: removed" for name in names), keeps]
    assert set(manager.state.services) == {"db"}
    assert set(manager.state.volumes) == {"shop-data"}


@pytest.mark.usefixtures("shop")
def test_volumes_can_be_removed_after_the_stack(warren: Run, manager: InMemoryManager) -> None:
    warren("stack", "rm", "shop")

    ran = warren("stack", "rm", "shop", "--volumes", "-o", "json")

    assert json.loads(ran.out) == [{"removed": "volume shop-data", "stays": ""}]
    assert manager.state.volumes == {}


@pytest.mark.usefixtures("shop")
def test_a_service_that_another_owner_declares_stays(
    warren: Run, manager: InMemoryManager, tmp_path: Path
) -> None:
    file = tmp_path / "tool.yml"
    file.write_text('services: {shop-tool: {stack: shop, image: "tool:1"}}')
    warren("apply", "-f", str(file), "--owner", "tools")

    ran = warren("stack", "rm", "shop")

    assert ran.out.splitlines()[0] == "service shop-tool: retained: it belongs to tools"
    assert set(manager.state.services) == {"db", "shop-tool"}


@pytest.mark.usefixtures("shop")
def test_names_of_stacks_are_completed(warren: Run) -> None:
    assert warren("__complete", "stack", "rm", "").out == "shop\n"
