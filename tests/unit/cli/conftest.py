"""A manager in memory for each test, and nothing of the user's own configuration."""

from tests.in_memory.fixtures import config_dir, endpoint, manager, start_manager
from tests.unit.cli.command import warren

__all__ = ["config_dir", "endpoint", "manager", "start_manager", "warren"]
