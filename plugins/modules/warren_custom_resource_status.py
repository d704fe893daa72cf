#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_custom_resource_status
short_description: Report the status of a custom resource in a Warren cluster
version_added: 0.3.0
description:
  - Writes the status of a custom resource, or finishes its deletion. Use it in a playbook that is
    the controller of a kind.
  - Requires a credential that controls the kind. See the C(controls) option of
    M(warren.core.warren_access).
author:
  - The Warren authors (@warren)
options:
  kind:
    description: Kind of the custom resource.
    type: str
    required: true
  name:
    description: Name of the custom resource.
    type: str
    required: true
  status:
    description:
      - The new status, which replaces the stored one. Required unless O(finish_deletion=true).
      - C(observed_version) is required. It is the C(version) that
        M(warren.core.warren_custom_resource_info) returned before the playbook acted.
      - C(ready) defaults to V(false), C(message) to an empty text, and C(data) to an empty mapping.
    type: dict
  finish_deletion:
    description:
      - Whether to remove a custom resource that was deleted and is waiting for its controller.
        Remove what it owns first.
      - Fails if the custom resource was not deleted, or if a custom resource that it owns is still
        being deleted. It is not an error if it is already gone.
    type: bool
    default: false
  expected_version:
    description:
      With O(finish_deletion=true), fail unless the custom resource has this version. V(0) accepts
      any version.
    type: int
    default: 0
  lease:
    description:
      The C(claim) from M(warren.core.warren_lease). A change fails if the lease has been lost.
    type: str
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
  - module: warren.core.warren_custom_resource_info
"""

EXAMPLES = r"""
- name: Report that a database is ready
  warren.core.warren_custom_resource_status:
    kind: database
    name: "{{ database.name }}"
    status:
      observed_version: "{{ database.version }}"
      ready: true
      data: {port: 5432}

- name: Finish the deletion of a database
  warren.core.warren_custom_resource_status:
    kind: database
    name: "{{ database.name }}"
    finish_deletion: true
    expected_version: "{{ database.version }}"
  when: database.removing
"""

RETURN = r"""
status:
  description: The status as it is stored, or as it would be in check mode.
  returned: with O(status)
  type: dict
  sample: {"ready": true, "message": "", "observed_version": 812, "data": {"port": 5432}}
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(PermissionDenied), V(NotFound), V(Conflict) if the stored status
      describes a newer version, or V(FailedPrecondition).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.diffs import to_yaml
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.client import Client
    from warren.model import manifest
    from warren.model.custom_resources import CustomResourceStatus
    from warren.model.errors import InvalidInput
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "kind": {"type": "str", "required": True},
            "name": {"type": "str", "required": True},
            "status": {"type": "dict"},
            "finish_deletion": {"type": "bool", "default": False},
            "expected_version": {"type": "int", "default": 0},
            "lease": {"type": "str"},
        }
    )
    run(module, lambda: report(module))


def report(module: WarrenModule) -> dict[str, Any]:
    """Writes the status or finishes the deletion."""
    params = module.params
    if params["finish_deletion"] == (params["status"] is not None):
        raise InvalidInput("set either status or finish_deletion: true", path="status")
    if params["expected_version"] and not params["finish_deletion"]:
        raise InvalidInput("is only valid with finish_deletion: true", path="expected_version")
    with module.client() as client:
        return (finish_deletion if params["finish_deletion"] else set_status)(module, client)


def set_status(module: WarrenModule, client: Client) -> dict[str, Any]:
    """Replaces the status."""
    kind, name = module.params["kind"], module.params["name"]
    status = manifest.parse(CustomResourceStatus, module.params["status"], "status")[0]
    done = client.set_custom_resource_status(
        kind, name, status, lease=module.claim("lease"), dry_run=module.check_mode
    )
    before, after = manifest.to_dict(done.before), manifest.to_dict(done.after)
    return {
        "changed": done.changed,
        "status": after,
        "diff": objects.diff(f"status of {kind}/{name}", (to_yaml(before), to_yaml(after))),
    }


def finish_deletion(module: WarrenModule, client: Client) -> dict[str, Any]:
    """Removes a custom resource that is waiting for its controller."""
    kind, name = module.params["kind"], module.params["name"]
    changed = client.finish_custom_resource_deletion(
        kind,
        name,
        expected_version=module.params["expected_version"],
        lease=module.claim("lease"),
        dry_run=module.check_mode,
    )
    before = "removing: true\n" if changed else ""
    return {
        "changed": changed,
        "diff": objects.diff(f"custom resource {kind}/{name}", (before, "")),
    }


if __name__ == "__main__":
    main()
