"""Gives each test an in-memory manager and isolates it from the user's configuration."""

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.unit.cli.command import warren

__all__ = ["config_dir", "endpoint", "manager", "start_manager", "warren"]
