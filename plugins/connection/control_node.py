# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs tasks on the control node as the user who runs Ansible, who owns the cluster context.

Connection variables that an inventory or the command line sets for all hosts also apply to
`localhost`. A task that uses this connection ignores them, so it never uses SSH or prompts for a
sudo password.
"""

from __future__ import annotations

DOCUMENTATION = r"""
name: control_node
short_description: Run on the control node, as the user who runs Ansible
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Works like the C(local) connection, but never escalates privileges. C(ansible_become) in an
    inventory, C(become) in a play, and C(--become) have no effect.
  - Select it with the C(ansible_connection) variable, which an inventory does not override,
    together with C(delegate_to=localhost).
  - The tasks of this collection's playbooks run in the working directory instead of the playbook's
    directory, so that their variables can be relative paths.
options: {}
extends_documentation_fragment:
  - connection_pipelining
"""

import os
from pathlib import Path
from typing import Any

from ansible.plugins.connection.local import Connection as LocalConnection

_PLAYBOOKS = (Path(__file__).parents[2] / "playbooks").resolve()


class Connection(LocalConnection):
    def exec_command(self, *arguments: Any, **options: Any) -> tuple[int, bytes, bytes]:
        """Runs a command. For the collection's playbooks, it runs in the working directory.

        Ansible would run it in the playbook's directory, where a user's paths mean nothing.
        """
        if self.cwd and Path(os.fsdecode(self.cwd)).resolve() == _PLAYBOOKS:
            self.cwd = None
        return super().exec_command(*arguments, **options)

    def set_become_plugin(self, plugin: Any) -> None:
        """Ignores the become plugin, because this connection never escalates privileges."""
