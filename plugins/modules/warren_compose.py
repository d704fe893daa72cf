#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_compose
short_description: Deploy an application from Compose files to a Warren cluster
version_added: 0.2.0
description:
  - Deploys, stops or removes an application, like C(warren compose).
  - The files are parsed as in Docker Compose, with variables from the module's environment.
    Unsupported features are rejected in a single error that lists the file, line and key of each.
  - Services are deployed in C(depends_on) order. The module always waits for services that others
    depend on, regardless of O(wait). Objects that are no longer in the files are removed, except
    for volumes.
author:
  - The Warren authors (@warren)
options:
  src:
    description:
      - Compose files on the host where the module runs. Later files override earlier ones.
      - Required with O(state=present). For the other states, O(name) is sufficient.
    type: list
    elements: path
  name:
    description:
      - Name of the application. Defaults to the name in the Compose files, or else the name of
        their directory.
    type: str
  profiles:
    description: Compose profiles to enable.
    type: list
    elements: str
    default: []
  env_files:
    description:
      Files with variables for the Compose files. They replace the C(.env) file next to the Compose
      files.
    type: list
    elements: path
    default: []
  state:
    description:
      - V(present) deploys the application, and starts the services that are stopped.
      - V(absent) removes it.
      - V(stopped), V(started) and V(restarted) act on the deployed services, and do not apply
        changes to the files. Added in version 0.4.0.
    type: str
    choices: [present, absent, stopped, started, restarted]
    default: present
  services:
    description:
      - The services to act on, by their names in the files. The default is all of them.
      - With O(state=present), their dependencies are deployed too, and nothing is removed. It
        cannot be used with O(state=absent).
    type: list
    elements: str
    default: []
    version_added: 0.4.0
  dependencies:
    description: Whether O(state=present) also deploys the dependencies of O(services).
    type: bool
    default: true
    version_added: 0.4.0
  recreate:
    description:
      - V(auto) replaces the tasks of the services that have changed, and V(always) those of all
        selected services.
      - V(never) only creates, starts and scales services, and changes or removes none.
    type: str
    choices: [auto, always, never]
    default: auto
    version_added: 0.4.0
  prune_volumes:
    description:
      Whether to also remove volumes that are no longer in the files, including their data. It has
      no effect with O(services) or O(recreate=never).
    type: bool
    default: false
  without_docker_socket:
    description:
      - Whether to leave out the Compose services that only watch Docker, such as Watchtower, and
        to run the others without Docker's socket. Each of them gets an entry in RV(notes).
      - Applications that control Docker, such as Portainer, are rejected in either case.
    type: bool
    default: false
    version_added: 0.3.0
  pull:
    description:
      - Overrides each service's C(pull_policy). V(always) looks up the tags again, and deploys the
        images that they now point to. V(missing) and V(never) keep the digests that the application
        has.
    type: str
    choices: [always, missing, never]
    version_added: 0.4.0
  take_over:
    description: Whether to transfer objects that belong to another owner to this application.
    type: bool
    default: false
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
      - The cluster performs a dry run of the entire application. Each entry of RV(notes) is
        reported as a warning.
  diff_mode:
    support: full
    details:
      - Shows the changed fields, the objects that would be removed, and the plan of each rollout.
  idempotent:
    support: partial
    details:
      - O(state=restarted) and O(recreate=always) replace the tasks in every run.
seealso:
  - module: warren.core.warren_apply
"""

EXAMPLES = r"""
- name: Deploy an application from its Compose file
  warren.core.warren_compose:
    src: [shop/compose.yaml]
  environment:
    TAG: "1.6"

- name: Stop one of its services
  warren.core.warren_compose:
    name: shop
    services: [worker]
    state: stopped

- name: Remove the application and keep its volumes
  warren.core.warren_compose:
    name: shop
    state: absent
"""

RETURN = r"""
notes:
  description:
    - Notes on the keys that Warren ignores or interprets differently, each with file, line and key.
  returned: success
  type: list
  elements: str
  sample:
    - "compose.yaml:9: services.web.logging: is ignored: the node keeps the lines"
