# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Loads the plugins that most tasks of the roles use, before Ansible forks a process for each task.

Otherwise, each task on each host would compile all filters of the collection again, which takes
longer than the task itself.
"""

from __future__ import annotations

import contextlib

from ansible.plugins import loader

PLUGINS = (
    (loader.filter_loader, ("warren.core.node_name", "ansible.builtin.regex_replace")),
    (loader.test_loader, ("ansible.builtin.match",)),
    (
        loader.lookup_loader,
        ("warren.core.answers", "ansible.builtin.file"),
    ),
    (loader.connection_loader, ("warren.core.control_node", "ansible.builtin.ssh")),
)


def preload() -> None:
    for plugins, names in PLUGINS:
        for name in names:
            with contextlib.suppress(KeyError):  # Outside of Ansible, the collection is unknown.
                plugins.get(name, class_only=True)
