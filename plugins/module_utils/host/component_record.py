# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stores on a host which components it has, and what must still follow their changes."""

from __future__ import annotations

import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host import managed_files

PATH = Path("/opt/warren/components.json")


class Record:
    """The record of a host. It is written at each change, unless it is read-only."""

    def __init__(self, *, writable: bool) -> None:
        self._writable = writable
        self._expected: list[tuple[str, str, str]] = []
        try:
            stored = json.loads(PATH.read_text(encoding="utf-8"))
            self.applied: dict[str, Any] = dict(stored["applied"])
            """The steps of each component, and the versions that its packages had."""
            self.outdated: dict[str, str] = dict(stored["outdated"])
            """For each unit, the ID of the last invocation that was known to be outdated."""
            self._pending = [tuple(each) for each in stored["pending"]]
        except (OSError, LookupError, TypeError, ValueError):
            self.applied, self.outdated, self._pending = {}, {}, []

    def pending(self, components: Iterable[str], verb: str = "") -> list[tuple[str, ...]]:
        """Returns follow-ups as a component, a verb and a subject, in the order of their causes."""
        return [each for each in self._pending if each[0] in components and verb in ("", each[1])]

    def add(self, component: str, verb: str, subject: str) -> None:
        if (component, verb, subject) not in self._pending:
            self._pending.append((component, verb, subject))
            self._save()

    def expect(self, follow_ups: list[tuple[str, str, str]]) -> None:
        """Sets the follow-ups that become pending if the run ends before the next call."""
        if follow_ups != self._expected:
            self._expected = follow_ups
            self._save()

    def remove(self, verb: str, subject: str) -> None:
        """Records that a follow-up is done, for all components that asked for it."""
        self._pending = [each for each in self._pending if each[1:] != (verb, subject)]
        self._save()

    def outdate(self, unit: str, invocation: str) -> None:
        self.outdated[unit] = invocation
        self._save()

    def update(self, applied: dict[str, Any]) -> None:
        self.applied.update(applied)
        self._save()

    def _save(self) -> None:
        if self._writable:
            pending = self._pending + self._expected
            stored = {"applied": self.applied, "outdated": self.outdated, "pending": pending}
            managed_files.write(PATH, json.dumps(stored).encode(), 0o600)
