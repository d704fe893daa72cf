#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_peering_info
short_description: Get information about the peerings of a Warren cluster
version_added: 0.3.0
description:
  - Returns one peering or all peerings, each with its links, its problems and the peer's catalog.
  - The module does not contact the peers. A catalog is the last one that was received.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the peering. If omitted, all peerings are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_peering
"""

EXAMPLES = r"""
- name: Get information about the peering with west
  warren.core.warren_peering_info:
    name: west
  register: found

- name: Show the services that west exports to this cluster
  ansible.builtin.debug:
    msg: "{{ found.peerings[0].catalog.services | map(attribute='name') }}"
"""

RETURN = r"""
exists:
  description: Whether any peering was found.
  returned: success
  type: bool
peerings:
  description:
    - The matching peerings. Empty if there is no peering with that name.
    - C(state) is V(pending) until the invitation is accepted, and then V(connected),
      V(disconnected) or V(paused). It describes the managers; links work without them.
    - C(role) is the role of this cluster, and C(exports) are its services that the peer may call.
    - C(catalog) is what the peer offers, or null until it has connected.
  returned: success
  type: list
  elements: dict
  sample:
    - name: west
      state: connected
      role: dialer
      cluster_id: 5k2haq7d3mzt
      access_id: 9c1185a5c5e9fc54612808977ee8f548
      manager_addresses: []
      version: 1204
      created_at: "2026-06-01T12:00:00.000Z"
      invitation_expires_at: null
      last_contact: "2026-06-01T12:30:00.000Z"
      problems: []
      links:
        - block: 10.94.0.0/24
          node: w1
          remote_node: m2
          up: true
          since: "2026-06-01T12:00:02.000Z"
          round_trip_ms: 11.2
      exports: [web]
      catalog:
        cluster_name: warren
        features: []
        managers: ["192.0.2.11:7443"]
        link_network: 10.94.0.0/15
        border_nodes:
          - name: m2
            endpoint: "192.0.2.12:51821"
            public_key: xTIBA5rboUvnH4htodjb6e697QjLERt1NAB4mZqp8Dg=
        services:
          - name: billing
            ports: [8080/tcp]
            open_ports: false
            ready: true
        secrets: [db]
        configs: []
        imported_services: [web]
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

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule


def main() -> None:
    """Runs the module."""
    objects.run_info(WarrenModule(objects.INFO_ARGUMENTS), "peering")


if __name__ == "__main__":
    main()
