# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connects to a running container through the managers, without SSH access to its host.

Commands and files use the same API as `warren exec`. Files are transferred through the stdin or
stdout of `cat`, so the container only needs a shell.
"""

from __future__ import annotations

DOCUMENTATION = r"""
name: task
short_description: Run modules in a task of a Warren cluster
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Runs modules inside a running container. The control node needs access to the cluster API, but
    not to its hosts.
  - Modules need Python in the container. M(ansible.builtin.raw) needs only C(sh).
  - Commands run with the privileges and resource limits of the task, and as its user unless
    O(task_user) is set. Containers usually have no C(sudo), so set C(ansible_become) to V(false) if
    the inventory enables it for all hosts. C(become) passwords are not forwarded.
  - Changes to a container are lost when it is replaced. Only volumes persist.
  - Modules and temporary files are stored in C(/tmp), unless C(ansible_remote_tmp) is set.
requirements:
  - The C(warren-cluster) Python package, from the C(agent) directory of this collection, installed
    in the Python that runs Ansible
options:
  remote_addr:
    description:
      - The task name, such as C(web.3), or its ID. A service name selects the service's first
        running task, which can differ from one Ansible task to the next.
    type: str
    default: inventory_hostname
    vars:
      - name: inventory_hostname
      - name: ansible_host
      - name: ansible_warren_task
  task_user:
    description:
      - The user that runs commands, as C(USER) or C(USER:GROUP), by name or number. Defaults to the
        user of the task.
      - The keyword C(remote_user), C(ansible_user) and C(-u) are ignored, because they name the SSH
        account on the nodes.
    type: str
    vars:
      - name: ansible_warren_user
    version_added: 0.3.0
  context:
    description:
      - Name of a context that M(warren.core.warren_context) created. By default, the cluster is
        selected as in modules, by E(WARREN_ENDPOINTS), E(WARREN_CONTEXT) or the current context.
    type: str
    default: ''
    vars:
      - name: warren_context
      - name: ansible_warren_context
  timeout:
    description: Timeout for starting a command, in seconds.
    type: float
    default: 10
    vars:
      - name: ansible_warren_timeout
  pipelining:
    description:
      - Whether to pipe modules to Python's stdin instead of copying them into the container first.
        Pipelining also works in containers that have no writable directory.
    type: bool
    default: true
    vars:
      - name: ansible_pipelining
seealso:
  - module: warren.core.warren_exec
"""

EXAMPLES = r"""
- name: Inspect the first task of the shop service
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Find large files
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
from ansible_collections.warren.core.plugins.module_utils.api.task_files import user_option

try:
    from warren.client import Client, commands, connect
    from warren.client.answers import Executed
    from warren.model.errors import WarrenError
except ImportError as error:
    imports.failed(error)


class Connection(ConnectionBase):
    """A connection to one task. After the first command, it is pinned to that container."""

    transport = "warren.core.task"
    has_pipelining = True

    def __init__(self, *arguments: Any, **keywords: Any) -> None:
        super().__init__(*arguments, **keywords)
        self._client: Client | None = None
        self._task_id = ""

    def update_vars(self, variables: dict[str, Any]) -> None:
        """Defaults `remote_tmp` to /tmp. Ansible calls this for each task, once options are
        resolved.

        Container users rarely have a home directory, and a hardened container can write only to
        /tmp, if at all.
        """
        super().update_vars(variables)
        if self._shell.get_option_and_origin("remote_tmp")[1] == "default":
            self._shell.set_option("remote_tmp", "/tmp")

    def _connect(self) -> Connection:
        """Creates the client. A missing task is only detected by the first command."""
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
        """Runs the command in the container's shell."""
        super().exec_command(cmd, in_data=in_data, sudoable=sudoable)
        source = None if in_data is None else io.BytesIO(in_data)
        done = self._run(["/bin/sh", "-c", cmd], source=source)
        return done.exit_code, done.stdout, done.stderr

    @ensure_connect
    def put_file(self, in_path: str, out_path: str) -> None:
        """Uploads a file, which gets the container's default permissions for new files."""
        if not Path(in_path).is_file():
            raise AnsibleFileNotFound(f"file {in_path} does not exist")
        with Path(in_path).open("rb") as source:
            done = self._run(["/bin/sh", "-c", 'cat > "$0"', out_path], source=source)
        self._require_success(done, f"cannot write {out_path}")

    @ensure_connect
    def fetch_file(self, in_path: str, out_path: str) -> None:
        """Downloads a file as a stream, so it can be larger than the available memory."""
        with Path(out_path).open("wb") as target:
            done = self._run(["/bin/sh", "-c", 'cat < "$0"', in_path], target=target)
        self._require_success(done, f"cannot read {in_path}")

    def reset(self) -> None:
        """Closes the connection, so the next command may run in a different container."""
        self.close()

    def close(self) -> None:
        """Closes the connection to the manager."""
        if self._client is not None:
            self._client.close()
        self._client, self._task_id, self._connected = None, "", False

    def _run(
        self, argv: list[str], *, source: BinaryIO | None = None, target: BinaryIO | None = None
    ) -> Executed:
        """Runs a command in the pinned container, so that it sees the files of earlier commands."""
        client = self._client or self._open()
        try:
            running = client.run(
                self._task_id or self.get_option("remote_addr"),
                argv,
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
