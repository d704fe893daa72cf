"""Tests that a command imports only what it needs, which decides how fast it starts."""

import os
import subprocess
import sys
from importlib import import_module

import pytest

PROGRAM = """
import atexit, sys
from warren.cli.main import main

atexit.register(lambda: print(*sys.modules, file=sys.stderr))
sys.exit(main())
"""


def imported(*words: str) -> set[str]:
    command = [sys.executable, "-c", PROGRAM, *words]
    return set(subprocess.run(command, capture_output=True, text=True, check=True).stderr.split())


def below(package: str, modules: set[str]) -> set[str]:
    return {name.removeprefix(f"{package}.") for name in modules if name.startswith(f"{package}.")}


@pytest.mark.parametrize("words", [("--help",), ("--version",), ("__complete", "ser")], ids=str)
def test_the_list_of_commands_needs_no_command_and_no_record(words: tuple[str, ...]) -> None:
    modules = imported(*words)

    assert below("warren.cli.commands", modules) <= {"completion"}
    # argparse itself imports dataclasses, so only Warren's modules can be checked for it.
    own = (vars(import_module(f"warren.{name}")) for name in below("warren", modules))
    assert [each["__name__"] for each in own if each.keys() & {"dataclass", "dataclasses"}] == []
    assert modules & {"grpc", "google.protobuf", "yaml", "warren.client"} == set()


@pytest.mark.parametrize("before", [(), ("-o", "json")], ids=str)
def test_listing_services_imports_no_other_command(endpoint, monkeypatch, before) -> None:
    monkeypatch.setenv("WARREN_ENDPOINTS", endpoint)

    modules = imported(*before, "service", "ls")

    verbs = {"execute", "logs", "service_stops", "service_traffic"}
    assert below("warren.cli.commands", modules) == {"service", *verbs}
    packages = {"compose", "drivers", "installer", "manager", "state", "store", "swarm", "worker"}
    assert below("warren", modules) & packages == set()
    assert modules & {"yaml", "cryptography", "cel_expr_python", "jsonschema_rs"} == set()


FORK_SUPPORT = """
import os
from warren.cli.main import main

main()
import grpc
with grpc.insecure_channel("unix:unused"):
    if not (child := os.fork()):
        os._exit(len(os.listdir("/proc/self/task")))
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
print(os.environ.get("GRPC_ENABLE_FORK_SUPPORT"))
"""


@pytest.mark.skipif(sys.platform != "linux", reason="it counts the threads in /proc")
@pytest.mark.parametrize("words", ["init", "upgrade", "backup .", "restore empty"])
def test_commands_that_start_ansible_fork_without_the_threads_of_grpc(words, tmp_path) -> None:
    (tmp_path / "empty").touch()
    command = [sys.executable, "-c", FORK_SUPPORT, *words.split(), "-e", "not a variable"]
    environment = {**os.environ, "WARREN_CONFIG_DIR": str(tmp_path)}

    done = subprocess.run(
        command, capture_output=True, text=True, check=True, cwd=tmp_path, env=environment
    )

    assert done.stdout.split() == ["1", "None"], done.stderr
