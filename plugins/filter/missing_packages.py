# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tells from a host's facts whether its apt may have something to do."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import dpkg

DOCUMENTATION = r"""
name: missing_packages
short_description: Find the packages that a host lacks, or has in another version than a bundle
version_added: 0.2.0
author:
  - The Warren authors
description:
  - Where there are none, M(warren.core.warren_packages) has nothing to do.
positional: host, bundle
options:
  _input:
    description: Names of Debian packages.
    type: list
    elements: str
    required: true
  host:
    description: The fact C(warren_host) of M(warren.core.warren_preflight).
    type: dict
    required: true
  bundle:
    description: A bundle on the control node. Without one, any version will do.
    type: path
    default: ""
"""

EXAMPLES = r"""
- name: Unbound is installed
  warren.core.warren_packages:
    names: [unbound]
  when: "['unbound'] | warren.core.missing_packages(ansible_facts.warren_host) | length > 0"
"""

RETURN = r"""
_value:
  description: Their names.
  type: list
  elements: str
"""


def missing_packages(names: Iterable[str], host: Mapping[str, Any], bundle: str = "") -> list[str]:
    there = host["packages"]
    offered = dpkg.offers(Path(bundle).expanduser() / "debs" / host["release"]) if bundle else there
    return [name for name in names if name not in there or there[name] != offered.get(name)]


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"missing_packages": missing_packages}
