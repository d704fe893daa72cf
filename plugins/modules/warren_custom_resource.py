#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_custom_resource
short_description: Manage a custom resource in a Warren cluster
version_added: 0.3.0
description:
  - Creates, updates or removes an object of a kind that
    M(warren.core.warren_custom_resource_definition) has defined. The cluster validates its spec
    against the kind's schema.
author:
  - The Warren authors (@warren)
options:
  kind:
    description: Name of the kind.
    type: str
    required: true
  name:
    description: Name of the object. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates the object, or replaces its spec.
      - V(absent) removes the object. An object of a controlled kind remains until its controller
        has finished the deletion.
    type: str
    choices: [present, absent]
    default: present
  spec:
    description:
      - The object's data. It is replaced as a whole. If omitted, it stays as it is.
      - Everybody who can read the cluster can read it, so refer to secrets by name.
    type: dict
  force:
    description:
      - With O(state=absent), remove the object without waiting for its controller. Whatever the
        controller created for it remains.
    type: bool
    default: false
  expected_version:
    description:
      - Fail unless the object still has this C(expected_version), as returned earlier in
        RV(custom_resource). V(0) disables the check.
    type: int
    default: 0
  wait:
    description:
      - Whether to wait until the controller reports that this version of the object is ready, or
        has finished its deletion. After O(wait_timeout), the module fails with the controller's
        message, and the change remains.
      - By default, the module waits if the kind is controlled. It never waits in check mode.
    type: bool
  wait_timeout:
    description: Maximum time to wait, in seconds.
    type: float
    default: 300.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - If the kind is not defined yet, the module warns that it cannot validate the spec.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_custom_resource_definition
  - module: warren.core.warren_custom_resource_info
  - module: warren.core.warren_apply
"""

EXAMPLES = r"""
- name: Ask for a database, and wait until its controller has made it
  warren.core.warren_custom_resource:
    kind: database
    name: orders
    spec: {engine: postgres, replicas: 2}
  register: orders

- name: Show what the controller reported
  ansible.builtin.debug:
    var: orders.custom_resource.status.data

- name: Remove a database whose controller no longer exists
  warren.core.warren_custom_resource:
    kind: database
    name: orders
    state: absent
    force: true
"""

RETURN = r"""
custom_resource:
  description:
    - The object, as M(warren.core.warren_custom_resource_info) returns it, or an empty dictionary
      with O(state=absent). If check mode finds a change, it has only C(kind), C(name) and C(spec).
  returned: on success, and if waiting fails
  type: dict
removing:
  description: Whether the object remains until its controller has finished the deletion.
  returned: when O(state=absent)
  type: bool
changes:
  description: The values that changed, each as JSON.
  returned: success
  type: list
  elements: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition) or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if any, such as V(database/orders.spec.engine).
  returned: failure
  type: str
"""

import contextlib
from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import custom_resources
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail, run

try:
    from warren.client import declarations
    from warren.client.readiness import custom_resource_waits
    from warren.model import manifest
    from warren.model.errors import NotFound, WaitFailed
    from warren.reports import custom_resource_reports
except ImportError as error:
    imports.failed(error)

SPEC_ARGUMENTS = {
    "kind": {"type": "str", "required": True},
    "name": {"type": "str", "required": True},
    "spec": {"type": "dict"},
}


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            **SPEC_ARGUMENTS,
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "force": {"type": "bool", "default": False},
            "expected_version": {"type": "int", "default": 0},
            "wait": {"type": "bool"},
            "wait_timeout": {"type": "float", "default": 300.0},
        }
    )
    module.require_state({"force": ("absent",)})
    run(module, lambda: absent(module) if module.params["state"] == "absent" else present(module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Creates or updates the object, and waits for its controller."""
    params, check = module.params, module.check_mode
    given = {name: params[name] for name in SPEC_ARGUMENTS if params[name] is not None}
    spec, fields = manifest.parse_custom_resource(given)
    with module.client() as client:
        applied = client.apply_custom_resource(
            spec, fields, expected_version=params["expected_version"], dry_run=check, foresee=check
        )
        result = custom_resources.applied_result(module, f"custom-resource {spec.key}", applied)
        if check and applied.changed:
            return {**result, "custom_resource": manifest.to_dict(applied.after)}
        found = client.get_custom_resource(spec.kind, spec.name)
        if not check and (found.controlled if params["wait"] is None else params["wait"]):
            timeout = timedelta(seconds=params["wait_timeout"])
            try:
                found = custom_resource_waits.wait_ready(
                    client, spec.kind, spec.name, timeout=timeout
                )
            except WaitFailed as failure:
                with contextlib.suppress(NotFound):
                    found = client.get_custom_resource(spec.kind, spec.name, stale=True)
                fail(
                    module,
                    failure,
                    **result,
                    custom_resource=custom_resource_reports.report(found),
                )
    return {**result, "custom_resource": custom_resource_reports.report(found)}


def absent(module: WarrenModule) -> dict[str, Any]:
    """Removes the object if it exists, and waits for its controller."""
    params, check = module.params, module.check_mode
    kind, name = params["kind"], params["name"]
    with module.client() as client:
        deleted = client.delete_custom_resource(
            kind,
            name,
            force=params["force"],
            expected_version=params["expected_version"],
            dry_run=check,
        )
        waits = deleted.removing and not check and params["wait"] is not False
        remains = deleted.removing and not waits
        note = declarations.deletion_start(dry_run=check) if remains else ""
        header = f"custom-resource {kind}/{name}"
        result = custom_resources.removed_result(header, name, changed=deleted.changed, note=note)
        if waits:
            timeout = timedelta(seconds=params["wait_timeout"])
            try:
                custom_resource_waits.wait_gone(client, kind, name, timeout=timeout)
            except WaitFailed as failure:
                fail(module, failure, **result, custom_resource={}, removing=True)
    return {**result, "custom_resource": {}, "removing": remains}


if __name__ == "__main__":
    main()
