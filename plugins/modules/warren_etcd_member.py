#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_etcd_member
short_description: Start, join or restart the etcd member on a host
version_added: 0.3.0
author:
  - The Warren authors (@warren)
extends_documentation_fragment:
  - warren.core.etcd
  - warren.core.etcd.cluster
description:
  - Manages the unit C(warren-etcd). Except with O(state=started), run it on one host at a time.
options:
  state:
    description:
      - V(created) starts a new cluster with this host as its only member, unless it has data.
      - V(started) starts a member that has data, and does not wait for it.
      - V(joined) adds the host as a learner and promotes it, or restarts the member if its
        O(configuration) has changed. It waits until the member is healthy.
      - V(stoppable) waits until the cluster can do without the member, and changes nothing.
      - V(healthy) waits until the member is healthy, and changes nothing.
    type: str
    choices: [created, started, joined, stoppable, healthy]
    required: true
  name:
    description: Name of the member.
    type: str
  client_url:
    description: URL at which clients reach the member.
    type: str
  peer_url:
    description: URL at which the other members reach the member.
    type: str
  configuration:
    description: Digest of the member's unit and programs.
    type: str
"""

EXAMPLES = r"""
- name: Wait until the host can be rebooted
  warren.core.warren_etcd_member:
    state: stoppable
"""

RETURN = r"""
"""

import json
import shutil
import uuid

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.etcd import (
    etcd_cluster,
    etcd_host,
    etcd_quorum,
)
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import UNIT, EtcdError, run
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_modules import (
    CLUSTER_OPTIONS,
    Operation,
)
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_quorum import Member

RECORDED = ("name", "client_url", "peer_url", "configuration")


def main() -> None:
    states = {
        "created": create,
        "started": start,
        "joined": join,
        "stoppable": wait_stoppable,
        "healthy": wait_healthy,
    }
    module = AnsibleModule(
        argument_spec={
            "state": {"type": "str", "choices": list(states), "required": True},
            **{name: {"type": "str"} for name in RECORDED},
            **CLUSTER_OPTIONS,
        },
        required_if=[("state", state, RECORDED) for state in ("created", "started", "joined")],
        supports_check_mode=True,
    )
    Operation(module).run(states[module.params["state"]])


def create(operation: Operation) -> None:
    if not etcd_host.has_data() and operation.change("create a new etcd cluster"):
        start_without_data(operation, [])


def start(operation: Operation) -> None:
    if etcd_host.has_data() and not is_running() and operation.change(f"start {UNIT}"):
        # The files of a restored snapshot belong to root.
        run("chown", "--recursive", f"{etcd_host.USER}:", etcd_host.DATA)
        restart()
        write_record(operation)


def join(operation: Operation) -> None:
    name = operation.params["name"]
    if not etcd_host.has_data():
        if not operation.change(f"add {name} to etcd as a learner"):
            operation.change(f"promote {name} to a voter")
            return
        others = operation.retry(lambda: add_learner(operation))
        start_without_data(operation, others)
    is_learner = own_member(operation, operation.retry(operation.members)).is_learner
    if etcd_host.read_record().get("configuration") != operation.params["configuration"]:
        wait_stoppable(operation)
        if operation.change(f"restart {UNIT}"):
            restart()
            write_record(operation)
    if is_learner and operation.change(f"promote {name} to a voter"):
        operation.retry(lambda: promote(operation))
    wait_healthy(operation)


def wait_stoppable(operation: Operation) -> None:
    own = etcd_host.read_record() or operation.params
    if is_running():
        endpoints = operation.params["endpoints"] or [own["client_url"]]
        operation.retry(
            lambda: etcd_quorum.require_stoppable(etcd_cluster.members(endpoints), own["peer_url"])
        )


def wait_healthy(operation: Operation) -> None:
    record = etcd_host.read_record()
    try:
        if record and not operation.module.check_mode:
            operation.retry(lambda: etcd_cluster.status(record["client_url"]))
    except EtcdError as error:
        raise EtcdError(
            f"the etcd member {record['name']} is unhealthy ({error}): run "
            "`journalctl -u warren-etcd` on its host"
        ) from None


def add_learner(operation: Operation) -> list[Member]:
    """Adds the host unless an earlier attempt did, and returns the other members."""
    name, url, members = operation.params["name"], operation.params["peer_url"], operation.members()
    others = [each for each in members if each.peer_url != url or not each.is_learner]
    if others == members:
        etcd_quorum.require_healthy(members, f"add {name}")
        leader = etcd_cluster.leader_url(members)
        etcd_cluster.etcdctl(leader, "member", "add", name, "--learner", f"--peer-urls={url}")
    return others


def promote(operation: Operation) -> None:
    """Makes the member a voter. etcd refuses until it has caught up."""
    members = operation.members()
    own = own_member(operation, members)
    if own.is_learner:
        etcd_cluster.etcdctl(etcd_cluster.leader_url(members), "member", "promote", own.id)


def own_member(operation: Operation, members: list[Member]) -> Member:
    name = operation.params["name"]
    for each in members:
        if each.peer_url == operation.params["peer_url"]:
            return each
    raise EtcdError(
        f"{name} has etcd data, but is no longer a member: to delete the data, run etcd.yml with "
        f"-e etcd_remove={name}; the next run adds the host again"
    )


def start_without_data(operation: Operation, others: list[Member]) -> None:
    """Starts a member that joins the others, or that creates a cluster if there are none."""
    params = operation.params
    peers = [
        f"{params['name']}={params['peer_url']}",
        *(f"{each.id}={each.peer_url}" for each in others),
    ]
    run("systemctl", "stop", UNIT)
    if others:  # A database that has lost its log would contradict the leader's.
        shutil.rmtree(etcd_host.DATA, ignore_errors=True)
    etcd_host.write(
        etcd_host.FIRST_START,
        f"ETCD_INITIAL_CLUSTER={','.join(peers)}\n"
        f"ETCD_INITIAL_CLUSTER_STATE={'existing' if others else 'new'}\n"
        f"ETCD_INITIAL_CLUSTER_TOKEN={uuid.uuid4()}\n",
    )
    try:
        restart()
        operation.retry(require_data)
    except EtcdError:
        run("systemctl", "stop", UNIT)
        raise
    finally:
        etcd_host.FIRST_START.unlink()
    write_record(operation)


def require_data() -> None:
    if not etcd_host.has_data():
        raise EtcdError(f"{UNIT} did not start: run `journalctl -u warren-etcd` on the host")


def is_running() -> bool:
    return etcd_host.unit_property("ActiveState") == "active"


def restart() -> None:
    run("systemctl", "daemon-reload")
    run("systemctl", "enable", UNIT)
    run("systemctl", "restart", UNIT)


def write_record(operation: Operation) -> None:
    etcd_host.write(etcd_host.RECORD, json.dumps({key: operation.params[key] for key in RECORDED}))


if __name__ == "__main__":
    main()
