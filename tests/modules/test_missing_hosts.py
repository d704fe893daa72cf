"""Tests playbooks without an inventory, and with hosts that do not respond.

A stand-in for ssh records its calls and fails, so nothing leaves this machine.
"""

import json
import re
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.harness.fast_start import warm_python
from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import ROOT, Play, _run

Bare = Callable[..., tuple[int, str]]

ON_HOSTS = sorted(
    path.name.replace("_", "-")
    for path in (ROOT / "playbooks").glob("*.yml")
    if any(
        "localhost" not in play.get("hosts", "localhost")
        for play in yaml.safe_load(path.read_text())
    )
)
LOCAL = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}


def write_program(path: Path, text: str) -> Path:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return path


@pytest.fixture
def calls(environment: dict[str, str], tmp_path: Path) -> Path:
    """Returns the file with the arguments of each call of ssh."""
    (log := tmp_path / "calls").touch()
    ssh = write_program(tmp_path / "ssh", f'echo "$@" >> {log}; exit 255')
    environment |= {"ANSIBLE_SSH_EXECUTABLE": str(ssh), "ANSIBLE_SSH_RETRIES": "0"}
    return log


@pytest.fixture
def bare(environment: dict[str, str], warm: Path, calls: Path) -> Bare:
    """Provides a function that runs ansible-playbook in the checkout without `-i`."""
    return lambda *words: _run([str(warm / warm_python.ANSIBLE_PLAYBOOK), *words], environment)


def inventory(directory: Path, **groups: dict[str, Any]) -> tuple[str, str]:
    path = directory / "hosts.json"
    path.write_text(json.dumps({name: {"hosts": hosts} for name, hosts in groups.items()}))
    return "-i", str(path)


@pytest.mark.parametrize("name", ON_HOSTS)
def test_a_playbook_for_hosts_fails_without_an_inventory(
    bare: Bare, calls: Path, name: str
) -> None:
    """With `--limit`, Ansible would also skip a check on localhost."""
    code, output = bare(name, "--limit", "w1")

    assert (code != 0, "pass your inventory with -i" in output) == (True, True), output
    assert calls.read_text() == ""


def test_the_syntax_can_be_checked_without_an_inventory(bare: Bare) -> None:
    code, output = bare("upgrade-os.yml", "--syntax-check")

    assert code == 0, output


def test_a_service_is_deployed_without_an_inventory(
    bare: Bare, calls: Path, manager: InMemoryManager
) -> None:
    code, output = bare("deploy-service.yml", "-e", '{"service": {"name": "a", "image": "a:1"}}')

    assert (code, list(manager.state.services)) == (0, ["a"]), output
    assert (calls.read_text(), "WARNING" in output) == ("", False), output


def test_no_operating_system_is_upgraded_if_a_host_is_unreachable(
    playbook: Play, calls: Path, tmp_path: Path
) -> None:
    hosts = inventory(tmp_path, warren_workers={"w1": LOCAL, "w2": {"ansible_host": "127.0.0.2"}})

    played = playbook("upgrade-os.yml", *hosts, "--check")

    assert played.code != 0
    assert "w2 is unreachable, and no host was changed" in played.output
    assert "Check for pending upgrades" not in played.output


def test_a_play_with_batches_ends_at_an_unreachable_host(
    playbook: Play, calls: Path, tmp_path: Path
) -> None:
    workers = {"w1": {"ansible_host": "127.0.0.1"}, "w2": {"ansible_host": "127.0.0.2"}}

    played = playbook("rename-node.yml", *inventory(tmp_path, warren_workers=workers))

    assert played.code != 0
    assert ["127.0.0.1" in calls.read_text(), "127.0.0.2" in calls.read_text()] == [True, False]


