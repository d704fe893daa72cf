#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_node
short_description: Manage the nodes of a Warren cluster
version_added: 0.1.0
description:
  - Updates the settings of a node, such as labels and availability, or removes the node. These
    operations call the cluster API, and can run on the control node or on a manager.
  - Joins a host to a cluster, or deletes its membership data. These operations must run as root on
    that host.
  - Omitted options keep their current values.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the node. Must be a DNS label. Required unless O(state=left).
    type: str
  state:
    description:
      - V(present) updates an existing node.
      - V(absent) removes a node from the cluster. Its tasks are rescheduled on other nodes.
      - V(joined) joins this host to the cluster with O(token), unless it is already a member.
      - V(left) deletes the membership data from this host. Stop the daemons first.
    type: str
    choices: [present, absent, joined, left]
    default: present
  roles:
    description:
      - Roles of the node. With O(state=joined), defaults to V(worker).
      - With O(state=present), adding V(manager) promotes a worker, and removing it demotes a
        manager. Managers are changed one at a time, and never in a way that would lose quorum.
      - With O(state=joined) on a host that is already a member, the module waits until the host's
        daemon has received these roles from the cluster. Do not start C(warren-manager) on the host
        before that.
    type: list
    elements: str
    choices: [manager, worker]
  labels:
    description: Labels of the node. Replaces all current labels.
    type: dict
  availability:
    description:
      - V(active) accepts new tasks. V(pause) keeps the existing tasks but accepts no new ones.
        V(drain) moves the tasks to other nodes.
      - A drain stops tasks that are pinned to the node by a local volume, a constraint or a host
        port. The module warns about them and returns them in RV(pinned).
    type: str
    choices: [active, pause, drain]
  drain_deadline:
    description:
      - With O(availability=drain), the time after which the remaining tasks are stopped even if
        their replacements are not ready, for example V(10m). V(0s) stops them immediately. By
        default, there is no deadline.
      - A later run can shorten the deadline. It is cleared when the drain ends.
    type: str
    version_added: 0.2.0
  move_volumes:
    description:
      - With O(availability=drain), whether to move the node's local volumes to other nodes,
        together with their tasks. A service has one move at a time, and keeps its C(min_healthy).
      - O(wait) and O(wait_drained) then also wait for the volumes, so allow for that in
        O(wait_timeout). The setting is cleared when the drain ends.
    type: bool
    version_added: 0.3.0
  weight:
    description:
      - Load balancing weight of this node's tasks relative to those on other nodes, from 0 to 1000.
        With V(0), they receive new connections only if no other tasks are available. Defaults to
        100.
    type: int
  mesh_keepalive:
    description:
      - Interval at which the node sends keepalive packets to idle mesh peers to keep NAT mappings
        open, for example V(25s). V(0s) disables them.
    type: str
  edge:
    description:
      - Whether this is an ingress node, which serves routes on ports 80 and 443. The C(ingress)
        role installs the prerequisites.
    type: bool
    version_added: 0.2.0
  border:
    description:
      - Whether this is a border node, which carries the traffic to and from peered clusters. A
        cluster has at most two.
    type: bool
    version_added: 0.3.0
  border_address:
    description:
      - IPv4 address at which peered clusters reach this border node, for example behind port
        forwarding. An empty string means the node's own address.
    type: str
    version_added: 0.3.0
  lease:
    description:
      - Claim returned by M(warren.core.warren_lease). The node is changed only if the lease is
        still held, and the lease is renewed. Used with O(state=present).
    type: str
  force:
    description: With O(state=absent), whether to remove the node even if it is still up.
    type: bool
    default: false
  wait:
    description:
      - With O(state=present), whether to wait until the node is ready and, with
        O(availability=drain), until it has no tasks. On a timeout, the error lists the services
        that block the drain, and the node stays drained. Set it back to V(active) in a C(rescue)
        section.
      - The module fails at once if the node goes down during the drain.
    type: bool
    default: false
  wait_conditions:
    description:
      - With O(state=present), whether to wait until the node is ready and all its conditions are
        V(ok). On a timeout, the error names the subsystem and the cause.
      - A node whose agent is too old to report conditions only has to be ready.
    type: bool
    default: false
    version_added: 0.3.0
  wait_drained:
    description:
      - With O(availability=drain), whether to wait until the node has no tasks. Unlike O(wait),
        this also succeeds if the node is down or goes down, unless it still has volumes to move.
    type: bool
    default: false
    version_added: 0.3.0
  wait_timeout:
    description:
      - Maximum time to wait, in seconds. With O(state=joined), this also limits the wait for a
        manager to respond.
    type: float
    default: 60.0
  token:
    description: Join token. Required with O(state=joined) if the host is not a member yet.
    type: str
  manager_endpoints:
    description:
      - Addresses of the managers to join, as C(host) or C(host:port). Required with O(state=joined)
        if the host is not a member yet.
    type: list
    elements: str
  cluster_id:
    description:
      With O(state=joined), fail if this host is a member of a cluster with a different ID.
    type: str
  config:
    description:
      Path of the agent's configuration file on this host. Used with O(state=joined) and
      O(state=left).
    type: path
    default: /etc/warren/warren.toml
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - With O(state=present) and O(state=absent), the cluster performs a dry run.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_node_info
  - module: warren.core.warren_lease
  - module: warren.core.warren_cluster
