import pytest

from tests.harness.fixtures import *  # noqa: F403
from tests.harness.shared import FOR_MOLECULE


@pytest.fixture(scope="session")
def addresses() -> dict[str, str]:
    """Returns the underlay address of each host of the scenario, by name."""
    return {name: FOR_MOLECULE.address(name) for name in FOR_MOLECULE.hosts}
