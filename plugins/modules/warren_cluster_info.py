#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_cluster_info
short_description: Get information about a Warren cluster
version_added: 0.1.0
description:
  - Returns the cluster's settings, managers, leader and object counts.
  - With O(local=true), returns the cluster membership of the host where the module runs instead,
    without contacting the cluster.
author:
  - The Warren authors (@warren)
options:
  local:
    description: Whether to read only the membership information that is stored on this host.
    type: bool
    default: false
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_cluster
"""

EXAMPLES = r"""
- name: Get information about the cluster
  warren.core.warren_cluster_info:
  register: warren

- name: Check whether this host is a cluster member
  warren.core.warren_cluster_info:
    local: true
  register: membership
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
"""

RETURN = r"""
cluster:
  description:
    - Summary of the cluster. Not returned if O(local=true).
    - For each manager, C(log) has the status of its replicated log. See C(docs/monitor/metrics.md).
    - C(nodes_silent) counts the ready nodes whose heartbeats are overdue, and C(silence) says why
      the leader has not marked them as down.
    - C(networks) has the usage and capacity of the mesh, task and virtual IP networks, and
      C(network_warnings) says what to do about one that is nearly full.
    - C(image_warnings) names the pushed images that have too few copies.
    - C(identity_warnings) reports tasks whose certificates were not renewed, and an identity CA
      that expires soon.
    - C(store) has the storage C(engine), with its C(error) and C(warnings). On etcd, C(store.etcd)
      has C(prefix), C(endpoints), C(size_bytes), C(quota_bytes) and C(alarms). Use O(stale=true) to
      read it while the engine is down.
  returned: success
  type: dict
  sample:
    name: demo
    id: 3q5k7m2hx4wzabcd
    leader: m1
    managers: [{name: m1, address: 10.77.0.11, leader: true, reachable: true, state: ready}]
    nodes: 3
    nodes_ready: 3
    nodes_silent: 0
    silence: ""
    services: 1
    tasks_running: 3
    networks: [{network: task, used: 3, capacity: 1024}]
    network_warnings: []
    image_warnings: []
    identity_warnings: []
    store: {engine: raft, manager: m1, error: "", warnings: [], etcd: null}
    ca_digest: ""
membership:
  description:
    - The membership information stored on this host. Empty if the host is not a member. Only
      returned if O(local=true).
  returned: success
  type: dict
  sample:
    cluster: demo
    cluster_id: 3q5k7m2hx4wzabcd
    name: m1
    node_id: k3x7qabcde
    roles: [manager, worker]
    mesh_address: 10.86.0.1
    managers: ["10.77.0.11:7443"]
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run
from ansible_collections.warren.core.plugins.module_utils.host.membership import read_membership


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "local": {"type": "bool", "default": False},
            "stale": {"type": "bool", "default": False},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the cluster summary or, with `local`, this host's membership."""

    from warren.client import reports

    if module.params["local"]:
        return {"changed": False, "membership": read_membership()}
    with module.client() as client:
        view = client.get_cluster(stale=module.params["stale"], members=True)
    return {"changed": False, "cluster": reports.cluster(view)}


if __name__ == "__main__":
    main()
