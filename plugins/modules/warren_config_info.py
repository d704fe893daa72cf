#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_config_info
short_description: Get information about configs in a Warren cluster
version_added: 0.1.0
description:
  - Returns one config or all configs. If O(name) is set, the entry in RV(configs) includes the
    content as C(data).
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the config. If omitted, all configs are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.selectors
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_config
"""

EXAMPLES = r"""
- name: Get information about a config
  warren.core.warren_config_info:
    name: nginx
  register: found

- name: Show the services that use the config
  ansible.builtin.debug:
    msg: "{{ found.configs | map(attribute='services') | flatten }}"
"""

RETURN = r"""
exists:
  description: Whether any config was found.
  returned: success
  type: bool
configs:
  description: The matching configs. Empty if there is no config with that name.
  returned: success
  type: list
  elements: dict
  sample:
    - name: nginx
      labels: {}
      keep_versions: 5
      export_to: []
      from: west
      delay: 10m
      import: {state: current, message: up to date with west, due_at: null}
      version: 3
      services: [web]
      versions:
        - {version: 3, created_at: "2026-06-01T12:00:00+00:00", services: [web]}
      expected_version: 1204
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

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    SELECTOR_ARGUMENTS,
    WarrenModule,
)


def main() -> None:
    """Runs the module."""
    objects.run_info(WarrenModule({**objects.INFO_ARGUMENTS, **SELECTOR_ARGUMENTS}), "config")


if __name__ == "__main__":
    main()
