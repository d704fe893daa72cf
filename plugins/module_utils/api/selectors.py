# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses label selectors, such as `zone=north`, `disk!=hdd`, `edge` and `!edge`."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence

Labels = Mapping[str, str]
_SELECTOR = re.compile(
    r"\s*(?P<none>!)?\s*(?P<key>[^\s=!]+)\s*(?:(?P<is>!=|==?)\s*(?P<value>.*?))?\s*"
)


def selector(texts: Sequence[str]) -> Callable[[Labels], bool]:
    """Returns a predicate that matches all selectors. Raises ValueError for an invalid one."""
    tests = [_test(text) for text in texts]
    return lambda labels: all(test(labels) for test in tests)


def _test(text: str) -> Callable[[Labels], bool]:
    found = _SELECTOR.fullmatch(text)
    if found is None or (found["none"] and found["is"]):
        raise ValueError(
            f"{text!r} is not a valid selector: use key=value, key!=value, key or !key"
        )
    key, value = found["key"], found["value"]
    if found["is"] is None:
        return lambda labels: (key in labels) is not bool(found["none"])
    if found["is"] == "!=":
        return lambda labels: labels.get(key) != value
    return lambda labels: labels.get(key) == value
