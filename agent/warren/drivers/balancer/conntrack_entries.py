"""Deletes exactly the conntrack entries that `conntrack -L` has listed.

`conntrack -D` is not safe for TCP. It lists the matching entries and then deletes each by its
original direction. If the client has reused its port in between, that deletes the new connection
and resets it. This module deletes by the reply direction, which names the endpoint.
"""

import errno
import os
import re
import socket
from collections.abc import Iterable

from warren.drivers.host.pyroute2_parts import AsyncNFCTSocket, NetlinkError, NFCTAttrTuple
from warren.model.errors import DriverError

_REPLY = re.compile(r"tcp .* src=(\S+) dst=(\S+) sport=(\d+) dport=(\d+)")
"""Matches the last tuple of a line, which is the reply direction."""


def open_entries(listing: str) -> list[str]:
    """Returns the lines of a listing, without the TCP connections that have been closed.

    These are most of the table on a busy host. They need no deletion, because the kernel replaces
    such an entry when the client opens a new connection.
    """
    return [line for line in listing.splitlines() if " TIME_WAIT " not in line]


async def delete(lines: Iterable[str]) -> None:
    """Deletes the listed TCP entries over IPv4, unless they are already gone."""
    replies = [match for line in lines if (match := _REPLY.match(line))]
    if not replies:
        return
    async with AsyncNFCTSocket() as netlink:
        for match in replies:
            reply = NFCTAttrTuple(
                proto=socket.IPPROTO_TCP,
                saddr=match[1],
                daddr=match[2],
                sport=int(match[3]),
                dport=int(match[4]),
            )
            try:
                await netlink.entry("del", tuple_reply=reply)
            except NetlinkError as error:
                if error.code != errno.ENOENT:
                    reason = os.strerror(error.code)
                    raise DriverError(f"cannot delete a conntrack entry: {reason}") from error
