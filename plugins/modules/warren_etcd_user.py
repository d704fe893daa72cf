#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_etcd_user
short_description: Grant or revoke a manager's access to etcd
version_added: 0.3.0
author:
  - The Warren authors (@warren)
extends_documentation_fragment:
  - warren.core.etcd
  - warren.core.etcd.cluster
description:
  - Runs on the host of an etcd member.
  - The name of a manager's user includes a digest of its key, so a revoked certificate stays
    useless if a node of the same name becomes a manager later.
options:
  state:
    description:
      - V(present) creates the user for O(public_key), and issues or renews its certificate.
      - V(pruned) deletes the users that the node had with an earlier key or name.
      - V(absent) deletes all users of the node.
      - V(exclusive) changes nothing, and fails if etcd has users that do not belong to O(cluster).
    type: str
    choices: [present, pruned, absent, exclusive]
    default: present
  cluster:
    description: Name of the Warren cluster.
    type: str
    required: true
  node:
    description: Name of the manager's node.
    type: str
    default: ""
  public_key:
    description: The manager's public key in PEM format.
    type: str
    default: ""
  certificate:
    description: The manager's current certificate.
    type: str
    default: ""
  prefix:
    description: The prefix below which the cluster's managers may read and write keys.
    type: str
  days:
    description: Lifetime of the certificate. It is renewed when less than half of it remains.
    type: int
"""

EXAMPLES = r"""
- name: Revoke the access of m3
  warren.core.warren_etcd_user:
    state: absent
    cluster: warren
    node: m3
    endpoints: [https://203.0.113.11:2379]
"""

RETURN = r"""
certificate:
  description: The certificate that the manager must use.
  returned: if O(state=present)
  type: str
endpoints:
  description: The client URLs of all voters.
  returned: if O(state=present)
  type: list
  elements: str
prunable:
  description: Whether O(state=pruned) has users to delete.
  returned: if O(state=present)
  type: bool
"""

import base64
import hashlib
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.etcd import etcd_certificates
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

OWNER_LENGTH_MAX = 47
"""The length that is left of the 64 characters of a common name, after the key's digest."""


def main() -> None:
    states = {"present": grant, "pruned": revoke, "absent": revoke, "exclusive": require_exclusive}
    module = AnsibleModule(
        argument_spec={
            "state": {"type": "str", "choices": list(states), "default": "present"},
            "cluster": {"type": "str", "required": True},
            "node": {"type": "str", "default": ""},
            "public_key": {"type": "str", "default": "", "no_log": False},
            "certificate": {"type": "str", "default": ""},
            "prefix": {"type": "str"},
            "days": {"type": "int"},
            **CLUSTER_OPTIONS,
        },
        required_if=[("state", "present", ("prefix", "days"))],
        supports_check_mode=True,
    )
    Operation(module).run(states[module.params["state"]])


def grant(operation: Operation) -> dict[str, Any]:
    params, members = operation.params, operation.retry(operation.members)
    leader, certificate = leader_url(members), params["certificate"]
    user = user_name(params["cluster"], params["node"], params["public_key"])
    role, users = ensure_role(operation, leader), etcdctl(leader, "user", "list").split()
    has_role = user in users and role in roles_of(leader, user)
    if not has_role and operation.change(f"create an etcd user for {params['node']}"):
        if user not in users:
            etcdctl(leader, "user", "add", user, "--no-password")
        etcdctl(leader, "user", "grant-role", user, role)
    subject = etcd_certificates.Subject(user, params["public_key"])
    is_current = etcd_certificates.is_current(certificate, subject, params["days"])
    if not is_current and operation.change(f"issue a client certificate for {params['node']}"):
        certificate = etcd_certificates.issue(subject, params["days"])
    return {
        "certificate": certificate,
        "endpoints": [
            each.client_url for each in members if each.client_url and not each.is_learner
        ],
        "prunable": any(each != user and is_same_node(each, user) for each in users),
    }


def ensure_role(operation: Operation, leader: str) -> str:
    """Limits the cluster's role to its prefix, and returns the role's name."""
    role, prefix = role_name(operation.params["cluster"]), f"{operation.params['prefix']}/"
    exists = role in etcdctl(leader, "role", "list").split()
    permissions = query(leader, "role", "get", role).get("perm", []) if exists else []
    granted = {base64.b64decode(each["key"]).decode() for each in permissions}
    if granted != {prefix} and operation.change(f"limit the etcd role {role} to {prefix}"):
        if not exists:
            etcdctl(leader, "role", "add", role)
        etcdctl(leader, "role", "grant-permission", "--prefix", role, "readwrite", prefix)
        for other in granted - {prefix}:
            etcdctl(leader, "role", "revoke-permission", "--prefix", role, other)
    return role


def revoke(operation: Operation) -> None:
    params, leader = operation.params, leader_url(operation.retry(operation.members))
    user = user_name(params["cluster"], params["node"], params["public_key"])
    kept = user if params["state"] == "pruned" else ""
    for each in etcdctl(leader, "user", "list").split():
        if (
            each != kept
            and is_same_node(each, user)
            and operation.change(f"delete the etcd user {each}")
        ):
            etcdctl(leader, "user", "delete", each)


def require_exclusive(operation: Operation) -> None:
    try:
        leader = leader_url(operation.retry(operation.members))
    except EtcdError as error:
        raise EtcdError(f"{error}; to remove it unchecked, add -e etcd_force=yes") from None
    role, users = role_name(operation.params["cluster"]), etcdctl(leader, "user", "list").split()
    if others := [each for each in users if each != "root" and role not in roles_of(leader, each)]:
        raise EtcdError(
            f"etcd was not removed, because it has other users: {', '.join(others)}; if they no "
            "longer need it, delete them with `warren-etcdctl user delete`"
        )


def roles_of(endpoint: str, user: str) -> list[str]:
    return list(query(endpoint, "user", "get", user).get("roles", []))


def role_name(cluster: str) -> str:
    return f"warren-{cluster}"


def user_name(cluster: str, node: str, public_key: str) -> str:
    owner = f"{node}.{cluster}"
    if len(owner) > OWNER_LENGTH_MAX:
        owner = f"{owner[:30]}.{digest(owner)}"
    return f"{owner}@{digest(public_key)}"


def is_same_node(user: str, other: str) -> bool:
    """Returns True if two users have the same node or the same key."""
    return "@" in user and not set(user.split("@")).isdisjoint(other.split("@"))


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


if __name__ == "__main__":
    main()
