"""Tests the connection plugin warren.core.task with real plays whose commands run on this
machine.
"""

import sys
from pathlib import Path
from typing import Any

import pytest
from warren.model.services import ServiceSpec
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Play


@pytest.fixture(autouse=True)
def commands_run(manager: InMemoryManager) -> None:
    manager.hosts.commands.run_locally = True
    manager.put(a_spec("web"))


def inside(module: str, options: Any, **keywords: Any) -> dict[str, Any]:
    """Returns an Ansible task that runs in web.1 with the Python of the tests."""
    connection = {
        "ansible_connection": "warren.core.task",
        "ansible_python_interpreter": sys.executable,
        **keywords.pop("vars", {}),
    }
    step = {f"ansible.builtin.{module}": options, "vars": connection, "delegate_to": "web.1"}
    return {**step, **keywords}


def test_any_module_runs_in_a_task(play: Play, manager: InMemoryManager, tmp_path: Path) -> None:
    path = tmp_path / "note"

    raw, command, wrote, again, slurped = play(
        inside("raw", "echo $0; exit 3"),
        inside("command", {"argv": ["cat"], "stdin": "a\nb"}),
        inside("copy", {"content": "ä\n", "dest": str(path), "mode": "0600"}),
        inside("copy", {"content": "ä\n", "dest": str(path), "mode": "0600"}),
        inside("slurp", {"src": str(path)}),
    ).results

    assert (raw["rc"], raw["stdout_lines"]) == (3, ["/bin/sh"])
    assert command["stdout_lines"] == ["a", "b"]
    assert [wrote["changed"], again["changed"]] == [True, False]
    assert (path.read_text(), slurped["content"]) == ("ä\n", "w6QK")
    assert manager.hosts.commands.started[0] == ("/bin/sh", "-c", "echo $0; exit 3")


def test_no_home_is_needed(play: Play, manager: InMemoryManager, tmp_path: Path) -> None:
    content = {"content": "a", "dest": str(tmp_path / "a")}

    play(
        inside("copy", content),
        inside("copy", content, vars={"ansible_remote_tmp": str(tmp_path / "mine")}),
    )

    made = [command[-1] for command in manager.hosts.commands.started if "mkdir -p" in command[-1]]
    assert [each.split("`")[1].split()[-1] for each in made] == ["/tmp", str(tmp_path / "mine")]


@pytest.mark.parametrize("pipelining", [True, False])
def test_files_round_trip_intact(play: Play, tmp_path: Path, pipelining: bool) -> None:
    here, there, back = (tmp_path / name for name in ("here", "it's there", "back"))
    here.write_bytes(bytes(range(256)) * 5000)
    settings = {"ansible_pipelining": pipelining}

    played = play(
        inside("copy", {"src": str(here), "dest": str(there)}, vars=settings),
        inside("fetch", {"src": str(there), "dest": str(back), "flat": True}, vars=settings),
    )

    assert [each["failed"] for each in played.results] == [False, False], played.output
    assert there.read_bytes() == back.read_bytes() == here.read_bytes()


def test_the_example_works_in_each_task(
    playbook: Play, manager: InMemoryManager, tmp_path: Path
) -> None:
    manager.put(ServiceSpec(name="web", image="web:1", replicas=2))
    python = f"ansible_python_interpreter={sys.executable}"

    played = playbook(
        "examples/inside-tasks.yml",
        *("-e", "service_name=web", "-e", f"note_directory={tmp_path}", "-e", python),
    )

    assert played.code == 0, played.output
    assert sorted(path.read_text() for path in tmp_path.glob("web.*")) == [
        "web.1 was here\n",
        "web.2 was here\n",
    ]


def test_connection_errors_are_reported(play: Play, manager: InMemoryManager) -> None:
    manager.faults.unimplemented = {"ExecStream"}

    result = play(inside("raw", "true", ignore_unreachable=True)).result

    assert result["unreachable"]
    assert "the manager runs an older release" in result["msg"]


def test_the_task_user_applies_but_the_ssh_account_does_not(
    play: Play, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("ANSIBLE_REMOTE_USER", "admin")

    results = play(
        inside("raw", "id -u", remote_user="4321"),
        inside("raw", "id -u", vars={"ansible_warren_user": "4322"}),
        inside("raw", "id -u", vars={"ansible_user": "admin"}),
    ).results

    assert [each["stdout_lines"] for each in results] == [["0"], ["4322"], ["0"]]
