# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Exposes the nodes of a cluster as inventory hosts, so that plays can target a service's nodes."""

from __future__ import annotations

DOCUMENTATION = r"""
name: cluster
short_description: Use the nodes of a Warren cluster as inventory hosts
version_added: 0.2.0
author:
  - The Warren authors (@warren)
description:
  - Adds a host for every node, with its public address as C(ansible_host).
  - Creates the groups that C(site.yml) uses, which are C(warren_managers), C(warren_workers) and
    C(warren_edges). The C(warren_leader) group contains the leader.
  - Also creates groups by state, label and service, such as C(warren_state_ready),
    C(warren_label_zone_north) and C(warren_service_web), which contains the nodes with tasks of
    C(web). Characters that are invalid in group names are replaced by C(_).
  - The C(warren_node) variable contains the node as returned by M(warren.core.warren_node_info),
    and C(warren_services) lists the services that have tasks on it.
  - The name of the inventory file must end with C(warren.yml) or C(warren.yaml).
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.connection.plugins
  - ansible.builtin.constructed
  - ansible.builtin.inventory_cache
options:
  plugin:
    description: Identifies the file as a source for this plugin.
    type: str
    required: true
    choices: [warren.core.cluster]
seealso:
  - module: warren.core.warren_node_info
"""

EXAMPLES = r"""
# production.warren.yml: list all nodes of the current context.
plugin: warren.core.cluster
---
# Use another cluster, cache the result for five minutes, and create a group for each zone.
plugin: warren.core.cluster
context: lab
cache: true
cache_plugin: ansible.builtin.jsonfile
cache_connection: ~/.cache/ansible
cache_timeout: 300
compose:
  ansible_user: "'admin'"
keyed_groups:
  - key: warren_node.labels.zone
    prefix: zone
"""

import re
from typing import Any

from ansible.errors import AnsibleParserError
from ansible.inventory.group import to_safe_group_name
from ansible.plugins.inventory import BaseInventoryPlugin, Cacheable, Constructable
from ansible.template import trust_as_template
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.reserved_keys import escape_keys
from ansible_collections.warren.core.plugins.plugin_utils.cluster_lookup import connection_of

try:
    from warren.client import connect
    from warren.model.errors import WarrenError
    from warren.reports import node_reports
except ImportError as error:
    imports.failed(error)

PLAIN = re.compile(r"[\w .,:/@+=-]*")


class InventoryModule(BaseInventoryPlugin, Constructable, Cacheable):
    NAME = "warren.core.cluster"

    def verify_file(self, path: str) -> bool:
        return bool(super().verify_file(path)) and path.endswith(("warren.yml", "warren.yaml"))

    def parse(self, inventory: Any, loader: Any, path: str, cache: bool = True) -> None:
        super().parse(inventory, loader, path, cache)
        if problem := imports.problem():
            raise AnsibleParserError(problem)
        self._read_config_data(path)
        for node in self._nodes(path, cache=cache):
            self._add(node)

    def _nodes(self, path: str, *, cache: bool) -> list[dict[str, Any]]:
        key = self.get_cache_key(path)
        use_cache = self.get_option("cache")
        if use_cache and cache and key in self._cache:
            return list(self._cache[key])
        try:
            found: list[dict[str, Any]] = escape_keys(
                nodes(connection_of(self)), self.display.warning
            )
        except WarrenError as error:
            raise AnsibleParserError(f"{path}: {error}") from None
        if use_cache:
            self._cache[key] = found
        return found

    def _add(self, node: dict[str, Any]) -> None:
        name = node["warren_node"]["name"]
        self.inventory.add_host(name)
        for variable, value in node.items():
            self.inventory.set_variable(name, variable, trusted(value))
        for group in groups(node):
            self.inventory.add_child(self.inventory.add_group(group), name)
        strict, variables = self.get_option("strict"), self.inventory.get_host(name).get_vars()
        self._set_composite_vars(self.get_option("compose"), variables, name, strict=strict)
        variables = self.inventory.get_host(name).get_vars()
        for variable in self.get_option("compose").keys() & variables:
            self.inventory.set_variable(name, variable, trusted(variables[variable]))
        self._add_host_to_composed_groups(self.get_option("groups"), variables, name, strict=strict)
        self._add_host_to_keyed_groups(
            self.get_option("keyed_groups"), variables, name, strict=strict
        )


def nodes(connection: dict[str, Any]) -> list[dict[str, Any]]:
    """Returns the variables of each node. It closes the connection before Ansible forks workers."""
    with connect(**connection) as client:
        found = client.list_nodes()
        services = client.list_services()
    services_on: dict[str, set[str]] = {}
    for view in services:
        for task, node in zip(view.tasks, view.node_names, strict=True):
            if task.wanted:
                services_on.setdefault(node, set()).add(view.service.spec.name)
    return [
        {
            "ansible_host": node_reports.public_address(view),
            "warren_node": node_reports.report(view),
            "warren_services": sorted(services_on.get(view.node.spec.name, ())),
        }
        for view in found
    ]


def groups(node: dict[str, Any]) -> list[str]:
    """Returns the names of the groups that the node belongs to."""
    report = node["warren_node"]
    names = [f"{role}s" for role in report["roles"]]
    names += ["edges"] if report.get("edge") else []
    names += ["leader"] if report["leader"] else []
    names.append(f"state_{report['state']}")
    names += [f"label_{key}_{value}" for key, value in report.get("labels", {}).items()]
    names += [f"service_{name}" for name in node["warren_services"]]
    return [to_safe_group_name(f"warren_{name}", force=True, silent=True) for name in names]


def trusted(value: Any) -> Any:
    """Marks plain text as trusted, so that `ansible-inventory` lists it without a wrapper.

    All other text stays untrusted, because users of the cluster may have written it. A template
    needs no braces: a `#jinja2:` header chooses other delimiters, and an expression has none.
    """
    if isinstance(value, dict):
        return {trusted(key): trusted(item) for key, item in value.items()}
    if isinstance(value, list):
        return [trusted(item) for item in value]
    if isinstance(value, str) and PLAIN.fullmatch(value):
        return trust_as_template(value)
    return value
