#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_cluster
short_description: Create a Warren cluster on this host, or change its settings
version_added: 0.1.0
description:
  - If O(node_name) is set and the host is not a cluster member, creates a cluster with this host as
    its first manager. The module writes the initial state to disk, and the cluster becomes
    available when the C(warren-manager) service starts.
  - Otherwise, updates the settings of the running cluster. The networks except
    O(extra_task_networks), and all ports except O(gateway_port), are immutable.
  - Warns if a network of the cluster is at least 80% full.
  - Also creates join tokens and issues operator certificates on a running cluster.
  - Omitted settings keep their current values.
author:
  - The Warren authors (@warren)
options:
  state:
    description: V(present) ensures that the cluster exists and has the given settings.
    type: str
    choices: [present]
    default: present
  name:
    description: Name of the cluster. Must be a DNS label.
    type: str
  node_name:
    description:
      - Node name of this host. If set, the module must run on the host, and creates the cluster
        unless the host is already a member.
      - If omitted, the cluster must already exist.
    type: str
  node_roles:
    description: Roles of this host when the cluster is created. Must include V(manager).
    type: list
    elements: str
    choices: [manager, worker]
    default: [manager, worker]
  node_labels:
    description: Labels of this host when the cluster is created.
    type: dict
    default: {}
  store:
    description:
      - Storage engine of a new cluster. Defaults to V(raft). V(etcd) requires
        C(/etc/warren/etcd.toml) on this host, which the role C(store) writes.
      - If an existing cluster uses another engine, the module only warns. Use
        M(warren.core.warren_store) to move it.
    type: str
    choices: [raft, etcd]
    version_added: 0.3.0
  mesh_network:
    description: Network from which nodes get their mesh addresses. Defaults to V(10.86.0.0/16).
    type: str
  task_network:
    description:
      - Network for task addresses, which is divided into one subnet per node. Defaults to
        V(10.88.0.0/14).
    type: str
  extra_task_networks:
    description:
      - More networks for task addresses. New nodes get their subnets from them, in order, once
        O(task_network) is full. Replaces the current list.
      - Adding a network does not affect running tasks. A network can be removed only while no node
        has a subnet in it.
    type: list
    elements: str
    version_added: 0.3.0
  task_subnet_prefix:
    description: Prefix length of each node's subnet in O(task_network). Defaults to V(24).
    type: int
  vip_network:
    description:
      Network from which services get their virtual IP addresses. Defaults to V(10.92.0.0/16).
    type: str
  dns_domain:
    description:
      DNS domain for service discovery. Services resolve as C(<service>.<domain>). Defaults to
      V(warren.internal).
    type: str
  dns_forwarders:
    description:
      - Addresses of the upstream DNS servers for names outside O(dns_domain). By default, each host
        uses the servers of its own resolver.
    type: list
    elements: str
  drain_timeout:
    description:
      - Maximum time to wait, before a task is stopped, for the nodes to confirm that they no longer
        send it new connections. It also limits the wait at the end of a rollout for the nodes to
        update their traffic rules. Defaults to V(3s).
    type: str
  identity_lifetime:
    description:
      - Lifetime of the certificates of tasks that have an identity or a proxy, from V(30s) to
        V(365d). Nodes renew them after a seventh of it. The default, V(0s), means seven days.
    type: str
    version_added: 0.3.0
  link_network:
    description:
      - Private IPv4 network for the links to peered clusters. Each link uses a /24 that is in the
        link networks of both clusters. The default, an empty string, means V(10.94.0.0/15).
      - A change interrupts the links whose blocks are outside the new network.
    type: str
    version_added: 0.3.0
  border_port:
    description:
      - UDP port for links on border nodes. The default, V(0), means V(51821).
    type: int
    version_added: 0.3.0
  protect_nodes:
    description:
      - Whether to keep tasks from link-local services, such as a cloud's metadata service, and
        from the nodes' private ports, such as those of SSH, Raft and metrics.
      - The default is V(true) for a new cluster. It is V(false) in clusters of earlier releases.
    type: bool
    version_added: 0.4.0
  survive_loss_of:
    description:
      - V(node), or the key of a node label such as V(zone), if the cluster should survive the loss
        of any one of these. Check mode then warns about a change that makes such an outage worse.
      - An empty string turns this off. See M(warren.core.warren_outage_plan).
    type: str
    version_added: 0.4.0
  state_backup:
    description:
      - The schedule for off-site backups of the state, or V({}) for none. Its keys are C(schedule),
        C(time_zone), C(keep), C(deadline) and C(restore_test).
      - M(warren.core.warren_state_backup) installs their target on the managers.
    type: dict
    version_added: 0.4.0
  take_over:
    description:
      - Whether a cluster that was restored from a backup replaces the original. Until then, it
        writes no scheduled backups and sends no heartbeat.
    type: bool
    default: false
    version_added: 0.4.0
  default_access:
    description:
      - Default network policy for services without O(warren.core.warren_service#module:allow_from).
        With V(open), the default, they accept connections from all tasks. With V(closed), they
        accept connections only from their own tasks.
      - Traffic to published ports and traffic from nodes is not affected.
    type: str
    choices: [open, closed]
  trusted_proxies:
    description:
      - IPv4 and IPv6 networks of the proxies in front of the ingress nodes. The C(X-Forwarded-For)
        and C(X-Forwarded-Proto) headers are trusted only from these networks.
    type: list
    elements: str
    version_added: 0.2.0
  ingress:
    description:
      Ingress proxy settings that apply to all routes. Replaces all current ingress settings.
    type: dict
    version_added: 0.3.0
    suboptions:
      proxy_protocol_from:
        description: Networks of load balancers that send a PROXY protocol header.
        type: list
        elements: str
      health_path:
        description: Path for which every ingress node responds with status 200, for any hostname.
        type: str
      max_header_size:
        description:
          Maximum size of the request headers, from V(16KiB) to V(256KiB). Defaults to V(16KiB).
        type: str
      allow_underscores:
        description: Whether to forward request headers that have an underscore in their name.
        type: bool
      access_log:
        description: Whether to log every request instead of only failed ones.
        type: bool
      error_pages:
        description:
          HTML error pages by status code. They are used for 404 responses and for routes that have
          no error page of their own.
        type: dict
  notifications:
    description:
      - Receivers of notifications about problems. Replaces all current notification settings.
      - The secrets must exist, so this cannot be set when the cluster is created. A new channel
        gets the current problems, which the module reports as warnings, also in check mode.
    type: dict
    version_added: 0.4.0
    suboptions:
      channels:
        description: The channels, at most 20.
        type: list
        elements: dict
        suboptions:
          secret:
            description: Name of the Warren secret that contains the channel's Apprise URL.
            type: str
            required: true
          severity:
            description: Least urgent severity that is sent. Defaults to V(warning).
            type: str
            choices: [warning, critical]
          stacks:
            description: Send only the problems of these stacks.
            type: list
            elements: str
      heartbeat_secret:
        description:
          Name of the Warren secret that contains a URL, which the leader requests every minute.
        type: str
      delay:
        description: Time for which a problem must last before it is sent. Defaults to V(30s).
        type: str
  stacks:
    description:
      - Stacks that credentials can be limited to, by name. Replaces all current ones.
      - Each may have C(hosts), C(published_ports), C(max_priority), C(volume_drivers), C(shared)
        and C(quota). See C(docs/security/stacks.md).
      - The module warns about a quota that is already exceeded, and about credentials that stop
        working, also in check mode. It cannot be set when the cluster is created.
    type: dict
    version_added: 0.4.0
  identity_providers:
    description:
      - OpenID Connect providers with which people and pipelines sign in. Replaces the current list.
      - Each has C(name), C(issuer), C(client_id) or C(audience), and C(rules), and optionally
        C(scopes), C(user_claim), C(valid) and C(ca_certificate). A rule has C(when), C(role) and
        optionally C(stacks). See C(docs/security/single-sign-on.md).
      - Removing or changing a provider's issuer or a rule revokes the credentials that it granted.
        The module reports their number as a warning, also in check mode.
      - Requires O(gateway_port), and cannot be set when the cluster is created.
    type: list
    elements: dict
    version_added: 0.4.0
  acme:
    description:
      - ACME server that issues the certificates for routes. Replaces all current ACME settings.
      - No certificates are ordered unless O(acme.email) is set.
    type: dict
    version_added: 0.2.0
    suboptions:
      email:
        description:
          Email address of the ACME account. By setting it, you accept the CA's terms of service.
        type: str
      directory:
        description: URL of the ACME directory. Defaults to Let's Encrypt.
        type: str
      ca:
        description:
          CA certificates in PEM format that verify the ACME server's own TLS certificate.
        type: str
      binding_secret:
        description:
          - Name of a Warren secret that contains C(KEY_ID HMAC_KEY), for CAs that require external
            account binding.
        type: str
      dns_hook:
        description:
          - Program on the managers that creates and removes DNS TXT records. Required for wildcard
            certificates and for O(acme.dns_zones).
          - Warren's own is V(/opt/warren/venv/bin/warren-dns-hook), which
            M(warren.core.warren_dns_providers) configures.
        type: str
      dns_zones:
        description:
          Domains whose hosts are validated with DNS-01, so that the CA need not reach port 80.
        type: list
        elements: str
        version_added: 0.4.0
      wildcards:
        description:
          Wildcard certificates to order, such as V(*.apps.corp.example). The routes that they
          cover are served with them, and order no certificate of their own.
        type: list
        elements: str
        version_added: 0.4.0
      profile:
        description: Name of a certificate profile that the CA offers, such as V(shortlived).
        type: str
  mesh_mtu:
    description:
      - MTU of the mesh, from 1280 to 9000. The default, V(0), uses the largest MTU that the
        underlay networks of all nodes support.
    type: int
  heartbeat_interval:
    description: Interval between the heartbeats of a node. Defaults to V(1s).
    type: str
  node_down_after:
    description:
      - Time without a heartbeat after which a node is marked as down and its tasks are replaced.
        Defaults to V(5s).
    type: str
  api_port:
    description: API port of the managers. Defaults to V(7443).
    type: int
  join_port:
    description: Port on which managers accept joining nodes. Defaults to V(7444).
    type: int
  raft_port:
    description: Raft port of the managers, inside the mesh. Defaults to V(7445).
    type: int
  mesh_port:
    description: WireGuard UDP port of the nodes. Defaults to V(51820).
    type: int
  gateway_port:
    description:
      - Port on which managers serve the REST API and the dashboard, for example V(7442). Unlike the
        other ports, it can be changed later.
      - The default, V(0), disables both.
    type: int
    version_added: 0.2.0
  task_history:
    description: Number of finished tasks to retain per slot. Defaults to V(3).
    type: int
  join_tokens:
    description:
      - Join tokens to create. Every run creates new tokens, so set this option only when a host
        needs to join.
      - No tokens are created in check mode or by the run that creates the cluster.
    type: list
    elements: dict
    default: []
    suboptions:
      role:
        description:
          Role that the token allows a node to join with. A manager token is also valid for workers.
        type: str
        choices: [manager, worker]
        required: true
      expires_in:
        description: Lifetime of the token, for example V(1h).
        type: str
        default: 24h
  operator_csr:
    description:
      - Certificate signing request (PKCS#10, PEM) to sign for an operator.
        M(warren.core.warren_context) creates one.
    type: str
  operator_name:
    description: Name of the operator in the certificate.
    type: str
    default: operator
  operator_valid:
    description:
      - Lifetime of the operator certificate, for example V(30d). Defaults to one year. Managers
        that run an older release always issue it for one year.
    type: str
    version_added: 0.2.0
  wait:
    description: Whether to wait until a manager responds.
    type: bool
    default: true
  wait_timeout:
    description: Maximum time to wait, in seconds.
    type: float
    default: 60.0
  config:
    description: Path of the agent's configuration file on this host.
    type: path
    default: /etc/warren/warren.toml
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: partial
    details:
      - Not idempotent with O(join_tokens), because every run creates new tokens.
seealso:
  - module: warren.core.warren_cluster_info
  - module: warren.core.warren_node
  - module: warren.core.warren_context
"""

EXAMPLES = r"""
- name: Create a cluster on the first manager
  warren.core.warren_cluster:
    name: demo
    node_name: m1
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python

- name: Create a join token for workers
  warren.core.warren_cluster:
    join_tokens:
      - {role: worker, expires_in: 1h}
  register: cluster
  no_log: true
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python

- name: Make room for 1,024 more nodes
  warren.core.warren_cluster:
    extra_task_networks: [10.96.0.0/14]
  delegate_to: localhost

- name: Mark nodes as down after ten seconds without a heartbeat
  warren.core.warren_cluster:
    node_down_after: 10s
  delegate_to: localhost
"""

RETURN = r"""
created:
  description: Whether this run created the cluster, or would have in check mode.
  returned: success
  type: bool
cluster:
  description:
    - The cluster, as M(warren.core.warren_cluster_info) returns it. In check mode, it has the
      settings that would be applied.
    - If this run created the cluster, contains only its settings and, except in check mode, C(id)
      and C(ca_digest).
  returned: success
  type: dict
changes:
  description: The settings that changed.
  returned: success
  type: list
  elements: dict
join_tokens:
  description:
    - The created tokens, each with C(role), C(token), C(id) and C(expires_at). Treat them as
      secrets.
  returned: success
  type: list
  elements: dict
operator:
  description:
    - The response to O(operator_csr), with C(certificate), C(ca_certificate), C(endpoints) and
      C(cluster).
    - Empty without O(operator_csr), in check mode, and in the run that creates the cluster.
  returned: success
  type: dict
exposure:
  description: What the change makes reachable or readable, one line each.
  returned: if there is any
  type: list
  elements: str
  version_added: 0.4.0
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
import time
from dataclasses import replace
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines, to_yaml
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run
from ansible_collections.warren.core.plugins.module_utils.host import membership

try:
    from warren.client import reports
    from warren.model.errors import (
        DeadlineExceeded,
        FailedPrecondition,
        InvalidInput,
        Unavailable,
    )
    from warren.model.manifest import parse_cluster, parse_node, to_dict
    from warren.model.nodes import NodeRole
    from warren.model.units import parse_duration
except ImportError as error:
    imports.failed(error)

SETTINGS = (
    "name",
    "mesh_network",
    "task_network",
    "extra_task_networks",
    "task_subnet_prefix",
    "vip_network",
    "dns_domain",
    "dns_forwarders",
    "drain_timeout",
    "identity_lifetime",
    "link_network",
    "border_port",
    "protect_nodes",
    "survive_loss_of",
    "state_backup",
    "default_access",
    "acme",
    "trusted_proxies",
    "ingress",
    "notifications",
    "stacks",
    "identity_providers",
    "mesh_mtu",
    "heartbeat_interval",
    "node_down_after",
    "api_port",
    "join_port",
    "raft_port",
    "mesh_port",
    "gateway_port",
    "task_history",
)


def main() -> None:
    """Runs the module."""
    roles = ["manager", "worker"]
    module = WarrenModule(
        {
            "state": {"type": "str", "choices": ["present"], "default": "present"},
            "name": {"type": "str"},
            "node_name": {"type": "str"},
            "node_roles": {"type": "list", "elements": "str", "choices": roles, "default": roles},
            "node_labels": {"type": "dict", "default": {}},
            "store": {"type": "str", "choices": ["raft", "etcd"]},
            "mesh_network": {"type": "str"},
            "task_network": {"type": "str"},
            "extra_task_networks": {"type": "list", "elements": "str"},
            "task_subnet_prefix": {"type": "int"},
            "vip_network": {"type": "str"},
            "dns_domain": {"type": "str"},
            "dns_forwarders": {"type": "list", "elements": "str"},
            "drain_timeout": {"type": "str"},
            "identity_lifetime": {"type": "str"},
            "link_network": {"type": "str"},
            "border_port": {"type": "int"},
            "protect_nodes": {"type": "bool"},
            "survive_loss_of": {"type": "str"},
            "state_backup": {"type": "dict"},
            "take_over": {"type": "bool", "default": False},
            "default_access": {"type": "str", "choices": ["open", "closed"]},
            "acme": {
                "type": "dict",
                "options": {
                    "email": {"type": "str"},
                    "directory": {"type": "str"},
                    "ca": {"type": "str"},
                    "binding_secret": {"type": "str", "no_log": False},
                    "dns_hook": {"type": "str"},
                    "dns_zones": {"type": "list", "elements": "str"},
                    "wildcards": {"type": "list", "elements": "str"},
                    "profile": {"type": "str"},
                },
            },
            "trusted_proxies": {"type": "list", "elements": "str"},
            "ingress": {
                "type": "dict",
                "options": {
                    "proxy_protocol_from": {"type": "list", "elements": "str"},
                    "health_path": {"type": "str"},
                    "max_header_size": {"type": "str"},
                    "allow_underscores": {"type": "bool"},
                    "access_log": {"type": "bool"},
                    "error_pages": {"type": "dict"},
                },
            },
            "notifications": {
                "type": "dict",
                "options": {
                    "channels": {
                        "type": "list",
                        "elements": "dict",
                        "options": {
                            "secret": {"type": "str", "required": True, "no_log": False},
                            "severity": {"type": "str", "choices": ["warning", "critical"]},
                            "stacks": {"type": "list", "elements": "str"},
                        },
                    },
                    "heartbeat_secret": {"type": "str", "no_log": False},
                    "delay": {"type": "str"},
                },
            },
            "stacks": {"type": "dict"},
            "identity_providers": {"type": "list", "elements": "dict"},
            "mesh_mtu": {"type": "int"},
            "heartbeat_interval": {"type": "str"},
            "node_down_after": {"type": "str"},
            "api_port": {"type": "int"},
            "join_port": {"type": "int"},
            "raft_port": {"type": "int"},
            "mesh_port": {"type": "int"},
            "gateway_port": {"type": "int"},
            "task_history": {"type": "int"},
            "join_tokens": {
                "type": "list",
                "elements": "dict",
                "default": [],
                "no_log": False,
                "options": {
                    "role": {"type": "str", "choices": roles, "required": True},
                    "expires_in": {"type": "str", "default": "24h"},
                },
            },
            "operator_csr": {"type": "str"},
            "operator_name": {"type": "str", "default": "operator"},
            "operator_valid": {"type": "str"},
            "wait": {"type": "bool", "default": True},
            "wait_timeout": {"type": "float", "default": 60.0},
            "config": {"type": "path", "default": "/etc/warren/warren.toml"},
        }
    )
    run(module, lambda: present(module))


def present(module: WarrenModule) -> dict[str, Any]:
    """Creates the cluster, or updates its settings if it exists."""
    if module.params["node_name"] and not membership.read_membership(module.params["config"]):
        return _create(module)
    return _change(module)


def _create(module: WarrenModule) -> dict[str, Any]:
    settings, given = parse_cluster(_settings(module.params))
    if module.params["notifications"]:
        raise InvalidInput("needs secrets, so set it once the cluster runs", path="notifications")
    for name in filter(module.params.get, ("stacks", "identity_providers")):
        raise InvalidInput("is checked by the managers, so set it once the cluster runs", path=name)
    if hasattr(settings, "protect_nodes") and "protect_nodes" not in given:
        settings = replace(settings, protect_nodes=True)
    node, _fields = parse_node(
        {
            "name": module.params["node_name"],
            "roles": module.params["node_roles"],
            "labels": module.params["node_labels"],
        }
    )
    if NodeRole.MANAGER not in node.roles:
        raise InvalidInput("must include manager", path="node_roles")
    store = membership.store_arguments(
        module.params["config"], module.params["store"], check=module.check_mode
    )
    report = to_dict(settings)
    if not module.check_mode:
        report.update(_create_on_host(module, settings, node, store))
    return {
        "changed": True,
        "created": True,
        "cluster": report,
        "changes": [],
        "join_tokens": [],
        "operator": {},
        "diff": _diff("", to_yaml(to_dict(settings))),
    }


def _create_on_host(
    module: WarrenModule, settings: Any, node: Any, store: dict[str, Any]
) -> dict[str, str]:
    from warren.api import certificates  # type: ignore[attr-defined]  # All agents have this path.
    from warren.bootstrap import node_files  # Its dependencies are only installed on nodes.
    from warren.bootstrap.create import create_cluster
    from warren.drivers.mesh_key import public_key

    config = membership.read_config(module.params["config"])
    member = create_cluster(config, settings, node, public_key(config.mesh_key_path), **store)
    ca_certificate = node_files.read_credentials(config).ca_certificate
    return {"id": member.cluster_id, "ca_digest": certificates.digest(ca_certificate).hex()}


def _change(module: WarrenModule) -> dict[str, Any]:
    spec, fields = parse_cluster(_settings(module.params))
    durations = [_expiry(token) for token in module.params["join_tokens"]]
    with _wait_for_manager(module) as client:
        applied = _apply(client, spec, fields, dry_run=module.check_mode)
        took_over = module.params["take_over"] and client.take_over(dry_run=module.check_mode)
        tokens, operator = [], {}
        if not module.check_mode:
            tokens = [
                reports.join_token(client.create_join_token(role, expires_in))
                for role, expires_in in durations
            ]
            operator = _operator(module, client)
        view = client.get_cluster()
    report = reports.cluster(view)
    of_store = _store_warnings(report, module.params["store"])
    for warning in (*view.network_warnings, *of_store, *getattr(applied, "warnings", ())):
        module.warn(warning)
    before, after = changed_lines(applied.changes)
    return {
        "changed": applied.changed or bool(durations) or took_over,
        "created": False,
        "cluster": {**report, **to_dict(applied.after)},
        "changes": reports.changes(applied.changes),
        "join_tokens": tokens,
        "operator": operator,
        "diff": _diff(before, after),
    }


def _store_warnings(cluster: dict[str, Any], wanted: str | None) -> list[str]:
    """Returns the engine's own warnings, and one more if it is not the requested engine."""
    store = cluster.get("store", {"engine": "raft", "warnings": []})  # Older agents report none.
    warnings = list(store["warnings"])
    if wanted not in (None, store["engine"]):
        warnings.append(
            f"cluster {cluster['name']} uses the storage engine {store['engine']}, not {wanted}: "
            f"run move-store.yml to move it, or set warren_store: {store['engine']}"
        )
    return warnings


def _apply(client: Any, spec: Any, fields: tuple[str, ...], *, dry_run: bool) -> Any:
    """Applies the settings, except those that an older manager lacks and that have their default.

    site.yml passes every setting, and must work before the managers have been upgraded.
    """
    while True:
        try:
            return client.apply_cluster(spec, fields, dry_run=dry_run)
        except InvalidInput as error:
            name = error.path.removeprefix("cluster.")
            is_unknown = name in fields and error.message.startswith(f"{error.path}: unknown field")
            if not is_unknown:
                raise
            if getattr(spec, name) != getattr(type(spec)(), name):
                raise FailedPrecondition(
                    f"{error.path}: not all managers have been upgraded yet; run upgrade.yml"
                ) from error
            fields = tuple(each for each in fields if each != name)


def _wait_for_manager(module: WarrenModule) -> Any:
    """Returns a client once a manager responds.

    A newly started manager may not have created its socket or stored the cluster yet.
    """
    deadline = time.monotonic() + (module.params["wait_timeout"] if module.params["wait"] else 0)
    retryable: tuple[type[Exception], ...] = (Unavailable, DeadlineExceeded, FailedPrecondition)
    # On a node, a user other than root can neither read the membership nor use the socket.
    with contextlib.suppress(PermissionError):
        if membership.read_membership(module.params["config"]):
            retryable = (*retryable, InvalidInput)
    while True:
        try:
            client = module.client()
            client.get_cluster()
        except retryable:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.3)
        else:
            return client


def _operator(module: WarrenModule, client: Any) -> dict[str, Any]:
    if not module.params["operator_csr"]:
        return {}
    lifetime = module.duration("operator_valid") if module.params["operator_valid"] else None
    issued = client.issue_operator_certificate(
        module.params["operator_csr"], module.params["operator_name"], valid=lifetime
    )
    return {
        "certificate": issued.certificate,
        "ca_certificate": issued.ca_certificate,
        "endpoints": list(issued.endpoints),
        "cluster": issued.cluster,
    }


def _expiry(token: dict[str, str]) -> tuple[Any, Any]:
    try:
        return NodeRole(token["role"]), parse_duration(token["expires_in"])
    except ValueError as error:
        raise InvalidInput(str(error), path="join_tokens.expires_in") from None


def _settings(params: dict[str, Any]) -> dict[str, Any]:
    given: dict[str, Any] = _without_unset({name: params[name] for name in SETTINGS})
    if params["stacks"]:  # A stack without settings is null.
        given["stacks"] = params["stacks"]
    return given


def _without_unset(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _without_unset(each) for key, each in value.items() if each is not None}
    return list(map(_without_unset, value)) if isinstance(value, list) else value


def _diff(before: str, after: str) -> dict[str, str]:
    return {
        "before_header": "cluster",
        "after_header": "cluster",
        "before": before,
        "after": after,
    }


if __name__ == "__main__":
    main()
