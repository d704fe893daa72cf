#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_peering
short_description: Peer a Warren cluster with another cluster
version_added: 0.3.0
description:
  - Manages this cluster's side of a peering, through which two clusters share services, secrets and
    configs.
  - One cluster, the acceptor, creates an invitation. The other, the dialer, accepts it, and opens
    all connections from then on. Both need a border node.
  - The playbook C(warren.core.peering) performs both steps if you have access to both clusters.
  - Check mode never contacts the other cluster.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name that this cluster uses for the other cluster, in C(export_to) and C(from).
    type: str
    required: true
  state:
    description:
      - V(invited) creates an invitation and returns its RV(token), unless the peering is connected
        or paused. An earlier invitation becomes invalid. Set C(no_log) on the task.
      - V(present) accepts O(token) if it is given, and resumes the peering if it is paused. Without
        a token, the peering must exist.
      - V(paused) stops all traffic and all exchange with the peer, and keeps the peering.
      - V(absent) removes the peering. This fails while anything is imported from the peer.
      - V(forgotten) lets another cluster take the name of a removed peering, and so get what is
        still exported to that name. It was added in version 0.4.0.
    type: str
    choices: [invited, present, paused, absent, forgotten]
    default: present
  token:
    description:
      - The other cluster's invitation token. Only valid with O(state=present).
      - A token that this cluster has already accepted changes nothing, even after it has expired.
    type: str
  expires_in:
    description: Time for which an invitation is valid, from V(1m) to V(30d).
    type: str
    default: 1h
  manager_addresses:
    description:
      - IPv4 addresses at which the peer reaches this cluster's managers, such as the public
        addresses that forward the API and join ports. Only valid with O(state=invited).
      - If omitted, the peering keeps its addresses. An empty list selects the managers' own. A
        change creates an invitation.
    type: list
    elements: str
  force:
    description: Whether O(state=invited) creates an invitation even for a working peering.
    type: bool
    default: false
  wait:
    description:
      - Whether O(state=present) waits until the managers are connected and a link is up. The module
        does not wait in check mode.
    type: bool
    default: true
  wait_timeout:
    description: Maximum time to wait, in seconds.
    type: float
    default: 60.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: partial
    details:
      - O(state=invited) creates a new invitation on each run until the peering is connected,
        because a token cannot be shown again.
seealso:
  - module: warren.core.warren_peering_info
  - module: warren.core.warren_import
"""

EXAMPLES = r"""
- name: Invite the cluster east
  warren.core.warren_peering:
    context: west
    name: east
    state: invited
  register: invitation
  no_log: true

- name: Accept the invitation, and wait for a link
  warren.core.warren_peering:
    context: east
    name: west
    token: "{{ invitation.token | default(omit) }}"

- name: Stop all traffic to and from east
  warren.core.warren_peering:
    context: west
    name: east
    state: paused
"""

RETURN = r"""
peering:
  description:
    - The peering, in the format of M(warren.core.warren_peering_info). Empty if O(state=absent).
  returned: success
  type: dict
token:
  description:
    - The invitation token. In check mode, it is a placeholder that works only in check mode.
  returned: if an invitation was created
  type: str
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
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition), V(Unavailable)
      or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if the error concerns one.
  returned: failure
  type: str
"""

from dataclasses import replace
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail, run

try:
    from warren.client import Client
    from warren.client.readiness import peering_waits
    from warren.model.errors import NotFound, WaitFailed
    from warren.model.peerings import PeeringChange, PeeringState, PeeringView
    from warren.reports import peering_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    steps = {
        "invited": invite,
        "present": present,
        "paused": pause,
        "absent": remove,
        "forgotten": forget,
    }
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": list(steps), "default": "present"},
            "token": {"type": "str", "no_log": True},
            "expires_in": {"type": "str", "default": "1h"},
            "manager_addresses": {"type": "list", "elements": "str"},
            "force": {"type": "bool", "default": False},
            "wait": {"type": "bool", "default": True},
            "wait_timeout": {"type": "float", "default": 60.0},
        }
    )
    module.require_state(
        {"token": ["present"], "manager_addresses": ["invited"], "force": ["invited"]}
    )

    def work() -> dict[str, Any]:
        with module.client() as client:
            return steps[module.params["state"]](module, client)

    run(module, work)


def invite(module: WarrenModule, client: "Client") -> dict[str, Any]:
    """Creates an invitation, unless the peering works and has the requested addresses."""
    name, addresses = module.params["name"], module.params["manager_addresses"]
    expires_in, found = module.duration("expires_in"), find(client, name)
    if (
        found is not None
        and found.cluster_id
        and found.state in (PeeringState.CONNECTED, PeeringState.PAUSED)
        and (addresses is None or set(addresses) == set(found.spec.manager_addresses))
        and not module.params["force"]
    ):
        return result(PeeringChange(changed=False, before=found, after=found))
    change = client.invite_peer(
        name, expires_in=expires_in, manager_addresses=addresses, dry_run=module.check_mode
    )
    return {**result(change), "token": str(change.token)}


def present(module: WarrenModule, client: "Client") -> dict[str, Any]:
    """Accepts the token, if any, resumes the peering, and waits for a link."""
    name, token, dry_run = module.params["name"], module.params["token"], module.check_mode
    if token is None:
        change = client.resume_peering(name, dry_run=dry_run)
    else:
        change = client.accept_peering(name, token, dry_run=dry_run)
        if change.after.spec.paused:
            after = client.resume_peering(name, dry_run=dry_run).after
            after = replace(after, access_id=change.after.access_id)
            change = replace(change, changed=True, after=after)
    if module.params["wait"] and not dry_run:
        try:
            view = peering_waits.wait_linked(client, name, timeout=module.params["wait_timeout"])
        except WaitFailed as error:
            fail(module, error, **result(change))
        change = replace(change, after=view)
    return result(change)


def pause(module: WarrenModule, client: "Client") -> dict[str, Any]:
    """Pauses the peering."""
    return result(client.pause_peering(module.params["name"], dry_run=module.check_mode))


def remove(module: WarrenModule, client: "Client") -> dict[str, Any]:
    """Removes the peering."""
    return result(client.delete_peering(module.params["name"], dry_run=module.check_mode))


def forget(module: WarrenModule, client: "Client") -> dict[str, Any]:
    """Forgets which cluster had the name."""
    return result(client.forget_peer(module.params["name"], dry_run=module.check_mode))


def find(client: "Client", name: str) -> PeeringView | None:
    """Returns the peering, or None if it does not exist."""
    try:
        return client.get_peering(name)
    except NotFound:
        return None


def result(change: "PeeringChange") -> dict[str, Any]:
    """Returns the module's result for a change."""
    report = peering_reports.report(change.after) if change.after is not None else {}
    return {"changed": change.changed, "peering": report, "diff": peering_reports.diff(change)}


if __name__ == "__main__":
    main()
