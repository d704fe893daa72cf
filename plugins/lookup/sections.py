# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the sections of a declaration among the extra variables."""

from __future__ import annotations

DOCUMENTATION = r"""
name: sections
short_description: Get the manifests that were passed as extra variables
version_added: 0.4.0
author:
  - The Warren authors (@warren)
description:
  - Returns the extra variables that are sections of a declaration, such as C(secrets) and
    C(volumes) in C(-e @file), for the option C(sections) of M(warren.core.warren_apply).
  - Inventory variables are never returned, because these names are common there.
  - A variable of such a name that holds no manifest, such as C(-e cluster=eu), is left out with a
    warning.
  - A relative C(src) is resolved against the directory of the file that contains it.
options:
  _terms:
    description: Sections to leave out, because the playbook passes them itself.
"""

EXAMPLES = r"""
- name: Apply everything in the files that were given with -e
  warren.core.warren_apply:
    sections: "{{ lookup('warren.core.sections') }}"
"""

RETURN = r"""
_raw:
  description: The manifests, by section.
  type: dict
"""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

import yaml
from ansible.plugins.lookup import LookupBase
from ansible.utils.display import Display
from ansible.utils.vars import load_extra_vars
from ansible_collections.warren.core.plugins.plugin_utils import answer_text, typed

try:
    from warren.model.declarations import SECTIONS, SOURCES
except ImportError:  # The module reports the missing package.
    SECTIONS = ()


class LookupModule(LookupBase):  # type: ignore[misc]
    def run(self, terms: list[Any], *_: Any, **__: Any) -> list[Any]:
        given = load_extra_vars(self._loader)
        found = {}
        for name in (each for each in SECTIONS if each in given and each not in terms):
            value = _parsed(self._templar.template([given[name]])[0])
            if _has_manifests(name, value):
                found[name] = _with_paths(value, depth=1)
            elif value:
                Display().warning(f"The variable {name} is not applied: it holds no manifest.")
        return [found]


def _parsed(value: Any) -> Any:
    """Returns the YAML or JSON in a survey answer or in `-e name=value`."""
    if isinstance(value, str):
        with suppress(ValueError, yaml.YAMLError):
            return answer_text.parse_list(value, verbatim=False)
    return value


def _has_manifests(name: str, value: Any) -> bool:
    if isinstance(value, Mapping):
        return name == "cluster" or any(isinstance(v, Mapping | None) for v in value.values())
    return isinstance(value, list) and any(isinstance(each, Mapping) for each in value)


def _with_paths(value: Any, depth: int) -> Any:
    """Resolves the files that the manifests name. They are `depth` levels below `value`."""
    if isinstance(value, list):
        return [_with_paths(each, depth - 1) for each in value]
    if not isinstance(value, Mapping):
        return value
    if depth > 0:
        return {name: _with_paths(each, depth - 1) for name, each in value.items()}
    return {key: _beside_file(key, each) if key in SOURCES else each for key, each in value.items()}


def _beside_file(key: str, path: Any) -> Any:
    file = typed.file_of(key)
    return str(file.parent / path) if file and isinstance(path, str) else path
