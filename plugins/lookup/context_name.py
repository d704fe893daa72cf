# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Selects the context that a playbook connects with."""

from __future__ import annotations

DOCUMENTATION = r"""
name: context_name
short_description: Select the context that a playbook connects with
version_added: 0.3.0
author:
  - The Warren authors (@warren)
description:
  - Returns the variable C(warren_context) if it is set and not empty.
  - Otherwise, returns an empty string if E(WARREN_ENDPOINTS) or E(WARREN_CONTEXT) is set on the
    control node, so that modules use the environment.
  - Otherwise, returns the variable C(warren_cluster_name). If that is undefined too, the result is
    an empty string, and modules use the current context.
options:
  _terms:
    description: Not used.
"""

EXAMPLES = r"""
- name: Read the cluster that the inventory describes
  warren.core.warren_cluster_info:
    context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"
"""

RETURN = r"""
_raw:
  description: The name of the context, or an empty string.
  type: str
"""

import os
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible.template import trust_as_template


class LookupModule(LookupBase):
    def run(self, *_arguments: Any, **_options: Any) -> list[Any]:
        if explicit := self._variable("warren_context"):
            return [explicit]
        if os.environ.get("WARREN_ENDPOINTS") or os.environ.get("WARREN_CONTEXT"):
            return [""]
        return [self._variable("warren_cluster_name")]

    def _variable(self, name: str) -> Any:
        return self._templar.evaluate_expression(trust_as_template(f"{name} | default('')"))
