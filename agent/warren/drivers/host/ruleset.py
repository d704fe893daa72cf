"""Reads the nftables ruleset for drift checks, and repeats a query only if the ruleset has changed.

Running nft for each table every few seconds would be much of an idle worker's CPU time. The kernel
numbers its transactions, so an unchanged generation ID proves that an earlier result still holds.

nftables' notifications would not do: while anyone subscribes, the kernel keeps a message for each
element until the transaction ends, which takes 730 MB for 90,000 elements.
"""

import re
import socket
import struct
import time
from collections.abc import Sequence

from warren.drivers.host import commands, fallbacks, netlink_dumps
from warren.drivers.host.pyroute2_parts import NLM_F_ACK, NLM_F_DUMP, NetlinkError

VALID_SECONDS = 600.0
"""The age at which a result expires, for the changes that are no transaction. For example, the
kernel removes a table together with the process that owns it.
"""
NETLINK_NETFILTER = 12
_GET_RULE, _GET_GENERATION = 0x0A07, 0x0A10
_RULE_TABLE, _RULE_CHAIN, _GENERATION_ID = 1, 2, 1
_HEADER = struct.Struct("=B3x")
_FAMILIES = {"inet": 1, "ip": 2}
_CHAIN = re.compile(r"^ *chain (\w+) \{\n(.*?)^ *\}$", re.MULTILINE | re.DOTALL)


class Ruleset:
    """The ruleset of the current network namespace. The caller serializes the calls."""

    def __init__(self, command: Sequence[str]) -> None:
        self._command = tuple(command)
        self._generation: bytes | None = None
        self._expires_at = 0.0
        self._listings: dict[tuple[str, ...], str] = {}
        self._complete: set[str] = set()
        """The scripts whose rules were all there."""

    async def query(self, *arguments: str) -> tuple[int, str, str]:
        """Runs nft like `commands.run`. Counters in the output may be out of date."""
        self._discard_outdated()
        if arguments not in self._listings:
            code, stdout, message = await commands.run((*self._command, *arguments))
            if code:
                return code, stdout, message
            self._listings[arguments] = stdout
        return 0, self._listings[arguments], ""

    def has_rules(self, table: str, script: str) -> bool:
        """Returns False if a chain of a table, such as `ip warren`, lacks rules of its script.

        A digest in a set cannot show this, because flushing a table or a chain leaves the sets.
        """
        self._discard_outdated()
        if script not in self._complete:
            try:
                if any(_count(table, chain) < n for chain, n in rule_counts(script).items()):
                    return False
            except NetlinkError as error:
                fallbacks.report("flushed nftables chains are not detected", error)
            self._complete.add(script)
        return True

    def _discard_outdated(self) -> None:
        generation, now = _generation(), time.monotonic()
        if generation is None or generation != self._generation or now >= self._expires_at:
            self._generation, self._expires_at = generation, now + VALID_SECONDS
            self._listings, self._complete = {}, set()


def rule_counts(script: str) -> dict[str, int]:
    """Returns the number of rules in each chain that a script declares. A rule has one line."""
    lines = {name: map(str.strip, body.splitlines()) for name, body in _CHAIN.findall(script)}
    return {
        name: sum(bool(line) and not line.startswith(("type ", "#")) for line in each)
        for name, each in lines.items()
    }


def _generation() -> bytes | None:
    try:
        (body,) = _request(_GET_GENERATION, NLM_F_ACK, _HEADER.pack(socket.AF_UNSPEC))
    except NetlinkError as error:
        fallbacks.report("every check of the nftables rules runs nft", error)
        return None
    return netlink_dumps.attributes(body, _HEADER.size)[_GENERATION_ID]


def _count(table: str, chain: str) -> int:
    """Counts a chain's rules. To list a chain, nft would read the whole table with its elements."""
    family, name = table.split()
    request = _HEADER.pack(_FAMILIES[family]) + netlink_dumps.text_attribute(_RULE_TABLE, name)
    request += netlink_dumps.text_attribute(_RULE_CHAIN, chain)
    return len(_request(_GET_RULE, NLM_F_DUMP, request))


def _request(kind: int, flags: int, body: bytes) -> list[bytes]:
    return netlink_dumps.send_request(kind, flags, body, protocol=NETLINK_NETFILTER)
