# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides whether a table of iptables or nftables lets a kind of traffic pass.

Traffic stands for many packets, such as those from any client, and a rule can have conditions that
are not understood. A rule therefore applies to all of the traffic, to none, or possibly to some.
Only a rule that denies all of it blocks it, so that a blocklist or a rate limit never does.
"""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable, Mapping
from fnmatch import fnmatchcase
from ipaddress import ip_network
from typing import NamedTuple, Union

Range = tuple[int, int]
Values = tuple[Union[str, Range], ...]
"""Names, which may end with `*` in a condition, or ranges of ports or addresses."""
Packets = Mapping[str, Values]
"""The possible values of each field. The fields are named as in nftables."""

ACCEPT, DENY, RETURN, JUMP, GOTO = "accept", "deny", "return", "jump", "goto"
COMMENT = "Managed by Warren: "
_GENERAL_FIELDS = ("version", "protocol", "state")
_PROTOCOLS = {"6": "tcp", "17": "udp", "vrrp": "112"}
_RANGES_MAX = 500
"""A longer list, such as the networks of a country, takes too long to evaluate."""


class Condition(NamedTuple):
    field: str = ""
    """Empty for a condition that is not understood."""
    values: Values = ()
    is_negated: bool = False


class Rule(NamedTuple):
    conditions: tuple[Condition, ...]
    verdict: str
    """Empty for a rule that only logs, counts or marks."""
    target: str = ""
    """The chain to jump or go to."""
    handle: int = 0
    """The rule's handle in nftables, or its line number in the text of iptables."""
    comment: str = ""


class Table(NamedTuple):
    family: str
    name: str
    chains: dict[str, list[Rule]]
    hooks: dict[str, str]
    """The hook of each base chain that filters."""
    dropping: frozenset[str]
    """The base chains whose policy is to drop."""


class Traffic(NamedTuple):
    """Packets that must pass, and the rule that accepts them."""

    hook: str
    allowed: Mapping[str, str]
    """The conditions of the rule."""
    packets: Packets
    named_by: str = ""
    """For traffic from or to unknown hosts, the field by which a rule refers to it. A rule that
    does so and accepts some of it is a deliberate restriction, which is assumed to be right.
    """

    @property
    def comment(self) -> str:
        conditions = (f"{field} {value}" for field, value in self.allowed.items())
        return " ".join((f"{COMMENT}{self.hook}", *conditions))


class Block(NamedTuple):
    """The place at which traffic is denied. A rule that accepts it belongs right before."""

    chain: str
    position: int
    """The index of the rule, or the length of the chain."""
    is_policy: bool
    is_general: bool
    """True unless the way to the rule names an address, a port or an interface."""
    is_certain: bool = True
    """False if an earlier rule may accept some of the traffic."""


def find_block(table: Table, chain: str, traffic: Traffic) -> Block | None:
    """Follows the traffic from a base chain, and returns where it is denied."""
    exceptions: list[tuple[Condition, ...]] = []

    def follow(name: str, path: tuple[Condition, ...], *, is_sure: bool) -> Block | str:
        rules = table.chains.get(name, [])
        for position, rule in enumerate(rules):
            results = {_matches(condition, traffic.packets) for condition in rule.conditions}
            if False in results or not rule.verdict:
                continue
            applies, way = is_sure and None not in results, (*path, *rule.conditions)
            is_general = all(condition.field in _GENERAL_FIELDS for condition in way)
            is_call = rule.verdict in (JUMP, GOTO)
            if is_call and (outcome := follow(rule.target, way, is_sure=applies)) != RETURN:
                return outcome
            if rule.verdict == ACCEPT and not applies:
                exceptions.append(way)
            elif rule.verdict == ACCEPT:
                return ACCEPT
            elif rule.verdict == DENY and applies:
                return Block(name, position, is_policy=False, is_general=is_general)
            elif rule.verdict in (RETURN, GOTO) and None not in results:
                return leave(name, position)
            elif rule.verdict == RETURN:
                is_sure = False
        return leave(name, len(rules))

    def leave(name: str, position: int) -> Block | str:
        is_dropped = name == chain and name in table.dropping
        return Block(name, position, is_policy=True, is_general=True) if is_dropped else RETURN

    block = follow(chain, (), is_sure=True)
    is_restricted = any(
        condition.field == traffic.named_by
        and not condition.is_negated
        and _matches(condition, traffic.packets)
        for way in exceptions
        for condition in way
    )
    if isinstance(block, str) or is_restricted:
        return None
    return block._replace(is_certain=not exceptions)


def accepting_rule(traffic: Traffic) -> Rule:
    conditions = (
        Condition(field, values_of(field, value.split(",")))
        for field, value in traffic.allowed.items()
    )
    return Rule(tuple(conditions), ACCEPT, comment=traffic.comment)


def can_deny(table: Table) -> bool:
    has_rule = any(rule.verdict == DENY for rules in table.chains.values() for rule in rules)
    return bool(table.dropping) or (has_rule and bool(table.hooks))


def has_exclusions(rules: Iterable[Rule]) -> bool:
    """Returns True if a rule may deny certain hosts or ports, as a blocklist does."""
    return any(
        rule.verdict not in (ACCEPT, "")
        and not (rule.conditions and all(each.field == "state" for each in rule.conditions))
        for rule in rules
    )


def condition_of(field: str, texts: Iterable[str], *, is_negated: bool = False) -> Condition:
    try:
        return Condition(field, values_of(field, texts), is_negated)
    except (ValueError, OSError):
        return Condition()


def values_of(field: str, texts: Iterable[str]) -> Values:
    """Parses names, networks, ports, and ranges such as `80-90`."""
    if field in ("saddr", "daddr"):
        ends = ([ip_network(end, strict=False) for end in text.split("-")] for text in texts)
        return tuple((int(each[0][0]), int(each[-1][-1])) for each in ends)
    if field in ("sport", "dport"):
        ports = (re.split("[-:]", text) for text in texts)
        return tuple((_port(each[0] or "0"), _port(each[-1] or "65535")) for each in ports)
    if field == "protocol":
        return tuple(_PROTOCOLS.get(text.lower(), text.lower()) for text in texts)
    return tuple(texts)


def without(ranges: Values, removed: Values) -> Values:
    """Returns the parts of the ranges that are outside of the removed ones."""
    left = [each for each in ranges if not isinstance(each, str)]
    for start, end in (each for each in removed if not isinstance(each, str)):
        parts = (((low, min(high, start - 1)), (max(low, end + 1), high)) for low, high in left)
        left = [(low, high) for pair in parts for low, high in pair if low <= high]
    return tuple(left)


def _port(text: str) -> int:
    return int(text) if text.isdigit() else socket.getservbyname(text)


def _matches(condition: Condition, packets: Packets) -> bool | None:
    """Returns whether all of the packets match or none does, and None if that is open."""
    if not (possible := packets.get(condition.field)):
        return None
    if isinstance(possible[0], str):
        # A packet has all of its names at once, such as the states `new` and `dnat`.
        names = ((str(name), str(pattern)) for name in possible for pattern in condition.values)
        return any(fnmatchcase(*pair) for pair in names) != condition.is_negated
    if len(condition.values) > _RANGES_MAX:
        return None
    rest = without(possible, condition.values)
    return None if rest and rest != possible else bool(rest) == condition.is_negated
