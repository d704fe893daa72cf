"""Tells whether this host has an address."""

import socket


def is_local(address: str) -> bool:
    """Returns True if the address is on one of this host's interfaces."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect((address, 9))  # This selects a source address, and sends nothing.
            return bool(probe.getsockname()[0] == address)
    except OSError:
        return False
