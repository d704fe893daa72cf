"""Tests `warren compose exec` and `cp`, and the commands and options that Warren lacks."""

import os
from dataclasses import replace
from pathlib import Path

import pytest
from warren.cli.commands.compose import alternatives

from tests.harness.in_memory.manager import NODES
from tests.harness.waiting import wait_for
from tests.unit.cli.commands.test_compose_stops import deploy


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def shop(warren, manager):
    deploy(warren, manager)
    manager.hosts.commands.run_locally = True


@pytest.mark.usefixtures("shop")
def test_a_command_gets_dockers_options_and_returns_its_exit_code(warren, monkeypatch):
    monkeypatch.setenv("PASSED", "local")
    options = ("-T", "-n", "-e", "A=b=c", "-e", "PASSED", "-w", "/dev", "--index", "2")

    ran = warren("compose", "exec", *options, "web", "sh", "-c", "echo $A $PASSED $PWD; exit 7")

    assert (ran.code, ran.out, ran.err) == (7, "b=c local /dev\n", "")


@pytest.mark.usefixtures("shop")
def test_a_detached_command_outlives_the_client_and_never_blocks_on_output(warren, tmp_path):
    os.mkfifo("go")
    script = "read line < go; head -c 1000000 /dev/zero; echo $line > done"

    ran = warren("compose", "exec", "-d", "-w", str(tmp_path), "db", "sh", "-c", script)
    Path("go").write_text("later\n")

    assert (ran.code, ran.out) == (0, "")
    wait_for(lambda: Path("done").exists() and Path("done").read_text(), lambda t: t == "later\n")


@pytest.mark.usefixtures("shop")
@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("wbe", "true"), "service wbe not found in the deployed application shop: use db, web"),
        (("--index", "3", "web", "true"), "service web has no replica 3"),
        (("-w", "srv", "web", "true"), "'srv' is not an absolute path"),
        (("-d", "web", "absent-program"), "cannot run absent-program"),
        (("web",), "usage: warren compose exec SERVICE sh"),
    ],
)
def test_a_mistake_is_explained(warren, words, message):
    ran = warren("compose", "exec", "-n", *words)

    assert ran.code == 1
    assert message in ran.err


@pytest.mark.usefixtures("shop")
def test_a_stopped_service_says_how_to_start_it(warren):
    warren("compose", "stop", "web")

    assert "service web is not running" in warren("compose", "exec", "-n", "web", "true").err


@pytest.mark.usefixtures("shop")
def test_the_short_name_outside_of_compose_gets_a_hint(warren):
    assert "use warren compose exec db" in warren("exec", "-n", "db", "true").err


@pytest.mark.usefixtures("shop")
def test_files_are_copied_by_the_short_name(warren, tmp_path):
    Path("file").write_text("content")

    sent = warren("compose", "cp", "file", f"db:{tmp_path}/there")
    fetched = warren("compose", "cp", f"db:{tmp_path}/there", "back")

    assert (sent.code, fetched.code, Path("back").read_text()) == (0, 0, "content")


def test_each_missing_command_and_option_names_its_alternative(warren):
    cases = {(command,): advice for command, advice in alternatives.COMMANDS.items()}
    for key, advice in alternatives.UNSUPPORTED.items():
        command, *names = key.split()
        prefix = () if command == "compose" else (command,)
        cases |= {(*prefix, name): advice for name in names}

    for words, advice in cases.items():
        ran = warren("compose", *words)

        assert (ran.code, ran.err.partition(" is not supported: ")[2]) == (2, f"{advice}\n"), words


@pytest.mark.usefixtures("shop")
@pytest.mark.parametrize("option", ["--env=A=b", "--workdir=/", "--detach"])
def test_an_older_node_does_not_ignore_an_option(warren, manager, option):
    for name in NODES:
        session = manager._manager.dispatcher._sessions.get(name)
        session.description = replace(session.description, features=())

    ran = warren("compose", "exec", "-n", option, "db", "true")

    assert (ran.code, manager.hosts.commands.started) == (1, [])
    assert "runs an older release of Warren" in ran.err
