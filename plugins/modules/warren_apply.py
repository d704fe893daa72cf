#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_apply
short_description: Apply manifests to a Warren cluster
version_added: 0.1.0
description:
  - Creates or updates resources of any kind from manifests, like C(warren apply -f). Manifests can
    be given inline, or as files and directories.
  - All changes are applied in one atomic transaction. An unknown key fails the task before any
    request is sent to the cluster, and the error names its path, such as C(web.ports[0].targt).
  - The module then waits for all services and their rollouts concurrently.
  - If O(owner) is set, the cluster records it on each object, and O(prune) removes the objects that
    this owner no longer declares.
author:
  - The Warren authors (@warren)
options:
  src:
    description:
      - YAML manifest files on the host where the module runs, in the format of C(warren apply -f).
        For a directory, the module reads the C(.yml) and C(.yaml) files in it, without
        subdirectories.
      - A C(src) or C(build) key inside a manifest is relative to the manifest file.
    type: list
    elements: path
    version_added: 0.2.0
  compose:
    description:
      - Compose files of one application, as for C(warren compose -f). Later files override earlier
        ones. Services are deployed in C(depends_on) order.
      - O(owner) defaults to the name of the application.
      - M(warren.core.warren_compose) has more options for Compose files.
    type: list
    elements: path
    version_added: 0.2.0
  sections:
    description:
      - Manifests by section, as in a file for C(warren apply -f). They are applied together with
        those of the other options.
    type: dict
    default: {}
    version_added: 0.4.0
  services:
    description:
      - Manifests of services and jobs. The keys are the options of M(warren.core.warren_service)
        that describe a service.
      - An omitted key keeps its current value. A key set to null is reset to its default.
      - A manifest may also have C(update_override), which is merged into the service's C(update)
        for the rollout that this task starts. It is not stored in the service.
      - Accepts a list, a dictionary of manifests by name, or YAML text in the format of C(warren
        apply -f).
    type: raw
  routes:
    description:
      - Standalone routes, which are not part of a service. The keys are the options of
        M(warren.core.warren_route).
      - Accepts a list or a dictionary by name, as do O(secrets), O(configs), O(volumes),
        O(certificates), O(registries) and O(nodes).
    type: raw
    version_added: 0.2.0
  admission_policies:
    description:
      - Admission policies, as a list or a dictionary by name. The keys are the options of
        M(warren.core.warren_admission_policy), with C(message) in place of C(msg).
      - The other changes of the same task must already pass them.
    type: raw
    version_added: 0.3.0
  custom_resource_definitions:
    description:
      - Custom resource definitions, as a list or a dictionary by name. The keys are the options of
        M(warren.core.warren_custom_resource_definition).
    type: raw
    version_added: 0.3.0
  custom_resources:
    description:
      - Custom resources, as a list or a dictionary by C(KIND/NAME). The keys are C(kind), C(name)
        and C(spec). They are validated against the definitions of the same task.
      - The module does not wait for their controllers. Pruning an object of a controlled kind only
        starts its deletion, and RV(pruned) then has C(removing).
    type: raw
    version_added: 0.3.0
  imports:
    description:
      - Services that are imported from peered clusters, as a list or a dictionary by name. The keys
        are C(from), C(service), C(allow_from) and C(share), as in M(warren.core.warren_import).
      - The module never waits for a peer. It warns if a peer does not export the service yet.
    type: raw
    version_added: 0.3.0
  secrets:
    description:
      - Secret manifests. The keys are the options of M(warren.core.warren_secret), such as C(value)
        or C(src). If no value is given, the current value is kept.
      - A secret with C(from) can be declared together with the services that use it. Their tasks
        wait until its first version has arrived from the peer cluster.
    type: raw
    version_added: 0.2.0
  configs:
    description:
      Config manifests. The keys are the options of M(warren.core.warren_config), such as C(content)
      or C(src).
    type: raw
    version_added: 0.2.0
  volumes:
    description: Volume manifests. The keys are the options of M(warren.core.warren_volume).
    type: raw
    version_added: 0.2.0
  certificates:
    description:
      - TLS secrets, which routes reference in C(tls_secret). Each has a C(certificate) with the
        full chain and a C(key), both in PEM format. Use C(certificate_src) and C(key_src) to read
        them from files. C(export_to) lists the peer clusters that may import the secret.
    type: raw
    version_added: 0.2.0
  registries:
    description:
      - Registry credentials, which services reference in C(registry_secret). Each has a C(username)
        and a C(password), and is stored as a secret, which C(export_to) exports to peer clusters.
    type: raw
    version_added: 0.2.0
  backup_targets:
    description:
      - The targets of scheduled volume backups. Each has the options of
        M(warren.core.warren_backup_target), and is stored as a secret.
    type: raw
    version_added: 0.4.0
  nodes:
    description:
      - Settings of cluster nodes, with the keys C(labels), C(availability), C(weight),
        C(mesh_keepalive), C(edge), C(border) and C(border_address). The given labels replace the
        node's current labels.
    type: raw
    version_added: 0.2.0
  cluster:
    description: Cluster settings. Accepts the mutable settings of M(warren.core.warren_cluster).
    type: dict
    version_added: 0.2.0
  owner:
    description:
      - Owner of this declaration, for example the name of a repository. It becomes the owner of all
        declared objects except O(nodes) and O(cluster).
      - Objects that belong to another owner are rejected, unless O(take_over=true).
    type: str
    version_added: 0.2.0
  prune:
    description:
      - Whether to remove the objects that belong to O(owner) and are no longer declared. Other
        objects are never removed.
      - An object that is still in use is removed as soon as nothing uses it.
    type: bool
    default: false
    version_added: 0.2.0
  prune_volumes:
    description: Whether O(prune) also removes volumes and their data.
    type: bool
    default: false
    version_added: 0.2.0
  allow_empty:
    description:
      - Whether O(prune) accepts an empty declaration, which removes all objects of O(owner).
    type: bool
    default: false
    version_added: 0.2.0
  without_docker_socket:
    description:
      - Whether to leave out the Compose services that only watch Docker, such as Watchtower, and
        to run the others without Docker's socket. Each of them gets an entry in RV(notes).
      - Applications that control Docker, such as Portainer, are rejected in either case.
    type: bool
    default: false
    version_added: 0.3.0
  take_over:
    description: Whether to transfer declared objects that belong to another owner to O(owner).
    type: bool
    default: false
    version_added: 0.2.0
  prune_keys:
    description:
      - Reset the keys that O(owner) declared earlier and omits now, such as C(routes) or C(ports).
      - Without this option, such keys keep their values and cause a warning.
    type: bool
    default: false
    version_added: 0.3.0
  forget_keys:
    description:
      - Keep the values of the keys that O(owner) no longer declares, and stop reporting them.
    type: bool
    default: false
    version_added: 0.3.0
  update_overrides:
    description:
      - Keys to merge into C(update) for this rollout only, by the name of a declared service.
      - It replaces the service's C(update_override), and also applies to the services in O(compose)
        and O(src).
    type: dict
    default: {}
    version_added: 0.4.0
  lease:
    description:
      - The C(claim) from M(warren.core.warren_lease). A change fails if the lease has been lost.
        The lease does not cover the push of a built image.
      - Cannot be combined with O(compose).
    type: str
    version_added: 0.4.0
