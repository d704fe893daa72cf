# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads and writes the rules of iptables, in the format of iptables-save."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator

from ansible_collections.warren.core.plugins.module_utils.firewall import packet_rules as rules
from ansible_collections.warren.core.plugins.module_utils.firewall.packet_rules import (
    Condition,
    Rule,
    Table,
    Traffic,
)

_OPTIONS = {
    "saddr": ("-s", "--source", "--src", "--src-range"),
    "daddr": ("-d", "--destination", "--dst", "--dst-range"),
    "iifname": ("-i", "--in-interface"),
    "oifname": ("-o", "--out-interface"),
    "protocol": ("-p", "--protocol"),
    "dport": ("--dport", "--dports", "--destination-port", "--destination-ports"),
    "sport": ("--sport", "--sports", "--source-port", "--source-ports"),
    "state": ("--ctstate", "--state"),
}
_FIELDS = {option: field for field, options in _OPTIONS.items() for option in options}
_VERDICTS = {
    "ACCEPT": rules.ACCEPT,
    "DROP": rules.DENY,
    "REJECT": rules.DENY,
    "RETURN": rules.RETURN,
}
_ALWAYS_TRUE = ("-m", "--match", "-c", "--comment", "--limit", "--limit-burst")
_TARGET_OPTIONS = ("--reject-with", "--log-")
_SYN = ("--tcp-flags", "FIN,SYN,RST,ACK", "SYN")


def parse(text: str, family: str) -> list[Table]:
    tables: list[Table] = []
    for number, line in enumerate(text.split("\n")):
        words = _words(line) or [""]
        if words[0].startswith("*"):
            tables.append(Table(family, words[0][1:], {}, {}, frozenset()))
        if not tables or len(words) < 2:
            continue
        table = tables[-1]
        if words[0].startswith(":"):
            words = ["-P", words[0][1:], words[1]]
        verb, chain, *rest = words
        if verb not in ("-P", "-A", "--append", "-I", "--insert"):
            continue
        found = table.chains.setdefault(chain, [])
        if chain in ("INPUT", "FORWARD", "OUTPUT"):
            table.hooks[chain] = chain.lower()
        if verb in ("-A", "--append"):
            found.append(_rule(rest, number))
        elif verb != "-P":
            found.insert(int(rest[0]) - 1 if rest[0].isdigit() else 0, _rule(rest, number))
        elif rest == ["DROP"] and chain in table.hooks:
            tables[-1] = table._replace(dropping=table.dropping | {chain})
    return tables


def specification(traffic: Traffic) -> list[str]:
    """Returns the options of the rule that accepts the traffic."""
    words = []
    for field, value in traffic.allowed.items():
        is_state = field == "state"
        words += ["-m", "conntrack"] if is_state else []
        words += [_OPTIONS[field][0], value.upper() if is_state else value]
    return [*words, "-j", "ACCEPT"]


def with_rule(text: str, table: Table, block: rules.Block, traffic: Traffic) -> str:
    """Returns the text from which the table was parsed, with a rule before the block."""
    lines = text.split("\n")
    if following := table.chains[block.chain][block.position :]:
        number = following[0].handle
    else:
        stripped = [line.strip() for line in lines]
        number = stripped.index("COMMIT", stripped.index(f"*{table.name}"))
    rule = f'{" ".join(specification(traffic))} -m comment --comment "{traffic.comment}"'
    return "\n".join((*lines[:number], f"-A {block.chain} {rule}", *lines[number:]))


def deletions(text: str, comments: set[str]) -> Iterator[tuple[str, ...]]:
    """Returns the arguments that delete the rules with these comments."""
    lines = text.split("\n")
    for table in parse(text, ""):
        for rule in (rule for chain in table.chains.values() for rule in chain):
            if rule.comment in comments:
                yield ("-t", table.name, "-D", *_words(lines[rule.handle])[1:])


def _words(line: str) -> list[str]:
    line = re.sub(r"^\s*\[\d+:\d+\]", "", line)
    try:
        return shlex.split(line) if '"' in line else line.split()
    except ValueError:
        return line.split()


def _rule(words: list[str], number: int) -> Rule:
    conditions, verdict, target, comment = [], "", "", ""
    for position, option in enumerate(words):
        if not re.fullmatch(r"--?[a-z][\w-]*", option) or option.startswith(_TARGET_OPTIONS):
            continue
        value, second = (*words[position + 1 :], "", "")[:2]
        is_negated = words[position - 1] == "!"
        if option in ("-j", "--jump", "-g", "--goto"):
            # A target such as LOG has no chain, so the jump has no effect.
            target = value
            verdict = _VERDICTS.get(value, rules.GOTO if "g" in option else rules.JUMP)
        elif option == "--comment":
            comment = value
        elif option == "--syn" or (option, value, second) == _SYN:
            conditions.append(Condition("state", ("new",), is_negated))
        elif option not in _ALWAYS_TRUE and value != "all":
            field = _FIELDS.get(option, "")
            texts = (value.lower() if field == "state" else value).replace("+", "*").split(",")
            conditions.append(rules.condition_of(field, texts, is_negated=is_negated))
    return Rule(tuple(conditions), verdict, target, number, comment)
