"""Reads links, addresses and routes from the kernel. Raises pyroute2's NetlinkError.

The worker checks these for drift every few seconds. With pyroute2, which opens an elaborate socket
and decodes every attribute, that was about half of an idle worker's CPU time. This module therefore
decodes the few fields that Warren compares, as rtnetlink(7) defines them. All changes still go
through pyroute2. The kernel answers within the system call, so the functions are synchronous.
"""

import errno
import os
import socket
import struct
from collections.abc import Iterator
from dataclasses import dataclass

from warren.drivers.host.pyroute2_parts import NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST, NetlinkError

_HEADER = struct.Struct("=IHHII")
_ATTRIBUTE = struct.Struct("=HH")
_LINK = struct.Struct("=BxHiII")
_ADDRESS = struct.Struct("=BBBBI")
_ROUTE = struct.Struct("=BBBBBBBBI")
_NUMBER = struct.Struct("=i")

_SOL_NETLINK, _NETLINK_GET_STRICT_CHK = 270, 12
_NLMSG_ERROR, _NLMSG_DONE = 2, 3
_RTM_GETLINK, _RTM_GETADDR, _RTM_GETROUTE = 18, 22, 26
_IFLA_IFNAME, _IFLA_MTU = 3, 4
_IFA_ADDRESS, _IFA_LOCAL, _IFA_LABEL = 1, 2, 3
_RTA_DST, _RTA_OIF, _RTA_PREFSRC = 1, 4, 7
MAIN_TABLE = 254
_RTN_UNREACHABLE = 7
_IFF_UP = 1
_DATAGRAM_BYTES = 65536


@dataclass(frozen=True, slots=True, kw_only=True)
class Link:
    """A network interface."""

    index: int
    mtu: int
    is_up: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Address:
    """An IPv4 address of an interface."""

    link: int
    address: str
    prefix_length: int
    label: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Route:
    """An IPv4 route."""

    network: str
    source: str
    """The preferred source address, or "" if there is none."""
    link: int
    """The interface index, or 0 for an unreachable route."""


def link(name_or_index: str | int) -> Link | None:
    """Returns an interface, or None if it does not exist."""
    if isinstance(name_or_index, int):
        request = _LINK.pack(socket.AF_UNSPEC, 0, name_or_index, 0, 0)
    else:
        attribute = text_attribute(_IFLA_IFNAME, name_or_index)
        request = _LINK.pack(socket.AF_UNSPEC, 0, 0, 0, 0) + attribute
    try:
        (body,) = send_request(_RTM_GETLINK, NLM_F_ACK, request)
    except NetlinkError as error:
        if error.code == errno.ENODEV:
            return None
        raise
    _, _, index, flags, _ = _LINK.unpack_from(body)
    (mtu,) = _NUMBER.unpack(attributes(body, _LINK.size)[_IFLA_MTU])
    return Link(index=index, mtu=mtu, is_up=bool(flags & _IFF_UP))


def addresses(index: int = 0) -> list[Address]:
    """Returns the IPv4 addresses of one interface, or of all if `index` is 0."""
    request = _ADDRESS.pack(socket.AF_INET, 0, 0, 0, index)
    return [_address(body) for body in send_request(_RTM_GETADDR, NLM_F_DUMP, request)]


def routes_of(protocol: int) -> list[Route]:
    """Returns the IPv4 routes that have this protocol number."""
    request = _ROUTE.pack(socket.AF_INET, 0, 0, 0, 0, protocol, 0, 0, 0)
    bodies = send_request(_RTM_GETROUTE, NLM_F_DUMP, request)
    return [_route(body) for body in bodies if _ROUTE.unpack_from(body)[5] == protocol]


def routes_except(protocol: int) -> list[Route]:
    """Returns the IPv4 routes of the main table that do not have this protocol number."""
    bodies = send_request(_RTM_GETROUTE, NLM_F_DUMP, _ROUTE.pack(socket.AF_INET, *[0] * 8))
    found = ((body, *_ROUTE.unpack_from(body)[4:6]) for body in bodies)
    return [_route(body) for body, table, own in found if table == MAIN_TABLE and own != protocol]


def _address(body: bytes) -> Address:
    _, prefix_length, _, _, index = _ADDRESS.unpack_from(body)
    found = attributes(body, _ADDRESS.size)
    return Address(
        link=index,
        # On a tunnel, IFA_ADDRESS may be the remote end.
        address=socket.inet_ntoa(found.get(_IFA_LOCAL) or found[_IFA_ADDRESS]),
        prefix_length=prefix_length,
        label=os.fsdecode(found.get(_IFA_LABEL, b"").rstrip(b"\0")),
    )


def _route(body: bytes) -> Route:
    _, prefix_length, *_, kind, _ = _ROUTE.unpack_from(body)
    found = attributes(body, _ROUTE.size)
    network = f"{socket.inet_ntoa(found.get(_RTA_DST, bytes(4)))}/{prefix_length}"
    if kind == _RTN_UNREACHABLE:
        return Route(network=network, source="", link=0)
    return Route(
        network=network,
        source=socket.inet_ntoa(found[_RTA_PREFSRC]) if _RTA_PREFSRC in found else "",
        link=_NUMBER.unpack(found.get(_RTA_OIF, bytes(4)))[0],
    )


def send_request(
    kind: int, flags: int, body: bytes, *, protocol: int = socket.NETLINK_ROUTE
) -> list[bytes]:
    """Sends a request, and returns the body of each message in the response."""
    header = _HEADER.pack(_HEADER.size + len(body), kind, NLM_F_REQUEST | flags, 1, 0)
    try:
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, protocol) as netlink:
            # Without strict checking, the kernel ignores the filter and sends every task's route.
            netlink.setsockopt(_SOL_NETLINK, _NETLINK_GET_STRICT_CHK, 1)
            netlink.send(header + body)
            return list(_receive(netlink))
    except OSError as error:
        raise NetlinkError(error.errno) from error


def _receive(netlink: socket.socket) -> Iterator[bytes]:
    while True:
        # The next part of a response is always queued by now, so waiting could only hang.
        data, offset = netlink.recv(_DATAGRAM_BYTES, socket.MSG_DONTWAIT), 0
        while offset < len(data):
            length, kind, *_ = _HEADER.unpack_from(data, offset)
            body = data[offset + _HEADER.size : offset + length]
            if kind in (_NLMSG_ERROR, _NLMSG_DONE):
                if code := _NUMBER.unpack_from(body)[0]:
                    raise NetlinkError(-code)
                return
            yield body
            offset += _aligned(length)


def text_attribute(kind: int, text: str) -> bytes:
    """Encodes a string attribute, with its padding."""
    value = text.encode() + b"\0"
    length = _ATTRIBUTE.size + len(value)
    return (_ATTRIBUTE.pack(length, kind) + value).ljust(_aligned(length), b"\0")


def attributes(body: bytes, offset: int) -> dict[int, bytes]:
    """Returns the values of the attributes that begin at `offset`, by type."""
    return dict(each_attribute(body, offset))


def each_attribute(body: bytes, offset: int = 0) -> Iterator[tuple[int, bytes]]:
    """Yields the type and the value of each attribute. The items of a list all have one type."""
    while offset < len(body):
        length, kind = _ATTRIBUTE.unpack_from(body, offset)
        yield kind, body[offset + _ATTRIBUTE.size : offset + length]
        offset += _aligned(length)


def _aligned(length: int) -> int:
    return (length + 3) & ~3