@pytest.mark.parametrize(
    ("lost", "upgraded"),
    [
        ({}, "m1 w2 w3 w4"),
        ({"m1": "unreachable"}, ""),
        ({"w2": "unreachable"}, "m1"),
        ({"w2": "failed"}, "m1"),
    ],
    ids=["none", "in-an-earlier-play", "unreachable", "failed-next-to-a-silent-host"],
)
def test_batches_continue_only_without_hosts_that_never_responded(
    playbook: Play, calls: Path, tmp_path: Path, lost: dict[str, str], upgraded: str
) -> None:
    """The plays are those of upgrade.yml in outline, and w1 is unreachable from the start."""
    connect = {"ansible.builtin.raw": "true", "vars": {"ansible_connection": "ssh"}}
    steps = [
        {"ansible.builtin.import_tasks": str(ROOT / "playbooks/tasks/require_earlier_batches.yml")},
        {**connect, "when": "fate == 'unreachable'"},
        {"ansible.builtin.fail": {}, "when": "fate == 'failed'"},
        {"ansible.builtin.debug": {"msg": "upgraded {{ inventory_hostname }}"}},
    ]
    batches = {"gather_facts": False, "serial": 2, "any_errors_fatal": True, "tasks": steps}
    plays = [
        {"hosts": "m1:w1", "gather_facts": False, "tasks": [{**connect, "when": "fate == 'off'"}]},
        {"hosts": "warren_managers", "max_fail_percentage": 0, **batches},
        {"hosts": "warren_workers", **batches},
    ]
    (tmp_path / "play.yml").write_text(yaml.safe_dump(plays))
    fates = {**dict.fromkeys(("m1", "w1", "w2", "w3", "w4"), ""), "w1": "off", **lost}
    workers = {name: {"ansible_host": "127.0.0.1", "fate": fate} for name, fate in fates.items()}
    hosts = inventory(tmp_path, warren_managers={"m1": workers.pop("m1")}, warren_workers=workers)

    played = playbook(str(tmp_path / "play.yml"), *hosts)

    assert sorted(re.findall(r"upgraded (\w+)", played.output)) == upgraded.split(), played.output


def restart_managers(playbook, tmp_path, broken="", **variables):
    """Runs the handlers on m1, m2 and m3. Returns the run and the managers that it restarted."""
    (log := tmp_path / "restarts").touch()
    systemctl = f"""
        [ $1 != show ] || printf 'LoadState=loaded\\nActiveState=active\\n'
        [ $1 = restart ] || exit 0
        echo $HOST >> {log}
        case "{broken}" in *$HOST*) exit 1; esac
    """
    write_program(tmp_path / "systemctl", systemctl)
    notify = {"ansible.builtin.debug": {}, "changed_when": True, "notify": "Restart the manager"}
    play = {
        "hosts": "warren_managers",
        "gather_facts": False,
        "environment": {"PATH": f"{tmp_path}:/usr/bin", "HOST": "{{ inventory_hostname }}"},
        "roles": [{"role": "warren.core.agent", "tags": ["never"]}],
        "tasks": [notify],
    }
    (tmp_path / "play.yml").write_text(yaml.safe_dump([play]))
    hosts = inventory(tmp_path, warren_managers=dict.fromkeys(("m1", "m2", "m3"), LOCAL))
    facts = {
        "__agent_restarts_manager": True,
        "__agent_name": "{{ inventory_hostname }}",
        "__agent_leader": "m1",
        **variables,
    }
    played = playbook(str(tmp_path / "play.yml"), *hosts, "-e", json.dumps(facts), "-t", "untagged")
    return played, log.read_text().split()


def test_a_manager_without_a_leader_restarts_first(playbook, tmp_path):
    leader = "{{ '' if inventory_hostname == 'm3' else 'm1' }}"

    played, restarted = restart_managers(playbook, tmp_path, __agent_leader=leader)

    assert restarted == ["m3", "m2", "m1"], played.output


@pytest.mark.parametrize(
    ("engine", "others", "restarts"),
    [
        ("raft", "lost lost", 0),
        ("raft", "lost", 0),
        ("raft", "lost present", 3),
        ("raft", "joining joining", 3),
        ("etcd", "lost lost", 3),
    ],
)
def test_no_manager_restarts_if_the_quorum_depends_on_it(
    playbook, tmp_path, engine, others, restarts
):
    kinds = {
        "present": {"reachable": True, "log": {"voter": True}},
        "lost": {"reachable": False},
        "joining": {"reachable": False, "log": {"voter": False}},
    }
    states = enumerate(["present"] * 3 + others.split(), start=1)
    managers = [{"name": f"m{number}", **kinds[kind]} for number, kind in states]
    answer = {"cluster": {"managers": managers, "store": {"engine": engine}}}

    played, restarted = restart_managers(
        playbook, tmp_path, __agent_quorum=answer, __agent_quorum_retries=0
    )

    assert len(restarted) == restarts, played.output
    assert ("would lose its quorum while m4" in played.output) == (not restarts)


@pytest.mark.parametrize(("broken", "restarts"), [("", 3), ("m2 m3", 1)])
def test_managers_restart_in_turn_until_one_fails(
    playbook: Play, tmp_path: Path, broken: str, restarts: int
) -> None:
    played, restarted = restart_managers(playbook, tmp_path, broken)

    assert (len(restarted), "m1" in restarted[:2]) == (restarts, False), played.output
    assert played.output.count(": Restart warren-manager]") == restarts
    assert (played.code, "on m1 was not restarted" in played.output) == (
        2 * bool(broken),
        bool(broken),
    )
