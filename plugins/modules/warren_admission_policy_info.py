#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_admission_policy_info
short_description: Get information about the admission policies of a Warren cluster
version_added: 0.3.0
description:
  - Returns one admission policy or all of them, and the existing objects that violate their rules.
    No webhook is called.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the policy. If omitted, all policies are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_admission_policy
"""

EXAMPLES = r"""
- name: Get information about a policy
  warren.core.warren_admission_policy_info:
    name: no-root
  register: found

- name: Enforce the policy once nothing violates it
  warren.core.warren_admission_policy:
    name: no-root
    action: deny
  when: found.policies[0].violations | length == 0
"""

RETURN = r"""
exists:
  description: Whether any policy was found.
  returned: success
  type: bool
policies:
  description:
    - The matching policies. Empty if there is no policy with that name.
    - C(violations) has up to 100 objects. C(webhook_problem) says why the last call of the policy's
      webhook failed.
    - C(changed_verdicts) has up to 100 objects that pass the rule either only as written, which is
      how version 0.3.0 evaluated them, or only with the settings in effect.
  returned: success
  type: list
  elements: dict
  sample:
    - name: no-root
      kinds: [service]
      when: ""
      require: "service.user != ''"
      params: []
      message: set user
      action: warn
      webhook: null
      webhook_problem: ""
      violations:
        - {kind: service, name: web, reason: set user}
      changed_verdicts: []
      owner: ""
      expected_version: 1204
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description: The error class, such as V(PermissionDenied) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Path of the invalid field, if the error concerns one.
  returned: failure
  type: str
"""

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule


def main() -> None:
    """Runs the module."""
    objects.run_info(
        WarrenModule(objects.INFO_ARGUMENTS), "admission-policy", "policies", violations=True
    )


if __name__ == "__main__":
    main()
