#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_admission_policy
short_description: Manage an admission policy of a Warren cluster
version_added: 0.3.0
description:
  - Creates, updates or removes an admission policy, which is a CEL rule or a validating webhook
    that users' changes to services, routes, volumes or custom resources must pass.
  - A policy does not change existing objects. RV(plan) lists those that violate its rule.
  - Omitted options keep their current values.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the policy. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates or updates the policy. A new policy requires O(kinds), and either
        O(require) or O(webhook).
      - V(absent) removes the policy.
    type: str
    choices: [present, absent]
    default: present
  kinds:
    description:
      - Kinds of objects that the policy applies to, which are V(service), V(route), V(volume) or
        the name of a custom resource definition.
    type: list
    elements: str
  when:
    description: CEL expression that selects the objects. If empty, all objects are selected.
    type: str
  require:
    description: CEL expression that must be true. It replaces a stored O(webhook).
    type: str
  params:
    description: Values that the expressions read as the list C(params).
    type: list
    elements: str
  msg:
    description: Reason that users get if O(require) is false. If empty, they get the expression.
    type: str
  action:
    description:
      - Whether a change that violates the policy is denied, or admitted with a warning. A new
        policy denies by default.
    type: str
    choices: [deny, warn]
  webhook:
    description:
      - Validating webhook that evaluates the changes. It replaces a stored O(require).
      - The keys are either C(url), or C(service), C(port) and C(path), and optionally C(timeout),
        C(failure_policy) and C(ca_config).
    type: dict
  expected_version:
    description:
      - Fail unless the policy still has this C(expected_version), as returned earlier in
        RV(policy). V(0) disables the check.
    type: int
    default: 0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The policy is not stored, so later tasks are not evaluated by it. To check a policy together
        with other changes, declare them in one M(warren.core.warren_apply) task.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_admission_policy_info
  - module: warren.core.warren_apply
"""

EXAMPLES = r"""
- name: Allow only images from our registry
  warren.core.warren_admission_policy:
    name: our-registry
    kinds: [service]
    require: "containers.all(c, c.image.startsWith('registry.example/'))"
    msg: images must come from registry.example

- name: Ask a webhook about changes to the shop
  warren.core.warren_admission_policy:
    name: change-ticket
    kinds: [service]
    when: "service.stack == 'shop'"
    webhook:
      url: https://policy.example/warren

- name: Remove a policy
  warren.core.warren_admission_policy:
    name: change-ticket
    state: absent
"""

RETURN = r"""
policy:
  description:
    - The keys of the policy and its C(expected_version). In check mode, they include the changes
      that would be made. Empty if O(state=absent).
  returned: success
  type: dict
changes:
  description: The fields that changed.
  returned: success
  type: list
  elements: dict
plan:
  description: The existing objects that violate a new or changed rule.
  returned: success
  type: list
  elements: str
  sample: ["service web violates admission policy no-root: set user"]
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description: The error class, such as V(InvalidInput), V(PermissionDenied) or V(Conflict).
  returned: failure
  type: str
path:
  description:
    - Path of the invalid field, such as V(admission_policies.no-root.require), if the error
      concerns one.
  returned: failure
  type: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

with contextlib.suppress(ImportError):  # module_utils/api/warren.py reports the error.
    from warren.model import manifest
    from warren.reports import change_reports

SPEC_ARGUMENTS = {
    "name": {"type": "str", "required": True},
    "kinds": {"type": "list", "elements": "str"},
    "when": {"type": "str"},
    "require": {"type": "str"},
    "params": {"type": "list", "elements": "str"},
    "msg": {"type": "str"},
    "action": {"type": "str", "choices": ["deny", "warn"]},
    "webhook": {"type": "dict"},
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
    """Creates or updates the policy."""
    params, check = module.params, module.check_mode
    given = {name: params[name] for name in SPEC_ARGUMENTS if params[name] is not None}
    if "msg" in given:  # Ansible reserves the option name "message".
        given["message"] = given.pop("msg")
    spec, fields = manifest.parse_admission_policy(given)
    with module.client() as client:
        applied = client.apply_admission_policy(
            spec, fields, expected_version=params["expected_version"], dry_run=check, foresee=check
        )
    for warning in applied.warnings:
        module.warn(warning)
    diff = objects.diff(
        f"admission-policy {spec.name}", changed_lines(applied.changes, module), applied.plan
    )
    return {
        "changed": applied.changed,
        "policy": {**manifest.to_dict(applied.after), "expected_version": applied.version},
        "changes": change_reports.changes(applied.changes),
        "plan": list(applied.plan),
        "diff": diff,
    }


def absent(module: WarrenModule) -> dict[str, Any]:
    """Removes the policy if it exists."""
    return objects.absent(module, "admission-policy", policy={}, plan=[])


if __name__ == "__main__":
    main()
