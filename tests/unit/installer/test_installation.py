"""Runs `warren init` with the real Ansible, against a stand-in host and a small site.yml."""

import json
from pathlib import Path

import pytest
from warren.cli.main import main
from warren.client import contexts
from warren.installer import playbooks

from tests.unit.installer.stand_ins import with_site_playbook, write_program

SITE = """
- name: Install
  hosts: warren_workers
  gather_facts: false
  tasks:
    - {assert: {that: fits | default(true), fail_msg: too small}, tags: preflight}
    - {name: Join, debug: {}, changed_when: inventory_hostname not in members}
    - when: not ansible_check_mode
      debug:
        msg: "{{ lookup('pipe', 'cd $WARREN_CONFIG_DIR; mkdir -p contexts; touch ' ~ context) }}"
      vars: {context: "contexts/{{ warren_cluster_name }}.yml"}
"""
Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def config(host: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    ansible = with_site_playbook(tmp_path / "collections", SITE)
    monkeypatch.setattr(playbooks, "find", lambda: ansible)
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(tmp_path / "config"))
    monkeypatch.delenv("WARREN_CONTEXT", raising=False)
    return tmp_path / "config"


def contents(directory: Path) -> dict[str, str]:
    files = (path for path in directory.rglob("*") if path.is_file())
    return {str(path.relative_to(directory)): path.read_text() for path in files}


def test_creates_a_cluster_and_then_changes_nothing(config: Path, capsys: Capture) -> None:
    words = ["init", "root@192.0.2.7", "--email", "ops@shop.example", "-e", "members=[box]"]
    inventory = config / "inventories/shop"

    assert main([*words, "--name", "shop"]) == 0
    first, written = capsys.readouterr(), contents(inventory)
    assert main([*words, "-o", "json"]) == 0

    assert "] Install\n" in first.err
    assert "changes to the inventory, run:\n  warren init --name shop\n" in first.out
    assert "\nwarren_acme_email: ops@shop.example\n" in written["group_vars/all.yml"]
    assert (contexts.current(), contents(inventory)) == ("shop", written)
    result = json.loads(capsys.readouterr().out)
    node = {"name": "box", "address": "192.0.2.7", "roles": ["manager", "worker", "edge"]}
    assert (result["cluster"], result["changed"], result["nodes"]) == ("shop", False, [node])


def test_a_dry_run_shows_how_an_ini_inventory_would_grow(tmp_path: Path, capsys: Capture) -> None:
    (tmp_path / "mine").mkdir()
    text = (
        "[old]\nnode-[1:3].example.com\n[warren_managers:children]\nold\n"
        "[all:vars]\nwarren_cluster_name=mine\nmembers=['node-1.example.com']\n"
    )
    (tmp_path / "mine/hosts.ini").write_text(text)
    words = ["init", "node-2.example.com", "new", "--inventory", f"{tmp_path}/mine", "--check"]

    assert main(words) == 0

    output = capsys.readouterr().out
    assert "+warren_workers:\n+  hosts:\n+    new:\n" in output
    assert "would change new: Join\n" in output
    assert (contents(tmp_path / "mine"), contexts.current()) == ({"hosts.ini": text}, "")


def test_a_failed_preflight_check_leaves_no_inventory(config: Path, capsys: Capture) -> None:
    assert main(["init", "box", "-e", "fits=false"]) == 1

    assert "\nwarren: box: too small (nothing was changed; " in capsys.readouterr().err
    assert list(contents(config)) == ["logs/init-warren.log"]


def test_an_unreachable_host_is_one_line(config: Path, host: Path, capsys: Capture) -> None:
    write_program(host / "client/ssh", "echo ssh: No route to host >&2; exit 255")

    assert main(["init", "root@box"]) == 1

    assert capsys.readouterr().err == "warren: root@box: unreachable: No route to host\n"
    assert not config.exists()


def test_a_broken_inventory_is_reported_with_its_line(config: Path, capsys: Capture) -> None:
    path = config / "inventories/warren/hosts.yml"
    contexts.write_private(path, "warren_managers:\n  hosts: ]\n")

    assert main(["init", "box"]) == 1

    assert f": {path}:2:10: " in capsys.readouterr().err


def test_a_cluster_with_another_inventory_is_left_alone(capsys: Capture) -> None:
    contexts.write_private(contexts.path_of("warren"), "")

    assert main(["init", "box"]) == 1

    assert "cluster warren already has a context, but no inventory" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "name at least one host"),
        (["box", "--name", "../x"], "is not a cluster name"),
        (["box", "--email", "{{x}}@a.example"], "is not an email address"),
        (["box", "-i", "/missing"], "is not a file"),
        (["box", "--inventory", __file__], "is a file"),
        (["box", "--inventory", "{host}/client"], "is neither empty nor an inventory"),
    ],
)
def test_refuses_bad_options(words: list[str], message: str, host: Path, capsys: Capture) -> None:
    assert main(["init", *(word.replace("{host}", str(host)) for word in words)]) == 1

    assert message in capsys.readouterr().err
    assert not (host / "calls").exists()
