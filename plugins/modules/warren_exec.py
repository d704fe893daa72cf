#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_exec
short_description: Run a command in a task of a Warren cluster
version_added: 0.2.0
description:
  - Runs a command in a running container, as M(ansible.builtin.command) does on a host. The command
    is not processed by a shell. If you need one, call it explicitly, as in C(sh -c '…').
  - The command runs with the user, privileges, environment variables and resource limits of the
    task.
  - To run other modules in a task, use the P(warren.core.task#connection) connection plugin.
author:
  - The Warren authors (@warren)
options:
  task:
    description:
      - Name of the task, such as C(web.3), or its ID. A service name selects the service's first
        running task.
    type: str
    required: true
  container:
    description: Name of a sidecar to run the command in. Defaults to the service's own container.
    type: str
    version_added: 0.3.0
  cmd:
    description:
      The command as a string, which is split into arguments by shell rules. Exactly one of O(cmd)
      and O(argv) is required.
    type: str
  argv:
    description: The command as a list of arguments.
    type: list
    elements: str
  creates:
    description:
      - Path or glob pattern in the container. If a matching file exists, the command is not run.
      - This option, O(removes) and O(chdir) require C(sh) in the container.
    type: str
  removes:
    description:
      Path or glob pattern in the container. If no matching file exists, the command is not run.
    type: str
  chdir:
    description: Working directory of the command in the container.
    type: str
  user:
    description:
      - User to run the command as, given as C(USER) or C(USER:GROUP), by name or numeric ID.
        Defaults to the task's user.
      - Nodes that run an older Warren release reject this option.
    type: str
    version_added: 0.3.0
  stdin:
    description: Standard input of the command.
    type: str
  stdin_add_newline:
    description: Whether to append a newline to O(stdin).
    type: bool
    default: true
  strip_empty_ends:
    description: Whether to strip trailing newlines from RV(stdout) and RV(stderr).
    type: bool
    default: true
  command_timeout:
    description: Timeout for the command, in seconds. V(0) disables the timeout.
    type: float
    default: 600
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: partial
    details:
      - The effect of an arbitrary command cannot be predicted. With O(creates) or O(removes), the
        module checks the files, and RV(ignore:changed) reports whether the command would run.
        Otherwise the Ansible task is skipped, as with M(ansible.builtin.command).
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - Idempotent only with O(creates) or O(removes).
seealso:
  - module: ansible.builtin.command
  - plugin: warren.core.task
    plugin_type: connection
"""

EXAMPLES = r"""
- name: Run the database migrations
  warren.core.warren_exec:
    task: shop
    argv: [./manage, migrate]
  register: migrated
  changed_when: "'Nothing to do' not in migrated.stdout"

- name: Create a PostgreSQL extension
  warren.core.warren_exec:
    task: pg.1
    cmd: psql -U postgres shop
    stdin: CREATE EXTENSION IF NOT EXISTS pg_trgm;

- name: Build the search index unless it exists
  warren.core.warren_exec:
    task: search.1
    cmd: ./build-index /data/index
    creates: /data/index
"""

RETURN = r"""
rc:
  description:
    Exit code of the command. If a signal terminated it, this is 128 plus the signal number.
  returned: always, unless the command could not be run
  type: int
stdout:
  description:
    Standard output of the command. RV(ignore:stdout_lines) has the same output as a list of lines.
  returned: always, unless the command could not be run
  type: str
stderr:
  description: Standard error of the command.
  returned: always, unless the command could not be run
  type: str
cmd:
  description: The command as a list of arguments.
  returned: always, unless the command could not be run
  type: list
  elements: str
task_id:
  description: ID of the task in which the command ran.
  returned: when the command was run
  type: str
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition) or
      V(Unavailable).
  returned: when the command could not be run
  type: str
path:
  description: Name of the invalid option, if the error concerns one.
  returned: when the command could not be run
  type: str
