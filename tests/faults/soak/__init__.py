"""Runs many features together on real hosts under faults, and looks for lost writes and leaks."""