services:
  description:
    - The result for each service, in order, as M(warren.core.warren_service) returns it.
    - For a stop, start or restart, each has only C(name), C(changed) and C(plan).
  returned: on success, and if waiting fails
  type: list
  elements: dict
routes:
  description: Not used.
  returned: success
  type: list
  elements: dict
objects:
  description:
    The results for volumes, configs and secrets, each with C(object), C(changed) and C(changes).
  returned: success
  type: list
  elements: dict
  sample: [{"object": "volume shop-data", "changed": false, "changes": []}]
pruned:
  description:
    - The objects that are no longer in the files. If one is not removed, C(stays) gives the reason.
  returned: success
  type: list
  elements: dict
  sample: [{"object": "service shop-cache", "removed": true, "stays": ""}]
drift:
  description: The objects that differ from the files, as M(warren.core.warren_apply) returns them.
  returned: success, populated in check mode
  type: list
  elements: dict
summary:
  description: Human-readable summary, with one line per object.
  returned: success
  type: list
  elements: str
  sample: ["shop-web: changed, 3 of 3 tasks run, at 10.77.0.11:80, 10.77.0.12:80"]
logs:
  description:
    - The last log lines of the tasks that caused a rollout to fail. They are also included in
      C(msg).
  returned: when a rollout failed
  type: list
  elements: dict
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
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import (
    builds,
    compose,
    declarations,
    stops,
)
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
            "name": {"type": "str"},
            "profiles": {"type": "list", "elements": "str", "default": []},
            "env_files": {"type": "list", "elements": "path", "default": []},
            "state": {
                "type": "str",
                "choices": ["present", "absent", *stops.ACTIONS],
                "default": "present",
            },
            "services": {"type": "list", "elements": "str", "default": []},
            "dependencies": {"type": "bool", "default": True},
            "recreate": {"type": "str", "choices": ["auto", "always", "never"], "default": "auto"},
            "prune_volumes": {"type": "bool", "default": False},
            "without_docker_socket": {"type": "bool", "default": False},
            "pull": {"type": "str", "choices": ["always", "missing", "never"]},
            "take_over": {"type": "bool", "default": False},
            **builds.BUILD_ARGUMENTS,
            **WAIT_ARGUMENTS,
        },
        required_one_of=[("src", "name")],
        required_if=[("state", "present", ["src"])],
    )
    run(module, lambda: reconcile(module))


def reconcile(module: WarrenModule) -> dict[str, Any]:
    """Brings the application into the requested `state`."""
    params = module.params
    files, name = params["src"] or [], params["name"] or ""
    load_options = {"profiles": params["profiles"], "env_files": params["env_files"]}
    if params["state"] in stops.ACTIONS:
        return stop_or_start(module, compose.name_of(module, files, name, **load_options))
    projects = ()
    if params["state"] == "present":
        choices = compose.choices_of(module)
        projects = compose.projects_of(module, files, choices, project_name=name, **load_options)
    elif params["services"]:
        module.fail_json(msg="services: cannot be used with state: absent", error="InvalidInput")
    owner = projects[0].name if projects else compose.name_of(module, files, name, **load_options)
    declaration, ownership = declarations.application_declaration(module, projects, owner)
    with module.client() as client:
        declaration, images = builds.prepare(module, client, declaration, ownership)
        projects, declaration = compose.with_images(
            module, client, projects, declaration, ownership
        )
        applied = compose.apply(module, client, projects, declaration, ownership)
        applied = builds.readable(applied, images)
        results = declarations.results_of(module, client, applied, owner)
    return {**builds.with_results(results, images), "notes": compose.notes_of(projects)}


def stop_or_start(module: WarrenModule, stack: str) -> dict[str, Any]:
    """Stops, starts or restarts the selected services of the deployed application."""
    with module.client() as client:
        result = stops.act(module, client, compose.selected_views(module, client, stack))
    unused: dict[str, Any] = {key: [] for key in ("notes", "routes", "objects", "pruned", "builds")}
    return {**unused, **result}


if __name__ == "__main__":
    main()
