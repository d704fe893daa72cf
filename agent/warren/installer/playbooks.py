"""Finds Ansible and the collection, and runs a playbook through ansible-runner.

ansible-runner is imported only for a run, because only the `warren-ansible` package depends on it.
"""

import contextlib
import importlib.util
import os
import re
import shlex
import shutil
import signal
import sysconfig
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TextIO

import warren
from warren.installer import probes
from warren.model.errors import FailedPrecondition

COLLECTION = "warren.core"
SITE = f"{COLLECTION}.site"
_PROGRESS = "bundle: "
_SYSTEM_CONFIG = "/etc/ansible/ansible.cfg"
_COLLECTION = "ansible_collections/warren/core"
_PYTHON_PATH = Path(warren.__file__).resolve().parent.parent
INSTALL = (
    "pipx install --python python3 --include-deps git+https://github.com/cuemby/warren-ansible.git"
)
_NO_HOSTS = re.compile("Could not match supplied host pattern|provided hosts list is empty")
_FORK_SAFETY = {"OBJC_DISABLE_INITIALIZE_FORK_SAFETY": "YES"}
"""macOS would otherwise kill a forked worker of Ansible that first uses certain libraries."""
_STOP_SECONDS = 5
"""How long Ansible gets to stop its workers before it is killed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Ansible:
    """The Ansible that shares this Python environment, which the collection's modules need."""

    scripts: Path
    collections: Path
    """The directory that contains `ansible_collections/warren/core`."""

    @property
    def collection(self) -> Path:
        """The directory of `warren.core`."""
        return self.collections / _COLLECTION

    def program(self, name: str) -> str:
        """Returns the path of one of Ansible's programs."""
        return str(self.scripts / name)

    def environment(self) -> dict[str, str]:
        """Returns the environment in which Ansible uses this collection before any other copy."""
        return {
            # ansible-runner would otherwise turn off the verification of host keys.
            "ANSIBLE_HOST_KEY_CHECKING": "True",
            "ANSIBLE_FORKS": "20",  # as in the repository's ansible.cfg
            **_FORK_SAFETY,
            **os.environ,
            "ANSIBLE_COLLECTIONS_PATH": self._search_path(),
            "ANSIBLE_NOCOLOR": "1",
            "ANSIBLE_FORCE_COLOR": "0",
        }

    def shell_environment(self) -> dict[str, str]:
        """Returns the user's environment. Only if necessary does it override an ansible.cfg."""
        path = {} if self._is_found() else {"ANSIBLE_COLLECTIONS_PATH": self._search_path()}
        return {**_FORK_SAFETY, **os.environ, **path}

    def shell_command(self, arguments: Sequence[str]) -> str:
        """Returns the `ansible-playbook` command that does the same in the user's shell."""
        program = self.program("ansible-playbook")
        on_path = shutil.which("ansible-playbook")
        if on_path and Path(on_path).samefile(program):
            program = "ansible-playbook"
        command = shlex.join((program, *arguments))
        if self._is_found():
            return command
        return f"ANSIBLE_COLLECTIONS_PATH={shlex.quote(str(self.collections))} {command}"

    def _is_found(self) -> bool:
        return _first_with_collection([*_paths(), _PYTHON_PATH]) == self.collections

    def _search_path(self) -> str:
        return os.pathsep.join(map(str, (self.collections, *_paths())))


