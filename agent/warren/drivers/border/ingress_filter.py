"""Attaches a traffic control filter to the link interface, which holds without nftables.

`nft flush ruleset` removes the firewall, and only a running worker restores it. The filter then
keeps a peer from the host and its networks. It admits only packets for the link's own block. At
the border node's address, it admits only ICMP, and what can be a reply to a masqueraded connection.
"""

import errno
import os
import socket
import struct

from warren.drivers.host import fallbacks, netlink_dumps
from warren.drivers.host.pyroute2_parts import NLM_F_ACK, NetlinkError
from warren.model.links import BORDER_INTERFACE, BORDER_NUMBER

UDP_REPLY_PORTS = range(32768, 65536)
"""The source ports of masqueraded UDP flows. Hosts have no well-known services on them."""

_HEADER = 2**32 - 0x100000
"""The offset of the IP header in classic BPF (SKF_NET_OFF)."""
_WORD, _HALF, _BYTE, _COPY_TO_X, _XOR_X, _AND = 0x20, 0x28, 0x30, 0x07, 0xAC, 0x54
_EQUALS, _AT_LEAST, _HAS_BIT, _RETURN = 0x15, 0x35, 0x45, 0x06
_PROGRAM: tuple[tuple[str, int, int, str, str], ...] = (
    # Each row has a label, an operation and its operand, and the labels to go to if true and false.
    ("", _BYTE, _HEADER, "", ""),
    ("", _EQUALS, 0x45, "", "drop"),  # IPv4 without options
    ("", _WORD, _HEADER + 12, "", ""),
    ("", _COPY_TO_X, 0, "", ""),
    ("", _WORD, _HEADER + 16, "", ""),
    ("", _XOR_X, 0, "", ""),
    ("", _HAS_BIT, 0xFFFFFF00, "drop", ""),  # WireGuard has checked the source's block.
    ("", _BYTE, _HEADER + 19, "", ""),
    ("", _AND, 127, "", ""),
    ("", _EQUALS, BORDER_NUMBER, "", "accept"),  # The address of an export exists only through NAT.
    ("", _BYTE, _HEADER + 9, "", ""),
    ("", _EQUALS, socket.IPPROTO_ICMP, "accept", ""),
    ("", _EQUALS, socket.IPPROTO_UDP, "udp", ""),
    ("", _EQUALS, socket.IPPROTO_TCP, "", "drop"),
    ("", _HALF, _HEADER + 6, "", ""),
    ("", _HAS_BIT, 0x3FFF, "drop", ""),  # A fragment could hide the flags.
    ("", _BYTE, _HEADER + 33, "", ""),
    ("", _AND, 0x12, "", ""),
    ("", _EQUALS, 0x02, "drop", "accept"),  # SYN without ACK
    ("udp", _HALF, _HEADER + 6, "", ""),
    ("", _HAS_BIT, 0x1FFF, "accept", ""),  # Only the first fragment has the ports.
    ("", _HALF, _HEADER + 22, "", ""),
    ("", _AT_LEAST, UDP_REPLY_PORTS.start, "accept", "drop"),
    ("accept", _RETURN, 0, "", ""),
    ("drop", _RETURN, 2, "", ""),
)
_NEW_QDISC, _NEW_FILTER, _CREATE_ONLY = 36, 44, 0x600
_INGRESS, _INGRESS_PARENT, _ALL_PROTOCOLS = 0xFFFF0000, 0xFFFFFFF1, socket.htons(3)
_KIND, _OPTIONS, _BPF_LENGTH, _BPF_CODE, _BPF_FLAGS = 1, 2, 4, 5, 8


def attach() -> bool:
    """Attaches the filter, and returns True if the interface did not have it."""
    link = netlink_dumps.link(BORDER_INTERFACE)
    if link is None:
        return False
    options = (
        _attribute(_BPF_LENGTH, struct.pack("=H", len(_PROGRAM)))
        + _attribute(_BPF_CODE, _assemble())
        + _attribute(_BPF_FLAGS, struct.pack("=I", 1))  # The result is the verdict.
    )
    qdisc = struct.pack("=4xiIII", link.index, _INGRESS, _INGRESS_PARENT, 0)
    first = struct.pack("=4xiIII", link.index, 1, _INGRESS, 1 << 16 | _ALL_PROTOCOLS)
    try:
        _create(_NEW_QDISC, qdisc + _attribute(_KIND, b"ingress\0"))
        return _create(
            _NEW_FILTER, first + _attribute(_KIND, b"bpf\0") + _attribute(_OPTIONS, options)
        )
    except NetlinkError as error:
        effect = "only nftables protects this host from peers, without sch_ingress and cls_bpf"
        fallbacks.report(effect, os.strerror(error.code))
        return False


def _create(kind: int, message: bytes) -> bool:
    try:
        netlink_dumps.send_request(kind, _CREATE_ONLY | NLM_F_ACK, message)
    except NetlinkError as error:
        if error.code != errno.EEXIST:
            raise
        return False
    return True


def _assemble() -> bytes:
    places = {row[0]: place for place, row in enumerate(_PROGRAM)}
    return b"".join(
        struct.pack("=HBBI", code, *(places[to] - place - 1 if to else 0 for to in jumps), operand)
        for place, (_, code, operand, *jumps) in enumerate(_PROGRAM)
    )


def _attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("=HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)
