# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides which DNS records and WAF rules a Cloudflare tunnel needs. It performs no I/O.

A zone is shared with other tools, so each object that Warren creates is marked with its tunnel: a
record by its comment, and a rule by its `ref`. Unmarked objects are never removed implicitly.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

Record = Mapping[str, Any]
Rule = Mapping[str, Any]

ADDRESS_TYPES = ("A", "AAAA", "CNAME")
"""The record types that cannot share a name with the tunnel's CNAME record."""
RULE_FIELDS = ("ref", "description", "expression", "action", "action_parameters", "enabled")
_READ_ONLY = ("version", "last_updated")
_DNS_NAME = re.compile(r"(\*\.)?([a-z0-9_]([a-z0-9_-]*[a-z0-9])?\.)+[a-z][a-z0-9-]*")


class RecordChanges(NamedTuple):
    """The changes to the DNS records of one zone."""

    removed: list[Record]
    added: list[Record]


def dns_name(text: str) -> str:
    """Returns the name in lowercase Punycode, as DNS and cloudflared compare it."""
    try:
        name = text.strip().rstrip(".").lower().encode("idna").decode()
    except UnicodeError:
        name = ""
    if not _DNS_NAME.fullmatch(name):
        raise ValueError(
            f"{text!r} must be a name such as app.example.com or *.example.com, without a "
            "scheme, port or path"
        )
    return name


def zone_of(hostname: str, zones: Sequence[str]) -> str:
    """Returns the most specific zone that contains the name, or "" if there is none."""
    return max((zone for zone in zones if f".{hostname}".endswith(f".{zone}")), key=len, default="")


def record_changes(
    tunnel: str, hostnames: Sequence[str], records: Sequence[Record], *, replace: bool
) -> RecordChanges:
    """Returns the changes that point exactly these names at the tunnel.

    Raises ValueError if another record has one of the names, unless `replace` is true.
    """
    target, comment = f"{tunnel}.cfargotunnel.com", f"Managed by Warren for tunnel {tunnel}"
    by_name: defaultdict[str, list[Record]] = defaultdict(list)
    for record in records:
        if record["type"] in ADDRESS_TYPES:
            by_name[record["name"]].append(record)
    changes = RecordChanges([], [])
    for name in hostnames:
        existing = by_name.pop(name, [])
        if any(each["content"] == target and each.get("proxied") for each in existing):
            continue
        foreign = [each for each in existing if each["content"] != target]
        if foreign and not replace:
            raise ValueError(
                f"the DNS record {describe_record(foreign[0])} does not point to this tunnel: "
                "remove it, or set warren_cloudflared_replace_records to replace it"
            )
        changes.removed.extend(existing)
        changes.added.append(
            {"type": "CNAME", "name": name, "content": target, "proxied": True, "ttl": 1}
            | {"comment": comment}
        )
    unused = (each for existing in by_name.values() for each in existing)
    changes.removed.extend(
        each for each in unused if (each.get("comment"), each["content"]) == (comment, target)
    )
    return changes


def describe_record(record: Record) -> str:
    proxied = "proxied" if record.get("proxied") else "DNS only"
    return f"{record['name']} {record['type']} {record['content']} ({proxied})"


def wanted_rules(tunnel: str, declared: Sequence[Mapping[str, Any]]) -> list[Rule]:
    """Converts the module's rules to the API's format. Raises ValueError for a repeated name."""
    rules: dict[str, Rule] = {}
    for each in declared:
        ref = _prefix(tunnel) + re.sub("[^a-z0-9]+", "_", each["name"].lower()).strip("_")
        if ref in rules:
            raise ValueError(f"waf_rules: the name {each['name']!r} is too similar to another one")
        rule = {**each, "ref": ref, "description": each["name"]}
        rules[ref] = _managed_fields(rule | {"expression": each["expression"].strip()})
    return list(rules.values())


def own_rules(tunnel: str, rules: Sequence[Rule]) -> list[Rule]:
    """Returns the tunnel's rules in a form that can be compared with `wanted_rules`."""
    return [_managed_fields(rule) for rule in rules if _is_own(tunnel, rule)]


def merged_rules(tunnel: str, rules: Sequence[Rule], wanted: Sequence[Rule]) -> list[Rule]:
    """Returns the zone's rules, with the wanted ones in the positions of the tunnel's current ones.

    Further rules follow the tunnel's last rule, or else all other rules.
    """
    identifiers = {rule.get("ref"): {"id": rule["id"]} for rule in rules}
    remaining = [{**rule, **identifiers.get(rule["ref"], {})} for rule in wanted]
    positions = [index for index, rule in enumerate(rules) if _is_own(tunnel, rule)]
    merged: list[Rule] = []
    for index, rule in enumerate(rules):
        if _is_own(tunnel, rule):
            count = len(remaining) if index == positions[-1] else 1
            merged += remaining[:count]
            del remaining[:count]
        else:
            merged.append({key: value for key, value in rule.items() if key not in _READ_ONLY})
    return merged + remaining


def _managed_fields(rule: Rule) -> Rule:
    present = {key: rule[key] for key in RULE_FIELDS if rule.get(key) not in (None, {})}
    return {"enabled": True, **present}


def _is_own(tunnel: str, rule: Rule) -> bool:
    return str(rule.get("ref")).startswith(_prefix(tunnel))


def _prefix(tunnel: str) -> str:
    return f"warren_{tunnel[:8]}_"
