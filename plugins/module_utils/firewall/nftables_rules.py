# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the rules of nftables from nft's JSON output, and writes them in nft's language."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.firewall import packet_rules as rules
from ansible_collections.warren.core.plugins.module_utils.firewall.packet_rules import (
    Condition,
    Rule,
    Table,
    Traffic,
)

_FIELDS = {
    **{name: name for name in ("saddr", "daddr", "sport", "dport", "iifname", "oifname")},
    **dict.fromkeys(("l4proto", "protocol", "nexthdr"), "protocol"),
    "iif": "iifname",
    "oif": "oifname",
    "state": "state",
    "status": "state",
    "nfproto": "version",
}
_VERSIONS = {"ip": "4", "ipv4": "4", "ip6": "6", "ipv6": "6"}
_VERDICTS = {
    **{name: name for name in (rules.ACCEPT, rules.RETURN, rules.JUMP, rules.GOTO)},
    **dict.fromkeys(("drop", "reject"), rules.DENY),
}
_EXPRESSIONS = {
    "saddr": "ip saddr {}",
    "daddr": "ip daddr {}",
    "iifname": 'iifname "{}"',
    "oifname": 'oifname "{}"',
    "protocol": "{}",
    "dport": "dport {}",
    "state": "ct state {}",
}
_BARE_PROTOCOL = {"protocol": "ip protocol {}"}


def is_filter(chain: dict[str, Any]) -> bool:
    is_ip = chain["family"] in ("ip", "ip6", "inet")
    return is_ip and chain.get("hook") in ("input", "forward", "output")


def parse(objects: list[dict[str, Any]]) -> Table:
    """Parses the output of `nft -j list table`."""

    def listed(*kinds: str) -> list[Any]:
        return [each[kind] for each in objects for kind in kinds if kind in each]

    (table,) = listed("table")
    sets = {f"@{each['name']}": each.get("elem", []) for each in listed("set", "map")}
    chains: dict[str, list[Rule]] = {chain["name"]: [] for chain in listed("chain")}
    for rule in listed("rule"):
        try:
            chains[rule["chain"]] += list(_rules(rule, sets))
        except (AttributeError, LookupError, TypeError, ValueError):
            # A rule in a form that is not understood may accept anything.
            chains[rule["chain"]].append(Rule((Condition(),), rules.ACCEPT, handle=rule["handle"]))
    is_dormant = "dormant" in table.get("flags", ())
    bases = [chain for chain in listed("chain") if is_filter(chain) and not is_dormant]
    return Table(
        table["family"],
        table["name"],
        chains,
        hooks={chain["name"]: chain["hook"] for chain in bases},
        dropping=frozenset(chain["name"] for chain in bases if chain.get("policy") == "drop"),
    )


def specification(traffic: Traffic) -> str:
    """Returns the rule that accepts the traffic."""
    # A protocol's name is only valid before a port.
    forms = _EXPRESSIONS if "dport" in traffic.allowed else _EXPRESSIONS | _BARE_PROTOCOL
    conditions = (forms[field].format(value) for field, value in traffic.allowed.items())
    return " ".join((*conditions, "accept"))


def _rules(rule: dict[str, Any], sets: dict[str, Any]) -> Iterator[Rule]:
    """Returns one rule, or one for each element of a verdict map."""
    conditions: list[Condition] = []

    def ending_with(statement: dict[str, Any], *more: Condition) -> Rule:
        kind, value = _entry(statement)
        target = value["target"] if kind in (rules.JUMP, rules.GOTO) else ""
        verdict, comment = _VERDICTS.get(kind, ""), rule.get("comment", "")
        return Rule((*conditions, *more), verdict, target, rule["handle"], comment)

    for statement in (each if isinstance(each, dict) else {"": {}} for each in rule["expr"]):
        kind, value = _entry(statement)
        if kind in _VERDICTS:
            yield ending_with(statement)
        elif kind == "vmap":
            for key, verdict in _elements(value["data"], sets):
                yield ending_with(verdict, *_conditions(value["key"], "==", [key]))
        elif kind == "match":
            conditions += _conditions(value["left"], value["op"], _elements(value["right"], sets))
        elif kind not in ("counter", "log") and (kind != "limit" or "inv" in value):
            conditions.append(Condition())


def _elements(value: Any, sets: dict[str, Any]) -> list[Any]:
    if isinstance(value, dict) and "set" in value:
        value = value["set"]
    if isinstance(value, str) and value in sets:
        value = sets[value]
    return value if isinstance(value, list) else [value]


def _entry(expression: Any) -> tuple[str, Any]:
    """Returns the only key of an object in nft's JSON, and its value."""
    return next(iter(expression.items() if isinstance(expression, dict) else ()), ("", {}))


def _conditions(left: Any, operator: str, elements: list[Any]) -> Iterator[Condition]:
    kind, source = _entry(left)
    if kind not in ("payload", "meta", "ct") or "dir" in source:
        source = {}
    header, key = source.get("protocol", ""), source.get("field") or source.get("key", "")
    if header in _VERSIONS:
        yield Condition("version", (_VERSIONS[header],))
    elif header not in ("", "th", "ether"):
        yield Condition("protocol", (header,))
    field = "version" if (kind, key) == ("meta", "protocol") else _FIELDS.get(key, "")
    texts = [_text(element) for element in elements]
    if field == "version":
        texts = [_VERSIONS.get(text, text) for text in texts]
    if operator in ("==", "!=", "in"):
        yield rules.condition_of(field, texts, is_negated=operator == "!=")
    else:
        yield Condition()


def _text(element: Any) -> str:
    if not isinstance(element, dict):
        return str(element)
    if "elem" in element:
        return _text(element["elem"]["val"])
    if "prefix" in element:
        return "{addr}/{len}".format(**element["prefix"])
    return "-".join(map(str, element.get("range", ["unknown"])))
