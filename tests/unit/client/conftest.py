"""A manager in memory for each test, and nothing of the user's own configuration."""

from tests.in_memory.fixtures import config_dir, endpoint, manager, start_manager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]
