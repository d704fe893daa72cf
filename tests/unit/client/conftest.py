"""Gives each test an in-memory manager and isolates it from the user's configuration."""

from tests.harness.in_memory.fixtures import config_dir, endpoint, manager, start_manager

__all__ = ["config_dir", "endpoint", "manager", "start_manager"]