"""

EXAMPLES = r"""
- name: Set the labels of node w1
  warren.core.warren_node:
    name: w1
    labels: {zone: north, disk: ssd}

- name: Drain node w1 and wait until it has no tasks
  warren.core.warren_node:
    name: w1
    availability: drain
    wait: true

- name: Promote node w1 to a manager
  warren.core.warren_node:
    name: w1
    roles: [manager, worker]

- name: Join this host to the cluster
  warren.core.warren_node:
    state: joined
    name: w1
    token: "{{ warren_join_token }}"
    manager_endpoints: [10.77.0.11, 10.77.0.12]
  no_log: true
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
"""

RETURN = r"""
node:
  description:
    - The node, as M(warren.core.warren_node_info) returns it. In check mode, it includes the
      changes that would be made.
  returned: success with O(state=present)
  type: dict
changes:
  description: The fields that changed.
  returned: success with O(state=present)
  type: list
  elements: dict
pinned:
  description:
    - The services whose tasks a drain stops because no other node can run them, each with
      C(service), C(tasks) and C(reason). Also returned in check mode.
  returned: success with O(state=present)
  type: list
  elements: dict
  version_added: 0.3.0
moving_volumes:
  description: The volumes that the drain moves to other nodes. Also returned in check mode.
  returned: success with O(state=present)
  type: list
  elements: str
  version_added: 0.3.0
membership:
  description:
    - The membership information stored on this host. Empty in check mode if the host is not a
      member.
  returned: success with O(state=joined)
  type: dict
exposure:
  description: What the change makes reachable or readable, one line each.
  returned: if there is any
  type: list
  elements: str
  version_added: 0.4.0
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

import inspect
import time
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run
from ansible_collections.warren.core.plugins.module_utils.host import membership

