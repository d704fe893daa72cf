#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_security_facts
short_description: Read the security settings of a host
version_added: 0.3.0
description:
  - Reads the settings of SSH, the firewall, the kernel and containerd, the listening ports, the
    pending security updates, and the permissions of Warren's files. It must run as root.
  - Pass its registered result to M(warren.core.warren_security_check), which evaluates it. The
    playbook C(warren.core.audit) does both.
author:
  - The Warren authors (@warren)
options:
  probes:
    description:
      - The isolation tests, as M(warren.core.warren_security_check) returns them. The host runs
        those that start at its own tasks.
      - The host refuses every address outside the cluster's mesh, task and virtual IP networks.
    type: list
    elements: dict
    default: []
extends_documentation_fragment:
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_security_check
"""

EXAMPLES = r"""
- name: Read the security settings of the host
  warren.core.warren_security_facts:
  become: true
  register: host_security
"""

RETURN = r"""
security:
  description:
    - The facts, by source. C(errors) and C(skipped) give the reason for each source that is
      missing. The format can change between releases.
  returned: success
  type: dict
"""

import os

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import security_facts, task_probes


def main() -> None:
    """Runs the module."""
    module = AnsibleModule(
        {"probes": {"type": "list", "elements": "dict", "default": []}}, supports_check_mode=True
    )
    if os.geteuid():
        module.fail_json(msg="the settings can be read only by root: set become to true")
    host = security_facts.Host()
    node_id = host.member.get("node_id", "")
    try:
        probes = task_probes.run_all(
            [p for p in module.params["probes"] if p["node_id"] == node_id]
        )
    except (KeyError, TypeError, ValueError) as error:
        module.fail_json(msg=f"probes: must come from warren_security_check: {error!r}")
    module.exit_json(changed=False, security={**host.facts(), "probes": probes})


if __name__ == "__main__":
    main()
