#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_state_backup
short_description: Install the target for backups of the cluster's state on a manager
version_added: 0.4.0
description:
  - Opens the repository, and then writes the target to a file that only root can read. A wrong
    password or credential, or a repository of another cluster, leaves the file unchanged.
  - The agent role calls this module with C(warren_state_backup). It runs on a manager, with the
    Python of the agent.
author:
  - The Warren authors (@warren)
options:
  config:
    description: Path of the agent's configuration file on this host.
    type: path
    default: /etc/warren/warren.toml
extends_documentation_fragment:
  - warren.core.backup_target
  - warren.core.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_cluster
"""

EXAMPLES = r"""
- name: Back up the state to a REST server
  warren.core.warren_state_backup:
    repository: rest:https://backup.example/shop-state
    password: "{{ vault_state_password }}"
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
"""

RETURN = r"""
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition), V(Unavailable)
      or V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import backup_targets
from ansible_collections.warren.core.plugins.module_utils.api.warren import require_warren, run
from ansible_collections.warren.core.plugins.module_utils.host import membership

try:
    from warren.bootstrap import offsite
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = AnsibleModule(
        {**backup_targets.ARGUMENTS, "config": {"type": "path", "default": membership.CONFIG_PATH}},
        supports_check_mode=True,
    )
    require_warren(module)
    run(module, lambda: install(module))


def install(module: AnsibleModule) -> dict[str, Any]:
    """Installs the target."""
    config = membership.read_config(module.params["config"])
    target = offsite.target_from(backup_targets.given(module.params))
    return {"changed": offsite.install_target(config, target, dry_run=module.check_mode)}


if __name__ == "__main__":
    main()
