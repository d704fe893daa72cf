"""Tests warren_exec with commands that run on this machine."""

from pathlib import Path

import pytest
from warren.model.sidecars import Sidecar
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager
from tests.modules.conftest import Call, Play, task


@pytest.fixture(autouse=True)
def commands_run(manager: InMemoryManager) -> None:
    manager.hosts.commands.run_locally = True
    manager.put(a_spec("web"))


def test_a_command_gets_its_input_and_returns_its_output(play: Play) -> None:
    script = 'read line; echo "$line in $PWD"; echo two; echo no >&2'
    options = {"task": "web.1", "argv": ["sh", "-c", script], "stdin": "a b", "chdir": "/"}

    result = play(task("warren_exec", options)).result

    assert (result["changed"], result["rc"], result["task_id"]) == (True, 0, "web-1-00001")
    assert result["stdout_lines"] == ["a b in /", "two"]
    assert (result["stderr"], result["cmd"]) == ("no", ["sh", "-c", script])


def test_container_selects_a_sidecar(call: Call, manager: InMemoryManager) -> None:
    manager.put(a_spec("db", sidecars=(Sidecar(name="tunnel", image="tunnel:1"),)))
    options = {"task": "db", "cmd": "true"}

    known, unknown = (
        call(task("warren_exec", options | {"container": n})).result for n in ("tunnel", "x")
    )

    assert (known["rc"], known["task_id"].rsplit("-", 1)[0]) == (0, "db-1")
    assert "db has no sidecar x" in unknown["msg"]


def test_changed_when_and_failed_when_judge_by_its_output(play: Play) -> None:
    options = {"task": "web", "cmd": "sh -c 'echo nothing to do; exit 4'"}
    judged = {
        "changed_when": "'nothing' not in result_0.stdout",
        "failed_when": "result_0.rc not in [0, 4]",
    }

    result = play(task("warren_exec", options, **judged)).result

    assert (result["changed"], result["failed"], result["rc"]) == (False, False, 4)


def test_creates_and_removes_decide_whether_it_runs(
    call: Call, manager: InMemoryManager, tmp_path: Path
) -> None:
    path = tmp_path / "a name"
    command = {"task": "web", "argv": ["touch", str(path)]}
    creates = task("warren_exec", {**command, "creates": f"{tmp_path}/a n*"})
    removes = task("warren_exec", {**command, "removes": "a name", "chdir": str(tmp_path)})

    def changes(check: bool) -> list[bool]:
        made = [{**each, "check_mode": check} for each in (creates, removes)]
        return [result["changed"] for result in call(*made).results]

    assert changes(check=True) == [True, False]
    assert not path.exists()
    first, second, third = call(creates, creates, removes).results
    assert [each["changed"] for each in (first, second, third)] == [True, False, True]
    assert second["msg"] == f"Did not run command since '{tmp_path}/a n*' exists"
    assert changes(check=True) == [False, True]


def test_check_mode_skips_without_creates_or_removes(call: Call, manager: InMemoryManager) -> None:
    result = call(task("warren_exec", {"task": "web", "cmd": "true"}, check_mode=True)).result

    assert (result["skipped"], result["changed"], manager.hosts.commands.started) == (
        True,
        False,
        [],
    )


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"cmd": "sh -c 'echo a; echo why >&2; exit 7'"}, "sh: exit code 7: why"),
        ({"cmd": "true", "chdir": "/nowhere"}, "true: exit code 2: "),
        ({"cmd": "echo 'a"}, "cmd: No closing quotation"),
        ({"argv": []}, "argv: must not be empty"),
        ({"cmd": "a", "argv": ["a"]}, "parameters are mutually exclusive: cmd|argv"),
        ({}, "one of the following is required: cmd, argv"),
    ],
)
def test_failures_report_the_reason(call: Call, options: dict[str, object], message: str) -> None:
    result = call(task("warren_exec", {"task": "web", **options})).result

    assert result["failed"]
    assert message in result["msg"]


def test_a_command_runs_as_the_user(call: Call) -> None:
    options = {"task": "web", "cmd": "sh -c 'id -u; id -g'", "user": "4321:50"}

    assert call(task("warren_exec", options)).result["stdout"] == "4321\n50"
