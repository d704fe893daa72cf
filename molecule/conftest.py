"""Fixtures of the scenarios: the client, the fleet's verbs, and waiting for a condition."""

import os
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from datetime import timedelta
from pathlib import Path

import pytest
import yaml
from warren.client.client import Client, connect
from warren.model.errors import Unavailable
from xdist.remote import Producer
from xdist.scheduler import LoadScopeScheduling

from tests.fleet import fleets, ssh
from tests.speed import warm_python

ROOT = Path(__file__).resolve().parent.parent
FLEET = "molecule"
HOSTS = ("m1", "m2", "m3", "w1", "w2")
REGISTRY = "10.78.0.1:5000"
INVENTORY = ROOT / "inventory" / FLEET
os.environ["WARREN_CONFIG_DIR"] = str(ROOT / "inventory" / ".molecule")
"""Where the scenario's playbooks put the context; the user's own contexts are not touched."""


def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Three directories at a time, each from beginning to end: more would take the processors away
    from the hosts, which are on the same machine. No worker where there is one directory only."""
    directories = {Path(argument.split("::")[0]).parent for argument in config.args}
    return min(3, len(directories)) if len(directories) > 1 else 0


class ByDirectory(LoadScopeScheduling):  # type: ignore[misc]
    """Hands out a whole directory at a time."""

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
    """`fleet("kill", "m3")`: a verb of the local fleet, on the scenario's hosts."""

    def call(verb: str, *arguments: str) -> str:
        if verb == "ssh":
            return on_host(*arguments)
        command = ["python3", "-m", "tests.fleet", verb, "--name", FLEET, *arguments]
        return run(*command).stdout

    return call


@pytest.fixture(scope="session")
def warm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """An `ansible-playbook` that starts at once. The steps of the scenario have the usual one."""
    with warm_python.installed(tmp_path_factory.mktemp("warm"), _for_ansible()) as command:
        yield command


@pytest.fixture
def playbook(warm: Path) -> Callable[..., subprocess.CompletedProcess[str]]:
    """`playbook("site.yml", "--limit", "w1")`: run one, return what it did, whatever its code."""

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
    """Underlay address of each host of the inventory, by name."""
    return {name: fleets.existing(FLEET).host(name).address for name in HOSTS}


def on_host(host: str, *command: str) -> str:
    """What a command prints there. It must end well."""
    fleet = fleets.existing(FLEET)
    return run(*ssh.argv(fleet, fleet.host(host), *command)).stdout


def run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True)


def inventory_with(host: str, directory: Path) -> tuple[str, str]:
    """Options of a playbook for an inventory that has one worker more. The file of all the others
    is read by tests that run meanwhile."""
    address = fleets.existing(FLEET).host(host).address
    workers = {"hosts": {host: {"ansible_host": address}}}
    path = directory / f"{host}.yml"
    path.write_text(yaml.safe_dump({"warren_workers": workers}))
    return "-i", str(path)


def wait_until(condition: Callable[[], object], *, seconds: float) -> float:
    """Ask until it holds; the seconds that took. Fails with the last answer."""
    begin = time.monotonic()
    while not (answer := condition()):
        if time.monotonic() - begin > seconds:
            pytest.fail(f"not within {seconds} s: {condition}: last answer {answer!r}")
        time.sleep(0.1)
    return time.monotonic() - begin


def said(client: Client, service: str, command: str) -> str:
    """What a shell's command prints in the service's first task."""
    words = ("busybox", "sh", "-c", command)
    done = client.execute(f"{service}.1", words, timeout=timedelta(seconds=10))
    return done.stdout.decode().strip()


def wait_connected(client: Client, service: str) -> None:
    """Until commands can be run in the service's first task: after a restart, its worker has to
    find the leader first."""

    def is_connected() -> bool:
        try:
            said(client, service, "true")
        except Unavailable:
            return False
        return True

    wait_until(is_connected, seconds=30)


def restart_worker(client: Client, service: str) -> None:
    """That of the service's first task, until it is connected again."""
    node = client.get_service(service).node_names[0]
    on_host(node, "systemctl restart warren-worker")
    wait_connected(client, service)


def get(address: str, port: int = 8080) -> str:
    """The body that a GET of / answers."""
    with urllib.request.urlopen(f"http://{address}:{port}/", timeout=5) as response:
        body: bytes = response.read()
    return body.decode()


def changed_hosts(output: str) -> dict[str, int]:
    """`changed=` of each host in a play recap."""
    recap = output.rsplit("PLAY RECAP", 1)[1]
    rows = (line.split() for line in recap.splitlines() if "changed=" in line)
    return {row[0]: int(next(w for w in row if w.startswith("changed="))[8:]) for row in rows}
