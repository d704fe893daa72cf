# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

"""Formats the text of `--diff`. Some of its users run with the Python of an older agent."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from ansible_collections.warren.core.plugins.module_utils import imports

try:
    import yaml
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule
    from warren.model.views import Change


def changed_lines(
    changes: tuple[Change, ...], module: WarrenModule | None = None
) -> tuple[str, str]:
    """Formats the changes as before and after text.

    A sensitive value is only marked as changed, unless the module has `show_values`.
    """
    if module is None or not module.params["show_values"]:
        with contextlib.suppress(ImportError):  # The agent of 0.2.0 changes only its own host.
            from warren.model.redaction import redact

            changes = tuple(map(redact, changes))
    before = "".join(f"{c.path}: {c.before}\n" for c in changes if c.before)
    after = "".join(
        f"{c.path}: {c.after}{' (changed)' if c.after == c.before else ''}\n"
        for c in changes
        if c.after
    )
    return before, after


def to_yaml(data: object) -> str:
    """Returns block-style YAML that preserves key order."""
    return yaml.safe_dump(data, sort_keys=False, allow_unicode=True, default_flow_style=False)
