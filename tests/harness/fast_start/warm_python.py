"""Starts programs quickly by forking a Python that has already imported their modules.

Imports take nine tenths of a play's time: Ansible's own, and grpc and warren in each task. `python3
warm_python.py SOCKET KIND` serves one kind of program. The command that `installed` writes passes
its arguments, environment, directory and open files to the server, and exits with the program's
exit code.
"""

import atexit
import gc
import importlib
import json
import os
import select
import signal
import socket
import subprocess
import sys
import time
import types
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

ANSIBLE_PLAYBOOK, PYTHON = "ansible-playbook", "python"
CLIENT_MODULES = (
    "warren.pki.certificates",
    "warren.bootstrap.backups",
    "warren.client.reports",
    "warren.client.rollouts",
    "warren.client.volume_holding",
    "warren.client.waits",
    "warren.model.manifest",
    "warren.model.manifest_text",
)
NEEDED = {
    ANSIBLE_PLAYBOOK: (
        *CLIENT_MODULES,
        "ansible.cli.playbook",
        "ansible.executor.playbook_executor",
        "ansible.plugins.action.normal",
        "ansible.plugins.callback.default",
        "ansible.plugins.connection.local",
        "ansible.plugins.strategy.linear",
    ),
    PYTHON: (
        "compile_once",
        "ansible.module_utils._internal._ansiballz._loader",
        "ansible.module_utils.urls",
        *CLIENT_MODULES,
    ),
}
STARTED = dict(os.environ)
CLIENT = """#!{python} -IS
import json, os, socket, sys

with socket.socket(socket.AF_UNIX) as server:
    server.connect({socket!r})
    asked = {{"words": sys.argv[1:], "environment": dict(os.environ), "directory": os.getcwd()}}
    socket.send_fds(server, [json.dumps(asked).encode() + b"\\n"], [0, 1, 2])
    sys.exit(int(server.recv(16) or 137))
"""


@contextmanager
def installed(directory: Path, environment: Mapping[str, str]) -> Iterator[Path]:
    """Installs both commands in the directory for the block, and yields the `ansible-playbook`
    one.
    """
    with (
        _served(directory / PYTHON, PYTHON, environment),
        _served(directory / ANSIBLE_PLAYBOOK, ANSIBLE_PLAYBOOK, environment),
    ):
        yield directory / ANSIBLE_PLAYBOOK


@contextmanager
def _served(command: Path, kind: str, environment: Mapping[str, str]) -> Iterator[None]:
    path = command.with_suffix(".sock")
    command.write_text(CLIENT.format(python=sys.executable, socket=str(path)))
    command.chmod(0o755)
    words = [sys.executable, __file__, str(path), kind]
    server = subprocess.Popen(words, env=environment, stdin=subprocess.PIPE, start_new_session=True)
    try:
        deadline = time.monotonic() + 60
        while not path.exists():
            assert server.poll() is None, f"no warm {kind}"
            assert time.monotonic() < deadline, f"no warm {kind} yet"
            time.sleep(0.02)
        yield
    finally:
        os.killpg(server.pid, signal.SIGTERM)
        server.communicate()
        path.unlink(missing_ok=True)


def serve(path: Path, kind: str) -> list[str]:
    """Serves requests. Returns only in a forked child, with the arguments to run."""
    before = dict(os.environ)
    for name in NEEDED[kind]:
        importlib.import_module(name)
    sys.path.pop(0)  # this directory
    if kind == ANSIBLE_PLAYBOOK:
        know_plugins()
    imported = {key: value for key, value in os.environ.items() if key not in before}
    gc.freeze()  # lets the forks share these objects
    gc.disable()  # the forks are short-lived
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{path}.new")
        listener.listen(64)
        Path(f"{path}.new").rename(path)
        while True:
            if sys.stdin in select.select([listener, sys.stdin], [], [])[0]:
                sys.exit()  # the tests were killed
            connection, _ = listener.accept()
            if os.fork() == 0:
                break
            connection.close()
            with suppress(ChildProcessError):
                while os.waitpid(-1, os.WNOHANG)[0]:
                    pass
    asked, files = _receive(connection)
    child = os.fork()
    if child:
        for file in files:
            os.close(file)
        _, status = os.waitpid(child, 0)
        code = os.waitstatus_to_exitcode(status)
        with suppress(OSError):  # the client may have exited
            connection.send(str(code if code >= 0 else 128 - code).encode())
        os._exit(0)
    connection.close()
    for number, file in enumerate(files):
        os.dup2(file, number)
        os.close(file)
    os.chdir(asked["directory"])
    os.environ.clear()
    os.environ.update(imported | asked["environment"])
    words: list[str] = asked["words"]
    return words


def know_plugins() -> None:
    """Preloads Ansible's built-in plugins, which otherwise takes half of its time in each play."""
    from ansible.plugins import loader
    from ansible.utils.collection_loader import AnsibleCollectionConfig

    loader.init_plugin_loader()
    for kind in ("become", "cache", "connection", "inventory", "shell"):  # not vars: none would run
        list(getattr(loader, f"{kind}_loader").all(class_only=True))
    for name in ("default", "junit", "minimal"):
        loader.callback_loader.get(f"ansible.builtin.{name}", class_only=True)
    for kind in ("filter", "test"):
        list(getattr(loader, f"{kind}_loader").all())
    # Each play finds collections by its own settings.
    AnsibleCollectionConfig._collection_finder = None
    for name in ("ansible_collections", "ansible_collections.ansible"):
        del sys.modules[name]


def _receive(connection: socket.socket) -> tuple[dict[str, Any], list[int]]:
    data, files, _, _ = socket.recv_fds(connection, 2**20, 3)
    while not data.endswith(b"\n"):
        data += connection.recv(2**20)
    return json.loads(data), files


def ansible_playbook(words: list[str]) -> None:
    """Runs `ansible-playbook`. Local modules use the preloaded Python in the same directory."""
    from ansible import constants
    from ansible.cli.playbook import main
    from ansible.utils.path import cleanup_tmp_file

    changed = {name for name, _ in os.environ.items() ^ STARTED.items()}
    for name, setting in constants.config.get_configuration_definitions().items():
        if any(variable["name"] in changed for variable in setting.get("env", ())):
            setattr(constants, name, constants.config.get_config_value(name))
    atexit.unregister(cleanup_tmp_file)  # that directory is the server's
    constants.DEFAULT_INTERNAL_POLL_INTERVAL = 0.005  # the default polling uses half its CPU time
    sys.executable = str(Path(sys.argv[1]).with_name(PYTHON))
    sys.argv = [ANSIBLE_PLAYBOOK, *words]
    sys.exit(main())


def python(words: list[str]) -> None:
    """Runs a program from a file or from stdin, as `python` does."""
    if words and words[0].startswith("-"):
        os.execv(sys.executable, [sys.executable, *words])
    source = Path(words[0]).read_bytes() if words else sys.stdin.buffer.read()
    sys.argv = words or [""]
    main = types.ModuleType("__main__")
    main.__dict__["__file__"] = words[0] if words else "<stdin>"
    sys.modules["__main__"] = main
    exec(compile(source, main.__dict__["__file__"], "exec"), main.__dict__)


if __name__ == "__main__":
    run = {ANSIBLE_PLAYBOOK: ansible_playbook, PYTHON: python}[sys.argv[2]]
    run(serve(Path(sys.argv[1]), sys.argv[2]))
