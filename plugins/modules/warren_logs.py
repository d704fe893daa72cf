#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_logs
short_description: Get the logs of tasks in a Warren cluster
version_added: 0.2.0
description:
  - Returns the standard output and standard error of the selected tasks, merged in chronological
    order.
  - Nodes retain the most recent lines of each task, including finished tasks.
author:
  - The Warren authors (@warren)
options:
  services:
    description:
      Names of services. The logs of all their tasks are returned. At least one of O(services) and
      O(tasks) is required.
    type: list
    elements: str
    default: []
  tasks:
    description: Names of individual tasks, such as C(web.3), or their IDs.
    type: list
    elements: str
    default: []
  container:
    description: Name of a sidecar to get the logs of. Defaults to the service's own container.
    type: str
    version_added: 0.3.0
  since:
    description:
      - Return only lines from this time on. Accepts a timestamp such as V(2026-06-01T12:00), which
        is in UTC unless it has a time zone, or a duration before now, such as V(10m).
    type: str
  until:
    description: Return only lines up to this time. Accepts the same formats as O(since).
    type: str
  tail:
    description: Number of most recent lines to return per task. V(0) returns all retained lines.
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
- name: Get the logs of two services from the last ten minutes
  warren.core.warren_logs:
    services: [web, queue]
    since: 10m
  register: logs

- name: Check that no errors were logged
  ansible.builtin.assert:
    that: logs.lines | selectattr('line', 'search', 'ERROR') | length == 0

- name: Get the last 20 lines of one task
  warren.core.warren_logs:
    tasks: [web.3]
    tail: 20
"""

RETURN = r"""
lines:
  description: The log lines, oldest first.
  returned: success
  type: list
  elements: dict
  contains:
    at:
      description: Time at which the task wrote the line.
      type: str
      returned: always
    task:
      description: Name of the task.
      type: str
      returned: always
    id:
      description: ID of the task. A replacement task has the same name but a different ID.
      type: str
      returned: always
    revision:
      description:
        Revision of the task, which distinguishes a canary from the task that it runs alongside.
      type: int
      returned: always
      version_added: 0.3.0
    stream:
      description: The output stream, V(stdout) or V(stderr).
      type: str
      returned: always
    line:
      description: Text of the line, without the trailing newline.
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
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description: The error class, such as V(InvalidInput), V(NotFound) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Name of the invalid option, if the error concerns one.
  returned: failure
  type: str
"""

import argparse
from datetime import datetime
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.cli.commands import logs
    from warren.cli.output import log_streams
    from warren.model.errors import InvalidInput
    from warren.reports import service_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "services": {"type": "list", "elements": "str", "default": []},
            "tasks": {"type": "list", "elements": "str", "default": []},
            "container": {"type": "str"},
            "since": {"type": "str"},
            "until": {"type": "str"},
            "tail": {"type": "int", "default": 0},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the log lines that are currently available."""
    services, tasks, tail = (module.params[name] for name in ("services", "tasks", "tail"))
    if not services and not tasks:
        raise InvalidInput("specify at least one service or task", path="services")
    if tail < 0:
        raise InvalidInput("must not be negative", path="tail")
    query = argparse.Namespace(
        follow=False,
        tail=tail,
        container=module.params["container"] or "",
        since=parse_time(module, "since"),
        until=parse_time(module, "until"),
    )
    sources = [log_streams.LogSource(service=name) for name in services]
    sources += [log_streams.LogSource(task=name) for name in tasks]
    with module.client() as client:
        names = {task.id: task.name for name in services for task in client.get_service(name).tasks}
        lines = [
            service_reports.log_line(line, names.get(line.task_id) or task_name(line.task_id))
            for line in log_streams.lines(query, client, sources)
        ]
    return {"changed": False, "lines": lines}


def parse_time(module: WarrenModule, option: str) -> datetime | None:
    """Parses a time option. Raises InvalidInput with the option's name if the value is invalid."""
    text = module.params[option]
    try:
        return logs.parse_time(text) if text else None
    except argparse.ArgumentTypeError as error:
        raise InvalidInput(str(error), path=option) from None


def task_name(task_id: str) -> str:
    """Derives the name (`web.3`) from the ID (`web-3-k3x7q`), since the task may no longer
    exist.
    """
    service, slot, _unique = task_id.rsplit("-", 2)
    return f"{service}.{slot}"


if __name__ == "__main__":
    main()
