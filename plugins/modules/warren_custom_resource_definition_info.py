#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_custom_resource_definition_info
short_description: Get information about custom resource definitions
version_added: 0.4.0
description:
  - Returns one definition or all definitions, each with its schema and the number of its objects.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the kind. If omitted, all definitions are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_custom_resource_definition
"""

EXAMPLES = r"""
- name: Check whether a kind is defined
  warren.core.warren_custom_resource_definition_info:
    name: database
  register: found
"""

RETURN = r"""
exists:
  description: Whether any definition was found.
  returned: success
  type: bool
definitions:
  description: The matching definitions. Empty if none has that name.
  returned: success
  type: list
  elements: dict
  sample:
    - name: database
      schema: {type: object}
      controlled: true
      resources: 2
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
        WarrenModule(objects.INFO_ARGUMENTS), "custom-resource-definition", "definitions"
    )


if __name__ == "__main__":
    main()
