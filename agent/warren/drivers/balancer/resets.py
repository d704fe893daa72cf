"""Resets the TCP connections that pass through this host to a task that no longer responds.

It works on packets, so it covers every path alike: the load balancer, the proxies of tasks, the
ingress, HAProxy processes that a reload has replaced, and calls to a task's own address.

The probe is a SYN in the name of one end of a connection. Conntrack passes and translates it, and
the other end responds with an ACK that changes nothing (RFC 5961). An ACK from the task shows that
it still runs. An ACK from the client is rejected, which gives it a reset that it accepts, even if
it was only waiting for a response. The table for both exists only for the time of the probes.
"""

import asyncio
import re
import socket
import struct
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from itertools import groupby, islice
from typing import NamedTuple

from warren.drivers.host.commands import run
from warren.drivers.host.host_errors import as_driver_error
from warren.model.errors import DriverError

TABLE = "ip warren_resets"
PROBE_SECONDS = 0.5
"""The time for each round of probes. Linux answers two probes a second on a connection."""
_TASK_ROUNDS, _CLIENT_ROUNDS = 3, 2
_PROBES_PER_TASK = 20
_SYN, _ACK = 0x02, 0x10
_REMOVAL = f"add table {TABLE}\ndelete table {TABLE}\n"
# The elements expire, so a table that a killed agent leaves behind does no harm.
_RULES = """\
table {table} {{
  set suspects {{ type ipv4_addr; elements = {{ {suspects} }}; }}
  set responsive {{ type ipv4_addr; flags dynamic; size 65535; }}
  set lost {{ type ipv4_addr . inet_service . ipv4_addr . inet_service; timeout 10s; }}
  chain watch {{
    type filter hook prerouting priority -300;
    ip saddr @suspects tcp flags & (syn | rst) == 0 add @responsive {{ ip saddr }}
  }}
  chain resetting {{
    ip saddr . tcp sport . ip daddr . tcp dport @lost tcp flags & syn == 0 reject with tcp reset
  }}
  chain forward {{ type filter hook forward priority -20; goto resetting; }}
  chain output {{ type filter hook output priority -20; goto resetting; }}
}}
"""


class Direction(NamedTuple):
    """The addresses and ports of a connection's packets in one direction, before NAT."""

    source: str
    destination: str
    source_port: int
    port: int


class Connection(NamedTuple):
    """A conntrack entry. The source of its replies is the task."""

    original: Direction
    reply: Direction


async def reset_lost(connections: Collection[Connection], nft: Sequence[str]) -> frozenset[str]:
    """Resets the connections of the tasks that do not respond. Returns the other tasks."""
    by_task = sorted(connections, key=lambda each: each.reply.source)
    samples = {
        task: [each.original for each in islice(group, _PROBES_PER_TASK)]
        for task, group in groupby(by_task, key=lambda each: each.reply.source)
    }
    await _nft(nft, _REMOVAL + _RULES.format(table=TABLE, suspects=", ".join(samples)))
    try:
        await _probe([each for some in samples.values() for each in some], _SYN, _TASK_ROUNDS)
        listing = await _nft(nft, f"list set {TABLE} responsive\n")
        responsive = frozenset(re.findall(r"\d+\.\d+\.\d+\.\d+", listing))
        if lost := [each for each in connections if each.reply.source not in responsive]:
            await _nft(nft, f"add element {TABLE} lost {{ {', '.join(map(_element, lost))} }}\n")
            await _probe([each.reply for each in lost], _SYN | _ACK, _CLIENT_ROUNDS)
    finally:
        await _nft(nft, _REMOVAL)
    return responsive


def _element(connection: Connection) -> str:
    """Returns the key of the client's packets between destination NAT and source NAT."""
    original, reply = connection
    return f"{original.source} . {original.source_port} . {reply.source} . {reply.source_port}"


async def _nft(command: Sequence[str], script: str) -> str:
    code, stdout, stderr = await run((*command, "-f", "-"), script)
    if code:
        raise DriverError(f"cannot probe the connections to removed tasks: {stderr}")
    return stdout


async def _probe(directions: Iterable[Direction], flags: int, rounds: int) -> None:
    with as_driver_error("probe the connections to removed tasks"):
        raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
    with raw:
        raw.setblocking(False)
        for _ in range(rounds):
            for number, each in enumerate(directions, start=1):
                with suppress(OSError):  # A lost task may have no route.
                    raw.sendto(_packet(each, flags), (each.destination, 0))
                if number % 100 == 0:
                    await asyncio.sleep(0.001)  # The socket's buffer holds few packets.
            await asyncio.sleep(PROBE_SECONDS)


def _packet(direction: Direction, flags: int) -> bytes:
    """Returns an empty TCP segment. The kernel completes the IP header."""
    addresses = socket.inet_aton(direction.source) + socket.inet_aton(direction.destination)
    head = struct.pack("!HH8xBBH", direction.source_port, direction.port, 5 << 4, flags, 0xFFFF)
    summed = addresses + struct.pack("!HH", socket.IPPROTO_TCP, 20) + head
    checksum = -int.from_bytes(summed) % 0xFFFF
    ip_header = struct.pack("!B7xBBxx", 0x45, 64, socket.IPPROTO_TCP) + addresses
    return ip_header + head + struct.pack("!Hxx", checksum)
