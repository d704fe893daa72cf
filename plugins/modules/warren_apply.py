#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_apply
short_description: Have a Warren cluster be as manifests say
version_added: 0.1.0
description:
  - Takes manifests of every kind, the same that C(warren apply -f) takes, from options, files and
    directories.
  - All of it is changed in one transaction, or nothing. An unknown key is an error that names its
    path, such as C(web.ports[0].targt), before anything is asked of the cluster.
  - Services are then waited for together, with their rollouts.
  - With O(owner), the cluster keeps whose declaration an object is part of, and O(prune) removes
    what that owner declares no longer.
author:
  - The Warren authors (@warren)
options:
  src:
    description:
      - YAML files with manifests, as C(warren apply -f) takes them, on the host where the module
        runs. Of a directory those of its own files that end with C(.yml) or C(.yaml).
      - A C(src) within a manifest is a file beside it.
    type: list
    elements: path
    version_added: 0.2.0
  compose:
    description:
      - Compose files of one application, each over the one before, as C(warren compose -f) takes
        them. Services are deployed in the order of their C(depends_on).
      - By default O(owner) is the name of the application.
      - M(warren.core.warren_compose) has more options for them.
    type: list
    elements: path
    version_added: 0.2.0
  services:
    description:
      - Manifests, with the options of M(warren.core.warren_service) that describe a service. Jobs
        are services, too.
      - A key that is left out is left as it is. A key that is null goes back to its default.
      - A manifest may also have C(update_override), which is merged into the service's C(update)
        for the rollout that this task starts. It is not stored in the service.
      - A list, a mapping of manifests by name, or the text of a YAML file that C(warren apply -f)
        takes.
    type: raw
  routes:
    description:
      - Routes that belong to no service, with the options of M(warren.core.warren_route).
      - A list, or a mapping by name. So are all options that follow.
    type: raw
    version_added: 0.2.0
  secrets:
    description:
      - With the options of M(warren.core.warren_secret), such as C(value) or C(src). Without them
        the value stays as it is.
    type: raw
    version_added: 0.2.0
  configs:
    description: With the options of M(warren.core.warren_config), such as C(content) or C(src).
    type: raw
    version_added: 0.2.0
  volumes:
    description: With the options of M(warren.core.warren_volume).
    type: raw
    version_added: 0.2.0
  certificates:
    description:
      - Secrets that routes name as C(tls_secret), made of C(certificate), which is the whole chain,
        and C(key), both as PEM. C(certificate_src) and C(key_src) name files.
    type: raw
    version_added: 0.2.0
  registries:
    description:
      - Secrets that services name as C(registry_secret), made of C(username) and C(password).
    type: raw
    version_added: 0.2.0
  nodes:
    description:
      - Nodes of the cluster, with C(labels), C(availability), C(weight), C(mesh_keepalive) and
        C(edge). Labels replace those that a node has.
    type: raw
    version_added: 0.2.0
  cluster:
    description: The settings of M(warren.core.warren_cluster) that can be changed.
    type: dict
    version_added: 0.2.0
  owner:
    description:
      - Whose declaration this is, such as the name of a repository. Everything in it but O(nodes)
        and O(cluster) belongs to that owner from then on.
      - What belongs to another owner is refused.
    type: str
    version_added: 0.2.0
  prune:
    description:
      - Remove what O(owner) has and declares no longer. Nothing else is ever removed.
      - What is still in use goes as soon as nobody uses it.
    type: bool
    default: false
    version_added: 0.2.0
  prune_volumes:
    description: With O(prune), remove volumes, too, with their data.
    type: bool
    default: false
    version_added: 0.2.0
  allow_empty:
    description:
      - With O(prune), take a declaration that has nothing in it. All that O(owner) has goes.
    type: bool
    default: false
    version_added: 0.2.0
  take_over:
    description: Take what belongs to another owner. It is O(owner)'s from then on.
    type: bool
    default: false
    version_added: 0.2.0
  prune_keys:
    description:
      - Reset the keys that O(owner) declared earlier and omits now, such as C(routes) or C(ports).
      - Without this option, such keys keep their values and cause a warning.
    type: bool
    default: false
    version_added: 0.2.0
  forget_keys:
    description:
      - Keep the values of the keys that O(owner) no longer declares, and stop reporting them.
    type: bool
    default: false
    version_added: 0.2.0
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.wait
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster makes a dry run of the whole.
  diff_mode:
    support: full
    details:
      - Shows what differs, what would be removed, and the plan of each rollout. Secrets show only
        that they changed.
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_service
  - module: warren.core.warren_route