@dataclass(slots=True, kw_only=True)
class Run:
    """The state of a playbook run, which its events update."""

    play: str = ""
    """The latest play that had something to do."""
    task: str = ""
    progress: str = ""
    """The latest line that the task has printed about its progress."""
    running: list[str] = field(default_factory=list)
    """The hosts that are working on the task."""
    changes: dict[str, list[str]] = field(default_factory=dict)
    """The hosts that each task has changed."""
    failures: dict[str, str] = field(default_factory=dict)
    """The reason for each failed host, in the order in which they failed."""
    notes: list[Any] = field(default_factory=list)
    """What the playbook has told the user: the messages of its `debug` tasks, and warnings."""
    messages: str = ""
    """Ansible's output that belongs to no task, such as an error in a playbook."""
    process: int = 0

    def record(self, event: Mapping[str, Any]) -> None:
        """Applies one of ansible-runner's events."""
        data = event.get("event_data", {})
        host = data.get("host", "")
        self.notes += [each for each in _notes(event) if each not in self.notes]
        match event["event"]:
            case "playbook_on_start":
                self.process = event["pid"]
            case "runner_on_start":
                self.task, self.progress = data["task"], ""
                self.running.append(host)
                return
            case "runner_on_ok" if not data["task_action"].endswith("validate_argument_spec"):
                self.play = data["play"]
                for change in _changes(data):
                    self.changes.setdefault(change, []).append(host)
            case "runner_on_failed" if not data.get("ignore_errors"):
                reason = _reason(data["res"])
                # The message of a failed command does not say what the command was for.
                is_clear = reason and "rc" not in data["res"]
                self._fail(host, reason if is_clear else f"{data['task']}: {reason or 'failed'}")
            case "runner_on_unreachable":
                reason = _reason(data["res"])
                self._fail(host, probes.host_key_problem(reason) or f"unreachable: {reason}")
            case "playbook_on_stats":
                # This drops the failures that a playbook has rescued or ignored.
                failed = {*data["failures"], *data["dark"]}
                self.failures = {k: v for k, v in self.failures.items() if k in failed}
            case "verbose" if event.get("stdout", "").startswith(_PROGRESS):
                self.progress = event["stdout"].strip().rpartition(_PROGRESS)[2]
            case "verbose" | "error":
                self.messages += event.get("stdout", "") + "\n"
        if host in self.running and event["event"].startswith("runner_on_"):
            self.running.remove(host)

    def problem(self) -> str:
        """Returns the first failure as one line. Later ones are often its consequences."""
        lines = (
            f"{host}: {why}".removeprefix("localhost: ") for host, why in self.failures.items()
        )
        return next(lines, "") or error_line(self.messages)

    def _fail(self, host: str, reason: str) -> None:
        self.failures.pop(host, None)
        self.failures[host] = reason.replace(f"{host}: ", "")  # The preflight checks name the host.


def find(*, needs_runner: bool = True) -> Ansible:
    """Returns the installed Ansible. Raises FailedPrecondition with what to install."""
    schemes = (sysconfig.get_default_scheme(), sysconfig.get_preferred_scheme("user"))
    directories = (Path(sysconfig.get_path("scripts", scheme)) for scheme in schemes)
    scripts = next((each for each in directories if (each / "ansible-playbook").exists()), None)
    # The collection is next to this package, in its checkout, from ansible-galaxy, or in the
    # checkout from which the package was installed.
    checkout = _PYTHON_PATH.parent / "collections"
    collections = _first_with_collection(
        [_PYTHON_PATH, checkout, *_paths(), Path("collections").absolute()]
    )
    if scripts and collections and (not needs_runner or importlib.util.find_spec("ansible_runner")):
        return Ansible(scripts=scripts, collections=collections)
    missing = "ansible-runner" if collections else "the collection warren.core"
    raise FailedPrecondition(
        f"this command needs {missing if scripts else 'ansible-core'}, which this installation "
        f"lacks: run {INSTALL}"
    )


def run(
    ansible: Ansible, arguments: Sequence[str], log: TextIO, report: Callable[[Run], None]
) -> Run:
    """Runs `ansible-playbook`, and calls `report` after each event and at least once a second.

    Raises FailedPrecondition, or KeyboardInterrupt after a signal has stopped Ansible.
    """
    import ansible_runner

    state = Run()

    def handle(event: Mapping[str, Any]) -> bool:
        if event.get("stdout"):
            print(event["stdout"].replace("\r\n", "\n"), file=log, flush=True)
        state.record(event)
        report(state)
        return False  # ansible-runner does not need to store the event.

    with tempfile.TemporaryDirectory() as work, _stopping_on_signal(state) as stop:

        def poll() -> bool:
            report(state)
            return stop.overdue()

        runner = ansible_runner.run(
            private_data_dir=work,
            project_dir=str(Path.cwd()),
            binary=ansible.program("ansible-playbook"),
            cmdline=shlex.join(arguments),
            envvars=ansible.environment() | _default_config(Path(work)),
            suppress_env_files=True,
            settings={"pexpect_timeout": 0.5, "suppress_output_file": True},
            fact_cache_type="memory",
            quiet=True,
            event_handler=handle,
            cancel_callback=poll,
        )
    if stop.since is not None:
        raise KeyboardInterrupt
    if runner.rc != 0:
        raise FailedPrecondition(state.problem())
    return state