extends_documentation_fragment:
  - warren.core.build
  - warren.core.connection
  - warren.core.wait
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run of the entire declaration.
  diff_mode:
    support: full
    details:
      - Shows the changed fields, the objects that would be removed, and the plan of each rollout.
        For secrets, shows only that they changed.
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_service
  - module: warren.core.warren_route
"""

EXAMPLES = r"""
- name: Deploy two services and a redirect
  warren.core.warren_apply:
    services:
      - name: web
        image: registry.example/web:1.5
        replicas: 3
        ports: [{target: 8080, published: 8080}]
      - name: queue
        image: registry.example/queue:2
    routes:
      - {name: www, host: www.shop.example, redirect: "https://shop.example"}

- name: Apply the manifests in a directory and prune objects that are no longer declared
  warren.core.warren_apply:
    src: [deploy]
    secrets:
      db-password: {value: "{{ vaulted_db_password }}"}
    owner: shop
    prune: true

- name: Scale the web service to four replicas and keep its other settings
  warren.core.warren_apply:
    services: {web: {replicas: 4}}

- name: Remove all objects of an owner except its volumes
  warren.core.warren_apply:
    owner: shop
    prune: true
    allow_empty: true
"""

RETURN = r"""
services:
  description:
    - The result for each service, in the declared order, as M(warren.core.warren_service) returns
      it. The keys are C(changed), C(service), C(tasks), C(endpoints), C(changes), C(plan),
      C(rollout), C(rollout_id) and C(rollout_plan).
  returned: on success, and if waiting fails
  type: list
  elements: dict
logs:
  description:
    - The last log lines of the tasks that caused a rollout to fail. They are also included in
      C(msg).
  returned: when a rollout failed
  type: list
  elements: dict
routes:
  description:
    - The result for each entry of O(routes), in the declared order, as M(warren.core.warren_route)
      returns it.
  returned: success
  type: list
  elements: dict
