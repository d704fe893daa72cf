"""For all suites: properties are tried on the same examples each time, however slow the machine.

`HYPOTHESIS_PROFILE=explore` looks for new ones; what it finds becomes a test.
Nor do they depend on the networks of the machine, or on who started them.
"""

import gc
import os
import signal
from collections.abc import Generator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from warren.bootstrap import host_routes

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

# A shell that runs tests in the background has it ignored. What they start would inherit that, and
# never end by Ctrl-C.
signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.fixture(autouse=True, scope="session")
def no_networks(tmp_path_factory: pytest.TempPathFactory) -> None:
    """A cluster that is created here may have any network, whatever this machine has."""
    table = tmp_path_factory.mktemp("routes") / "route"
    table.write_text("Iface\tDestination\n")
    host_routes.TABLE = Path(table)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Modules and tests stay to the end: Python need not search them for garbage each time."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()
