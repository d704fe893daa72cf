#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_ranking_info
short_description: Get information about the node rankings in a Warren cluster
version_added: 0.3.0
description:
  - Returns one ranking or all rankings, each with its scores, its exclusions, its expiry and the
    services that follow it.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the ranking. If omitted, all rankings are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_ranking
"""

EXAMPLES = r"""
- name: Get information about a ranking
  warren.core.warren_ranking_info:
    name: cheap-power
  register: found

- name: Require that its scheduler is still writing it
  ansible.builtin.assert:
    that: found.exists and not found.rankings[0].expired
"""

RETURN = r"""
exists:
  description: Whether any ranking was found.
  returned: success
  type: bool
rankings:
  description:
    - The matching rankings. Empty if there is no ranking with that name.
  returned: success
  type: list
  elements: dict
  sample:
    - name: cheap-power
      scores: {w1: 90, w2: 10}
      exclude: {w3: on battery}
      valid: 10m
      written_at: "2026-06-01T12:00:00+00:00"
      written_by: anna
      expires_at: "2026-06-01T12:10:00+00:00"
      expired: false
      services: [web]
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
    objects.run_info(WarrenModule(objects.INFO_ARGUMENTS), "ranking")


if __name__ == "__main__":
    main()
