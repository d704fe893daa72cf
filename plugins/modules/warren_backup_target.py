#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_backup_target
short_description: Manage the targets of scheduled volume backups in a Warren cluster
version_added: 0.4.0
description:
  - Stores the location, password and credentials of restic repositories, which volumes name in
    O(warren.core.warren_volume#module:backup). Each volume gets its own repository in the target.
  - A target is a secret that only backups can use, and that a deployer cannot change.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the target. Must be a DNS label, and differ from those of other secrets.
    type: str
    required: true
  state:
    description: V(absent) removes a target that no volume uses. Its repositories stay.
    type: str
    choices: [present, absent]
    default: present
extends_documentation_fragment:
  - warren.core.backup_target
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run.
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_snapshot
  - module: warren.core.warren_secret_info
"""

EXAMPLES = r"""
- name: Store backups in S3
  warren.core.warren_backup_target:
    name: offsite
    repository: s3:https://s3.example/shop-backups
    password: "{{ vault_backup_password }}"
    env:
      AWS_ACCESS_KEY_ID: "{{ vault_s3_id }}"
      AWS_SECRET_ACCESS_KEY: "{{ vault_s3_key }}"
"""

RETURN = r"""
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition), V(Unavailable)
      or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import backup_targets
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.model import declarations
    from warren.model.errors import InvalidInput, NotFound
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            **backup_targets.ARGUMENTS,
        },
        required_if=[("state", "present", ["repository", "password"])],
    )
    run(module, lambda: (present if module.params["state"] == "present" else absent)(module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Stores the target."""
    params = module.params
    new = declarations.backup_target({"name": params["name"], **backup_targets.given(params)})
    with module.client() as client:
        applied = client.apply_secret(new.spec, new.fields, new.value, dry_run=module.check_mode)
    return {"changed": applied.changed}


def absent(module: WarrenModule) -> dict[str, Any]:
    """Removes the target, but never an ordinary secret of the same name."""
    name = module.params["name"]
    with module.client() as client:
        try:
            if not client.get_secret(name).spec.backup_target:
                raise InvalidInput(f"{name} is an ordinary secret", path="name")
        except NotFound:
            return {"changed": False}
        return {"changed": client.delete_secret(name, dry_run=module.check_mode)}


if __name__ == "__main__":
    main()
