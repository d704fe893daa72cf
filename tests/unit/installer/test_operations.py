"""Runs `warren upgrade`, `backup` and `restore` with the real Ansible and small playbooks."""

import io
import json
import sys
from pathlib import Path
from typing import Any

import pytest
from warren.cli.main import main
from warren.client import contexts
from warren.installer import playbooks

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.unit.installer.stand_ins import with_site_playbook

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]

ECHO = """
- name: Echo
  hosts: localhost
  gather_facts: false
  tasks:
    - debug:
        msg:
          playbook: NAME
          check: "{{ ansible_check_mode }}"
          hosts: "{{ groups.all }}"
          variables: "{{ dict(names | zip(query('vars', *names))) }}"
      vars: {names: "{{ query('varnames', '^(warren|stack|volume)') }}"}
    - {fail: {msg: broken}, when: fails | default(false)}
    - when: not ansible_check_mode
      debug: {msg: "{{ lookup('pipe', 'cd $WARREN_CONFIG_DIR; touch contexts/demo.yml') }}"}
"""
NAMES = ["upgrade", *(a + b for a in ("backup", "restore") for b in ("", "_stack", "_volume"))]
Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def shop(config_dir: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Returns the inventory of the current context."""
    directory = contexts.directory() / "inventories/shop"
    directory.mkdir(parents=True)
    (directory / "hosts.yml").write_text(
        "warren_managers: {hosts: {m1: {warren_cluster_name: shop}}}"
    )
    for name, cluster in (("shop", "shop"), ("nightly", "shop"), ("other", "other")):
        pems = {"ca_cert": "-", "client_cert": "-", "client_key": "-"}
        contexts.save(name, contexts.Context(cluster=cluster, endpoints=("m1:7443",), **pems))
    contexts.use("shop")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("WARREN_BACKUP_PASSPHRASE", "correct horse")
    Path("old").touch()
    return directory


@pytest.fixture
def echo(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    texts = {name: ECHO.replace("NAME", name) for name in NAMES}
    ansible = with_site_playbook(tmp_path / "collections", "", **texts)
    monkeypatch.setattr(playbooks, "find", lambda: ansible)


def echoed(capsys: Capture, *words: str) -> Any:
    capsys.readouterr()
    assert main([*words, "-o", "json"]) == 0
    (message,) = json.loads(capsys.readouterr().out)["messages"]
    return message


@pytest.mark.parametrize(
    ("words", "playbook", "variables"),
    [
        ("upgrade -e warren_x={{y}}", "upgrade", {"warren_x": "{{y}}"}),
        (
            "backup {{x}} --context nightly --passphrase-file old",
            "backup",
            {
                "warren_backup_dest": ".",
                "warren_backup_name": "{{x}}",
                "warren_backup_passphrase_file": "./old",
                "warren_context": "nightly",
            },
        ),
        ("backup unmounted/", "backup", {"warren_backup_dest": "./unmounted"}),
        ("backup --stack 007 .", "backup_stack", {"stack": "007", "stack_dest": "."}),
        ("backup --volume db .", "backup_volume", {"volume_name": "db", "volume_dest": "."}),
        ("restore --stack a old -y", "restore_stack", {"stack": "a", "stack_archive": "./old"}),
        (
            "restore --volume db old --check",
            "restore_volume",
            {"volume_name": "db", "volume_archive": "./old", "volume_quiesce": "stop"},
        ),
    ],
)
@pytest.mark.usefixtures("echo")
def test_runs_the_playbook_with_literal_variables(
    words: str, playbook: str, variables: dict[str, str], tmp_path: Path, capsys: Capture
) -> None:
    absolute = {k: str(tmp_path / v) if v[0] == "." else v for k, v in variables.items()}

    assert echoed(capsys, *words.split()) == {
        "playbook": playbook,
        "check": "--check" in words,
        "hosts": ["m1"],
        "variables": {"warren_context": "shop", **absolute},
    }


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("upgrade --context other", "cluster other has no inventory"),
        ("backup --volume db . --context other", "cluster other has no inventory"),
        ("upgrade --context other --inventory SHOP", "belongs to cluster shop, not other"),
        ("upgrade --inventory nowhere", "is not an inventory with hosts"),
        ("restore --volume db old", "volume db in cluster shop and replaces its data: add --yes"),
        ("restore --stack a old", "add --yes"),
        ("restore --stack a old root@box -y", "apply only to a restore of the cluster's state"),
        ("upgrade -e warren_context=other", "warren_context is set by the command"),
        ("restore missing", "missing does not exist"),
        ("backup . -e warren_backup_passphrase=hunter2", "--passphrase-file"),
        ("backup --volume a . -e volume_name=b", "volume_name is set by the command"),
    ],
)
def test_refuses_before_running_anything(
    words: str, message: str, shop: Path, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "stdin", io.StringIO("y\n"))

    assert main(words.replace("SHOP", str(shop)).split()) == 1

    assert message in capsys.readouterr().err
    assert not (contexts.directory() / "logs").exists()


@pytest.mark.usefixtures("echo")
def test_a_failure_keeps_what_the_playbook_has_said(capsys: Capture) -> None:
    assert main(["upgrade", "-e", "fails=true"]) == 1

    errors = capsys.readouterr().err
    assert "\nplaybook: upgrade\n" in errors
    assert "\nwarren: broken (the log is " in errors


def test_backs_up_to_a_file_but_replaces_only_a_backup(
    endpoint: str, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    Path("notes").write_text("mine")

    assert [main(["backup", name]) for name in ("state", "notes")] == [0, 1]

    output = capsys.readouterr()
    assert output.out.startswith(f"file: {Path.cwd()}/state\nbackup:\n  file: ")
    assert "is not a Warren backup" in output.err
    assert Path("notes").read_text() == "mine"
    assert main(["cluster", "backup-verify", "state"]) == 0


@pytest.mark.usefixtures("echo", "host")
def test_a_new_host_takes_the_name_of_the_lost_manager(
    manager: InMemoryManager, endpoint: str, capsys: Capture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    assert main(["cluster", "backup", "-o", "state"]) == 0
    settings = "warren_restore_force=true warren_gateway_port=7442"

    message = echoed(capsys, "restore", "state", "root@192.0.2.7", "-e", settings)

    assert (message["hosts"], message["variables"]["warren_restore_force"]) == (["m1"], True)
    saved = (contexts.directory() / "inventories/demo/group_vars/all.yml").read_text()
    assert ("warren_gateway_port" in saved, "warren_restore" in saved) == (True, False)
    assert contexts.current() == "demo"
    assert main(["restore", "state", "root@192.0.2.8"]) == 1
    assert "root@192.0.2.8 is not in the inventory" in capsys.readouterr().err
