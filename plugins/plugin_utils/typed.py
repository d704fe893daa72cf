# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores numbers in a task's arguments to their source text.

YAML parses `022` as 18 and `22:22` as 1342, and a module sees only the result. Ansible tracks the
origin of each value, so the text can be read from the file. Values without a known origin are left
unchanged.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import date
from functools import cache
from pathlib import Path
from typing import Any

import yaml

try:
    from ansible._internal._datatag._tags import Origin
except ImportError:  # Other ansible-core versions may track origins elsewhere.
    Origin = None

MISREAD = re.compile(r"[+-]?0[0-9_]+|.*:.*")
"""The pattern of octal and sexagesimal numbers, which are rarely intended and always become
strings.
"""
TEXT = ("env", "labels", "user", "command", "args")
"""The service keys whose values are strings, so that `1.10` is not parsed as 1.1."""
DATA = ("spec", "schema", "status")
"""The keys that hold the data of a custom resource, in which `env` is a key like any other."""


def as_typed(arguments: dict[str, Any]) -> dict[str, Any]:
    """Returns the task arguments with misparsed numbers replaced by their source text."""
    return _typed(arguments, cache(_lines), TEXT, wants_text=False)


def file_of(value: Any) -> Path | None:
    """Returns the file that a YAML value comes from, if that is known."""
    origin = Origin.get_tag(value) if Origin is not None else None
    return Path(origin.path) if origin is not None and origin.path else None


def _typed(
    value: Any,
    lines: Callable[[str], tuple[str, ...]],
    text_keys: tuple[str, ...],
    *,
    wants_text: bool,
) -> Any:
    if isinstance(value, dict):
        return {
            _typed(key, lines, (), wants_text=True): _typed(
                item,
                lines,
                () if key in DATA else text_keys,
                wants_text=wants_text or key in text_keys,
            )
            for key, item in value.items()
        }
    if isinstance(value, list):
        return [_typed(item, lines, text_keys, wants_text=wants_text) for item in value]
    if isinstance(value, bool) or not isinstance(value, int | float | date):
        return value
    text = _source(value, lines)
    return text if text and (wants_text or MISREAD.fullmatch(text)) else value


def _source(value: Any, lines: Callable[[str], tuple[str, ...]]) -> str:
    """Returns the source text of a YAML value, or an empty string if it is unknown."""
    origin = Origin.get_tag(value) if Origin is not None else None
    if origin is None or not origin.path or not origin.line_num or not origin.col_num:
        return ""
    found = lines(str(origin.path))[origin.line_num - 1 : origin.line_num]
    rest = found[0][origin.col_num - 1 :] if found else ""
    try:
        # The added bracket makes the scalar end where it does in the file, in both flow and block
        # style.
        tokens = yaml.scan(f"[{rest}")
        text = next(str(token.value) for token in tokens if isinstance(token, yaml.ScalarToken))
        return text if yaml.safe_load(text) == value else ""
    except (yaml.YAMLError, StopIteration, ValueError):
        return ""


def _lines(path: str) -> tuple[str, ...]:
    try:
        return tuple(Path(path).read_text(encoding="utf-8").splitlines())
    except (OSError, UnicodeDecodeError):
        return ()
