# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts variables that surveys, INI inventories and command lines pass as strings."""

from __future__ import annotations

DOCUMENTATION = r"""
name: answers
short_description: Convert variables that may have been passed as strings
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Returns a mapping with each named variable, converted to the type of its default.
  - A variable that is undefined, null or blank gets its default.
  - AWX survey answers, INI inventory values and C(-e name=value) may contain YAML or JSON.
  - List elements remain strings, unless the default is a list of numbers. So do the values of
    C(NAME=value) pairs, which may be separated by commas or newlines.
  - A variable whose name ends with C(_env), C(_labels), C(_args), C(_command), C(_user), C(_before)
    or C(_after) contains only strings, so C(1.10) and C(no) are preserved even in YAML. The same
    applies to C(env), C(labels), C(args), C(command) and C(user) in a manifest.
  - If a list is expected, a string is split at commas or newlines, a single value becomes a
    one-element list, and a mapping of mappings becomes a list with each key as C(name).
  - A value that cannot be converted causes an error that names the variable.
options:
  _terms:
    description: Not used.
  _defaults:
    description: Variable names and their defaults, as keyword arguments.
"""

EXAMPLES = r"""
- name: Wait for the time that the survey specifies
  ansible.builtin.wait_for:
    timeout: "{{ lookup('warren.core.answers', pause_seconds=30).pause_seconds }}"
"""

RETURN = r"""
_raw:
  description: The variables, by name.
  type: dict
"""

from collections.abc import Mapping
from typing import Any

import yaml
from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.warren.core.plugins.plugin_utils import answer_text, typed

BOOLEANS = {
    **dict.fromkeys(("true", "yes", "on", "y", "t", "1", "1.0"), True),
    **dict.fromkeys(("false", "no", "off", "n", "f", "0", "0.0"), False),
}
VERBATIM = (*typed.TEXT, "before", "after")
"""The name suffixes of variables that contain only strings, such as `env` in `run_env`."""


class LookupModule(LookupBase):
    def run(
        self,
        terms: list[Any],  # noqa: ARG002 - passed positionally
        variables: dict[str, Any] | None = None,
        **defaults: Any,
    ) -> list[Any]:
        given = variables or {}
        names = [name for name in defaults if name in given]
        values = dict(zip(names, self._templar.template([given[n] for n in names]), strict=True))
        return [{name: read(name, values.get(name), of) for name, of in defaults.items()}]


def read(name: str, value: Any, default: Any) -> Any:
    """Converts the value to the type of the default."""
    if value is None or (isinstance(value, str) and not value.strip()):
        return default
    verbatim = name.rpartition("_")[2] in VERBATIM
    try:
        match default:
            case bool():
                return BOOLEANS[str(value).strip().lower()]
            case int() | float():
                return _number(value)
            case [int() | float(), *_]:
                return [_number(each) for each in _list(value, verbatim=False)]
            case list():
                return _list(value, verbatim=verbatim)
            case Mapping():
                return _mapping(value, verbatim=verbatim)
            case _:
                return value
    except (AttributeError, LookupError, TypeError, ValueError, yaml.YAMLError):
        # A manifest or a list of variables may hold credentials.
        given = "the value" if default in ([], {}) else repr(str(value))
        raise AnsibleLookupError(f"{name}: {given} is not {_expected(default)}") from None


def _number(value: Any) -> int | float:
    if isinstance(value, bool):
        raise TypeError(value)
    number = float(value)
    return int(number) if number.is_integer() else number


def _list(value: Any, *, verbatim: bool) -> list[Any]:
    if isinstance(value, str):
        value = answer_text.parse_list(value, verbatim=verbatim)
    if isinstance(value, Mapping):
        return [{"name": name, **_mapping(entry or {})} for name, entry in value.items()]
    return list(value) if isinstance(value, list | tuple) else [value]


def _mapping(value: Any, *, verbatim: bool = False) -> Mapping[str, Any]:
    if isinstance(value, str):
        value = answer_text.parse_mapping(value, verbatim=verbatim)
    if not isinstance(value, Mapping):
        raise TypeError(value)
    return value


def _expected(default: Any) -> str:
    match default:
        case bool():
            return "true or false"
        case [int() | float(), *_]:
            return "a list of numbers"
        case list():
            return "a list"
        case Mapping():
            return "a mapping"
        case _:
            return "a number"
