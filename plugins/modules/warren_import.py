#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_import
short_description: Import a service from peered Warren clusters
version_added: 0.3.0
description:
  - Creates, updates or removes an import, which is a local name and virtual IP for a service that a
    peered cluster exports with O(warren.core.warren_service#module:export_to).
  - If a local service has the same name, the two share one virtual IP. Local tasks get the
    connections, and the peers get them when no local task is ready.
  - The peer need not export the service yet. The module then warns, so that the two clusters can be
    configured in either order.
  - Omitted options keep their current values.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Local name of the service. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates or updates the import. A new import requires O(from).
      - V(absent) removes the import. A local service with the same name is not affected.
    type: str
    choices: [present, absent]
    default: present
  from:
    description:
      - Names of the peerings to import from, in order of preference. The first peer that has a
        ready task and a working link gets all connections.
    type: list
    elements: str
  service:
    description: Name of the service in the peers. If empty, it is the same as O(name).
    type: str
  allow_from:
    description:
      - Services and networks that may connect, besides the nodes. If empty, the cluster's
        C(default_access) applies.
      - If a local service has the same name, its C(allow_from) applies. This list must then be
        empty, or the same.
    type: list
    elements: str
  share:
    description:
      - Percentage of connections, from 0 to 100, that go to the peer although local tasks are
        ready. Requires a local service with the same name.
    type: int
  stack:
    description:
      - Stack whose tasks also resolve the import by its short name, such as V(db) for V(shop-db).
      - While a local service has the same name, its stack and aliases apply. Removing that service
        gives them to an import that has no stack.
    type: str
    version_added: 0.4.0
  aliases:
    description: Additional DNS names by which tasks in O(stack) resolve the import.
    type: list
    elements: str
    version_added: 0.4.0
  expected_version:
    description:
      - Fail unless the import still has this C(expected_version), as returned earlier in
        RV(imported). V(0) disables the check.
    type: int
    default: 0
  wait:
    description:
      - Whether to wait until one of the peers can serve the import. If none can, the module fails
        with the reason, and the import remains.
      - The module does not wait in check mode.
    type: bool
    default: false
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
    details:
      - No peer is asked. The plan is based on what each peer last reported, and says how long ago.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_import_info
  - module: warren.core.warren_apply
"""

EXAMPLES = r"""
- name: Let the shop call the billing service of west
  warren.core.warren_import:
    name: billing
    from: west
    allow_from: [shop]
    wait: true

- name: Fail over to west, and then to south, when the local web service has no ready task
  warren.core.warren_import:
    name: web
    from: [west, south]

- name: Send a tenth of the connections to the peer
  warren.core.warren_import:
    name: web
    share: 10

- name: Remove an import
  warren.core.warren_import:
    name: billing
    state: absent
"""

RETURN = r"""
imported:
  description:
    - The import, as M(warren.core.warren_import_info) returns it. In check mode, it includes the
      changes that would be made.
  returned: on success, and if waiting fails
  type: dict
changes:
  description: The fields that changed.
  returned: success
  type: list
  elements: dict
plan:
  description: The status of each peer at the time of the change, or the effect of the removal.
  returned: success
  type: list
  elements: str
  sample: ["billing: from west, 2 links (heard 4 s ago)"]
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
    - The error class, such as V(InvalidInput), V(FailedPrecondition), V(Conflict), V(Unavailable)
      or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(imports.web.share), if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import imported_services, objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

SPEC_ARGUMENTS = {
    "name": {"type": "str", "required": True},
    "from": {"type": "list", "elements": "str"},
    "service": {"type": "str"},
    "allow_from": {"type": "list", "elements": "str"},
    "share": {"type": "int"},
    "stack": {"type": "str"},
    "aliases": {"type": "list", "elements": "str"},
}


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            **SPEC_ARGUMENTS,
            **objects.STATE_ARGUMENTS,
            "wait": {"type": "bool", "default": False},
            "wait_timeout": {"type": "float", "default": 60.0},
        }
    )
    run(module, lambda: reconcile(module))


def reconcile(module: WarrenModule) -> dict[str, Any]:
    """Creates, updates or removes the import."""
    params = module.params
    if params["state"] == "absent":
        return objects.absent(module, "import", imported={}, plan=[])
    given = {name: params[name] for name in SPEC_ARGUMENTS if params[name] is not None}
    with module.client() as client:
        return imported_services.present(module, client, given)


if __name__ == "__main__":
    main()
