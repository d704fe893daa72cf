# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Determines from a host's facts which packages may need to be installed."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host import dpkg

DOCUMENTATION = r"""
name: missing_packages
short_description: Find packages that are missing on a host or differ from the bundled version
version_added: 0.2.0
author:
  - The Warren authors
description:
  - If the result is empty, M(warren.core.warren_packages) can be skipped.
  - A host with the portable runtime needs no Debian packages.
positional: host, bundle
options:
  _input:
    description: Names of Debian packages.
    type: list
    elements: str
    required: true
  host:
    description: The C(warren_host) fact from M(warren.core.warren_preflight).
    type: dict
    required: true
  bundle:
    description:
      Path of a bundle on the control node. If omitted, any installed version is accepted.
    type: path
    default: ""
"""

EXAMPLES = r"""
- name: Install Unbound
  warren.core.warren_packages:
    names: [unbound]
  when: "['unbound'] | warren.core.missing_packages(ansible_facts.warren_host) | length > 0"
"""

RETURN = r"""
_value:
  description: Names of the packages to install.
  type: list
  elements: str
"""


def missing_packages(names: Iterable[str], host: Mapping[str, Any], bundle: str = "") -> list[str]:
    if host.get("runtime", {}).get("name") == "portable":
        return []
    installed = host["packages"]
    available = (
        dpkg.available_versions(Path(bundle).expanduser() / "debs" / host["release"])
        if bundle
        else installed
    )
    return [
        name for name in names if name not in installed or installed[name] != available.get(name)
    ]


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"missing_packages": missing_packages}
