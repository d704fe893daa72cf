"""Tests `warren service exec` as a subprocess, with real pipes, files, terminals and signals."""

import os
import pty
import signal
import subprocess
import sys
import termios
from pathlib import Path
from typing import Any

import grpc
import pytest
from warren.api import warren_pb2
from warren.client.calls.stub import ControlStub
from warren.drivers.runtime.protocols import ExecOutput
from warren.testing.builders import a_spec

from tests.harness.in_memory.manager import InMemoryManager

OLD = (
    "warren: the manager runs an older release that does not support this request: it cannot "
    "forward stdin; upgrade it, or use -n\n"
)


@pytest.fixture(autouse=True)
def answer(manager: InMemoryManager, endpoint: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)
    manager.put(a_spec("db"))
    manager.hosts.commands.output = ExecOutput(stdout=b"out\xff", stderr=b"err", exit_code=7)


def run(*words: str, **options: object) -> "subprocess.CompletedProcess[bytes]":
    command = [sys.executable, "-m", "warren.cli.main", "service", "exec", *words]
    return subprocess.run(command, capture_output=True, timeout=60, **options)  # type: ignore[call-overload,no-any-return]


def start(*words: str, **options: Any) -> "subprocess.Popen[bytes]":
    command = [sys.executable, "-m", "warren.cli.main", "exec", *words]
    return subprocess.Popen(command, start_new_session=True, **options)


def test_piped_stdin_reaches_the_command(manager: InMemoryManager) -> None:
    dump = bytes(range(256)) * 1000

    ran = run("db", "--", "psql", "-q", input=dump)

    assert (ran.returncode, ran.stdout, ran.stderr) == (7, b"out\xff" + dump, b"err")
    assert manager.hosts.commands.started == [("psql", "-q")]


def test_stdin_from_a_file_and_with_i_reaches_the_command(tmp_path: Path) -> None:
    (tmp_path / "dump").write_bytes(b"data")
    with (tmp_path / "dump").open("rb") as dump:
        assert run("-i", "db", "psql", stdin=dump).stdout == b"out\xffdata"


def test_a_loop_keeps_its_input_with_n() -> None:
    assert run("-n", "db", "psql", input=b"data").stdout == b"out\xff"


def run_with_redirects(closed: str, *words: str) -> tuple[int, bytes, bytes]:
    """Runs the CLI with closed streams. A shell closes them, because this process has gRPC threads
    and must not fork.
    """
    command = ["sh", "-c", f'exec "$@" {closed}', "sh", sys.executable, "-m", "warren.cli.main"]
    ran = subprocess.run([*command, *words], capture_output=True, timeout=60)
    return ran.returncode, ran.stdout, ran.stderr


def test_closed_stdin_gives_the_command_no_input() -> None:
    assert run_with_redirects("<&-", "exec", "db", "psql") == (7, b"out\xff", b"err")


def test_output_to_closed_streams_is_discarded() -> None:
    assert run_with_redirects("<&- >&- 2>&-", "exec", "db", "psql") == (7, b"", b"")


def test_other_commands_treat_closed_stdin_as_empty() -> None:
    words = ("apply", "-f", "-")

    assert run_with_redirects("<&-", *words) == run_with_redirects("</dev/null", *words)


def test_an_older_manager_is_not_given_input_that_would_be_lost(manager: InMemoryManager) -> None:
    manager.faults.unimplemented = {"ExecStream"}

    ran = run("db", "psql", input=b"data")

    assert (ran.returncode, ran.stdout, ran.stderr.decode()) == (1, b"", OLD)
    assert manager.hosts.commands.started == []


@pytest.mark.parametrize("words", [("db", "ls"), ("-n", "db", "ls")])
def test_an_older_manager_runs_commands_without_stdin(
    manager: InMemoryManager, words: tuple[str]
) -> None:
    manager.faults.unimplemented = {"ExecStream"}

    ran = run(*words, stdin=subprocess.DEVNULL)

    assert (ran.returncode, ran.stdout, ran.stderr) == (7, b"out\xff", b"err")


def test_the_command_gets_a_tty_of_the_same_size(manager: InMemoryManager) -> None:
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (40, 100))
    before = termios.tcgetattr(theirs)
    process = start("db", "sh", stdin=theirs, stdout=theirs, stderr=theirs)

    assert process.wait(60) == 7
    assert manager.hosts.commands.terminals == [(100, 40)]
    assert termios.tcgetattr(theirs) == before
    os.close(ours)
    os.close(theirs)


def test_a_terminal_resize_reaches_the_command(manager: InMemoryManager) -> None:
    manager.hosts.commands.ends_on = "resize"
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (40, 100))
    process = start("db", "sh", stdin=theirs, stdout=theirs, stderr=theirs)
    assert os.read(ours, 100).startswith(b"ready")

    termios.tcsetwinsize(theirs, (50, 120))
    process.send_signal(signal.SIGWINCH)  # The kernel sends this to the foreground process.

    assert process.wait(60) == 7, os.read(ours, 4000)
    assert manager.hosts.commands.terminals == [(100, 40), (120, 50)]
    os.close(ours)
    os.close(theirs)


@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM"])
def test_a_signal_is_forwarded_and_the_exit_code_is_returned(
    manager: InMemoryManager, name: str
) -> None:
    manager.hosts.commands.ends_on = "signal"
    process = start("db", "sh", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert process.stdout is not None
    assert process.stdout.readline() == b"ready\n"

    process.send_signal(signal.Signals[name])

    process.communicate(timeout=60)
    assert (process.returncode, manager.hosts.commands.signals) == (7, [name])


def test_a_tty_is_rejected_if_stdin_is_not_a_terminal() -> None:
    ran = run("--tty", "db", "sh", stdin=subprocess.DEVNULL)

    assert ran.stderr == b"warren: tty: standard input is not a terminal\n"


def test_exec_is_a_top_level_command_and_accepts_common_flags(
    manager: InMemoryManager,
) -> None:
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (24, 80))
    words = ("-it", "db.1", "--", "sh", "-it")
    process = start(*words, stdin=theirs, stdout=theirs, stderr=theirs)

    assert process.wait(60) == 7
    assert (manager.hosts.commands.started, manager.hosts.commands.terminals) == (
        [("sh", "-it")],
        [(80, 24)],
    )
    os.close(ours)
    os.close(theirs)


def test_the_user_applies_and_is_in_the_journal(
    manager: InMemoryManager, caplog: pytest.LogCaptureFixture
) -> None:
    manager.hosts.commands.run_locally = True
    caplog.set_level("INFO")

    ran = run("-n", "--user", "4321:50", "db", "--", "id", "-u")

    assert (ran.returncode, ran.stdout) == (0, b"4321\n")
    assert "root runs id in db.1 as user '4321:50'" in caplog.messages


def test_a_synchronous_command_has_a_user_too(manager: InMemoryManager, endpoint: str) -> None:
    manager.hosts.commands.run_locally = True
    request = warren_pb2.ExecRequest(task="db", command=["sh", "-c", "id -u; exit 3"], user="4321")

    with grpc.insecure_channel(endpoint) as channel:
        done = ControlStub(channel).ExecAsUser(request)

    assert done == warren_pb2.ExecResponse(stdout=b"4321\n", exit_code=3, task_id="db-1-00001")
