# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides from what the hosts report whether etcd may be created, changed or deleted."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

DOCUMENTATION = r"""
name: etcd_plan
short_description: Plan the changes to the etcd that Warren installs
version_added: 0.3.0
author:
  - The Warren authors
description:
  - A host that did not respond is never assumed to be empty.
options:
  _input:
    description: The results of M(warren.core.warren_etcd_info), from a loop over host names.
    type: list
    elements: dict
    required: true
  groups:
    description: The groups of the inventory.
    type: dict
    required: true
  selected:
    description: The hosts that this run may change.
    type: list
    elements: str
    default: []
  remove:
    description: The members that the operator wants to remove.
    type: list
    elements: str
    default: []
  reset:
    description: The managers that a run in check mode would have reset by now.
    type: list
    elements: str
    default: []
"""

EXAMPLES = r"""
- name: Plan the changes
  ansible.builtin.set_fact:
    plan: "{{ answers.results | warren.core.etcd_plan(groups, ansible_play_hosts) }}"
"""

RETURN = r"""
_value:
  description:
    - C(problems) has the reasons why nothing may be changed.
    - C(admin) is the host on which to run etcdctl, and C(creates) is true if it creates etcd.
    - C(empty) lists the hosts that join, and C(uninstall) those whose member is deleted.
    - C(destroys) is true if no member remains.
  type: dict
"""

Answers = Mapping[str, Mapping[str, Any]]


def etcd_plan(
    results: Sequence[Mapping[str, Any]],
    groups: Mapping[str, Sequence[str]],
    selected: Sequence[str] = (),
    remove: Sequence[str] = (),
    *,
    reset: Sequence[str] = (),
) -> dict[str, Any]:
    group = groups["warren_etcd"]
    names = list(dict.fromkeys([*group, *remove]))
    answers = {each["item"]: each for each in results if "member" in each}
    hosts = {name: answers[name]["member"] for name in names if name in answers}
    managers = {
        name: answers.get(name, {}).get("manager", {}) for name in groups.get("warren_managers", ())
    }
    managers |= {name: {"engine": "raft"} for name in reset if managers[name]}
    staying = {name: host for name, host in hosts.items() if name not in remove}
    destroys = set(group) <= set(remove)
    creates = not destroys and not any(each["has_data"] for each in hosts.values())
    empty = [name for name in staying if name in selected and not hosts[name]["has_data"]]
    with_data = [name for name in (hosts if destroys else staying) if hosts[name]["has_data"]]
    admin = max(
        empty if creates else with_data, key=lambda name: bool(hosts[name]["ca"]), default=""
    )
    silent = [name for name in group if name not in hosts]
    excluded = set(group).difference(selected).union(silent)
    problems = [
        *_ca_problems(hosts),
        *_host_problems({name: host for name, host in staying.items() if name in selected}),
        *(_creation_problems(hosts, silent, managers) if creates else ()),
        *(_destruction_problems(managers, excluded) if destroys else ()),
    ]
    if not (admin or destroys or problems):
        problems.append("no reachable etcd member would remain: add the new members first")
    urls = {name: {**host, **host["record"]} for name, host in hosts.items()}
    return {
        "problems": problems,
        "hosts": hosts,
        "managers": managers,
        "admin": admin,
        "ca_host": next((name for name in (admin, *hosts) if name and hosts[name]["ca"]), ""),
        "creates": creates,
        "destroys": destroys,
        "empty": [name for name in empty if name != admin],
        "uninstall": [name for name in hosts if name in remove and hosts[name]["is_installed"]],
        "endpoints": [urls[name]["client_url"] for name in (with_data or [admin]) if name],
        "peer_urls": {
            **dict.fromkeys(silent, ""),
            **{name: urls[name]["peer_url"] for name in urls},
        },
    }


def _ca_problems(hosts: Answers) -> Iterator[str]:
    by_ca: dict[str, list[str]] = {}
    for name, host in hosts.items():
        if host["ca"]:
            by_ca.setdefault(host["ca"], []).append(name)
    if len(by_ca) > 1:
        sides = " and ".join(f"({', '.join(names)})" for names in by_ca.values())
        yield f"{sides} belong to different etcd clusters: list the hosts of only one of them"


def _host_problems(hosts: Answers) -> Iterator[str]:
    for name, host in hosts.items():
        yield from (f"{name}: {line}" for line in host["problems"])
        for key in ("peer_url", "client_url"):
            if host["has_data"] and host["record"].get(key, host[key]) != host[key]:
                yield (
                    f"{name}: the etcd member cannot move from {host['record'][key]} to "
                    f"{host[key]}: run etcd.yml with -e etcd_remove={name}, and then without it"
                )
                break


def _creation_problems(hosts: Answers, silent: Sequence[str], managers: Answers) -> Iterator[str]:
    refusal = "refusing to create a new etcd"
    restore = "restore the data, or run recover.yml and then remove all members with etcd_remove"
    if silent:
        yield f"{refusal}: {', '.join(silent)} did not respond, and may hold an existing one"
    elif former := [name for name, host in hosts.items() if host["record"]]:
        yield f"{refusal}: etcd ran on {', '.join(former)}, but its data is missing; {restore}"
    elif users := _users(managers):
        yield f"{refusal}: the cluster of {users} is already stored in one; {restore}"
    elif not all(managers.values()) and not any(each.get("name") for each in managers.values()):
        yield f"{refusal}: {_silent(managers)} did not respond, and may use an existing one"


def _destruction_problems(managers: Answers, excluded: set[str]) -> Iterator[str]:
    refusal = "etcd was not removed"
    if users := _users(managers):
        yield f"{refusal}: the cluster of {users} is stored in it"
    elif not managers:
        yield f"{refusal}: the inventory has no managers that could confirm that it is unused"
    elif silent := _silent(managers):
        yield f"{refusal}: {silent} did not respond, and may still use it"
    elif excluded:
        yield f"{refusal}: this run does not include or cannot reach {', '.join(sorted(excluded))}"


def _users(managers: Answers) -> str:
    return ", ".join(name for name, each in managers.items() if each.get("engine") == "etcd")


def _silent(managers: Answers) -> str:
    return ", ".join(name for name, each in managers.items() if not each)


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"etcd_plan": etcd_plan}
