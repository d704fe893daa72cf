"""Defines the package's only exception. `__main__` prints it and exits with code 1."""


class FleetError(Exception):
    """An error whose message names the host or argument at fault, and how to fix it."""
