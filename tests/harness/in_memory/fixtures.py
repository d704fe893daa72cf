"""Provides fixtures for tests that call a manager. A conftest imports the ones that it needs."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp

import pytest

from tests.harness.in_memory.loop import background_loop
from tests.harness.in_memory.manager import InMemoryManager, isolated

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]


@pytest.fixture(autouse=True)
def config_dir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Returns an empty context directory, and unsets the other WARREN_ connection variables."""
    for variable in ("ENDPOINTS", "CA_CERT", "CLIENT_CERT", "CLIENT_KEY", "CONTEXT"):
        monkeypatch.delenv(f"WARREN_{variable}", raising=False)
    for variable in ("WARREN_ID_TOKEN", "ACTIONS_ID_TOKEN_REQUEST_URL"):
        monkeypatch.delenv(variable, raising=False)
    directory = tmp_path / "config"
    monkeypatch.setenv("WARREN_CONFIG_DIR", str(directory))
    return directory


@pytest.fixture
def start_manager() -> Iterator[Callable[..., InMemoryManager]]:
    """Starts the managers of separate clusters. Clusters that are peered need distinct IDs."""
    with ExitStack() as stack:
        stack.enter_context(isolated())
        # The path of a unix socket must be short, and `tmp_path` may not be. The directory outlives
        # the loop, whose threads may still write to it after a manager has stopped.
        root = stack.enter_context(TemporaryDirectory())
        loop = stack.enter_context(background_loop())

        def start(cluster_id: str = "c1") -> InMemoryManager:
            started = InMemoryManager(loop, Path(mkdtemp(dir=root)), cluster_id)
            stack.callback(started.stop)
            return started

        yield start


@pytest.fixture
def manager(start_manager: Callable[[], InMemoryManager]) -> InMemoryManager:
    """Returns a manager with three nodes and no services that is not listening yet."""
    return start_manager()


@pytest.fixture
def endpoint(manager: InMemoryManager, tmp_path: Path) -> str:
    """Returns the endpoint of the manager's Unix socket."""
    return manager.listen_unix(tmp_path / "warren.sock")
