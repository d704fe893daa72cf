#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_route_info
short_description: Get information about the routes of a Warren cluster
version_added: 0.4.0
description:
  - Returns one route or all routes, including those of services, each with the state of its
    certificate and its problems.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of a standalone route, or ID of a service's route. By default, all routes.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.selectors
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_route
"""

EXAMPLES = r"""
- name: Get information about all routes
  warren.core.warren_route_info:
  register: found

- name: Require that no route has a problem
  ansible.builtin.assert:
    that: found.routes | selectattr('problems') | length == 0
"""

RETURN = r"""
exists:
  description: Whether any route was found.
  returned: success
  type: bool
routes:
  description: The matching routes. Empty if none has that name.
  returned: success
  type: list
  elements: dict
  sample:
    - name: shop
      host: shop.example
      service: web
      certificate: valid
      problems: []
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
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    SELECTOR_ARGUMENTS,
    WarrenModule,
)


def main() -> None:
    """Runs the module."""
    objects.run_info(WarrenModule({**objects.INFO_ARGUMENTS, **SELECTOR_ARGUMENTS}), "route")


if __name__ == "__main__":
    main()
