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
  - If the file holds a credential of the same user that allows more than the new one, by its role,
    its stacks, its kinds or its final date, the module revokes it.
  - A revocation also ends the commands, logs and watches that the credential has open.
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
        nodes or the cluster, and cannot run commands in tasks unless it has O(stacks).
      - V(planner), added in 0.4.0, can read, and can make the dry runs of a deployer.
    type: str
    choices: [operator, deployer, planner, viewer, backup]
    default: operator
  stacks:
    description:
      - Stacks that the user is limited to, for reads and writes. The cluster's settings must have
        them. Requires the role V(deployer), V(planner) or V(viewer).
    type: list
    elements: str
    default: []
    version_added: 0.4.0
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
  not_after:
    description:
      - Final date of the credential, which no renewal passes. It is a date such as V(2027-03-01),
        which means 00:00 UTC, or a time such as V(2027-03-01T18:00+01:00).
      - Once it has passed, the module issues nothing, and warns.
    type: str
    version_added: 0.4.0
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

- name: Give a contractor access until the end of February
  warren.core.warren_access:
    name: carl
    role: deployer
    not_after: "2027-03-01"
    file: carl.yml

- name: Let a team deploy only the stack shop
  warren.core.warren_access:
    name: shop-team
    role: deployer
    stacks: [shop]
    file: shop-team.yml

- name: Revoke all credentials of a user
  warren.core.warren_access:
    name: anna
    state: absent
"""

RETURN = r"""
access:
  description:
    The credential, without its certificate. Empty if O(state=absent), if O(not_after) has passed,
    and in check mode if a new one would be issued.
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
objects:
  description: Existing objects that are in O(stacks), also in check mode.
  returned: with O(stacks)
  type: list
  elements: str
  sample: [service shop-web, volume shop-data]
  version_added: 0.4.0
revoked:
  description: IDs of the credentials that were revoked, because a more limited one replaced them.
  returned: with O(state=present)
  type: list
  elements: str
  version_added: 0.4.0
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
    from contextlib import suppress
    from datetime import UTC, datetime, timedelta
    from pathlib import Path

    from warren.bootstrap import access_tokens
    from warren.client import Client, contexts, issuing
    from warren.model import accesses
    from warren.model.accesses import Access, AccessRole, controlled_kinds, is_revoked
    from warren.model.errors import WarrenError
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
                "choices": ["operator", "deployer", "planner", "viewer", "backup"],
                "default": "operator",
            },
            "stacks": {"type": "list", "elements": "str", "default": []},
            "controls": {"type": "list", "elements": "str", "default": []},
            "valid": {"type": "str", "default": "30d"},
            "not_after": {"type": "str"},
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
    text, now = module.params["not_after"], datetime.now(UTC)
    not_after = accesses.parse_final_date(text) if text is not None else None
    accesses.check_validity(valid, None, now)
    # The manager checks that the stacks exist.
    stacks = accesses.limited_stacks(module.params["stacks"], role, module.params["stacks"])
    limits: dict[str, Any] = {
        "role": role,
        "controls": controls,
        "not_after": not_after,
        "stacks": stacks,
    }
    is_over = not_after is not None and not_after <= now
    if is_over:
        module.warn(f"the access of {name} ended at {text}, so no credential is issued")
    with module.client() as client:
        stored = [each for each in client.list_accesses() if each.name == name]
        found = None if is_over else credential_in_file(module, stored)
        result: dict[str, Any] = {"changed": False, "file": str(file), "access": {}, "revoked": []}
        if stacks:
            result["objects"] = issuing.objects_in(client, stacks)
        if found and found.valid == valid and limits == {k: getattr(found, k) for k in limits}:
            return result | {"access": credential_reports.access(found)}
        held = id_in(file)
        revoked = [each.id for each in stored if each.id == held and each.exceeds(**limits)]
        result |= {"changed": bool(revoked) or not is_over, "revoked": revoked}
        if module.check_mode:
            if not is_over:
                issuing.check(client, **limits)
                for stack in set(stacks).difference(client.get_cluster().spec.stacks):
                    module.warn(f"the cluster's settings have no stack {stack} yet")
            return result
        content = ""
        if not is_over:
            content, result["access"] = issue(module, client, valid, limits)
        # Once the file is replaced, a second run could not tell what is left to revoke.
        for access in revoked:
            client.revoke_access(access)
        if content:
            issuing.write_text(file, content)
    return result


def issue(
    module: WarrenModule, client: Client, valid: timedelta, limits: dict[str, Any]
) -> tuple[str, dict[str, Any]]:
    """Issues a credential, and returns the content of its file and its report."""
    if module.params["token"]:
        token = client.create_token(module.params["name"], valid=valid, **limits)
        return token.text + "\n", credential_reports.access(token.access)
    context = issuing.issue(client, module.params["name"], valid=valid, **limits)
    found = [each for each in client.list_accesses() if each.id == issuing.id_of(context)]
    return contexts.to_text(context), credential_reports.access(found[0]) if found else {}


def id_in(file: Path) -> str:
    """Returns the ID of the token or the context in the file, or "" if it holds neither."""
    with suppress(OSError, ValueError, WarrenError):
        return access_tokens.parse(file.read_text()).id
    with suppress(ValueError, WarrenError):
        return issuing.id_of(contexts.read(file))
    return ""


def credential_in_file(module: WarrenModule, stored: Iterable[Access]) -> Access | None:
    """Returns the credential in the file, or None if there is none or it is due for renewal."""
    file = Path(module.params["file"])
    if module.params["token"]:
        return access_tokens.access_in(file, stored, datetime.now(UTC))
    return issuing.access_in(file, stored)


def absent(module: WarrenModule) -> dict[str, Any]:
    """Revokes all credentials of the user."""
    name = module.params["name"]
    with module.client() as client:
        if not module.check_mode:
            return {"changed": client.revoke_access(name).changed, "access": {}}
        return {"changed": not is_revoked(name, client.list_accesses()), "access": {}}


if __name__ == "__main__":
    main()
