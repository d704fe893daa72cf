"""Runs the examples of docs/reference/python-api.md against the in-memory manager."""

import ast
import re
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren.client import connect, contexts, issuing
from warren.drivers.volumes.builtin import LocalVolumes
from warren.model.accesses import AccessRole
from warren.model.services import ServiceSpec

from tests.harness.in_memory.manager import InMemoryManager

ROOT = Path(__file__).resolve().parents[3]
PAGE = ROOT / "docs/reference/python-api.md"
BLOCKS = re.findall(r"^```python\n(.*?)^```", PAGE.read_text(), re.MULTILINE | re.DOTALL)


@pytest.fixture(autouse=True)
def demo_context(manager: InMemoryManager, endpoint: str) -> None:
    """Saves the context that the examples name, with the in-memory manager as its only endpoint."""
    with connect(endpoints=[endpoint]) as client:
        issued = issuing.issue(client, "alice", role=AccessRole.OPERATOR, valid=timedelta(days=1))
    context = contexts.Context(
        cluster=issued.cluster,
        endpoints=(manager.listen_tls(),),
        ca_cert=issued.ca_cert,
        client_cert=issued.client_cert,
        client_key=issued.client_key,
    )
    contexts.save("demo", context)


def run_through(text: str) -> dict[str, Any]:
    """Runs the examples up to the one that contains `text`, and returns their variables."""
    (last,) = (index for index, block in enumerate(BLOCKS) if text in block)
    variables: dict[str, Any] = {}
    for block in BLOCKS[: last + 1]:
        exec(compile(block, str(PAGE), "exec"), variables)
    return variables


def test_reading_prints_the_leader_and_the_services(
    manager: InMemoryManager, capsys: pytest.CaptureFixture[str]
) -> None:
    manager.put(ServiceSpec(name="db", image="postgres:17", replicas=1))

    run_through("list_services")

    assert capsys.readouterr().out == "leader: m1\ndb 1/1\n"


def test_the_dry_run_returns_a_plan_and_changes_nothing(manager: InMemoryManager) -> None:
    preview = run_through("dry_run=True")["preview"]

    assert preview.changed
    assert preview.plan
    assert not manager.state.services


def test_the_apply_waits_until_the_tasks_run(manager: InMemoryManager) -> None:
    status = run_through("wait_applied")["view"].status

    assert manager.state.services["web"].spec == ServiceSpec(
        name="web", image="nginx:1.27", replicas=2
    )
    assert (status.running, status.converged) == (2, True)


def test_errors_are_caught_by_class(capsys: pytest.CaptureFixture[str]) -> None:
    run_through("except NotFound")

    assert capsys.readouterr().out.splitlines()[-2:] == [
        "invalid field: web.replicas",
        "shop is not deployed",
    ]


def test_the_last_example_checks_a_volume_driver(tmp_path: Path) -> None:
    check_driver = run_through(BLOCKS[-1])["check_driver"]

    check_driver(LocalVolumes, tmp_path / "volumes")

    assert any((tmp_path / "volumes").iterdir())


def test_the_examples_import_only_released_names() -> None:
    lists = (ROOT / "tests/released").glob("*/python-names.txt")
    released = {name for path in lists for name in path.read_text().split()}
    released.add("warren.client:connect")  # This re-exports warren.client.client:connect.

    imported = {
        f"{node.module}:{alias.name}"
        for node in ast.walk(ast.parse("\n".join(BLOCKS)))
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("warren.")
        for alias in node.names
    }

    assert imported
    assert imported - released == set()