imports:
  description:
    - The result for each entry of O(imports), in the declared order, as
      M(warren.core.warren_import) returns it.
  returned: success
  type: list
  elements: dict
objects:
  description:
    The results for all other declared objects, each with C(object), C(changed) and C(changes).
    A secret or config with a new value also has C(rollouts), the services that it rolls out.
  returned: success
  type: list
  elements: dict
  sample: [{"object": "secret db-password", "changed": false, "changes": []}]
pruned:
  description:
    - The objects that the owner no longer declares. If one is not removed, C(stays) gives the
      reason.
  returned: success
  type: list
  elements: dict
  sample: [{"object": "service old", "removed": true, "stays": ""}]
undeclared_keys:
  description: The keys that O(owner) declared earlier, that it omits now, and that are still set.
  returned: success
  type: list
  elements: dict
  sample: [{"object": "service web", "keys": ["ports", "routes"]}]
  version_added: 0.3.0
drift:
  description:
    - The objects that differ from the manifests. C(changed_at), C(changed_by) and C(origin)
      describe the last change, if known.
  returned: success, populated in check mode
  type: list
  elements: dict
  sample:
    - object: service web
      problem: differs
      changes: [{"path": "replicas", "before": "5", "after": "3"}]
      owner: shop
      changed_at: "2026-06-01T12:00:00+00:00"
      changed_by: alice
      origin: job 42 of https://awx.example
notes:
  description:
    - Notes on the keys in O(compose) that Warren ignores or interprets differently, each with file,
      line and key. In check mode they are also reported as warnings.
  returned: success
  type: list
  elements: str
summary:
  description: Human-readable summary, with one line per object.
  returned: success
  type: list
  elements: str
  sample: ["web: changed, 3 of 3 tasks run, at 10.77.0.11:80, 10.77.0.12:80"]
builds:
  description:
    - The images that have a C(build) key, each with C(image), C(digest), C(source_hash),
      C(platforms), C(built), C(changed) and C(sent_bytes).
    - In check mode, C(built) says whether the image would be built. Its C(digest) is then empty.
  returned: success
  type: list
  elements: dict
  version_added: 0.3.0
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

from functools import partial
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import builds, compose, declarations
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "src": {"type": "list", "elements": "path"},
            "compose": {"type": "list", "elements": "path"},
            "services": {"type": "raw"},
            "routes": {"type": "raw"},
            "imports": {"type": "raw"},
            "secrets": {"type": "raw", "no_log": False},  # Secret values are masked individually.
            "configs": {"type": "raw"},
            "volumes": {"type": "raw"},
            "certificates": {"type": "raw"},
            "registries": {"type": "raw"},
            "backup_targets": {"type": "raw"},
            "admission_policies": {"type": "raw"},
            "custom_resource_definitions": {"type": "raw"},
            "custom_resources": {"type": "raw"},
            "nodes": {"type": "raw"},
            "cluster": {"type": "dict"},
            "sections": {"type": "dict", "default": {}},
            "owner": {"type": "str"},
            "prune": {"type": "bool", "default": False},
            "prune_volumes": {"type": "bool", "default": False},
            "allow_empty": {"type": "bool", "default": False},
            "without_docker_socket": {"type": "bool", "default": False},
            "take_over": {"type": "bool", "default": False},
            "prune_keys": {"type": "bool", "default": False},
            "forget_keys": {"type": "bool", "default": False},
            "update_overrides": {"type": "dict", "default": {}},
            "lease": {"type": "str"},
            **builds.BUILD_ARGUMENTS,
            **WAIT_ARGUMENTS,
        },
        mutually_exclusive=[("compose", "lease")],
        no_log=True,  # Keeps passwords in manifests out of the system log.
    )
    run(module, lambda: apply(module))


def apply(module: WarrenModule) -> dict[str, Any]:
    """Applies the manifests and returns the module result."""
    lease = module.claim("lease")
    projects = compose.projects_of(module, module.params["compose"] or [])
    declaration, ownership = declarations.read(module, projects)
    with module.client() as client:
        declaration, images = builds.prepare(module, client, declaration, ownership)
        projects, declaration = compose.with_images(
            module, client, projects, declaration, ownership
        )
        if lease is None:
            applied, late = compose.apply(module, client, projects, declaration, ownership), {}
        else:
            send = partial(client.apply_declaration, declaration, ownership, lease=lease)
            applied = send(dry_run=module.check_mode, foresee=module.check_mode)
            late = {"reapply": send}
        applied = builds.readable(applied, images)
        results = declarations.results_of(module, client, applied, ownership.owner, **late)
    return {**builds.with_results(results, images), "notes": compose.notes_of(projects)}


if __name__ == "__main__":
    main()
