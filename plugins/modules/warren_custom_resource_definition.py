#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_custom_resource_definition
short_description: Define a kind of custom resource in a Warren cluster
version_added: 0.3.0
description:
  - Creates, updates or removes a custom resource definition, which names a kind and gives the JSON
    Schema for the specs of its objects.
  - A schema that rejects a stored object is refused, and so is removing a kind that has objects. To
    change a schema together with its objects, use M(warren.core.warren_apply).
  - Omitted options keep their current values.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the kind. Must be a DNS label of at most 36 characters.
    type: str
    required: true
  state:
    description: Whether the definition should exist.
    type: str
    choices: [present, absent]
    default: present
  schema:
    description:
      - JSON Schema (a subset of draft 2020-12) that the spec of each object must satisfy. It is
        replaced as a whole. Without a schema, every spec is valid.
      - A mapping whose schema has C(properties) accepts no other keys, unless the schema also has
        C(additionalProperties).
    type: dict
  controlled:
    description:
      - Whether a deleted object remains until its controller has finished the deletion. A new kind
        is not controlled by default.
    type: bool
  expected_version:
    description:
      - Fail unless the definition still has this C(expected_version), as returned earlier in
        RV(definition). V(0) disables the check.
    type: int
    default: 0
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
    support: full
seealso:
  - module: warren.core.warren_custom_resource
  - module: warren.core.warren_apply
"""

EXAMPLES = r"""
- name: Define the kind database
  warren.core.warren_custom_resource_definition:
    name: database
    controlled: true
    schema:
      type: object
      required: [engine]
      properties:
        engine: {enum: [postgres, mariadb]}
        replicas: {type: integer, minimum: 1}

- name: Remove a kind that has no objects
  warren.core.warren_custom_resource_definition:
    name: database
    state: absent
"""

RETURN = r"""
definition:
  description:
    - The definition, or an empty dictionary if it was removed. In check mode, it has only the
      C(name), C(schema) and C(controlled) that it would have.
  returned: success
  type: dict
  sample:
    name: database
    schema: {type: object}
    controlled: true
    resources: 3
    owner: ""
    version: 1204
    expected_version: 1204
changes:
  description: The fields that changed.
  returned: success
  type: list
  elements: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(FailedPrecondition) or V(Conflict).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if any, such as V(database.schema.type).
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import custom_resources, objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.model import manifest
    from warren.reports import custom_resource_definition_reports
except ImportError as error:
    imports.failed(error)

SPEC_ARGUMENTS = {
    "name": {"type": "str", "required": True},
    "schema": {"type": "dict"},
    "controlled": {"type": "bool"},
}


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            **SPEC_ARGUMENTS,
            **objects.STATE_ARGUMENTS,
        }
    )
    run(module, lambda: absent(module) if module.params["state"] == "absent" else present(module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Creates or updates the definition."""
    params = module.params
    given = {name: params[name] for name in SPEC_ARGUMENTS if params[name] is not None}
    spec, fields = manifest.parse_custom_resource_definition(given)
    with module.client() as client:
        applied = client.apply_custom_resource_definition(
            spec, fields, expected_version=params["expected_version"], dry_run=module.check_mode
        )
        report = manifest.to_dict(applied.after)
        if not (module.check_mode and applied.changed):
            view = client.get_custom_resource_definition(spec.name)
            report = custom_resource_definition_reports.report(view)
    header = f"custom-resource-definition {spec.name}"
    return {**custom_resources.applied_result(module, header, applied), "definition": report}


def absent(module: WarrenModule) -> dict[str, Any]:
    """Removes the definition if it exists."""
    return objects.absent(module, "custom-resource-definition", definition={})


if __name__ == "__main__":
    main()
