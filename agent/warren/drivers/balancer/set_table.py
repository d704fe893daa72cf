"""Maintains an nftables table whose rules are fixed and whose sets change.

Each update is one transaction that lists only the elements that differ. The table contains a digest
of its rules and elements, so a new process leaves an up-to-date table untouched, and detects when
another program has removed it, its rules or an element. The firewalls and the rules for IPv6
clients use it.
"""

import asyncio
import hashlib
from collections.abc import Mapping, Sequence
from ipaddress import IPv6Address

from warren.drivers.balancer import nftables_text as text
from warren.drivers.host.ruleset import Ruleset
from warren.model.errors import DriverError

Contents = Mapping[str, frozenset[str]]
"""The elements of each set."""


class SetTable:
    """A single nftables table, such as `ip warren_guard`."""

    def __init__(self, table: str, command: Sequence[str] = ("nft",)) -> None:
        self._table = table
        self._ruleset = Ruleset(command)
        self._rules = ""
        self._contents: Contents | None = None
        """The contents in the kernel, or None if unknown."""
        self._lock = asyncio.Lock()

    async def apply(self, rules: str, contents: Contents) -> None:
        """Applies the contents. `rules` is a script that recreates the table with empty sets.

        If nothing has changed since the last call, this verifies that the table still exists.
        """
        async with self._lock:
            before = self._contents if rules == self._rules else None
            self._rules, self._contents = rules, None
            if before and before != contents and self._ruleset.has_rules(self._table, rules):
                await self._change(before, contents)
            else:
                await self._check(contents)
            self._contents = contents

    async def _check(self, contents: Contents) -> None:
        listed = await self._list_digest()
        if (
            listed is None
            or _digest(contents) not in listed.split()
            or not await self._ruleset.has_contents(self._table, lambda: self._additions(contents))
        ):
            await self._load(contents, has_rules=listed is not None)

    async def _change(self, before: Contents, after: Contents) -> None:
        old, new = self._with_digest(before), self._with_digest(after)
        deleted = (
            text.delete(name, sorted(old[name] - new[name]), table=self._table) for name in new
        )
        added = self._additions({name: new[name] - old[name] for name in new})
        code, _, _ = await self._ruleset.commit("".join(deleted) + added)
        if code:  # Another program has changed or removed the rules.
            await self._load(after, has_rules=await self._list_digest() is not None)

    async def _load(self, contents: Contents, *, has_rules: bool) -> None:
        """Loads all elements in one transaction. Up-to-date rules and their counters are kept."""
        sets = self._with_digest(contents)
        begin = self._rules + f"add set {self._table} {self._digest_set} {{ type ipv6_addr; }}\n"
        if has_rules:
            begin = "".join(f"flush set {self._table} {name}\n" for name in sets)
        code, _, stderr = await self._ruleset.commit(begin + self._additions(sets))
        if code:
            raise DriverError(f"nftables rejected the rules: {stderr}")

    async def _list_digest(self) -> str | None:
        """Lists the digest set, or returns None if the table is missing or lacks these rules."""
        listing = ("list", "set", *self._table.split(), self._digest_set)
        code, stdout, _ = await self._ruleset.query(*listing)
        return stdout if code == 0 and self._ruleset.has_rules(self._table, self._rules) else None

    def _additions(self, sets: Contents) -> str:
        return "".join(text.add(name, sorted(sets[name]), table=self._table) for name in sets)

    def _with_digest(self, contents: Contents) -> Contents:
        return {**contents, self._digest_set: frozenset({_digest(contents)})}

    @property
    def _digest_set(self) -> str:
        """The name of the digest set. It is derived from the rules, and so identifies them."""
        return f"contents_{hashlib.sha256(self._rules.encode()).hexdigest()[:16]}"


def _digest(contents: Contents) -> str:
    lines = (f"{name} {element}\n" for name in contents for element in sorted(contents[name]))
    return str(IPv6Address(hashlib.blake2b("".join(lines).encode(), digest_size=16).digest()))
