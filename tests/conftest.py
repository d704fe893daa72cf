"""Configures all test suites to be independent of the machine and of how they are started.

Property tests use the same examples in each run, however slow the machine is.
`HYPOTHESIS_PROFILE=explore` searches for new examples; add what it finds as a test. Tests do not
see the machine's networks.
"""

import gc
import os
import signal
from collections.abc import Generator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from warren.bootstrap import host_routes
from warren.cli.options import playbook_options

from tests.harness.hangs import pytest_configure  # noqa: F401
from tests.harness.variants import pytest_addoption, pytest_collection_modifyitems  # noqa: F401

# Tests run the CLI in their own process, long after something else has imported gRPC.
playbook_options.disable_grpc_fork_handlers()

settings.register_profile(
    "steady",
    deadline=None,
    derandomize=True,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.register_profile(
    "explore", deadline=None, max_examples=2000, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "steady"))

# A shell ignores SIGINT in background jobs. Subprocesses of tests would inherit that, and never
# exit on Ctrl-C.
signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.fixture(autouse=True, scope="session")
def no_networks(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Hides the machine's routes, so that a test cluster can use any network."""
    table = tmp_path_factory.mktemp("routes") / "route"
    table.write_text("Iface\tDestination\n")
    host_routes.TABLE = Path(table)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Excludes modules and collected tests from garbage collection, because they are never
    freed.
    """
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()