"""

EXAMPLES = r"""
- name: The shop runs
  warren.core.warren_apply:
    services:
      - name: web
        image: registry.example/web:1.5
        replicas: 3
        ports: [{target: 8080, published: 80}]
      - name: queue
        image: registry.example/queue:2
    routes:
      - {name: www, host: www.shop.example, redirect: "https://shop.example"}

- name: The cluster has what the repository has, and nothing of it that was there before
  warren.core.warren_apply:
    src: [deploy]
    secrets:
      db-password: {value: "{{ vaulted_db_password }}"}
    owner: shop
    prune: true

- name: Four tasks of the web service run, and all else is as it was
  warren.core.warren_apply:
    services: {web: {replicas: 4}}

- name: The shop is gone, but for its volumes
  warren.core.warren_apply:
    owner: shop
    prune: true
    allow_empty: true
"""

RETURN = r"""
services:
  description:
    - For each service, in their order, what M(warren.core.warren_service) returns.
      That is C(changed), C(service), C(tasks), C(endpoints), C(changes), C(plan), C(rollout),
      C(rollout_id) and C(rollout_plan).
  returned: success, and when waiting failed
  type: list
  elements: dict
logs:
  description:
    - The last lines of the tasks that a rollout failed by. They stand in C(msg), too.
  returned: when a rollout failed
  type: list
  elements: dict
routes:
  description:
    - For each of O(routes), in their order, what M(warren.core.warren_route) returns.
  returned: success
  type: list
  elements: dict
objects:
  description: All else that is declared, each with C(object), C(changed) and C(changes).
  returned: success
  type: list
  elements: dict
  sample: [{"object": "secret db-password", "changed": false, "changes": []}]
pruned:
  description:
    - What the owner declares no longer. C(stays) says why something is not removed.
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
  version_added: 0.2.0
drift:
  description:
    - What differs from the manifests. C(changed_at), C(changed_by) and C(origin) are those of the
      last change, as far as they are known.
  returned: success, filled in check mode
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
    - What of O(compose) means something else here, or is ignored, each with file, line and key.
      In check mode these are warnings, too.
  returned: success
  type: list
  elements: str
summary:
  description: One line for each object, for people.
  returned: success
  type: list
  elements: str
  sample: ["web: changed, 3 of 3 tasks run, at 10.77.0.11:80, 10.77.0.12:80"]
duration:
  description: Seconds that it took.
  returned: always
  type: float
error:
  description:
    - Class of the error, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: The field that is wrong, such as V(web.ports[0].target), where one is.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import compose, declarations
from ansible_collections.warren.core.plugins.module_utils.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)


def main() -> None:
    """Entry point."""
    module = WarrenModule(
        {
            "src": {"type": "list", "elements": "path"},
            "compose": {"type": "list", "elements": "path"},
            "services": {"type": "raw"},
            "routes": {"type": "raw"},
            "secrets": {"type": "raw", "no_log": False},  # their values are masked one by one
            "configs": {"type": "raw"},
            "volumes": {"type": "raw"},
            "certificates": {"type": "raw"},
            "registries": {"type": "raw"},
            "nodes": {"type": "raw"},
            "cluster": {"type": "dict"},
            "owner": {"type": "str"},
            "prune": {"type": "bool", "default": False},
            "prune_volumes": {"type": "bool", "default": False},
            "allow_empty": {"type": "bool", "default": False},
            "take_over": {"type": "bool", "default": False},
            "prune_keys": {"type": "bool", "default": False},
            "forget_keys": {"type": "bool", "default": False},
            **WAIT_ARGUMENTS,
        },
        no_log=True,  # keeps passwords in the manifests out of the system's log
    )
    run(module, lambda: apply(module))


def apply(module: WarrenModule) -> dict[str, Any]:
    """The cluster is as the manifests say."""
    projects = compose.projects_of(module, module.params["compose"] or [])
    declaration, ownership = declarations.read(module, projects)
    with module.client() as client:
        applied = compose.apply(module, client, projects, declaration, ownership)
        results = declarations.results_of(module, client, applied, ownership.owner)
    return {**results, "notes": compose.notes_of(projects)}


if __name__ == "__main__":
    main()
