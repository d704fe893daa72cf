#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_access
short_description: Issue and revoke user credentials for a Warren cluster
version_added: 0.2.0
description:
  - Writes a context file for a user. It contains a locally generated private key and a certificate
    signed by the cluster. The certificate is renewed automatically when the file is used in the
    last third of its lifetime.
  - A revocation takes effect on the user's next API call.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the user, for example a person, a team or a CI job.
    type: str
    required: true
  state:
    description:
      - V(present) ensures that O(file) holds a credential with more than a third of its lifetime
        left.
      - V(absent) revokes all credentials of the user.
    type: str
    choices: [present, absent]
    default: present
  role:
    description:
      - Role of the user. V(operator) has full access, V(viewer) has read-only access without secret
        values, and V(backup) can create backups.
      - V(deployer), added in 0.2.0, can change workloads, but not admission policies, credentials,
        nodes or the cluster, and cannot run commands in tasks.
    type: str
    choices: [operator, deployer, viewer, backup]
    default: operator
  controls:
    description:
      - Kinds of custom resources whose status the user may write and whose removals the user may
        finish, as a controller does. Requires the role V(deployer) or V(operator).
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  valid:
    description:
      - Lifetime of the credential. Use a long lifetime for clients that cannot rewrite their file
        to renew it, such as an AWX credential.
    type: str
    default: 30d
  token:
    description:
      - Whether to write a REST API token to O(file) instead of a context. The module replaces the
        token in the last third of its lifetime, so run the task at least once within that period.
    type: bool
    default: false
  file:
    description:
      - Path of the file to write. Only the user who runs the module can read it. Required if
        O(state=present).
    type: path
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_context
"""

EXAMPLES = r"""
- name: Issue a read-only credential for the dashboard
  warren.core.warren_access:
    name: dashboard
    role: viewer
    file: /etc/dashboard/warren.yml

- name: Issue a REST API token for the status page
  warren.core.warren_access:
    name: status-page
    role: viewer
    token: true
    file: /etc/status-page/token

- name: Issue a credential for the controller of the kind database
  warren.core.warren_access:
    name: database-controller
    role: deployer
    controls: [database]
    file: /etc/database-controller/warren.yml

- name: Revoke all credentials of a user
  warren.core.warren_access:
    name: anna
    state: absent
"""

RETURN = r"""
access:
  description:
    The credential, without its certificate. Empty if O(state=absent), and in check mode if a new
    one would be issued.
  returned: success
  type: dict
  sample:
    id: 3f9c0b1a
    name: dashboard
    role: viewer
    issued_at: "2026-06-01T12:00:00Z"
    issued_by: anna
    expires_at: "2026-07-01T12:00:00Z"
    revoked: false
file:
  description: Path of the context or token file.
  returned: with O(state=present)
  type: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(NotFound), V(FailedPrecondition) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from collections.abc import Iterable
    from datetime import UTC, datetime
    from pathlib import Path

    from warren.bootstrap import access_tokens
    from warren.client import issuing
    from warren.model.accesses import Access, AccessRole, controlled_kinds, is_revoked
    from warren.reports import credential_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "role": {
                "type": "str",
                "choices": ["operator", "deployer", "viewer", "backup"],
                "default": "operator",
            },
            "controls": {"type": "list", "elements": "str", "default": []},
            "valid": {"type": "str", "default": "30d"},
            "token": {"type": "bool", "default": False, "no_log": False},
            "file": {"type": "path"},
        },
        required_if=[("state", "present", ["file"])],
    )
    run(module, lambda: {"present": present, "absent": absent}[module.params["state"]](module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Issues a credential unless the file already holds a matching one that is not due for
    renewal.
    """
    name, role = module.params["name"], AccessRole(module.params["role"])
    file = Path(module.params["file"])
    valid, controls = module.duration("valid"), controlled_kinds(module.params["controls"], role)
    wanted = (name, role, valid, controls)
    with module.client() as client:
        found = credential_in_file(module, client.list_accesses())
        if found is not None and (found.name, found.role, found.valid, found.controls) == wanted:
            return {"changed": False, "file": str(file), "access": credential_reports.access(found)}
        if module.check_mode:
            return {"changed": True, "file": str(file), "access": {}}
        if module.params["token"]:
            token = client.create_token(name, role=role, valid=valid, controls=controls)
            issuing.write_text(file, token.text + "\n")
        else:
            issuing.write(
                file, issuing.issue(client, name, role=role, valid=valid, controls=controls)
            )
        issued = credential_in_file(module, client.list_accesses())
        report = credential_reports.access(issued) if issued is not None else {}
    return {"changed": True, "file": str(file), "access": report}


def credential_in_file(module: WarrenModule, accesses: Iterable[Access]) -> Access | None:
    """Returns the credential in the file, or None if there is none or it is due for renewal."""
    file = Path(module.params["file"])
    if module.params["token"]:
        return access_tokens.access_in(file, accesses, datetime.now(UTC))
    return issuing.access_in(file, accesses)


def absent(module: WarrenModule) -> dict[str, Any]:
    """Revokes all credentials of the user."""
    name = module.params["name"]
    with module.client() as client:
        if not module.check_mode:
            return {"changed": client.revoke_access(name).changed, "access": {}}
        return {"changed": not is_revoked(name, client.list_accesses()), "access": {}}


if __name__ == "__main__":
    main()
