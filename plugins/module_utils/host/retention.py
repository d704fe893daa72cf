# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Selects the backups that a new one replaces, for warren_backup and warren_volume_backup."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path


def displaced(new: Path, keep: int, all_but: Callable[[int], tuple[Path, ...]]) -> tuple[Path, ...]:
    """Returns the backups to remove after `new` is written, so that `keep` remain. 0 keeps all.

    Call this before the write. The new backup then stays even if another one has a later time.
    """
    return tuple(each for each in all_but(keep - 1) if each != new) if keep else ()
