#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_etcd_cluster
short_description: Enable authentication in etcd, remove members, and free space
version_added: 0.3.0
author:
  - The Warren authors (@warren)
extends_documentation_fragment:
  - warren.core.etcd
  - warren.core.etcd.cluster
description:
  - Runs on the host of any member that is not being removed.
  - Warns about alarms, and about members that are not in the inventory.
options:
  state:
    description:
      - V(configured) enables authentication, and removes members if a quorum remains.
      - V(defragmented) compacts the history, defragments one member at a time, and disarms a
        NOSPACE alarm.
    type: str
    choices: [configured, defragmented]
    default: configured
  hosts:
    description: The peer URL of each host by its name, or an empty string if it is unknown.
    type: dict
    default: {}
  empty:
    description: Hosts that have no data. Their former members are removed.
    type: list
    elements: str
    default: []
  remove:
    description: Names or IDs of other members to remove.
    type: list
    elements: str
    default: []
"""

EXAMPLES = r"""
- name: Defragment etcd
  warren.core.warren_etcd_cluster:
    state: defragmented
    endpoints: [https://203.0.113.11:2379]
"""

RETURN = r"""
"""

from functools import partial

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.etcd import etcd_cluster, etcd_quorum
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_cluster import (
    etcdctl,
    leader_url,
    query,
)
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import EtcdError
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_modules import (
    CLUSTER_OPTIONS,
    Operation,
)
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_quorum import Member

DEFRAGMENT_SECONDS = 600


def main() -> None:
    states = {"configured": configure, "defragmented": defragment}
    module = AnsibleModule(
        argument_spec={
            "state": {"type": "str", "choices": list(states), "default": "configured"},
            "hosts": {"type": "dict", "default": {}},
            "empty": {"type": "list", "elements": "str", "default": []},
            "remove": {"type": "list", "elements": "str", "default": []},
            **CLUSTER_OPTIONS,
        },
        supports_check_mode=True,
    )
    Operation(module).run(states[module.params["state"]])


def configure(operation: Operation) -> None:
    params, members = operation.params, operation.retry(operation.members)
    leader, hosts, warn = leader_url(members), params["hosts"], operation.module.warn
    if not query(leader, "auth", "status").get("enabled") and operation.change(
        "enable authentication"
    ):
        if "root" not in etcdctl(leader, "user", "list").split():
            etcdctl(leader, "user", "add", "root", "--no-password")
        etcdctl(leader, "user", "grant-role", "root", "root")
        etcdctl(leader, "auth", "enable")
    if "NOSPACE" in etcdctl(leader, "alarm", "list"):
        warn("etcd is out of space: run etcd.yml with -e etcd_defragment=yes")
    known = {*hosts, *(each.name for each in members), *(each.id for each in members)}
    for name in sorted(set(params["remove"]) - known):
        warn(f"etcd_remove: etcd has no member {name}")
    leaving = etcd_quorum.removals(members, hosts, params["empty"], params["remove"])
    for each in members:
        if each not in leaving and each.name not in hosts and each.peer_url not in hosts.values():
            warn(
                f"the etcd member {each.name} ({each.peer_url}) is not in warren_etcd: to remove "
                f"it, run etcd.yml with -e etcd_remove={each.name}"
            )
    for each in leaving:
        if operation.change(f"remove the etcd member {each.name} ({each.peer_url})"):
            operation.retry(partial(remove, operation, each.id))


def remove(operation: Operation, member_id: str) -> None:
    """Removes a member if that is still safe. A leader hands over first, to avoid an election."""
    members = operation.members()
    for member in etcd_quorum.removals(members, {}, [], [member_id]):
        other = next(each for each in members if each.is_healthy and each != member)
        if member.is_leader:
            etcdctl(member.client_url, "move-leader", other.id)
        etcdctl(other.client_url, "member", "remove", member.id)


def defragment(operation: Operation) -> None:
    members = operation.retry(lambda: healthy_voters(operation))
    leader = leader_url(members)
    alarms = etcdctl(leader, "alarm", "list").splitlines()
    # etcdctl can only disarm all alarms at once.
    if others := [each for each in alarms if "NOSPACE" not in each]:
        raise EtcdError(f"etcd has an alarm that defragmentation does not fix: {', '.join(others)}")
    if operation.change("compact the history"):
        compact(leader)
    for each in sorted(members, key=lambda each: each.is_leader):
        if operation.change(f"defragment {each.name}"):
            etcdctl(each.client_url, "defrag", seconds=DEFRAGMENT_SECONDS)
            operation.retry(lambda: healthy_voters(operation))
    if alarms and operation.change("disarm the NOSPACE alarm"):
        etcdctl(leader, "alarm", "disarm")


def healthy_voters(operation: Operation) -> list[Member]:
    members = operation.members()
    etcd_quorum.require_healthy(members, "defragment")
    return [each for each in members if not each.is_learner]


def compact(endpoint: str) -> None:
    revision = etcd_cluster.status(endpoint)["header"]["revision"]
    try:
        etcdctl(endpoint, "compaction", "--physical", str(revision), seconds=DEFRAGMENT_SECONDS)
    except EtcdError as error:
        if "has been compacted" not in str(error):
            raise


if __name__ == "__main__":
    main()
