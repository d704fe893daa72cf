"""Which ports processes of this host hold, read from /proc.

A rule for a published port comes before every process that listens there, and would hide it: the
host's ssh, say. Looked at are sockets that others could reach by an address of the host: not those
on loopback, nor on an address where published ports do not answer, as name servers have.
"""

import asyncio
import contextlib
import itertools
import re
import socket
import struct
from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from functools import partial
from ipaddress import IPv6Address
from pathlib import Path
from typing import NamedTuple

from warren.drivers.commands import run
from warren.model.errors import DriverError
from warren.model.services import Protocol

_LISTENING = {Protocol.TCP: "0A", Protocol.UDP: "07"}
_EVERYWHERE_IPV6 = "0" * 32
_EVERYWHERE = {"00000000", _EVERYWHERE_IPV6}

Held = tuple[Protocol, int]


class _Socket(NamedTuple):
    port: Held
    address: str
    inode: str


class Listeners:
    """Knows who holds a port; remembers processes by their sockets."""

    def __init__(self, root: Path = Path("/proc")) -> None:
        self._root = root
        self._owners: Mapping[str, str] = {}
        self._is_ipv6_only: Mapping[str, bool] = {}
        """By inode, for sockets on [::]."""

    async def held(self, wanted: Set[Held], *, besides: str) -> dict[Held, str]:
        """Those of the ports `wanted` that a process holds, with its name: `sshd (pid 812)`.

        `besides` is an address that does not count.
        """
        found = _sockets(wanted, ("", "6"), lambda address: _counts(address, besides), self._root)
        dual = {each.inode for each in found if each.address == _EVERYWHERE_IPV6}
        if not dual <= self._is_ipv6_only.keys():
            ipv6_only = await _ipv6_only_inodes()
            self._is_ipv6_only = {inode: inode in ipv6_only for inode in dual}
        return await self._holders(each for each in found if not self._is_ipv6_only.get(each.inode))

    async def held_on_ipv6(self, wanted: Set[Held]) -> dict[Held, str]:
        """Returns the ports that a process holds on the host's IPv6 addresses. It reads in a
        thread, because each UDP session of the relay is listed, too."""
        read = partial(_sockets, wanted, ("6",), _counts_on_ipv6, self._root)
        found = await asyncio.to_thread(read)
        if found:
            # A UDP socket of the relay looks like a listener between its bind and its connect.
            found &= await asyncio.to_thread(read)
        return await self._holders(found)

    def has_ipv6_loopback_listener(self, port: int) -> bool:
        """Whether a TCP socket listens on that port of ::1."""
        wanted = {(Protocol.TCP, port)}
        return bool(_sockets(wanted, ("6",), lambda a: _ipv6(a).is_loopback, self._root))

    async def _holders(self, sockets: Iterable[_Socket]) -> dict[Held, str]:
        inodes = {each.port: each.inode for each in sorted(sockets, key=lambda each: each.inode)}
        if not set(inodes.values()) <= self._owners.keys():
            self._owners = await asyncio.to_thread(_owners, set(inodes.values()), self._root)
        return {port: self._owners[inode] for port, inode in inodes.items()}


def _sockets(
    wanted: Set[Held], suffixes: Iterable[str], counts: Callable[[str], bool], root: Path
) -> set[_Socket]:
    """The sockets on these ports whose address `counts`. `suffixes` selects the files in /proc."""
    found = set()
    ephemeral = _ephemeral(root)
    for protocol, suffix in itertools.product({protocol for protocol, _ in wanted}, suffixes):
        for address, port, inode in _listening(root / "net" / (protocol.value + suffix), protocol):
            # Any program's question, to a name server say, comes from a port such as these.
            passing = protocol is Protocol.UDP and port in ephemeral
            if (protocol, port) in wanted and not passing and counts(address):
                found.add(_Socket((protocol, port), address, inode))
    return found


async def _ipv6_only_inodes() -> set[str]:
    """/proc does not show whether a socket on [::] takes IPv4, too. In doubt, it does."""
    try:
        _, printed, _ = await run(("ss", "-6", "--listening", "--tcp", "--udp", "-n", "--extended"))
    except DriverError:
        return set()
    return set(re.findall(r"\bino:(\d+) .*\bv6only:1", printed))


def _listening(table: Path, protocol: Protocol) -> Iterator[tuple[str, int, str]]:
    """Address, port and inode. The kernel lists sockets that listen before connections."""
    with contextlib.suppress(OSError), table.open(encoding="ascii") as lines:
        next(lines, None)
        for line in lines:
            columns = line.split()
            if columns[3] != _LISTENING[protocol]:
                if protocol is Protocol.TCP:
                    return
                continue
            address, _, port = columns[1].rpartition(":")
            yield address, int(port, 16), columns[9]


def _counts(address: str, besides: str) -> bool:
    """Whether packets to the host's IPv4 addresses, but for `besides`, arrive at this one."""
    if address in _EVERYWHERE:
        return True
    if len(address) == 32:
        return address.startswith("0" * 16 + "FFFF0000") and _counts(address[24:], besides)
    own = socket.inet_ntoa(bytes.fromhex(address)[::-1])
    return not own.startswith(("127.", "169.254.")) and own != besides


def _counts_on_ipv6(address: str) -> bool:
    own = _ipv6(address)
    return not (own.ipv4_mapped or own.is_loopback or own.is_link_local or own.is_multicast)


def _ipv6(address: str) -> IPv6Address:
    """/proc shows four words, each in the byte order of the host."""
    return IPv6Address(struct.pack("=4I", *struct.unpack(">4I", bytes.fromhex(address))))


def _ephemeral(root: Path) -> range:
    """Ports that the kernel gives to sockets that asked for none in particular."""
    text = (root / "sys/net/ipv4/ip_local_port_range").read_text()
    low, high = map(int, text.split())
    return range(low, high + 1)


def _owners(inodes: Set[str], root: Path) -> Mapping[str, str]:
    """The process that has each socket open; WireGuard's, say, no process has."""
    wanted = {f"socket:[{inode}]": inode for inode in inodes}
    found: dict[str, str] = {}
    for process in root.glob("[0-9]*"):
        with contextlib.suppress(OSError):
            for descriptor in (process / "fd").iterdir():
                inode = wanted.get(str(descriptor.readlink()))
                if inode is not None and inode not in found:
                    name = (process / "comm").read_text().strip()
                    found[inode] = f"{name} (pid {process.name})"
    return {inode: found.get(inode, "the kernel") for inode in inodes}
