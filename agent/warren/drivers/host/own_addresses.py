"""Tells whether this host has an address."""

import socket


def is_local(address: str) -> bool:
    """Returns True if the IPv4 address is on one of this host's interfaces."""
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.connect((address, 9))  # This selects a source address, and sends nothing.
            return bool(probe.getsockname()[0] == address)
    except OSError:
        return False
