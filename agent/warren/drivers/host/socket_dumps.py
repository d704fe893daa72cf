"""Asks the kernel for the listening TCP sockets, as sock_diag(7) defines. Raises NetlinkError.

Reading /proc/net/tcp makes the kernel walk its table of all connections, which takes milliseconds
even if the table is empty.
"""

import socket
import struct

from warren.drivers.host import netlink_dumps
from warren.drivers.host.pyroute2_parts import NLM_F_DUMP

_NETLINK_SOCK_DIAG, _BY_FAMILY = 4, 20
_LISTENING = 1 << 10
_REQUEST = struct.Struct("=BBxxI48x")
_SOCKET = struct.Struct("=4xH2x4I44xI")


def tcp_listeners(family: socket.AddressFamily) -> list[tuple[str, int, str]]:
    """Returns the address, port and inode of each listener, with the text that /proc would show."""
    request = _REQUEST.pack(family, socket.IPPROTO_TCP, _LISTENING)
    bodies = netlink_dumps.send_request(
        _BY_FAMILY, NLM_F_DUMP, request, protocol=_NETLINK_SOCK_DIAG
    )
    length = 1 if family is socket.AF_INET else 4
    return [
        ("".join(f"{word:08X}" for word in words[:length]), socket.ntohs(port), str(inode))
        for port, *words, inode in map(_SOCKET.unpack_from, bodies)
    ]
