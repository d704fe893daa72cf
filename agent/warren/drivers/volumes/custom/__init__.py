"""Provides custom volume drivers: programs on the host, and Python entry points."""
