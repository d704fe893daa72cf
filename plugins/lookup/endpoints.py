# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks up the addresses at which the published ports of services are reachable."""

from __future__ import annotations

DOCUMENTATION = r"""
name: endpoints
short_description: List the published endpoints of services in a Warren cluster
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Returns C(address:port) for each node that serves a published port of the services.
  - Fails if a service does not exist. A service without published ports has no endpoints.
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.connection.plugins
options:
  _terms:
    description: Names of services.
    type: list
    elements: str
    required: true
seealso:
  - module: warren.core.warren_service_info
"""

EXAMPLES = r"""
- name: Check that the service responds on every node
  ansible.builtin.uri:
    url: "http://{{ item }}/healthz"
  loop: "{{ query('warren.core.endpoints', 'web') }}"
"""

RETURN = r"""
_raw:
  description: The endpoints of all services, in one list.
  type: list
  elements: str
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.plugin_utils.cluster_lookup import ClusterLookup

with contextlib.suppress(ImportError):  # `ClusterLookup` reports the error.
    from warren.reports import service_reports


class LookupModule(ClusterLookup):
    def query(self, client: Any, names: list[str]) -> list[Any]:
        nodes = client.list_nodes()
        return [
            endpoint
            for name in names
            for endpoint in service_reports.endpoints(client.get_service(name), nodes)
        ]
