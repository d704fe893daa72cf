# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Into a running container, by way of the managers: its host need not be reached by ssh.

Commands and files take the same way as those of `warren exec`. A file is the input or the output of
`cat`, so the container needs nothing but a shell.
"""

from __future__ import annotations

DOCUMENTATION = r"""
name: task
short_description: Run modules in a task of a Warren cluster
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Runs modules inside of a running container. The control node needs access to the cluster, and no
    access to its hosts.
  - Modules need Python in the container. M(ansible.builtin.raw) needs only C(sh).
  - What runs has the rights and limits of the task, and its user unless O(task_user) is set. A
    container has no C(sudo) as a rule, so set C(ansible_become) to V(false) where the inventory
    sets it for all hosts. Passwords of C(become) are not passed on.
  - What is changed in a container is gone when it is replaced. Only volumes stay.
  - Modules and files on their way are in C(/tmp), unless C(ansible_remote_tmp) says otherwise.
requirements:
  - The Python package C(warren), which is in the directory C(agent) of this collection, in the
    Python of Ansible
options:
  remote_addr:
    description:
      - The task, as C(web.3) or by its id. The name of a service stands for its first running task,
        which may be another one for the next step.
    type: str
    default: inventory_hostname
    vars:
      - name: inventory_hostname
      - name: ansible_host
      - name: ansible_warren_task
  task_user:
    description:
      - The user that runs commands, as C(USER) or C(USER:GROUP), by name or number. By default it
        is the user of the task.
      - The keyword C(remote_user), C(ansible_user) and C(-u) are ignored, because they name the SSH
        account on the nodes.
    type: str
    vars:
      - name: ansible_warren_user
  context:
    description:
      - Name of a context, as M(warren.core.warren_context) writes it. By default the cluster is
        found as modules find it, with E(WARREN_ENDPOINTS), E(WARREN_CONTEXT) or the current
        context.
    type: str
    default: ''
    vars:
      - name: warren_context
      - name: ansible_warren_context
  timeout:
    description: Seconds in which the cluster must have begun to run a command.
    type: float
    default: 10
    vars:
      - name: ansible_warren_timeout
  pipelining:
    description:
      - Whether modules are given to Python as its input, instead of being copied into the container
        first. This also works where nothing in the container can be written.
    type: bool
    default: true
    vars:
      - name: ansible_pipelining
seealso:
  - module: warren.core.warren_exec
"""

EXAMPLES = r"""
- name: The first task of the shop
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Look for large files
      ansible.builtin.find:
        paths: /var/cache/shop
        size: 100m
      delegate_to: shop.1
      vars:
        ansible_connection: warren.core.task
        ansible_python_interpreter: auto
"""

import io
from pathlib import Path
from typing import Any, BinaryIO

from ansible.errors import AnsibleConnectionFailure, AnsibleError, AnsibleFileNotFound
from ansible.plugins.connection import ConnectionBase, ensure_connect
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.task_files import user_option

try:
    from warren.client import Client, commands, connect
    from warren.client.answers import Executed
    from warren.model.errors import WarrenError
except ImportError as error:
    imports.failed(error)


class Connection(ConnectionBase):
    """To one task. Once it has run a command there, it stays with that container."""

    transport = "warren.core.task"
    has_pipelining = True

    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        super().__init__(*arguments, **keywords)
        self._client: Client | None = None
        self._task_id = ""

    def update_vars(self, variables: dict[str, Any]) -> None:
        """Called for each step, when it is known what its user has set. A home is what users in
        containers rarely have, and a hardened one writes to /tmp at most."""
        super().update_vars(variables)
        if self._shell.get_option_and_origin("remote_tmp")[1] == "default":
            self._shell.set_option("remote_tmp", "/tmp")

    def _connect(self) -> Connection:
        """The first command says whether the task is there."""
        self._client = self._client or self._open()
        self._connected = True
        return self

    def _open(self) -> Client:
        if problem := imports.problem():
            raise AnsibleError(problem)
        try:
            return connect(context=self.get_option("context"), timeout=self.get_option("timeout"))
        except WarrenError as error:
            raise AnsibleConnectionFailure(str(error)) from error

    @ensure_connect
    def exec_command(
        self, cmd: str, in_data: bytes | None = None, sudoable: bool = True
    ) -> tuple[int, bytes, bytes]:
        """By the shell of the container."""
        super().exec_command(cmd, in_data=in_data, sudoable=sudoable)
        source = None if in_data is None else io.BytesIO(in_data)
        done = self._run(["/bin/sh", "-c", cmd], source=source)
        return done.exit_code, done.stdout, done.stderr

    @ensure_connect
    def put_file(self, in_path: str, out_path: str) -> None:
        """With the rights that the container gives to new files."""
        if not Path(in_path).is_file():
            raise AnsibleFileNotFound(f"there is no file {in_path}")
        with Path(in_path).open("rb") as source:
            done = self._run(["/bin/sh", "-c", 'cat > "$0"', out_path], source=source)
        self._require_success(done, f"cannot write {out_path}")

    @ensure_connect
    def fetch_file(self, in_path: str, out_path: str) -> None:
        """Also one that is larger than the memory here."""
        with Path(out_path).open("wb") as target:
            done = self._run(["/bin/sh", "-c", 'cat < "$0"', in_path], target=target)
        self._require_success(done, f"cannot read {in_path}")

    def reset(self) -> None:
        """The next command may meet another container."""
        self.close()

    def close(self) -> None:
        """Let go of the manager."""
        if self._client is not None:
            self._client.close()
        self._client, self._task_id, self._connected = None, "", False

    def _run(
        self, words: list[str], *, source: BinaryIO | None = None, target: BinaryIO | None = None
    ) -> Executed:
        """All in the same container: what one command wrote, the next one reads."""
        client = self._client or self._open()
        try:
            running = client.run(
                self._task_id or self.get_option("remote_addr"),
                words,
                has_input=source is not None,
                **user_option(self.get_option("task_user") or ""),
            )
            self._task_id = running.task_id
            return commands.finish(running, source=source, target=target)
        except WarrenError as error:
            raise AnsibleConnectionFailure(str(error)) from error

    def _require_success(self, done: Executed, what: str) -> None:
        if done.exit_code:
            reason = done.stderr.decode(errors="replace").strip() or f"exit code {done.exit_code}"
            raise AnsibleError(f"{what} in {self.get_option('remote_addr')}: {reason}")
