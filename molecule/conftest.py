"""Provides the fixtures and helpers that all scenarios share."""

import os
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
import yaml
from warren.client.client import Client, connect
from warren.model.errors import Unavailable
from xdist.remote import Producer
from xdist.scheduler import LoadScopeScheduling

from tests.fleet import fleets, ssh
from tests.speed import warm_python

if TYPE_CHECKING:
    from support.sites import Sites

ROOT = Path(__file__).resolve().parent.parent
FLEET = "molecule"
HOSTS = ("m1", "m2", "m3", "w1", "w2")
REGISTRY = "10.78.0.1:5000"
INVENTORY = ROOT / "inventory" / FLEET
os.environ["WARREN_CONFIG_DIR"] = str(ROOT / "inventory" / ".molecule")
"""The playbooks write their context here, so that the user's contexts are not changed."""


def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Returns the number of xdist workers: at most three, or none for a single directory.

    More workers would take CPU time from the hosts, which run on the same machine.
    """
    directories = {Path(argument.split("::")[0]).parent for argument in config.args}
    return min(3, len(directories)) if len(directories) > 1 else 0


class ByDirectory(LoadScopeScheduling):  # type: ignore[misc]
    """Schedules all tests of a directory on the same worker."""

    def _split_scope(self, nodeid: str) -> str:
        return nodeid.split("::")[0].rsplit("/", 1)[0]


def pytest_xdist_make_scheduler(config: pytest.Config, log: Producer) -> ByDirectory:
    return ByDirectory(config, log)


@pytest.fixture
def client() -> Iterator[Client]:
    with connect(context=FLEET) as connected:
        yield connected


@pytest.fixture
def fleet() -> Callable[..., str]:
    """Returns a function that runs a fleet command, as in `fleet("kill", "m3")`."""

    def call(verb: str, *arguments: str) -> str:
        if verb == "ssh":
            return on_host(*arguments)
        command = ["python3", "-m", "tests.fleet", verb, "--name", FLEET, *arguments]
        return run(*command).stdout

    return call


@pytest.fixture(scope="session")
def warm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Yields a preloaded `ansible-playbook` that starts quickly. Molecule's steps use the normal
    one.
    """
    with warm_python.installed(tmp_path_factory.mktemp("warm"), _for_ansible()) as command:
        yield command


@pytest.fixture
def playbook(warm: Path) -> Callable[..., subprocess.CompletedProcess[str]]:
    """Returns a function that runs a playbook and returns the result, even if the playbook
    fails.
    """

    def call(*arguments: str) -> subprocess.CompletedProcess[str]:
        command = [str(warm), "-i", str(INVENTORY), *arguments]
        return subprocess.run(command, cwd=ROOT, env=_for_ansible(), capture_output=True, text=True)

    return call


def _for_ansible() -> dict[str, str]:
    return {
        **os.environ,
        "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
        "ANSIBLE_FORCE_COLOR": "0",
        "ANSIBLE_NOCOLOR": "1",
        "WARREN_CONTEXT": FLEET,
    }


@pytest.fixture(scope="session")
def addresses() -> dict[str, str]:
    """Returns the underlay address of each inventory host, by name."""
    return {name: fleets.existing(FLEET).host(name).address for name in HOSTS}


@pytest.fixture(scope="session")
def sites() -> Iterator["Sites"]:
    """Yields the two clusters of the federation tests, which may or may not be peered."""
    from support import sites  # It imports this module.

    with sites.running() as both:
        yield both


@pytest.fixture(scope="module")
def peered(sites: "Sites") -> "Sites":
    """Returns the two clusters once they are peered and all their links are up."""
    sites.ensure_peered()
    return sites


def on_host(host: str, *command: str) -> str:
    """Runs a command that must succeed on a host, and returns its output."""
    fleet = fleets.existing(FLEET)
    return run(*ssh.argv(fleet, fleet.host(host), *command)).stdout


def run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True)


def inventory_with(host: str, directory: Path) -> tuple[str, str]:
    """Returns playbook options that add one worker to the inventory.

    The shared inventory is not changed, because concurrent tests read it.
    """
    address = fleets.existing(FLEET).host(host).address
    workers = {"hosts": {host: {"ansible_host": address}}}
    path = directory / f"{host}.yml"
    path.write_text(yaml.safe_dump({"warren_workers": workers}))
    return "-i", str(path)


def wait_until(condition: Callable[[], object], *, seconds: float) -> float:
    """Polls until the condition is true, and returns the elapsed seconds. Fails on timeout."""
    begin = time.monotonic()
    while not (answer := condition()):
        if time.monotonic() - begin > seconds:
            pytest.fail(f"not within {seconds} s: {condition}: last answer {answer!r}")
        time.sleep(0.1)
    return time.monotonic() - begin


def run_in_task(client: Client, service: str, command: str) -> str:
    """Runs a shell command in the service's first task and returns its output."""
    words = ("busybox", "sh", "-c", command)
    done = client.execute(f"{service}.1", words, timeout=timedelta(seconds=10))
    return done.stdout.decode().strip()


def wait_connected(client: Client, service: str) -> None:
    """Waits until commands can run in the service's first task.

    After a restart, the task's worker must first find the leader.
    """

    def is_connected() -> bool:
        try:
            run_in_task(client, service, "true")
        except Unavailable:
            return False
        return True

    wait_until(is_connected, seconds=30)


def restart_worker(client: Client, service: str) -> None:
    """Restarts the worker of the service's first task, and waits until it has reconnected."""
    node = client.get_service(service).node_names[0]
    on_host(node, "systemctl restart warren-worker")
    wait_connected(client, service)


def get(address: str, port: int = 8080) -> str:
    """Returns the response body of `GET /`."""
    with urllib.request.urlopen(f"http://{address}:{port}/", timeout=5) as response:
        body: bytes = response.read()
    return body.decode()


def changed_hosts(output: str) -> dict[str, int]:
    """Returns each host's `changed=` count from a play recap."""
    recap = output.rsplit("PLAY RECAP", 1)[1]
    rows = (line.split() for line in recap.splitlines() if "changed=" in line)
    return {row[0]: int(next(w for w in row if w.startswith("changed="))[8:]) for row in rows}
