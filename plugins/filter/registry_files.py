# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generates containerd's registry configuration: addresses, mirrors and CA certificates."""

from __future__ import annotations

from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.warren.core.plugins.module_utils.host import registries

DOCUMENTATION = r"""
name: registry_files
short_description: Generate containerd's registry configuration
version_added: 0.2.0
author:
  - The Warren authors
description:
  - Generates containerd's configuration files from O(ignore:warren_containerd_registries). If an
    entry is invalid, the filter fails and names the entry.
options:
  _input:
    description: The registries, in the format that the C(containerd) role accepts.
    type: list
    elements: dict
    required: true
  containerd:
    description: Version of containerd to generate the files for.
    type: str
    default: "1.7"
  root:
    description: Directory from which containerd reads the files.
    type: str
    default: /etc/containerd/certs.d
    version_added: 0.3.0
"""

EXAMPLES = r"""
- name: Configure the registries
  warren.core.warren_files:
    files: "{{ warren_containerd_registries | warren.core.registry_files(containerd='1.6.20') }}"
"""

RETURN = r"""
_value:
  description: Contents of the files, by path.
  type: dict
"""


def registry_files(
    entries: Any, containerd: str = "1.7", root: str = registries.DIRECTORY
) -> dict[str, str]:
    try:
        return registries.registry_files(entries, containerd, root)
    except registries.RegistryError as error:
        raise AnsibleFilterError(str(error)) from None


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"registry_files": registry_files}
