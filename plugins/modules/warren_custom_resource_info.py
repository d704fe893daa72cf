#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_custom_resource_info
short_description: Get information about custom resources in a Warren cluster
version_added: 0.3.0
description:
  - Returns one custom resource, those of one kind, or all, each with its spec and status.
  - The module fails if O(kind) is not defined, so that a controller cannot mistake a misspelled
    kind for one without objects.
author:
  - The Warren authors (@warren)
options:
  kind:
    description: Name of the kind. If omitted, the objects of all kinds are returned.
    type: str
  name:
    description: Name of the object. Requires O(kind).
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_custom_resource
"""

EXAMPLES = r"""
- name: Get all databases
  warren.core.warren_custom_resource_info:
    kind: database
  register: found

- name: Require that all of them are ready
  ansible.builtin.assert:
    that: found.custom_resources | rejectattr('ready') | list | length == 0
"""

RETURN = r"""
exists:
  description: Whether any object was found.
  returned: success
  type: bool
custom_resources:
  description:
    - The matching objects, sorted by kind and name.
    - C(ready) is true if the controller has reported that the current C(version) is ready.
      C(removing) is true if the object was deleted, and waits for its controller.
  returned: success
  type: list
  elements: dict
  sample:
    - key: database/orders
      kind: database
      name: orders
      spec: {engine: postgres}
      status: {ready: true, message: "", observed_version: 1204, data: {host: orders-db}}
      ready: true
      removing: false
      controlled: true
      owner: shop
      created_at: "2026-06-01T12:00:00+00:00"
      updated_at: "2026-06-01T12:00:00+00:00"
      version: 1204
      expected_version: 1204
definitions:
  description:
    - The definition of O(kind), or all definitions, as
      M(warren.core.warren_custom_resource_definition) returns them.
  returned: success
  type: list
  elements: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(NotFound), V(PermissionDenied) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if the error concerns one.
  returned: failure
  type: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.model.errors import InvalidInput, NotFound
    from warren.reports import custom_resource_definition_reports, custom_resource_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "kind": {"type": "str"},
            "name": {"type": "str"},
            "stale": {"type": "bool", "default": False},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the requested objects and their definitions."""
    kind, name, stale = (module.params[option] for option in ("kind", "name", "stale"))
    if name and not kind:
        raise InvalidInput("is required with name", path="kind")
    with module.client() as client:
        if kind:
            definitions = [client.get_custom_resource_definition(kind, stale=stale)]
        else:
            definitions = list(client.list_custom_resource_definitions(stale=stale))
        found = []
        if name:
            with contextlib.suppress(NotFound):
                found.append(client.get_custom_resource(kind, name, stale=stale))
        else:
            found += client.list_custom_resources(kind or "", stale=stale)
    return {
        "changed": False,
        "exists": bool(found),
        "custom_resources": list(map(custom_resource_reports.report, found)),
        "definitions": list(map(custom_resource_definition_reports.report, definitions)),
    }


if __name__ == "__main__":
    main()
