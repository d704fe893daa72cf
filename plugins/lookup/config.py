# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks up the configs of a cluster, for use in templates and tasks."""

from __future__ import annotations

DOCUMENTATION = r"""
name: config
short_description: Read configs of a Warren cluster
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Returns the latest version of each named config, as text.
  - Fails if a config does not exist.
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.connection.plugins
options:
  _terms:
    description: Names of configs.
    type: list
    elements: str
    required: true
seealso:
  - module: warren.core.warren_config_info
"""

EXAMPLES = r"""
- name: Copy the proxy configuration from the cluster
  ansible.builtin.copy:
    content: "{{ lookup('warren.core.config', 'proxy') }}"
    dest: /etc/proxy.conf
    mode: "0644"
"""

RETURN = r"""
_raw:
  description: The contents of the configs.
  type: list
  elements: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.plugin_utils.cluster_lookup import ClusterLookup


class LookupModule(ClusterLookup):
    def query(self, client: Any, names: list[str]) -> list[Any]:
        from warren.client.readiness import imported_files

        views = [client.get_config(name) for name in names]
        for view in views:
            imported_files.require_arrived(view)
        return [view.versions[-1].data.decode(errors="replace") for view in views]
