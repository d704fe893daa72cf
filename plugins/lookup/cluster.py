# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks up information about a cluster."""

from __future__ import annotations

DOCUMENTATION = r"""
name: cluster
short_description: Get information about a Warren cluster
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Returns the leader, managers, object counts and settings of the cluster.
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.connection.plugins
options:
  _terms:
    description: Not used.
seealso:
  - module: warren.core.warren_cluster_info
"""

EXAMPLES = r"""
- name: Check that every node is ready
  ansible.builtin.assert:
    that: cluster.nodes_ready == cluster.nodes
  vars:
    cluster: "{{ lookup('warren.core.cluster') }}"
"""

RETURN = r"""
_raw:
  description: A single mapping, as returned in C(cluster) by M(warren.core.warren_cluster_info).
  type: list
  elements: dict
"""

import contextlib
from typing import Any

from ansible_collections.warren.core.plugins.plugin_utils.cluster_lookup import ClusterLookup

with contextlib.suppress(ImportError):  # `ClusterLookup` reports the error.
    from warren.reports import cluster_reports


class LookupModule(ClusterLookup):
    def query(self, client: Any, names: list[str]) -> list[Any]:  # noqa: ARG002 - no terms
        return [cluster_reports.cluster(client.get_cluster())]