def _default_config(directory: Path) -> dict[str, str]:
    """Returns the variable for a configuration file in `directory`, unless the user has a file.

    Ansible has no variable for this setting. Its default polls with 10% of a CPU core.
    """
    own = (os.environ.get("ANSIBLE_CONFIG"), "ansible.cfg", "~/.ansible.cfg", _SYSTEM_CONFIG)
    if any(each and Path(each).expanduser().exists() for each in own):
        return {}
    (directory / "ansible.cfg").write_text("[defaults]\ninternal_poll_interval = 0.005\n")
    return {"ANSIBLE_CONFIG": str(directory / "ansible.cfg")}


def error_line(output: str) -> str:
    """Returns the line of Ansible's output that best explains why it failed."""
    if found := re.search(r"^(YAML parsing failed: .*)\nOrigin: (/.*)", output, re.MULTILINE):
        return f"{found[2]}: {found[1]}"
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    # An inventory plugin reports the cause as a warning, before an error without it.
    causes = (line for line in lines if "with 'yaml' plugin" in line or "ERROR" in line)
    line = next(causes, lines[-1] if lines else "Ansible ended without a message")
    return line.removeprefix("[ERROR]: ").removeprefix("[WARNING]: ")


@dataclass(slots=True)
class _Stop:
    """Stops Ansible when this process gets a signal."""

    state: Run
    since: float | None = None

    def request(self, *_: object) -> None:
        self.since = self.since or time.monotonic()
        # Ansible's workers have their own sessions, so the SIGKILL that ansible-runner sends to
        # the process group would leave them running. Ansible passes SIGTERM on to them.
        if self.state.process:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.state.process, signal.SIGTERM)

    def overdue(self) -> bool:
        if self.since is None:
            return False
        return not self.state.process or time.monotonic() - self.since > _STOP_SECONDS


@contextlib.contextmanager
def _stopping_on_signal(state: Run) -> Iterator[_Stop]:
    stop = _Stop(state)
    numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    # A signal that is ignored, as under nohup, stays so.
    handled = (each for each in numbers if signal.getsignal(each) != signal.SIG_IGN)
    previous = {number: signal.signal(number, stop.request) for number in handled}
    try:
        yield stop
    except BaseException:
        stop.request()
        raise
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


def _changes(data: Mapping[str, Any]) -> list[str]:
    """Returns the name of a task that has changed something, or of each changed component."""
    if data["task_action"].endswith("warren_install"):
        return [f"Install {name}" for name in data["res"].get("changes", ())]
    return [data["task"]] if data["res"].get("changed") else []


def _notes(event: Mapping[str, Any]) -> list[Any]:
    data = event.get("event_data", {})
    if event["event"] == "runner_on_ok" and data["task_action"].endswith("debug"):
        results = data["res"].get("results", [data["res"]])
        return [each["msg"] for each in results if each.get("msg") and not each.get("skipped")]
    warnings = re.findall(r"^\[WARNING\]: (.*\S)", event.get("stdout", ""), re.MULTILINE)
    # A playbook has plays for groups that a small cluster lacks.
    return [f"warning: {each}" for each in warnings if not _NO_HOSTS.match(each)]


def _reason(result: Mapping[str, Any]) -> str:
    items = (each for each in result.get("results", ()) if isinstance(each, dict))
    message = next((each for each in items if each.get("failed")), result).get("msg", "")
    return "; ".join(line.strip() for line in str(message).splitlines() if line.strip())


def _paths() -> list[Path]:
    """Returns where Ansible looks for collections, before it looks on Python's path."""
    default = "~/.ansible/collections:/usr/share/ansible/collections"
    paths = os.environ.get("ANSIBLE_COLLECTIONS_PATH") or default
    return [Path(each).expanduser() for each in paths.split(os.pathsep)]


def _first_with_collection(directories: Sequence[Path]) -> Path | None:
    return next((each for each in directories if (each / _COLLECTION).is_dir()), None)
