#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_traffic_info
short_description: Measure the calls between the services of a Warren cluster
version_added: 0.3.0
description:
  - Returns which services call which, whether they use mutual TLS, and the rate, success rate and
    latency of the calls, as C(warren service traffic) does.
  - The callers' proxies count the calls during O(window). A pair that C(allow_from) permits but
    that no proxy measures is returned without numbers.
author:
  - The Warren authors (@warren)
options:
  services:
    description: Names of the services whose callers and callees are returned. By default, all.
    type: list
    elements: str
    default: []
  window:
    description: How long to measure, from V(100ms) to V(1m).
    type: str
    default: 2s
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_service_info
"""

EXAMPLES = r"""
- name: Require mutual TLS for all calls from and to the API
  warren.core.warren_traffic_info:
    services: [api]
  register: traffic
  failed_when: traffic.pairs | rejectattr('security', 'eq', 'mtls') | list | length > 0
"""

RETURN = r"""
pairs:
  description:
    - One item for each caller, callee and port. C(security) is V(mtls), V(plaintext), V(partial) or
      V(blocked).
    - A call is an HTTP request, or a connection to a C(tcp) port. A number is null if it is
      unknown. If C(measured) is false, all are null, and C(message) gives the reason.
    - The totals count the calls since the running proxies were started or last reloaded.
  returned: success
  type: list
  elements: dict
  sample:
    - caller: web
      callee: api
      port: 8080
      protocol: http
      security: mtls
      measured: true
      calls_per_second: 120.5
      success_percent: 99.58
      retries_per_second: 1.5
      p50_ms: 1.8
      p95_ms: 4.6
      p99_ms: 21.25
      active: 3
      total_calls: 86012
      total_failures: 7
      total_retries: 31
      reporting_tasks: 2
      ejected: [api.3]
      message: ""
problems:
  description: The nodes and proxies that did not respond, and the services that refused calls.
  returned: success
  type: list
  elements: str
  sample: ["w2: the node is not connected"]
window_seconds:
  description: Time for which the calls were measured, in seconds.
  returned: success
  type: float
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

from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

with contextlib.suppress(ImportError):  # module_utils/api/warren.py reports the error.
    from warren.reports import traffic_reports


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "services": {"type": "list", "elements": "str", "default": []},
            "window": {"type": "str", "default": "2s"},
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Measures the calls and returns the pairs."""
    window = module.duration("window")
    with module.client() as client:
        graph = client.measure_traffic(module.params["services"], window=window)
    return {"changed": False, **traffic_reports.graph(graph)}


if __name__ == "__main__":
    main()
