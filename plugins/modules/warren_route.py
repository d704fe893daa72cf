#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_route
short_description: Keep a route of a Warren cluster that belongs to no service
version_added: 0.2.0
description:
  - Edge nodes answer requests for a host and path by a service, or with a redirect.
  - A route that belongs to one service is shorter in O(warren.core.warren_service#module:routes).
  - An option that is left out is left as it is.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the route, a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) has the route be as the options say. It needs O(host), and either O(service) or
        O(redirect).
      - V(absent) removes it.
    type: str
    choices: [present, absent]
    default: present
  labels:
    description: Labels of the route. Replaces all that were given before.
    type: dict
  expected_version:
    description:
      - Fail unless this is the C(expected_version) of RV(route) that was read before. V(0) is any.
    type: int
    default: 0
  wait:
    description:
      - Wait up to 15 seconds until edge nodes have applied a change, so that RV(route) and the
        warnings name any problem with it.
    type: bool
    default: true
extends_documentation_fragment:
  - warren.core.route
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster makes a dry run.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_service
  - module: warren.core.warren_apply
"""

EXAMPLES = r"""
- name: Who asks for www is sent to the shop
  warren.core.warren_route:
    name: www
    host: www.shop.example
    redirect: https://shop.example

- name: The old address of the interface is answered by the new service
  warren.core.warren_route:
    name: old-api
    host: shop.example
    path: /api/v1
    service: api

- name: There is no such address any more
  warren.core.warren_route:
    name: old-api
    state: absent
"""

RETURN = r"""
route:
  description:
    - The route, its certificate, and C(problems) that keep clients from an answer. In check mode
      with what would be changed.
    - C(pending) is true while an edge node has yet to apply the latest change.
  returned: success
  type: dict
changes:
  description: What differs from before, field by field.
  returned: success
  type: list
  elements: dict
duration:
  description: Seconds that it took.
  returned: always
  type: float
error:
  description:
    - Class of the error, such as V(InvalidInput), V(FailedPrecondition), V(Conflict) or
      V(Unavailable).
  returned: failure
  type: str
path:
  description: The field that is wrong, such as V(www.host), where one is.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import routes
from ansible_collections.warren.core.plugins.module_utils.route_arguments import ROUTE_ARGUMENTS
from ansible_collections.warren.core.plugins.module_utils.warren import WarrenModule, run


def main() -> None:
    """Entry point."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "expected_version": {"type": "int", "default": 0},
            "wait": {"type": "bool", "default": True},
            **ROUTE_ARGUMENTS,
        },
        required_if=[("state", "present", ["host"])],
    )
    run(module, lambda: work(module))


def work(module: WarrenModule) -> dict[str, Any]:
    """The route is as the options say, or gone."""
    params = module.params
    with module.client() as client:
        if params["state"] == "absent":
            return routes.absent(module, client)
        given = {name: params[name] for name in ROUTE_ARGUMENTS if params[name] is not None}
        if "idle_timeout" in given:
            given["timeout"] = given.pop("idle_timeout")
        return routes.present(module, client, {"name": params["name"], **given})


if __name__ == "__main__":
    main()
