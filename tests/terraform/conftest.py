"""Provides a manager with its gateway, and `tofu` with a deployer's token for it."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from warren.client.client import connect

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.terraform.gateway import Gateway
from tests.terraform.tofu import Tofu, install_provider

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]


@pytest.fixture(scope="session")
def cli_config(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return install_provider(tmp_path_factory.mktemp("mirror"))


@pytest.fixture
def gateway(manager: InMemoryManager, endpoint: str, tmp_path: Path) -> Iterator[Gateway]:
    ca = tmp_path / "ca.pem"
    ca.write_text(manager.authority.certificate)
    with connect(endpoints=[endpoint]) as client:
        yield Gateway.enable(client, [manager.config.listen_address], ca)


@pytest.fixture
def tofu(gateway: Gateway, cli_config: Path, tmp_path: Path) -> Tofu:
    return Tofu(tmp_path / "work", cli_config, gateway.variables())
