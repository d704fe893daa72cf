"""Runs small playbooks through the real ansible-runner."""

import importlib.util
import io
import os
import select
import signal
from pathlib import Path

import pytest
from warren.drivers.host import descriptors
from warren.installer import playbooks
from warren.model.errors import FailedPrecondition

from tests.unit.installer.stand_ins import with_site_playbook

ARGUMENTS = ["-i", "a,b", "--connection", "local", playbooks.SITE]


def test_reports_the_first_failure_that_counts(tmp_path: Path) -> None:
    site = """
    - hosts: all
      gather_facts: false
      tasks:
        - {fail: {msg: ignored}, ignore_errors: true}
        - {block: [fail: {msg: rescued}], rescue: [meta: noop]}
        - {fail: {msg: "too small\\ntoo old"}, when: inventory_hostname == 'b'}
        - fail: {msg: b has failed}
    """
    log = io.StringIO()

    with pytest.raises(FailedPrecondition, match=r"^b: too small; too old$"):
        playbooks.run(with_site_playbook(tmp_path, site), ARGUMENTS, log, lambda _: None)

    assert "PLAY RECAP" in log.getvalue()


def test_ctrl_c_stops_ansible_and_what_it_has_started(tmp_path: Path) -> None:
    started = tmp_path / "pid"
    site = f"""
    - hosts: a
      gather_facts: false
      tasks: [raw: "echo $$ > {started}.new; mv {started}.new {started}; exec sleep 120"]
    """
    processes = []

    def interrupt_once(_run: playbooks.Run) -> None:
        if started.exists() and not processes:
            processes.append(descriptors.open_process(int(started.read_text())))
            signal.raise_signal(signal.SIGINT)

    with pytest.raises(KeyboardInterrupt):
        playbooks.run(with_site_playbook(tmp_path, site), ARGUMENTS, io.StringIO(), interrupt_once)

    ended, _, _ = select.select(processes, [], [], 60)
    os.close(processes[0])
    assert ended == processes


@pytest.mark.parametrize(("own", "interval"), [(False, "0.005"), (True, "0.001")])
def test_ansible_polls_less_often_unless_the_user_has_a_configuration(
    tmp_path, monkeypatch, own, interval
):
    monkeypatch.delenv("ANSIBLE_CONFIG", raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    if own:
        (tmp_path / ".ansible.cfg").touch()
    site = """
    - hosts: a
      gather_facts: false
      tasks: [debug: {msg: "{{ lookup('config', 'DEFAULT_INTERNAL_POLL_INTERVAL') | string }}"}]
    """

    run = playbooks.run(with_site_playbook(tmp_path, site), ARGUMENTS, io.StringIO(), lambda _: 0)

    assert run.notes == [interval]


def test_a_run_reports_the_progress_of_a_task_and_each_changed_component():
    run = playbooks.Run()
    task = {"host": "a", "play": "Install", "task": "Install all", "task_action": "warren_install"}

    run.record({"event": "runner_on_start", "event_data": task})
    run.record({"event": "verbose", "stdout": "bundle: fetched 10 of 61 packages"})
    run.record({"event": "runner_on_ok", "event_data": {**task, "res": {"changes": {"dns": ""}}}})

    assert (run.progress, run.changes) == ("fetched 10 of 61 packages", {"Install dns": ["a"]})


def test_host_keys_stay_verified(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("ANSIBLE_HOST_KEY_CHECKING", raising=False)

    assert playbooks.find().environment()["ANSIBLE_HOST_KEY_CHECKING"] == "True"


def test_macos_lets_ansible_fork(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("OBJC_DISABLE_INITIALIZE_FORK_SAFETY", raising=False)

    assert playbooks.find().environment()["OBJC_DISABLE_INITIALIZE_FORK_SAFETY"] == "YES"


def test_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(importlib.util, "find_spec", lambda _: None)

    with pytest.raises(FailedPrecondition, match=r"needs ansible-runner, .*: run pipx install "):
        playbooks.find()


def test_the_shell_command_names_what_the_shell_would_not_find(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ansible = with_site_playbook(tmp_path, "")
    monkeypatch.setenv("PATH", str(tmp_path))
    hidden = ansible.shell_command(["-i", "my hosts"])
    monkeypatch.setenv("PATH", str(ansible.scripts))
    monkeypatch.setenv("ANSIBLE_COLLECTIONS_PATH", str(tmp_path))

    assert hidden == (
        f"ANSIBLE_COLLECTIONS_PATH={tmp_path} {ansible.scripts}/ansible-playbook -i 'my hosts'"
    )
    assert ansible.shell_command([]) == "ansible-playbook"
