"""Maintains an nftables table whose rules are fixed and whose sets change.

A change is one transaction that names only the elements that differ. The table carries a digest of
its rules and elements, so a new process changes nothing that is right, and finds out when another
program has removed the table. Used by the guard and by the rules for IPv6 clients.
"""

import asyncio
import hashlib
from collections.abc import Mapping, Sequence
from ipaddress import IPv6Address

from warren.drivers.balancer import nftables_text as text
from warren.drivers.commands import run
from warren.model.errors import DriverError

Contents = Mapping[str, frozenset[str]]
"""The elements of each set."""


class SetTable:
    """One table, such as `ip warren_guard`."""

    def __init__(self, table: str, command: Sequence[str] = ("nft",)) -> None:
        self._table = table
        self._command = tuple(command)
        self._rules = ""
        self._contents: Contents | None = None
        """What the kernel has; None: not known."""
        self._lock = asyncio.Lock()

    async def apply(self, rules: str, contents: Contents) -> None:
        """`rules` replaces the table by one with empty sets. If nothing has changed since the last
        call, this checks that the kernel still has the table."""
        async with self._lock:
            before = self._contents if rules == self._rules else None
            self._rules, self._contents = rules, None
            if before is None or before == contents:
                await self._check(contents)
            else:
                await self._change(before, contents)
            self._contents = contents

    async def _check(self, contents: Contents) -> None:
        listed = await self._list_digest()
        if listed is None or _digest(contents) not in listed.split():
            await self._load(contents, has_rules=listed is not None)

    async def _change(self, before: Contents, after: Contents) -> None:
        old, new = self._with_digest(before), self._with_digest(after)
        gone = (text.delete(name, sorted(old[name] - new[name]), table=self._table) for name in new)
        come = (text.add(name, sorted(new[name] - old[name]), table=self._table) for name in new)
        code, _, _ = await self._nft("".join((*gone, *come)))
        if code:  # Another program has changed or removed the rules.
            await self._load(after, has_rules=await self._list_digest() is not None)

    async def _load(self, contents: Contents, *, has_rules: bool) -> None:
        """Loads everything in one transaction. Rules and counters stay if they are right."""
        sets = self._with_digest(contents)
        begin = self._rules + f"add set {self._table} {self._digest_set} {{ type ipv6_addr; }}\n"
        if has_rules:
            begin = "".join(f"flush set {self._table} {name}\n" for name in sets)
        added = (text.add(name, sorted(each), table=self._table) for name, each in sets.items())
        code, _, complaint = await self._nft("".join((begin, *added)))
        if code:
            raise DriverError(f"nftables refused the rules: {complaint}")

    async def _list_digest(self) -> str | None:
        """Returns None if the table is missing or has other rules."""
        listing = (*self._command, "list", "set", *self._table.split(), self._digest_set)
        code, printed, _ = await run(listing)
        return printed if code == 0 else None

    def _with_digest(self, contents: Contents) -> Contents:
        return {**contents, self._digest_set: frozenset({_digest(contents)})}

    @property
    def _digest_set(self) -> str:
        """The name is made from the rules, so a table that has this set has these rules."""
        return f"contents_{hashlib.sha256(self._rules.encode()).hexdigest()[:16]}"

    async def _nft(self, changes: str) -> tuple[int, str, str]:
        return await run((*self._command, "-f", "-"), changes)


def _digest(contents: Contents) -> str:
    lines = (f"{name} {element}\n" for name in contents for element in sorted(contents[name]))
    return str(IPv6Address(hashlib.blake2b("".join(lines).encode(), digest_size=16).digest()))
