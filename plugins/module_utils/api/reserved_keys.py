# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Renames the mapping keys that Ansible's JSON decoders take for type markers.

Users of a cluster choose the names of labels, variables and headers. One reserved name anywhere in
a module's result makes Ansible discard the whole result, and Ansible has no escape syntax for it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

# Names that already end with dots get one more, so that two keys never become the same key.
_RESERVED = re.compile(r"__ansible_(type|unsafe|vault)\.*")


def escape_keys(value: Any, warn: Callable[[str], object]) -> Any:
    """Returns a copy in which each reserved key ends with a dot, and warns once for each name."""
    renamed: set[str] = set()

    def escape_key(key: Any) -> Any:
        if isinstance(key, str) and _RESERVED.fullmatch(key):
            renamed.add(key)
            return f"{key}."
        return key

    def escape(item: Any) -> Any:
        if isinstance(item, Mapping):
            return {escape_key(key): escape(inner) for key, inner in item.items()}
        if isinstance(item, list | tuple):
            return [escape(inner) for inner in item]
        return item

    escaped = escape(value)
    for key in sorted(renamed):
        warn(
            f"the key {key} is returned as '{key}.' because Ansible reserves its name; "
            "rename that label, variable or header in the cluster"
        )
    return escaped
