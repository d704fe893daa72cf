"""Provides the fixtures of all tests on hosts. Most of them are for the shared cluster."""

import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from warren.client.client import Client
from xdist.remote import Producer
from xdist.scheduler import LoadScopeScheduling

from tests.harness import shared
from tests.harness.cluster import use_test_contexts
from tests.harness.fast_start import warm_python

use_test_contexts()


class ByDirectory(LoadScopeScheduling):
    """Schedules all tests of a directory on the same worker."""

    def _split_scope(self, nodeid: str) -> str:
        return nodeid.split("::")[0].rsplit("/", 1)[0]


def pytest_xdist_make_scheduler(config: pytest.Config, log: Producer) -> ByDirectory:
    return ByDirectory(config, log)


@pytest.fixture(scope="session")
def warm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Yields a preloaded `ansible-playbook` that starts quickly."""
    environment = shared.CLUSTER.environment()
    with warm_python.installed(tmp_path_factory.mktemp("warm"), environment) as command:
        yield command


@pytest.fixture
def client() -> Iterator[Client]:
    with shared.CLUSTER.client() as connected:
        yield connected


@pytest.fixture
def fleet() -> Callable[..., str]:
    """Returns a function that runs a fleet command, as in `fleet("kill", "m3")`."""

    def call(verb: str, *arguments: str) -> str:
        if verb == "ssh":
            return shared.on_host(*arguments)
        return shared.CLUSTER.fleet(verb, *arguments)

    return call


@pytest.fixture
def playbook(warm: Path) -> Callable[..., subprocess.CompletedProcess[str]]:
    """Returns a function that runs a playbook, and returns the result even if it fails."""
    return lambda *arguments: shared.CLUSTER.attempt(warm, "-i", shared.INVENTORY, *arguments)


@pytest.fixture(scope="session")
def addresses() -> dict[str, str]:
    """Returns the underlay address of each inventory host, by name."""
    return {name: shared.CLUSTER.address(name) for name in shared.HOSTS}
