"""Tests tools/suites in a small repository, whose suites append their names to dist/ran."""

import json
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from tools.suites import __main__ as runner
from tools.suites import record, running
from tools.suites.table import SuiteError

FILES = {
    ".gitignore": "dist/\n",
    "src/core.py": "",
    "src/cli.py": "",
    "docs/guide.md": "",
    "tests/test_cli.py": 'from tests.kit import (\n    builders,\n)\nPAGE = "guide.md"\n',
    "tests/kit/builders.py": "",
}
SUITES = {
    "slow/a": 'tier = "full"\nhosts = true\ninputs = ["src"]',
    "slow/b": 'tier = "full"\ninputs = ["src"]',
    "core": 'tier = "gate"\ninputs = ["src/core.py"]',
    "cli": 'tier = "gate"\ninputs = ["src/cli.py", "tests/test_*.py"]\nindirect_inputs = ["src"]',
    "lint": 'tier = "static"\ninputs = ["**/*.py", "tests/suites.toml", ".gitignore"]',
}
GATE, EVERYTHING = ["lint", "core", "cli"], ["lint", "core", "cli", "slow/a", "slow/b"]


class Repository:
    def __init__(self, root):
        self.root = root
        for name, text in FILES.items():
            self.write(name, text)
        script = "echo {0} >> dist/ran; [[ ! -e dist/{0}.sh ]] || source dist/{0}.sh"
        entries = [f'["{n}"]\nrun = "{script.format(n)}"\n{keys}\n' for n, keys in SUITES.items()]
        self.write("tests/suites.toml", "".join(entries))
        self.git("init", "--initial-branch=main")
        self.git("add", ".")
        self.git("commit", "--message=first")

    def write(self, name, text="changed"):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def git(self, *words):
        identity = ("-c", "user.name=t", "-c", "user.email=t@example.com")
        subprocess.run(["git", *identity, *words], cwd=self.root, check=True, capture_output=True)

    def run(self, *words):
        """Returns the exit code and the suites that ran."""
        self.write("dist/ran", "")
        return runner.main(words, self.root), (self.root / "dist/ran").read_text().split()


@pytest.fixture
def repository(tmp_path, monkeypatch):
    monkeypatch.setattr(running, "OVERRIDES", ("ONLY_SOME_TESTS",))
    return Repository(tmp_path)


def test_the_gate_trusts_no_record(repository):
    assert [repository.run("gate") for _ in range(2)] == [(0, GATE), (0, GATE)]


def test_a_failed_static_check_ends_the_run_and_another_failure_does_not(repository, capsys):
    repository.write("dist/core.sh", "echo the cause; false")
    assert repository.run("gate") == (1, GATE)
    assert "the cause" in capsys.readouterr().out

    repository.write("dist/lint.sh", "false")
    assert repository.run("gate") == (1, ["lint"])


def test_the_summary_repeats_the_failed_tests_and_tasks(repository, capsys):
    errors = ["fatal: [m1]: FAILED! => no route", "E   assert 1 == 2", "FAILED t.py::test_a"]
    lines = ["collected 2 items", f"  \x1b[31m│\x1b[0m {errors[0]}", *errors[1:], "cleaned up"]
    repository.write("dist/output", "\n".join(lines))
    repository.write("dist/core.sh", "cat dist/output; false")

    repository.run("gate")

    summary = capsys.readouterr().out.splitlines()[-5:-1]
    assert summary == ["Failed: core", *(f"  {error}" for error in errors)]


def test_a_failed_static_check_interrupts_the_others(repository):
    entry = '[{}]\ntier = "static"\nload = 1\nrun = "{}"\n'
    table = entry.format("a", "tail -f /dev/null") + entry.format("b", "false")
    repository.write("tests/suites.toml", table)

    assert repository.run("gate") == (1, [])
    assert list(record.read(repository.root)) == ["b"]


def test_the_full_run_repeats_only_what_has_no_pass(repository):
    assert repository.run("full") == (0, EVERYTHING)
    assert (repository.run("full"), repository.run("status")) == ((0, []), (0, []))

    repository.write("src/cli.py")

    assert repository.run("status") == (1, [])
    assert repository.run("full") == (0, ["lint", "cli", "slow/a", "slow/b"])


def test_a_budget_leaves_suites_for_the_next_run(repository):
    assert repository.run("full", "--minutes", "10") == (3, GATE)
    assert repository.run("full") == (0, ["slow/a", "slow/b"])


def test_an_interrupted_run_keeps_its_results(repository):
    repository.write("dist/slow/a.sh", "kill -INT $PPID; tail -f /dev/null")
    with pytest.raises(KeyboardInterrupt):
        repository.run("full")
    repository.write("dist/slow/a.sh", "")

    assert repository.run("full") == (0, ["slow/a", "slow/b"])


