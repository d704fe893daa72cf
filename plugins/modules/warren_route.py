#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_route
short_description: Manage standalone ingress routes in a Warren cluster
version_added: 0.2.0
description:
  - Creates, updates or removes a route that is not part of a service. Ingress nodes forward the
    requests for the route's host and path to a service, or respond with a redirect.
  - If a route belongs to a single service, it is simpler to define it in
    O(warren.core.warren_service#module:routes).
  - Omitted options keep their current values.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the route. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates or updates the route. It requires O(host), and either O(service) or
        O(redirect).
      - V(absent) removes the route.
    type: str
    choices: [present, absent]
    default: present
  labels:
    description: Labels of the route. Replaces all current labels.
    type: dict
  expected_version:
    description:
      - Fail unless the route still has this C(expected_version), as returned earlier in RV(route).
        V(0) disables the check.
    type: int
    default: 0
  wait:
    description:
      - Whether to wait up to 15 seconds for the ingress nodes to apply a change, so that RV(route)
        and the warnings report any problems with it.
    type: bool
    default: true
    version_added: 0.3.0
extends_documentation_fragment:
  - warren.core.route
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_service
  - module: warren.core.warren_apply
"""

EXAMPLES = r"""
- name: Redirect the www hostname to the shop
  warren.core.warren_route:
    name: www
    host: www.shop.example
    redirect: https://shop.example

- name: Route an old API path to the new service
  warren.core.warren_route:
    name: old-api
    host: shop.example
    path: /api/v1
    service: api

- name: Remove a route
  warren.core.warren_route:
    name: old-api
    state: absent
"""

RETURN = r"""
route:
  description:
    - The route, with its certificate and any C(problems) that prevent it from serving requests. In
      check mode, it includes the changes that would be made.
    - C(pending) is true until all ingress nodes have applied the latest change.
  returned: success
  type: dict
changes:
  description: The fields that changed.
  returned: success
  type: list
  elements: dict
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
    - The error class, such as V(InvalidInput), V(FailedPrecondition), V(Conflict) or
      V(Unavailable).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(www.host), if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import objects, routes
from ansible_collections.warren.core.plugins.module_utils.api.route_arguments import ROUTE_ARGUMENTS
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            **objects.STATE_ARGUMENTS,
            "wait": {"type": "bool", "default": True},
            **ROUTE_ARGUMENTS,
        }
    )
    run(module, lambda: reconcile(module))


def reconcile(module: WarrenModule) -> dict[str, Any]:
    """Creates, updates or removes the route."""
    params = module.params
    if params["state"] == "absent":
        return objects.absent(module, "route", route={})
    given = {name: params[name] for name in ROUTE_ARGUMENTS if params[name] is not None}
    if "idle_timeout" in given:
        given["timeout"] = given.pop("idle_timeout")
    with module.client() as client:
        return routes.present(module, client, {"name": params["name"], **given})


if __name__ == "__main__":
    main()