try:
    from datetime import timedelta

    from warren.client import drains, reports
    from warren.model.errors import AlreadyExists, NotFound, WaitFailed
    from warren.model.manifest import parse_node, to_dict
    from warren.model.nodes import Availability
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str"},
            "state": {
                "type": "str",
                "choices": ["present", "absent", "joined", "left"],
                "default": "present",
            },
            "roles": {"type": "list", "elements": "str", "choices": ["manager", "worker"]},
            "labels": {"type": "dict"},
            "availability": {"type": "str", "choices": ["active", "pause", "drain"]},
            "drain_deadline": {"type": "str"},
            "move_volumes": {"type": "bool"},
            "mesh_keepalive": {"type": "str", "no_log": False},
            "weight": {"type": "int"},
            "edge": {"type": "bool"},
            "border": {"type": "bool"},
            "border_address": {"type": "str"},
            "lease": {"type": "str"},
            "force": {"type": "bool", "default": False},
            "wait": {"type": "bool", "default": False},
            "wait_conditions": {"type": "bool", "default": False},
            "wait_drained": {"type": "bool", "default": False},
            "wait_timeout": {"type": "float", "default": 60.0},
            "token": {"type": "str", "no_log": True},
            "manager_endpoints": {"type": "list", "elements": "str"},
            "cluster_id": {"type": "str"},
            "config": {"type": "path", "default": "/etc/warren/warren.toml"},
        },
        required_if=[
            ("state", "present", ["name"]),
            ("state", "absent", ["name"]),
            ("state", "joined", ["name"]),
        ],
    )
    states = {"present": present, "absent": absent, "joined": joined, "left": left}
    run(module, lambda: states[module.params["state"]](module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Updates the node's settings and optionally waits until it is ready or drained."""
    name = module.params["name"]
    spec, fields = parse_node(_manifest(module.params))
    with module.client() as client:
        lease = module.claim("lease")
        if lease is not None and not module.check_mode:
            client.renew_lease(lease)
        has_deadline = module.params["drain_deadline"] is not None
        applied = client.apply_node(
            name,
            spec,
            fields,
            dry_run=module.check_mode,
            lease=lease,
            drain_deadline=module.duration("drain_deadline") if has_deadline else None,
            move_volumes=module.params["move_volumes"],
        )
        for warning in drains.warnings(applied):
            module.warn(warning)
        wait, conditions = module.params["wait"], module.params["wait_conditions"]
        timeout = timedelta(seconds=module.params["wait_timeout"])
        is_draining = applied.after.availability is Availability.DRAIN and not module.check_mode
        if is_draining and (wait or module.params["wait_drained"]):
            # With an older package, a node that goes down fails the next wait instead.
            is_known = "require_up" in inspect.signature(drains.wait_drained).parameters
            extra: dict[str, Any] = {"require_up": wait} if is_known else {}
            drains.wait_drained(client, name, timeout=timeout, lease=lease, **extra)
        if (wait or conditions) and not module.check_mode:
            from warren.client.readiness import node_readiness  # Released agents lack this path.

            view = node_readiness.wait_ready(client, name, timeout=timeout, conditions=conditions)
        else:
            view = client.get_node(name)
    before, after = changed_lines(applied.changes, module)
    if applied.changed:
        before += "".join(f"volume {each}: on {name}\n" for each in applied.moving_volumes)
        after += "".join(f"volume {each}: on another node\n" for each in applied.moving_volumes)
    diff = _diff(name, before, after)
    # Only a dry run has a plan, and older agents do not know it.
    if plan := getattr(applied, "plan", ()):
        diff["prepared"] = "".join(f"{line}\n" for line in plan)
    return {
        "changed": applied.changed,
        "node": {**reports.node(view), **to_dict(applied.after)},
        "changes": reports.changes(applied.changes),
        "pinned": [to_dict(each) for each in applied.pinned],
        "moving_volumes": list(applied.moving_volumes),
        "diff": diff,
    }


def absent(module: WarrenModule) -> dict[str, Any]:
    """Removes the node from the cluster."""
    name = module.params["name"]
    with module.client() as client:
        # Older agents do not have this method.
        for warning in getattr(client, "last_copy_warnings", lambda _: ())(name):
            module.warn(warning)
        try:
            if module.check_mode and hasattr(client, "node_removal_warnings"):
                for warning in client.node_removal_warnings(name, force=module.params["force"]):
                    module.warn(warning)
            changed = client.delete_node(
                name, force=module.params["force"], dry_run=module.check_mode
            )
        except NotFound:
            changed = False
    return {"changed": changed, "diff": _diff(name, f"name: {name}\n" if changed else "", "")}


def joined(module: WarrenModule) -> dict[str, Any]:
    """Joins this host to the cluster unless it is already a member."""
    from warren.bootstrap import tokens

    config = membership.read_config(module.params["config"])
    before = membership.read_membership(module.params["config"])
    if before:
        desired = module.params["cluster_id"]
        if desired and desired != before["cluster_id"]:
            raise AlreadyExists(
                f"this host is already node {before['name']} of cluster {before['cluster']} "
                f"({before['cluster_id']}), not of {desired}"
            )
        after = before if module.check_mode else _wait_roles(module, before)
        return {"changed": False, "membership": after, "diff": _diff("", "", "")}
    for option in ("token", "manager_endpoints"):
        if not module.params[option]:
            module.fail_json(
                msg=f"{option} is required because this host is not a cluster member yet"
            )
    tokens.parse(module.params["token"])
    spec, _fields = parse_node(_manifest(module.params))
    diff = _diff("membership", "", f"name: {spec.name}\n")
    if module.check_mode:
        return {"changed": True, "membership": {}, "diff": diff}

    from warren.bootstrap.join import join  # Its dependencies are only installed on nodes.

    member = join(
        config,
        module.params["token"],
        module.params["manager_endpoints"],
        spec,
        patience=timedelta(seconds=module.params["wait_timeout"]),
    )
    return {"changed": True, "membership": membership.report(member), "diff": diff}


def left(module: WarrenModule) -> dict[str, Any]:
    """Deletes this host's membership data."""
    from warren.bootstrap.leave import leave

    config = membership.read_config(module.params["config"])
    before = membership.read_membership(module.params["config"])
    if not module.check_mode:
        leave(config)
    lines = f"cluster: {before['cluster']}\nname: {before['name']}\n" if before else ""
    return {"changed": bool(before), "diff": _diff("membership", lines, "")}


def _wait_roles(module: WarrenModule, before: dict[str, Any]) -> dict[str, Any]:
    """Waits until the local worker has stored the requested roles, and returns the membership."""
    desired = set(module.params["roles"] or before["roles"])
    deadline = time.monotonic() + module.params["wait_timeout"]
    while True:
        found = membership.read_membership(module.params["config"])
        if not found or set(found["roles"]) == desired:
            return found
        if time.monotonic() > deadline:
            raise WaitFailed(
                f"this host is {' and '.join(found['roles'])}, not "
                f"{' and '.join(sorted(desired))}: check that warren-worker is running and that "
                "the cluster assigned these roles"
            )
        time.sleep(0.2)


def _manifest(params: dict[str, Any]) -> dict[str, Any]:
    options = (
        *("name", "roles", "labels", "availability", "mesh_keepalive", "weight"),
        *("edge", "border", "border_address"),
    )
    return {name: params[name] for name in options if params[name] is not None}


def _diff(header: str, before: str, after: str) -> dict[str, str]:
    return {
        "before_header": f"node {header}",
        "after_header": f"node {header}",
        "before": before,
        "after": after,
    }


if __name__ == "__main__":
    main()
