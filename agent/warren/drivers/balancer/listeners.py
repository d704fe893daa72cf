"""Finds out which ports are in use by processes on this host.

The rule for a published port takes precedence over any process that listens on the port, and would
shadow it (sshd, for example). Only sockets that are reachable through a host address count. Sockets
on loopback, or on addresses where ports are not published (such as the DNS server's), are ignored.
"""

import asyncio
import itertools
import re
import socket
import struct
from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from contextlib import suppress
from functools import partial
from ipaddress import IPv6Address
from pathlib import Path
from typing import NamedTuple

from warren.drivers.host import fallbacks, socket_dumps
from warren.drivers.host.commands import run
from warren.drivers.host.pyroute2_parts import NetlinkError
from warren.model.errors import DriverError
from warren.model.services import Protocol

_LISTENING = {Protocol.TCP: "0A", Protocol.UDP: "07"}
_WILDCARD_IPV6 = "0" * 32
_WILDCARDS = {"00000000", _WILDCARD_IPV6}
_TCP_TABLES = {Path("/proc/net/tcp"): socket.AF_INET, Path("/proc/net/tcp6"): socket.AF_INET6}
"""The files that have a faster equivalent, unless the kernel lacks the module tcp_diag."""

ProtocolPort = tuple[Protocol, int]


class _Socket(NamedTuple):
    port: ProtocolPort
    address: str
    inode: str


class Listeners:
    """Finds the process that listens on a port, and caches the owner of each socket."""

    def __init__(self, root: Path = Path("/proc")) -> None:
        self._root = root
        self._owners: Mapping[str, str] = {}
        self._is_ipv6_only: Mapping[str, bool] = {}
        """The IPV6_V6ONLY flag of each socket on [::], by inode."""

    async def held(
        self, requested: Set[ProtocolPort], *, excluding: str, address: str = ""
    ) -> dict[ProtocolPort, str]:
        """Returns the given ports that are in use, each with its process, such as `sshd (pid 812)`.

        Sockets bound to the address `excluding` are ignored. If `address` is given, only the
        sockets that receive packets for it count.
        """
        receives = partial(_receives_ipv4, excluding=excluding, only=address)
        found = _sockets(requested, ("", "6"), receives, self._root)
        dual = {each.inode for each in found if each.address == _WILDCARD_IPV6}
        if not dual <= self._is_ipv6_only.keys():
            ipv6_only = await _ipv6_only_inodes()
            self._is_ipv6_only = {inode: inode in ipv6_only for inode in dual}
        return await self._holders(each for each in found if not self._is_ipv6_only.get(each.inode))

    async def held_on_ipv6(self, requested: Set[ProtocolPort]) -> dict[ProtocolPort, str]:
        """Returns the given ports that are in use on the host's IPv6 addresses.

        The files are read in a thread, because they also list every UDP session of the relay.
        """
        read = partial(_sockets, requested, ("6",), _receives_ipv6, self._root)
        found = await asyncio.to_thread(read)
        if found:
            # A UDP socket of the relay looks like a listener between its bind and its connect.
            found &= await asyncio.to_thread(read)
        return await self._holders(found)

    def has_ipv6_loopback_listener(self, port: int) -> bool:
        """Returns True if a TCP socket listens on the port on ::1."""
        requested = {(Protocol.TCP, port)}
        return bool(_sockets(requested, ("6",), lambda a: _ipv6(a).is_loopback, self._root))

    async def _holders(self, sockets: Iterable[_Socket]) -> dict[ProtocolPort, str]:
        inodes = {each.port: each.inode for each in sorted(sockets, key=lambda each: each.inode)}
        if not set(inodes.values()) <= self._owners.keys():
            self._owners = await asyncio.to_thread(owners, set(inodes.values()), self._root)
        return {port: self._owners[inode] for port, inode in inodes.items()}


def tcp_ports(root: Path) -> dict[str, int]:
    """Returns the port of each listening TCP socket, by inode."""
    tables = (root / "net" / name for name in ("tcp", "tcp6"))
    return {inode: port for each in tables for _, port, inode in _listening(each, Protocol.TCP)}