def test_an_interrupt_during_the_start_of_a_suite_stops_that_suite(repository, monkeypatch):
    start, suites = subprocess.Popen, []

    def start_and_interrupt(command, **options):
        process = start(command, **options)
        if command[0] == "bash":
            suites.append(process)
            signal.raise_signal(signal.SIGINT)
        return process

    monkeypatch.setattr(subprocess, "Popen", start_and_interrupt)
    with pytest.raises(KeyboardInterrupt):
        repository.run("gate", "core")

    assert [suite.returncode is not None for suite in suites] == [True]


def test_a_suite_that_hangs_fails_even_if_it_exits_cleanly(repository, monkeypatch):
    monkeypatch.setitem(running.TIMEOUT_SECONDS, "gate", 0.3)
    monkeypatch.setattr(running, "REPORT_SECONDS", 0)
    repository.write("dist/core.sh", "trap 'exit 0' INT; tail -f /dev/null")

    assert repository.run("gate", "core")[0] == 1


HANGING_TEST = """
import asyncio, pathlib

async def wait_forever():
    pathlib.Path("dist/hangs").touch()
    await asyncio.Event().wait()

def test_stuck():
    asyncio.run(wait_forever())
"""


def test_a_suite_that_hangs_names_its_test_and_its_tasks(repository, monkeypatch, capsys):
    repository.write("dist/test_it.py", HANGING_TEST)
    pytest_command = f"{sys.executable} -m pytest -q -p tests.harness.hangs dist/test_it.py"
    repository.write("dist/core.sh", f"PYTHONPATH={Path(__file__).parents[3]} {pytest_command}")
    hangs = repository.root / "dist/hangs"
    clock = SimpleNamespace(monotonic=lambda: 1e6 * hangs.exists(), sleep=time.sleep)
    monkeypatch.setattr(running, "time", clock)

    assert repository.run("gate", "core")[0] == 1

    log, _, summary = capsys.readouterr().out.partition("Failed: core")
    assert "wait_forever (Task-1)" in log
    assert "Still running: dist/test_it.py::test_stuck (call)" in summary


def test_a_known_failure_runs_last_and_is_marked_if_it_then_passes(repository):
    repository.write("dist/slow/a.sh", "false")
    assert repository.run("gate", "slow/a") == (1, ["slow/a"])
    assert repository.run("status", "slow/a")[0] == 1
    repository.write("dist/slow/a.sh", "")

    assert repository.run("full", "slow") == (0, ["slow/b", "slow/a"])
    assert [each.flaky for each in record.read(repository.root).values()] == [True, False]


@pytest.mark.parametrize(
    ("path", "selected"),
    [
        ("src/core.py", ["lint", "core"]),
        ("src/cli.py", ["lint", "cli"]),
        ("tests/kit/builders.py", ["lint", "cli"]),
        ("docs/guide.md", ["lint", "cli"]),
        ("new/unclaimed.py", GATE),
        ("ünclaimed file", GATE),
    ],
)
def test_the_quick_run_follows_the_changed_paths(repository, path, selected):
    repository.write(path)

    assert repository.run("quick", "--base=main") == (0, selected)
    assert repository.run("quick", "--base=main") == (0, [])


def test_the_quick_run_notices_committed_deletions(repository):
    repository.git("checkout", "--track", "-b", "work", "main")
    repository.git("rm", "src/core.py")
    repository.git("commit", "--message=second")

    assert repository.run("quick") == (0, ["lint", "core"])


def test_without_an_upstream_branch_everything_counts_as_changed(repository):
    assert repository.run("quick") == (0, GATE)


def test_an_unclaimed_file_makes_every_pass_obsolete(repository):
    repository.run("full")
    repository.write("settings.toml")

    assert repository.run("full") == (0, EVERYTHING)


def test_a_result_does_not_count_if_the_inputs_changed_during_the_run(repository):
    repository.write("dist/core.sh", "echo changed > src/core.py")

    assert (repository.run("gate", "core")[0], record.read(repository.root)) == (0, {})


def test_a_result_does_not_count_if_a_variable_changed_the_suite(repository, monkeypatch):
    monkeypatch.setenv("ONLY_SOME_TESTS", "1")

    assert (repository.run("gate")[0], record.read(repository.root)) == (0, {})


def test_a_result_that_was_edited_does_not_count(repository):
    repository.write("dist/core.sh", "false")
    repository.run("full")
    entries = json.loads((repository.root / record.RECORD).read_text())
    entries["core"]["passed"] = True
    repository.write(record.RECORD, json.dumps(entries))

    assert repository.run("full") == (1, ["core"])


@pytest.mark.parametrize("text", ["<<<<<<< HEAD", "[]", '{"core": 1}'])
def test_a_damaged_record_is_reported(repository, text):
    repository.write(record.RECORD, text)

    with pytest.raises(SuiteError, match="is not a record of results"):
        repository.run("status")


def test_suites_are_named_with_spaces_or_commas(repository):
    assert repository.run("gate", "SLOW,core", "--without-hosts") == (0, ["core", "slow/b"])
    with pytest.raises(SuiteError, match="there is no suite typo; the suites are: lint core"):
        repository.run("gate", "core", "typo")
