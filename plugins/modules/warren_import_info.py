#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_import_info
short_description: Get information about imported services in a Warren cluster
version_added: 0.3.0
description:
  - Returns one import or all imports, each with its virtual IP, who serves it, and the status of
    each of its peers. No peer is asked.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the import. If omitted, all imports are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_import
"""

EXAMPLES = r"""
- name: Get information about the web import
  warren.core.warren_import_info:
    name: web
  register: found

- name: Require that a peer can take over
  ansible.builtin.assert:
    that: found.imports[0].peering != ""
"""

RETURN = r"""
exists:
  description: Whether any import was found.
  returned: success
  type: bool
imports:
  description:
    - The matching imports. Empty if there is no import with that name.
    - C(peering) is the first peer that can serve the import, and C(peer_percent) the percentage of
      new connections that it gets. In C(sources), C(problem) says why a peer cannot serve it.
  returned: success
  type: list
  elements: dict
  sample:
    - name: billing
      from: [west]
      service: ""
      allow_from: [shop]
      share: 0
      stack: ""
      aliases: []
      vip: 10.92.7.31
      has_local_service: false
      local_tasks: 0
      peering: west
      peer_percent: 100
      served_by: west
      sources:
        - {peering: west, links: 2, problem: "", heard_at: "2026-06-01T12:00:00+00:00"}
      warnings: []
      expected_version: 1204
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description: The error class, such as V(PermissionDenied) or V(Unavailable).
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
    objects.run_info(WarrenModule(objects.INFO_ARGUMENTS), "import")


if __name__ == "__main__":
    main()
