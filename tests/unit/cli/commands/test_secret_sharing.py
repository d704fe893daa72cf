"""Tests exported and imported secrets and configs through the CLI, between two real managers."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest
import yaml
from warren.client import connect
from warren.model.secrets import ConfigSpec, SecretSpec
from warren.model.tasks import TaskState

from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.peering import peer
from tests.unit.cli.command import CliResult, Run

WEB = {"name": "web", "image": "web:1", "update": {"monitor": "0s"}}
IMPORTING = {
    "secrets": [{"name": "db", "from": "west", "delay": "10m"}],
    "services": [{**WEB, "secrets": [{"name": "db"}]}],
}
NOT_EXPORTED = "west does not export it to this cluster"
Export = Callable[..., None]


@pytest.fixture
def export(
    manager: InMemoryManager, start_manager: Callable[..., InMemoryManager], tmp_path: Path
) -> Export:
    """Peers `manager` with west, and returns a function that exports `db` from there."""
    west = start_manager("west-id")
    peer(west, manager)
    endpoint = west.listen_unix(tmp_path / "w")

    def put(value: bytes, kind: str = "secret") -> None:
        before = manager.state.peerings["west"].catalog
        with connect(endpoints=[endpoint]) as client:
            if kind == "secret":
                client.apply_secret(
                    SecretSpec(name="db", export_to=("east",)), ["export_to"], value
                )
            else:
                client.apply_config(
                    ConfigSpec(name="db", export_to=("east",)), ["export_to"], value
                )
        manager.wait_until(lambda state: state.peerings["west"].catalog != before)

    return put


def a_file(directory: Path, declaration: object) -> str:
    path = directory / "declaration.yml"
    path.write_text(yaml.safe_dump(declaration))
    return str(path)


def test_a_config_is_imported_and_follows_its_exporter(
    warren: Run, manager: InMemoryManager, export: Export
) -> None:
    export(b"one", "config")

    created = warren("config", "create", "db", "--from-peer", "west")
    export(b"two", "config")
    manager.wait_until(lambda state: state.configs["db"].newest_number == 2)

    assert created == CliResult(0, "db: created, version 1, imported from west\n", "")
    assert warren("config", "cat", "db").out == "two"
    assert warren("config", "ls").out.split()[-2:] == ["from", "west"]
    status = json.loads(warren("config", "inspect", "db", "-o", "json").out)["import"]
    assert status == {"state": "current", "message": "up to date with west", "due_at": None}


def test_a_declared_service_waits_for_the_first_version_and_needs_no_rollout(
    warren: Run, manager: InMemoryManager, export: Export, tmp_path: Path
) -> None:
    file = a_file(tmp_path, IMPORTING)

    planned = warren("apply", "-f", file, "--dry-run")
    applied = warren("apply", "-f", file, "--detach")
    (waiting,) = manager.state.tasks_of("web")
    export(b"one")
    manager.wait_until(lambda state: state.tasks[waiting.id].status.state is TaskState.RUNNING)

    assert f"wait for secret db from west: {NOT_EXPORTED}\n  slot 1  +task on" in planned.out
    assert planned.err == applied.err == f"secret db: {NOT_EXPORTED}\n"
    assert waiting.status.message == f"waiting for secret db from west: {NOT_EXPORTED}"
    assert manager.state.services["web"].revision == 1
    again = warren("apply", "-f", file, "--dry-run")
    assert again == CliResult(0, "service web: no changes\nsecret db: no changes\n", "")


def test_a_rollout_keeps_the_old_tasks_until_the_first_version_arrives(
    warren: Run, manager: InMemoryManager, export: Export, tmp_path: Path
) -> None:
    update = {"monitor": "0s", "order": "stop_first"}
    warren("apply", "-f", a_file(tmp_path, {"services": [{**WEB, "update": update}]}))
    tasks = manager.state.tasks
    (web,) = IMPORTING["services"]
    changed = {**IMPORTING, "services": [{**web, "update": update}]}

    warren("apply", "-f", a_file(tmp_path, changed), "--detach")

    assert manager.state.tasks == tasks
    assert "waiting for secret db from west" in warren("rollout", "status", "web").out
    export(b"one")
    manager.wait_until(lambda state: any(t.revision == 2 and t.ready for t in state.tasks.values()))


def test_a_registry_secret_can_be_awaited(
    warren: Run, manager: InMemoryManager, export: Export, tmp_path: Path
) -> None:
    declaration = {**IMPORTING, "services": [{**WEB, "registry_secret": "db"}]}

    assert warren("apply", "-f", a_file(tmp_path, declaration), "--detach").code == 0

    assert not manager.state.tasks_of("web")[0].node_id
    export(b'{"username": "deploy", "password": "secret"}')
    manager.wait_until(lambda state: state.tasks_of("web")[0].node_id)


def test_a_file_without_a_version_can_be_read_and_removed(warren: Run) -> None:
    created = warren("config", "create", "db", "--from-peer", "west")

    assert created == CliResult(
        0,
        "db: created, no version yet, imported from west\n",
        "config db: peering west not found\n",
    )
    assert warren("config", "ls").out.splitlines()[1].split()[:3] == ["db", "-", "0"]
    assert json.loads(warren("config", "inspect", "db", "-o", "json").out)["versions"] == []
    assert "has no version yet: peering west not found" in warren("config", "cat", "db").err
    assert "db.value: is required" in warren("config", "share", "db", "--from-peer", "").err
    assert warren("config", "rm", "db").code == 0


def test_share_changes_the_peers_and_keeps_the_value(warren: Run, manager: InMemoryManager) -> None:
    warren("secret", "create", "db", "--from-literal", "one", "--export-to", "east,south")
    warren("secret", "rotate", "db", "--from-literal", "two")
    exported = manager.state.secrets["db"].spec

    imported = warren("secret", "share", "db", "--export-to", "", "--from-peer", "west")

    assert exported == SecretSpec(name="db", export_to=("east", "south"))
    assert imported.out == "db: changed, version 2, imported from west\n"
    assert "secret db: if the value in west differs, it replaces this one\n" in imported.err


@pytest.mark.parametrize(
    ("keys", "error"),
    [
        ({"from": "west", "value": "x"}, "db.value: cannot be set, because db is imported from"),
        ({"from": "west", "export_to": "south"}, "db.export_to: must be empty, because db is"),
        ({"from": "West"}, "db.from: "),
        ({"from": ["west", "south"]}, "db.from: "),
        ({"from": "west", "delay": "-1m"}, "db.delay: "),
        ({"from": "west", "delay": "400d"}, "exceeds the limit of 365 days"),
        ({"value": "x", "delay": "1m"}, "db.delay: requires from"),
        ({"value": "x", "export_to": ["a", "a"]}, "db.export_to[1]: a is listed twice"),
    ],
)
def test_bad_settings_are_refused(
    warren: Run, manager: InMemoryManager, tmp_path: Path, keys: dict[str, object], error: str
) -> None:
    refused = warren("apply", "-f", a_file(tmp_path, {"secrets": [{"name": "db", **keys}]}))

    assert error in refused.err
    assert manager.state.secrets == {}
