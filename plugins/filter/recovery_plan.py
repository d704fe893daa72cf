# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the manager to recover from after quorum loss, and reports what data is lost."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

DOCUMENTATION = r"""
name: recovery_plan
short_description: Choose the manager to recover from after quorum loss
version_added: 0.1.0
author:
  - The Warren authors
description:
  - Compares the logs of the remaining managers by Raft's election rule. The log whose last entry
    has the highest term, with length as the tiebreaker, contains every entry that is committed in
    the others.
  - On etcd, the managers form no quorum, and the manager with the highest index is chosen.
options:
  _input:
    description: The C(log) results of M(warren.core.warren_recovery), by host.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Show the recovery plan
  ansible.builtin.debug:
    msg: "{{ (logs | warren.core.recovery_plan).lines }}"
"""

RETURN = r"""
_value:
  description:
    The plan. C(survivor) is the host to recover from, or an empty string. C(others) are the hosts
    whose logs are set aside. C(removed) and C(given_up) are the IDs and names of the lost managers.
    C(majority) is true if the remaining managers still have a quorum or, on etcd, if all of them
    can use etcd. C(lossless) is true if no acknowledged write can be lost. C(leaves_etcd) is true
    if a recovery moves the cluster from etcd to Raft. C(lines) is a human-readable summary.
  type: dict
"""

Logs = Mapping[str, Mapping[str, Any]]


def recovery_plan(logs: Logs) -> dict[str, Any]:
    usable = {host: log for host, log in logs.items() if log["has_log"]}
    if not usable:
        return {
            "survivor": "",
            "others": sorted(logs),
            "removed": [],
            "given_up": [],
            "majority": False,
            "lossless": False,
            "leaves_etcd": False,
            "lines": [_describe_missing_log(host, log) for host, log in sorted(logs.items())],
        }
    newest = max(sorted(usable), key=lambda host: usable[host]["last_index"])
    if usable[newest].get("engine") == "etcd":  # Older agents report no engine.
        return _etcd_plan(logs, newest)
    return _raft_plan(logs, usable)


def _raft_plan(logs: Logs, usable: Logs) -> dict[str, Any]:
    survivor = max(sorted(usable), key=lambda host: _rank(usable[host]))
    best = usable[survivor]
    voters = {member["node_id"] for member in best["members"] if member["voter"]}
    surviving = {log["node_id"] for log in usable.values()}
    quorum = len(voters) // 2 + 1
    gone = _members_without(best, logs)
    lossless = len(voters - surviving) < quorum
    others = [host for host in sorted(logs) if host != survivor]
    return {
        "survivor": survivor,
        "others": others,
        "removed": gone,
        "given_up": _names(best, gone),
        "majority": len(voters & surviving) >= quorum,
        "lossless": lossless,
        "leaves_etcd": False,
        "lines": [
            _describe_survivor(survivor, best),
            *(_describe_other(host, logs[host], best) for host in others),
            *_describe_data_loss(best, sorted(voters - surviving), lossless=lossless),
        ],
    }


def _etcd_plan(logs: Logs, survivor: str) -> dict[str, Any]:
    best = logs[survivor]
    errors = [
        f"{host}: {log['store_error'].partition('; run recover.yml')[0]}"
        for host, log in sorted(logs.items())
        if log.get("store_error")
    ]
    others = [host for host in sorted(logs) if host != survivor]
    gone = _members_without(best, logs)
    lines = [
        *errors,
        *(_describe_missing_log(host, logs[host]) for host in others if not logs[host]["has_log"]),
        f"{survivor} has the most recent state, so the cluster is recovered from it: it "
        f"{_describe_last_entry(best)}",
        _describe_etcd_loss(best, logs),
        "the recovered cluster uses raft, not etcd; if etcd is only down, start it instead",
    ]
    return {
        "survivor": survivor,
        "others": others,
        "removed": gone,
        "given_up": _names(best, gone),
        "majority": not errors,
        "lossless": not errors,
        "leaves_etcd": bool(errors),
        "lines": lines if errors else ["etcd holds the complete log, so no recovery is needed"],
    }


def _describe_etcd_loss(best: Mapping[str, Any], logs: Logs) -> str:
    last = best["last_index"]
    applied = max(log.get("applied_index", 0) for log in logs.values())
    if applied > last:
        return f"at least the entries {last + 1} to {applied} are lost: no manager has saved them"
    return (
        f"any writes after entry {last} are lost: there are none if the last leader is among "
        "these managers, and has not crashed since its last write"
    )


def _members_without(best: Mapping[str, Any], logs: Logs) -> list[str]:
    """Returns the node IDs of the members that are not among `logs`."""
    present = {log["node_id"] for log in logs.values()}
    return [each["node_id"] for each in best["members"] if each["node_id"] not in present]


def _names(best: Mapping[str, Any], node_ids: list[str]) -> list[str]:
    return sorted(best["names"].get(node_id, node_id) for node_id in node_ids)


def _rank(log: Mapping[str, Any]) -> tuple[int, int]:
    return log["last_term"], log["last_index"]


def _describe_survivor(host: str, log: Mapping[str, Any]) -> str:
    last, known = log["last_index"], log["committed_index"]
    line = (
        f"{host} has the most up-to-date remaining log, so the cluster is recovered from it: it "
        f"{_describe_last_entry(log)}"
    )
    if log["written_at"]:
        line += f", written at {log['written_at'][:19]}Z"
    if known < last:
        line += (
            f". Entries {known + 1} to {last} are kept, whether or not they were acknowledged to "
            "clients"
        )
    return line


def _describe_other(host: str, log: Mapping[str, Any], best: Mapping[str, Any]) -> str:
    if not log["has_log"]:
        return _describe_missing_log(host, log)
    dropped = log["last_index"] > best["last_index"] or (
        log["last_term"] < best["last_term"] and log["last_index"] > log["committed_index"]
    )
    if dropped:
        return (
            f"{host} {_describe_last_entry(log)}: its diverging entries were never acknowledged "
            "and are discarded"
        )
    return f"{host} {_describe_last_entry(log)}: none of its entries are lost"


def _describe_missing_log(host: str, log: Mapping[str, Any]) -> str:
    if log["trouble"]:
        return f"the log of {host} cannot be used: {log['trouble']}"
    kept = f"; an earlier copy is kept in {log['kept'][-1]}" if log["kept"] else ""
    return f"{host} has no log{kept}"


def _describe_data_loss(
    best: Mapping[str, Any], missing: list[str], *, lossless: bool
) -> list[str]:
    if not missing:
        return []
    names = ", ".join(_names(best, missing))
    if lossless:
        return [f"no acknowledged write is lost: {names} could not form a quorum alone"]
    return [
        f"any writes that {names} acknowledged after entry {best['last_index']} are lost: the "
        "remaining managers cannot determine whether there were any"
    ]


def _describe_last_entry(log: Mapping[str, Any]) -> str:
    return f"ends with entry {log['last_index']} of term {log['last_term']}"


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"recovery_plan": recovery_plan}