def _sockets(
    requested: Set[ProtocolPort],
    suffixes: Iterable[str],
    matches: Callable[[str], bool],
    root: Path,
) -> set[_Socket]:
    """Returns the sockets on these ports whose address matches. `suffixes` selects /proc files."""
    found = set()
    ephemeral = _ephemeral_ports(root)
    for protocol, suffix in itertools.product({protocol for protocol, _ in requested}, suffixes):
        for address, port, inode in _listening(root / "net" / (protocol.value + suffix), protocol):
            # Outgoing UDP requests, such as DNS queries, use ephemeral ports.
            is_outgoing = protocol is Protocol.UDP and port in ephemeral
            if (protocol, port) in requested and not is_outgoing and matches(address):
                found.add(_Socket((protocol, port), address, inode))
    return found


async def _ipv6_only_inodes() -> set[str]:
    """Queries `ss` for IPv6-only sockets, which /proc does not mark.

    If `ss` fails, the result is empty, so every socket on [::] is assumed to accept IPv4 too.
    """
    try:
        _, stdout, _ = await run(("ss", "-6", "--listening", "--tcp", "--udp", "-n", "--extended"))
    except DriverError as error:
        fallbacks.report("all sockets on [::] are assumed to accept IPv4", error)
        return set()
    return set(re.findall(r"\bino:(\d+) .*\bv6only:1", stdout))


def _listening(table: Path, protocol: Protocol) -> Iterator[tuple[str, int, str]]:
    """Yields the address, port and inode of each listener. The kernel lists listeners first."""
    if table in _TCP_TABLES:
        with suppress(NetlinkError):
            yield from socket_dumps.tcp_listeners(_TCP_TABLES[table])
            return
    with (
        fallbacks.on_os_error(f"{table} is not checked for ports in use"),
        table.open(encoding="ascii") as lines,
    ):
        next(lines, None)
        for line in lines:
            columns = line.split()
            if columns[3] != _LISTENING[protocol]:
                if protocol is Protocol.TCP:
                    return
                continue
            address, _, port = columns[1].rpartition(":")
            yield address, int(port, 16), columns[9]


def _receives_ipv4(address: str, excluding: str, only: str) -> bool:
    """Returns True if the address receives packets for `only`, if that is set, and otherwise for
    any host IPv4 address except `excluding`.
    """
    if address in _WILDCARDS:
        return True
    if len(address) == 32:
        return address.startswith("0" * 16 + "FFFF0000") and _receives_ipv4(
            address[24:], excluding, only
        )
    own = socket.inet_ntoa(bytes.fromhex(address)[::-1])
    if only:
        return own == only
    return not own.startswith(("127.", "169.254.")) and own != excluding


def _receives_ipv6(address: str) -> bool:
    own = _ipv6(address)
    return not (own.ipv4_mapped or own.is_loopback or own.is_link_local or own.is_multicast)


def _ipv6(address: str) -> IPv6Address:
    """Parses an address from /proc, which prints four 32-bit words in host byte order."""
    return IPv6Address(struct.pack("=4I", *struct.unpack(">4I", bytes.fromhex(address))))


def _ephemeral_ports(root: Path) -> range:
    """Returns the kernel's ephemeral port range."""
    text = (root / "sys/net/ipv4/ip_local_port_range").read_text()
    low, high = map(int, text.split())
    return range(low, high + 1)


def owners(inodes: Set[str], root: Path) -> Mapping[str, str]:
    """Returns the process that owns each socket. Kernel sockets, such as WireGuard's, have none."""
    requested = {f"socket:[{inode}]": inode for inode in inodes}
    found: dict[str, str] = {}
    for process in root.glob("[0-9]*"):
        with fallbacks.on_os_error("some processes are not checked for ports in use"):
            for descriptor in (process / "fd").iterdir():
                with suppress(FileNotFoundError):  # The process has closed this file.
                    inode = requested.get(str(descriptor.readlink()))
                    if inode is not None and inode not in found:
                        name = (process / "comm").read_text().strip()
                        found[inode] = f"{name} (pid {process.name})"
    return {inode: found.get(inode, "the kernel") for inode in inodes}
