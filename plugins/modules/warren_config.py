#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_config
short_description: Manage configs in a Warren cluster
version_added: 0.1.0
description:
  - Creates, updates or removes a config. A config is a versioned file that services reference by
    name.
  - Content that differs from the latest version creates a new version. Services that follow the
    config are then rolled out, and are rolled back together with the config if they fail. The
    module waits for these rollouts.
  - Do not store secrets in a config. Every user with read access to the cluster can read it.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the config. Must be a DNS label.
    type: str
    required: true
  state:
    description:
      - V(present) creates or updates the config. V(absent) removes it.
      - A config cannot be removed while services use it. The error lists those services.
    type: str
    choices: [present, absent]
    default: present
  content:
    description:
      - Content of the config, as text. Ansible would expand placeholders such as C({{ node.name
        }}), so mark such content as C(!unsafe) or use O(src).
    type: str
  content_base64:
    description: Base64-encoded content, for binary data.
    type: str
  src:
    description: Path of a file with the content, on the host where the module runs.
    type: path
  labels:
    description: Labels of the config. Replaces all current labels.
    type: dict
  keep_versions:
    description:
      - Number of most recent versions to retain. Versions that a service could still roll back to
        are always retained. Defaults to 5.
    type: int
  export_to:
    description:
      - The peer clusters that may import the config, by peering name. Replaces the current list.
      - A peer that is removed from the list keeps the versions that it has received.
    type: list
    elements: str
    version_added: 0.3.0
  from:
    description:
      - Import the config from this peer cluster, which must export a config with the same name.
        An imported config cannot be given content or O(export_to).
      - With O(wait), the module waits for the first version. If the peer does not export the config
        yet, the module warns, and the tasks of services that use the config wait for it.
      - V("") ends the import and keeps the current version. V(null) changes nothing, because
        Ansible treats it as an omitted option.
    type: str
    version_added: 0.3.0
  delay:
    description:
      - Time that a new version from O(from) waits before it is stored, such as V(10m). A newer
        version starts the delay again. The first version is not delayed.
    type: str
    version_added: 0.3.0
  expected_version:
    description:
      - Fail unless the config still has this C(expected_version), as returned earlier in
        RV(config). V(0) disables the check.
    type: int
    default: 0
extends_documentation_fragment:
  - warren.core.wait
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run.
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_config_info
  - module: warren.core.warren_service
  - module: warren.core.warren_secret
"""

EXAMPLES = r"""
- name: Create a config from a file in the repository
  warren.core.warren_config:
    name: nginx
    src: files/nginx.conf

- name: Mount the config in a service
  warren.core.warren_service:
    name: web
    image: registry.example/web:1.5
    configs:
      - {name: nginx, target: /etc/nginx/nginx.conf, template: true}
"""

RETURN = r"""
config:
  description:
    - The config, as M(warren.core.warren_config_info) returns it. In check mode, the config before
      the change.
  returned: success
  type: dict
number:
  description: Number of the latest version. In check mode, the number that it would have.
  returned: success with O(state=present)
  type: int
changes:
  description: The fields that changed. Changes to the content are shown in the diff.
  returned: success
  type: list
  elements: dict
rollouts:
  description: IDs of the rollouts that the new version started, by service name.
  returned: success
  type: dict
rollout_states:
  description:
    - The state of each rollout in RV(rollouts), such as V(complete), or V(waiting) if it needs a
      promotion. It is V(running) without O(wait), and V(planned) in check mode.
  returned: success, if O(state=present)
  type: dict
  version_added: 0.4.0
logs:
  description: The last log lines of the tasks that caused a rollout to fail.
  returned: when a rollout fails
  type: list
  elements: dict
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

from typing import Any

from ansible_collections.warren.core.plugins.module_utils.api import secrets
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "content": {"type": "str"},
            "content_base64": {"type": "str"},
            "src": {"type": "path"},
            "labels": {"type": "dict"},
            "keep_versions": {"type": "int"},
            **secrets.PEER_ARGUMENTS,
            "expected_version": {"type": "int", "default": 0},
            **WAIT_ARGUMENTS,
        },
        mutually_exclusive=[("content", "content_base64", "src")],
    )
    run(module, lambda: reconcile(module))


def reconcile(module: WarrenModule) -> dict[str, Any]:
    """Creates, updates or removes the config."""
    if module.params["state"] == "absent":
        return secrets.absent(module, "config")
    value = secrets.value_of(module.params, "content", "content_base64")
    return secrets.config_present(module, value)


if __name__ == "__main__":
    main()
