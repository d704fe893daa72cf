"""Reads the nftables ruleset for drift checks, and repeats a query only if the ruleset has changed.

Running nft for each table every few seconds would be much of an idle worker's CPU time. The kernel
numbers its transactions, so an unchanged generation ID proves that an earlier result still holds.
Counting a table's elements costs more, so that waits for a transaction of another program.

nftables' notifications would not do: while anyone subscribes, the kernel keeps a message for each
element until the transaction ends, which takes 730 MB for 90,000 elements.
"""

import asyncio
import errno
import logging
import re
import socket
import struct
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from typing import ClassVar

from warren.drivers.host import commands, fallbacks, netlink_dumps
from warren.drivers.host.pyroute2_parts import NLM_F_ACK, NLM_F_DUMP, NetlinkError

log = logging.getLogger(__name__)

VALID_SECONDS = 600.0
"""The age at which a result expires, for the changes that are no transaction. For example, the
kernel removes a table together with the process that owns it.
"""
COUNTED_PER_SECOND = 1000
"""The average rate at which the elements of a table may be counted. A program such as fail2ban
could otherwise keep the worker of a large cluster busy.
"""
NETLINK_NETFILTER = 12
_GET_RULE, _GET_ELEMENTS, _GET_GENERATION = 0x0A07, 0x0A0D, 0x0A10
_TABLE, _CHAIN_OR_SET, _ELEMENTS, _ELEMENT_FLAGS, _GENERATION_ID = 1, 2, 3, 3, 1
_INTERVAL_END = 1
_HEADER = struct.Struct("=B3x")
_FAMILIES = {"inet": 1, "ip": 2}
_CHAIN = re.compile(r"^ *chain (\w+) \{\n(.*?)^ *\}$", re.MULTILINE | re.DOTALL)
_ADDED_RULE = re.compile(r"^add rule \w+ \w+ (\S+) ", re.MULTILINE)
_ADDED_ELEMENTS = re.compile(r"^add element \w+ \w+ (\w+) \{\n([^}]*)\n\}", re.MULTILINE)


class Ruleset:
    """The ruleset of the current network namespace. The caller serializes the calls."""

    _own_transactions: ClassVar[int] = 0
    """The number of transactions that this process has committed, in any table."""

    def __init__(self, command: Sequence[str]) -> None:
        self._command = tuple(command)
        self._generation: int | None = None
        self._expires_at = 0.0
        self._listings: dict[tuple[str, ...], str] = {}
        self._complete: set[str] = set()
        """The scripts whose rules were all there."""
        self._counted_at: int | None = None
        """The number of other programs' transactions when the contents were last all there."""
        self._count_after = 0.0

    async def commit(self, script: str) -> tuple[int, str, str]:
        """Runs a script as one transaction, like `commands.run`."""
        result = await commands.run((*self._command, "-f", "-"), script)
        Ruleset._own_transactions += result[0] == 0
        return result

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
                counts = rule_counts(script).items()
                if any(len(_dump(_GET_RULE, table, chain)) < n for chain, n in counts):
                    return False
            except NetlinkError as error:
                fallbacks.report("flushed nftables chains are not detected", error)
            self._complete.add(script)
        return True

    async def has_contents(self, table: str, render: Callable[[], str]) -> bool:
        """Returns False if a set or a chain has fewer entries than the rendered script adds to it.

        `render` is called in a thread, and only if another program has changed the ruleset.
        """
        generation = _generation()
        if generation is None or time.monotonic() < self._count_after:
            return True
        foreign = generation - Ruleset._own_transactions
        if foreign == self._counted_at:
            return True
        expected, lacking = await asyncio.to_thread(lambda: _compare(table, render()))
        if lacking:
            log.warning("another program has removed entries of %s from table %s", lacking, table)
            return False
        self._count_after = time.monotonic() + expected // COUNTED_PER_SECOND
        self._counted_at = foreign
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


def _compare(table: str, script: str) -> tuple[int, str]:
    """Returns the number of entries that a script adds, and a set or a chain that lacks some."""
    rules, elements = Counter(_ADDED_RULE.findall(script)), defaultdict[str, set[str]](set)
    for name, lines in _ADDED_ELEMENTS.findall(script):
        elements[name].update(map(str.strip, lines.split(",\n")))
    try:
        lacking = [name for name, each in elements.items() if _size(table, name) < len(each)]
        lacking += rules - Counter(map(_chain_of, _dump(_GET_RULE, table) if rules else ()))
    except NetlinkError as error:
        fallbacks.report("removed nftables elements are not detected", error)
        lacking = []
    return rules.total() + sum(map(len, elements.values())), min(lacking, default="")


def _generation() -> int | None:
    try:
        (body,) = _request(_GET_GENERATION, NLM_F_ACK, _HEADER.pack(socket.AF_UNSPEC))
    except NetlinkError as error:
        fallbacks.report("every check of the nftables rules runs nft", error)
        return None
    return int.from_bytes(netlink_dumps.attributes(body, _HEADER.size)[_GENERATION_ID])


def _size(table: str, name: str) -> int:
    """Counts the elements of a set. The kernel may store the end of an interval separately."""
    try:
        bodies = _dump(_GET_ELEMENTS, table, name)
    except NetlinkError as error:
        if error.code != errno.ENOENT:
            raise
        return 0
    lists = (netlink_dumps.attributes(body, _HEADER.size).get(_ELEMENTS, b"") for body in bodies)
    elements = (element for each in lists for _, element in netlink_dumps.each_attribute(each))
    flags = (netlink_dumps.attributes(each, 0).get(_ELEMENT_FLAGS, b"") for each in elements)
    return sum(not int.from_bytes(each) & _INTERVAL_END for each in flags)


def _chain_of(rule: bytes) -> str:
    name = netlink_dumps.attributes(rule, _HEADER.size)[_CHAIN_OR_SET]
    return name.rstrip(b"\0").decode(errors="replace")


def _dump(kind: int, table: str, chain_or_set: str = "") -> list[bytes]:
    """Reads rules or elements. To list a chain, nft would read the whole table."""
    family, name = table.split()
    request = _HEADER.pack(_FAMILIES[family]) + netlink_dumps.text_attribute(_TABLE, name)
    if chain_or_set:
        request += netlink_dumps.text_attribute(_CHAIN_OR_SET, chain_or_set)
    return _request(kind, NLM_F_DUMP, request)


def _request(kind: int, flags: int, body: bytes) -> list[bytes]:
    return netlink_dumps.send_request(kind, flags, body, protocol=NETLINK_NETFILTER)
