#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_service_info
short_description: Get information about services in a Warren cluster
version_added: 0.1.0
description:
  - Returns one service or all services, with their tasks.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the service. If omitted, all services are selected.
    type: str
  usage:
    description:
      - Whether to also return the last hour of CPU, memory, network, requests and errors of each
        service. This takes one request for each of them.
    type: bool
    default: false
    version_added: 0.3.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.selectors
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_service
"""

EXAMPLES = r"""
- name: Get information about the web service
  warren.core.warren_service_info:
    name: web
  register: web

- name: Check that the service exists and has converged
  ansible.builtin.assert:
    that: web.exists and web.services[0].service.status.converged
"""

RETURN = r"""
exists:
  description: Whether any service was found.
  returned: success
  type: bool
services:
  description:
    - The matching services, each with C(service), C(tasks) and C(endpoints), as
      M(warren.core.warren_service) returns them.
    - For a job, C(service.status.last_run) has the C(number), C(state) and C(reason) of the latest
      run that succeeded or failed, or is null. It does not affect C(converged).
    - With O(usage=true), C(usage) has the output of C(warren usage -o json). Each list in its
      C(series) has a value for every 30 seconds up to C(end), or null if nothing was measured.
    - Empty if there is no service with that name.
  returned: success
  type: list
  elements: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.services import current_of_all
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    SELECTOR_ARGUMENTS,
    WarrenModule,
    run,
)

with contextlib.suppress(ImportError):  # module_utils/api/warren.py reports the error.
    from warren.reports import usage_history_reports


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            **objects.INFO_ARGUMENTS,
            **SELECTOR_ARGUMENTS,
            "usage": {"type": "bool", "default": False},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the requested services."""

    with module.client() as client:
        views = objects.find(module, client, "service")
        services = current_of_all(client, views)
        if module.params["usage"]:
            for each in services:
                history = client.get_usage_history(service=each["service"]["name"])
                each["usage"] = usage_history_reports.history(history)
    return {"changed": False, "exists": bool(services), "services": services}


if __name__ == "__main__":
    main()
