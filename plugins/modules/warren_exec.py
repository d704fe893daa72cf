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
  - Runs a command in a running container, as M(ansible.builtin.command) does on a host. There is no
    shell in between; name one if you need it, as in C(sh -c '…').
  - The command has the user, rights, variables and limits of the task.
  - To run other modules in a task, use the connection P(warren.core.task#connection).
author:
  - The Warren authors (@warren)
options:
  task:
    description:
      - The task, as C(web.3) or by its id. The name of a service stands for its first running task.
    type: str
    required: true
  cmd:
    description: The command in one text, divided as a shell does. Either this or O(argv) is needed.
    type: str
  argv:
    description: The command as a list.
    type: list
    elements: str
  creates:
    description:
      - A path or glob pattern in the container. The command does not run if there is such a file.
      - The container must have C(sh) for this, as well as for O(removes) and O(chdir).
    type: str
  removes:
    description: The same, but the command does not run if there is no such file.
    type: str
  chdir:
    description: Directory in the container in which the command runs.
    type: str
  user:
    description:
      - The user that runs the command, as C(USER) or C(USER:GROUP), by name or number. By default
        it is the user of the task.
      - A node with an older release of Warren refuses this option.
    type: str
  stdin:
    description: Input of the command.
    type: str
  stdin_add_newline:
    description: Whether a newline follows O(stdin).
    type: bool
    default: true
  strip_empty_ends:
    description: Whether newlines at the end of RV(stdout) and RV(stderr) are left out.
    type: bool
    default: true
  command_timeout:
    description: Seconds that the command may take. With V(0) there is no limit.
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
      - Nobody can say what a command would change. With O(creates) or O(removes), the files are
        looked at, and RV(ignore:changed) says whether the command would run. Otherwise the step is
        skipped, as that of M(ansible.builtin.command) is.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - With O(creates) or O(removes).
seealso:
  - module: ansible.builtin.command
  - plugin: warren.core.task
    plugin_type: connection
"""

EXAMPLES = r"""
- name: The shop has its tables
  warren.core.warren_exec:
    task: shop
    argv: [./manage, migrate]
  register: migrated
  changed_when: "'Nothing to do' not in migrated.stdout"

- name: The database has its extension
  warren.core.warren_exec:
    task: pg.1
    cmd: psql -U postgres shop
    stdin: CREATE EXTENSION IF NOT EXISTS pg_trgm;

- name: The search has an index
  warren.core.warren_exec:
    task: search.1
    cmd: ./build-index /data/index
    creates: /data/index
"""

RETURN = r"""
rc:
  description: Exit code of the command. 128 and more is 128 plus the signal that ended it.
  returned: always, unless the command could not be run
  type: int
stdout:
  description: What the command wrote. RV(ignore:stdout_lines) has it as a list of lines.
  returned: always, unless the command could not be run
  type: str
stderr:
  description: The same of its standard error.
  returned: always, unless the command could not be run
  type: str
cmd:
  description: The command as a list.
  returned: always, unless the command could not be run
  type: list
  elements: str
task_id:
  description: Id of the task in which it ran.
  returned: when the command was run
  type: str
duration:
  description: Seconds that it took.
  returned: always
  type: float
error:
  description:
    - Class of the error, such as V(InvalidInput), V(NotFound), V(FailedPrecondition) or
      V(Unavailable).
  returned: when the command could not be run
  type: str
path:
  description: The option that is wrong, where one is.
  returned: when the command could not be run
  type: str
"""

import io
import shlex
from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.task_files import user_option
from ansible_collections.warren.core.plugins.module_utils.warren import (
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
"""Without a separator, `$0` is a pattern and never several words."""
MISSING = 3


def main() -> None:
    """Entry point."""
    module = WarrenModule(
        {
            "task": {"type": "str", "required": True},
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
    run(module, lambda: work(module))


def work(module: WarrenModule) -> dict[str, Any]:
    """Run it, unless a file says that it has run."""
    words = command_of(module.params)
    result: dict[str, Any] = {"cmd": words, "rc": 0, "stdout": "", "stderr": ""}
    conditions = bool(module.params["creates"] or module.params["removes"])
    would = "Command would have run if not in check mode"
    if module.check_mode and not conditions:
        return {**result, "changed": False, "skipped": True, "msg": would}
    with module.client() as client:
        try:
            reason = reason_to_skip(module, client)
        except (NotFound, FailedPrecondition) as error:
            if not module.check_mode:
                raise
            # A step before this one may be what brings the task.
            module.warn(f"{error}: whether the command would run cannot be said before")
            reason = ""
        if reason:
            return {**result, "changed": False, "msg": reason}
        if module.check_mode:
            return {**result, "changed": True, "msg": would}
        return ended(module, words, execute(module, client, words, module.params["stdin"]))


def command_of(params: dict[str, Any]) -> list[str]:
    """As a list. InvalidInput: there is nothing in it, or a quote without its other one."""
    option = "cmd" if params["argv"] is None else "argv"
    try:
        words = params["argv"] if option == "argv" else shlex.split(params["cmd"])
    except ValueError as error:
        raise InvalidInput(str(error), path=option) from None
    if not words:
        raise InvalidInput("must not be empty", path=option)
    return list(words)


def reason_to_skip(module: WarrenModule, client: Client) -> str:
    """Why the command need not run; empty if it must."""
    creates, removes = module.params["creates"], module.params["removes"]
    if creates and exists(module, client, creates):
        return f"Did not run command since '{creates}' exists"
    if removes and not exists(module, client, removes):
        return f"Did not run command since '{removes}' does not exist"
    return ""


def exists(module: WarrenModule, client: Client, pattern: str) -> bool:
    """Whether the container has such a file."""
    looked = execute(module, client, ["sh", "-c", EXISTS, pattern])
    if looked.exit_code not in (0, MISSING):
        raise FailedPrecondition(f"cannot look for {pattern}: {complaint(looked)}")
    return looked.exit_code == 0


def execute(
    module: WarrenModule, client: Client, words: list[str], stdin: str | None = None
) -> Executed:
    """In the directory that is wanted."""
    directory = module.params["chdir"]
    running = client.run(
        module.params["task"],
        [*IN_DIRECTORY, directory, *words] if directory else words,
        has_input=stdin is not None,
        timeout=timedelta(seconds=module.params["command_timeout"]),
        **user_option(module.params["user"]),
    )
    if stdin is None:
        return commands.finish(running)
    end = "\n" if module.params["stdin_add_newline"] else ""
    return commands.finish(running, source=io.BytesIO(f"{stdin}{end}".encode()))


def ended(module: WarrenModule, words: list[str], done: Executed) -> dict[str, Any]:
    """The result of a command that ran. One that failed ends the module."""
    result = {
        "changed": True,
        "cmd": words,
        "rc": done.exit_code,
        "stdout": text(module, done.stdout),
        "stderr": text(module, done.stderr),
        "task_id": done.task_id,
    }
    if done.exit_code:
        module.fail_json(msg=f"{words[0]}: {complaint(done)}", **result, duration=elapsed())
    return result


def text(module: WarrenModule, data: bytes) -> str:
    """What is no UTF-8 shows as such."""
    found = data.decode(errors="replace")
    return found.rstrip("\r\n") if module.params["strip_empty_ends"] else found


def complaint(done: Executed) -> str:
    """Exit code, and the last line of what it said."""
    said = done.stderr.decode(errors="replace").split("\n")
    last = next((line.strip() for line in reversed(said) if line.strip()), "")
    return f"{exit_codes.describe(done.exit_code)}{': ' if last else ''}{last}"


if __name__ == "__main__":
    main()
