#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_logs
short_description: Read what tasks of a Warren cluster wrote
version_added: 0.2.0
description:
  - Returns lines of standard output and standard error, those of all tasks in order of time.
  - Nodes keep the last lines of each task, also of tasks that have ended.
author:
  - The Warren authors (@warren)
options:
  services:
    description: Names of services, whose tasks are all read. This or O(tasks) is needed.
    type: list
    elements: str
    default: []
  tasks:
    description: Single tasks, as C(web.3) or by their ids.
    type: list
    elements: str
    default: []
  since:
    description:
      - Only lines from then on. A time such as V(2026-06-01T12:00), which is UTC unless it has a
        zone, or how long ago it was, such as V(10m).
    type: str
  until:
    description: Only lines up to then, told in the same way.
    type: str
  tail:
    description: Only so many lines of each task, the last ones. With V(0) all that are kept.
    type: int
    default: 0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_exec
  - module: warren.core.warren_service_info
"""

EXAMPLES = r"""
- name: Read what the shop wrote since the deployment
  warren.core.warren_logs:
    services: [web, queue]
    since: 10m
  register: logs

- name: Nothing went wrong
  ansible.builtin.assert:
    that: logs.lines | selectattr('line', 'search', 'ERROR') | length == 0

- name: Show the last lines of one task
  warren.core.warren_logs:
    tasks: [web.3]
    tail: 20
"""

RETURN = r"""
lines:
  description: The lines, oldest first.
  returned: success
  type: list
  elements: dict
  contains:
    at:
      description: When the task wrote it.
      type: str
      returned: always
    task:
      description: Name of the task.
      type: str
      returned: always
    id:
      description: Id of the task. One that took its place has the same name, and another id.
      type: str
      returned: always
    revision:
      description: Revision of the task, which tells a canary from the task beside it.
      type: int
      returned: always
      version_added: 0.2.0
    stream:
      description: V(stdout) or V(stderr).
      type: str
      returned: always
    line:
      description: The text, without its newline.
      type: str
      returned: always
  sample:
    - at: "2026-06-01T12:00:00.250Z"
      task: web.3
      id: web-3-k3x7q
      revision: 2
      stream: stdout
      line: listening on port 8080
duration:
  description: Seconds that it took.
  returned: always
  type: float
error:
  description: Class of the error, such as V(InvalidInput), V(NotFound) or V(Unavailable).
  returned: failure
  type: str
path:
  description: The option that is wrong, where one is.
  returned: failure
  type: str
"""

import argparse
from datetime import datetime
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.warren import WarrenModule, run

try:
    from warren.cli import log_streams, logs
    from warren.client import reports
    from warren.model.errors import InvalidInput
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Entry point."""
    module = WarrenModule(
        {
            "services": {"type": "list", "elements": "str", "default": []},
            "tasks": {"type": "list", "elements": "str", "default": []},
            "since": {"type": "str"},
            "until": {"type": "str"},
            "tail": {"type": "int", "default": 0},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """The lines that are there now."""
    services, tasks, tail = (module.params[name] for name in ("services", "tasks", "tail"))
    if not services and not tasks:
        raise InvalidInput("name at least one service or task", path="services")
    if tail < 0:
        raise InvalidInput("must not be negative", path="tail")
    which = argparse.Namespace(
        follow=False, tail=tail, since=moment(module, "since"), until=moment(module, "until")
    )
    sources = [log_streams.Source(service=name) for name in services]
    sources += [log_streams.Source(task=name) for name in tasks]
    with module.client() as client:
        names = {task.id: task.name for name in services for task in client.get_service(name).tasks}
        lines = [
            reports.log_line(line, names.get(line.task_id) or task_name(line.task_id))
            for line in log_streams.lines(which, client, sources)
        ]
    return {"changed": False, "lines": lines}


def moment(module: WarrenModule, option: str) -> datetime | None:
    """The time that an option means. InvalidInput names it."""
    text = module.params[option]
    try:
        return logs.moment(text) if text else None
    except argparse.ArgumentTypeError as error:
        raise InvalidInput(str(error), path=option) from None


def task_name(task_id: str) -> str:
    """`web.3` for `web-3-k3x7q`, which may be gone."""
    service, slot, _unique = task_id.rsplit("-", 2)
    return f"{service}.{slot}"


if __name__ == "__main__":
    main()