"""

import io
import shlex
from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.task_files import user_option
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WarrenModule,
    elapsed,
    run,
)

try:
    from warren.client import Client, commands
    from warren.client.answers import Executed
    from warren.model import exit_codes
    from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
except ImportError as error:
    imports.failed(error)

IN_DIRECTORY = ("sh", "-c", 'cd -- "$0" && exec "$@"')
EXISTS = 'IFS=; for path in $0; do [ -e "$path" ] || [ -L "$path" ] && exit 0; done; exit 3'
"""The script that checks for a matching file. The empty IFS prevents word splitting of `$0`."""
MISSING = 3


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "task": {"type": "str", "required": True},
            "container": {"type": "str"},
            "cmd": {"type": "str"},
            "argv": {"type": "list", "elements": "str"},
            "creates": {"type": "str"},
            "removes": {"type": "str"},
            "chdir": {"type": "str"},
            "user": {"type": "str"},
            "stdin": {"type": "str"},
            "stdin_add_newline": {"type": "bool", "default": True},
            "strip_empty_ends": {"type": "bool", "default": True},
            "command_timeout": {"type": "float", "default": 600},
        },
        required_one_of=[("cmd", "argv")],
        mutually_exclusive=[("cmd", "argv")],
    )
    run(module, lambda: run_command(module))


def run_command(module: WarrenModule) -> dict[str, Any]:
    """Runs the command, unless `creates` or `removes` indicates that it has already run."""
    words = parse_command(module.params)
    result: dict[str, Any] = {"cmd": words, "rc": 0, "stdout": "", "stderr": ""}
    conditions = bool(module.params["creates"] or module.params["removes"])
    check_mode_message = "Command would have run if not in check mode"
    if module.check_mode and not conditions:
        return {**result, "changed": False, "skipped": True, "msg": check_mode_message}
    with module.client() as client:
        try:
            reason = reason_to_skip(module, client)
        except (NotFound, FailedPrecondition) as error:
            if not module.check_mode:
                raise
            # In check mode, the task may be missing because an earlier step would have created it.
            module.warn(f"{error}: cannot predict whether the command would run")
            reason = ""
        if reason:
            return {**result, "changed": False, "msg": reason}
        if module.check_mode:
            return {**result, "changed": True, "msg": check_mode_message}
        return command_result(module, words, execute(module, client, words, module.params["stdin"]))


def parse_command(params: dict[str, Any]) -> list[str]:
    """Returns the command as a list. Raises InvalidInput if it is empty or has an unclosed
    quote.
    """
    option = "cmd" if params["argv"] is None else "argv"
    try:
        words = params["argv"] if option == "argv" else shlex.split(params["cmd"])
    except ValueError as error:
        raise InvalidInput(str(error), path=option) from None
    if not words:
        raise InvalidInput("must not be empty", path=option)
    return list(words)


def reason_to_skip(module: WarrenModule, client: Client) -> str:
    """Returns the reason to skip the command, or an empty string if it must run."""
    creates, removes = module.params["creates"], module.params["removes"]
    if creates and exists(module, client, creates):
        return f"Did not run command since '{creates}' exists"
    if removes and not exists(module, client, removes):
        return f"Did not run command since '{removes}' does not exist"
    return ""


def exists(module: WarrenModule, client: Client, pattern: str) -> bool:
    """Returns True if a file in the container matches the pattern."""
    check = execute(module, client, ["sh", "-c", EXISTS, pattern])
    if check.exit_code not in (0, MISSING):
        raise FailedPrecondition(
            f"cannot check whether {pattern} exists: {describe_failure(check)}"
        )
    return check.exit_code == 0


def execute(
    module: WarrenModule, client: Client, words: list[str], stdin: str | None = None
) -> Executed:
    """Runs a command in the task, in the `chdir` directory if one is set."""
    directory = module.params["chdir"]
    running = client.run(
        "/".join(filter(None, (module.params["task"], module.params["container"]))),
        [*IN_DIRECTORY, directory, *words] if directory else words,
        has_input=stdin is not None,
        timeout=timedelta(seconds=module.params["command_timeout"]),
        **user_option(module.params["user"]),
    )
    if stdin is None:
        return commands.finish(running)
    end = "\n" if module.params["stdin_add_newline"] else ""
    return commands.finish(running, source=io.BytesIO(f"{stdin}{end}".encode()))


def command_result(module: WarrenModule, words: list[str], done: Executed) -> dict[str, Any]:
    """Returns the result of a finished command, or fails the module if its exit code is not
    zero.
    """
    result = {
        "changed": True,
        "cmd": words,
        "rc": done.exit_code,
        "stdout": decode_output(module, done.stdout),
        "stderr": decode_output(module, done.stderr),
        "task_id": done.task_id,
    }
    if done.exit_code:
        module.fail_json(msg=f"{words[0]}: {describe_failure(done)}", **result, duration=elapsed())
    return result


def decode_output(module: WarrenModule, data: bytes) -> str:
    """Decodes command output, replacing invalid UTF-8 sequences."""
    found = data.decode(errors="replace")
    return found.rstrip("\r\n") if module.params["strip_empty_ends"] else found


def describe_failure(done: Executed) -> str:
    """Describes a failed command by its exit code and the last line of its stderr."""
    lines = done.stderr.decode(errors="replace").split("\n")
    last = next((line.strip() for line in reversed(lines) if line.strip()), "")
    return f"{exit_codes.describe(done.exit_code)}{': ' if last else ''}{last}"


if __name__ == "__main__":
    main()
