#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_agent_wheel
short_description: Build the agent's Python wheel on the control node
version_added: 0.1.0
description:
  - Builds a wheel from the agent's sources, for hosts that are installed without a bundle. The
    wheel is cached until the sources change.
  - The wheel does not include the agent's dependencies. pip installs those from a package index.
author:
  - The Warren authors (@warren)
options:
  agent:
    description: Directory that contains the agent's sources.
    type: path
    required: true
  cache:
    description: Directory for the build and the cached wheels. It is safe to delete at any time.
    type: path
    required: true
requirements:
  - pip on the control node
attributes:
  check_mode:
    support: full
    description:
      Also builds the wheel in check mode, because that changes nothing on the managed hosts.
  diff_mode:
    support: none
    description: The module does not return a diff.
  idempotent:
    support: full
    description: The same sources produce the same wheel.
extends_documentation_fragment: []
"""

EXAMPLES = r"""
- name: Build the agent's wheel
  warren.core.warren_agent_wheel:
    agent: "{{ playbook_dir }}/agent"
    cache: /var/cache/warren/agent
  delegate_to: localhost
  run_once: true
"""

RETURN = r"""
path:
  description: Path of the wheel. Its directory is named after the digest of the sources.
  type: str
  returned: success
  sample: /var/cache/warren/agent/0f3c9a/warren_cluster-0.2.0-py3-none-any.whl
digest:
  description: Digest of the sources.
  type: str
  returned: success
manager_packages:
  description: The dependencies that the extra C(worker) omits. Older sources have no such extra.
  type: list
  elements: str
  returned: success
  version_added: 0.4.0
"""

import shutil
import tempfile
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files, bundle_wheels


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "agent": {"type": "path", "required": True},
            "cache": {"type": "path", "required": True},
        },
        supports_check_mode=True,
    )
    agent, cache = Path(module.params["agent"]), Path(module.params["cache"])
    if not (agent / "pyproject.toml").is_file():
        module.fail_json(msg=f"agent: {agent} does not contain the agent's sources")
    digest = bundle_wheels.sources_digest(agent)[:12]
    try:
        cache.mkdir(parents=True, exist_ok=True)
        with bundle_files.locked(cache / ".lock"):
            wheel = build_wheel(agent, cache, cache / digest)
    except bundle_files.BundleError as error:
        module.fail_json(msg=str(error))
    for_managers = bundle_wheels.manager_packages(agent)
    module.exit_json(changed=False, path=str(wheel), digest=digest, manager_packages=for_managers)


def build_wheel(agent: Path, cache: Path, wheel_dir: Path) -> Path:
    """Returns the wheel in `wheel_dir`, building it if needed.

    The build runs in a temporary directory that is then renamed, so `wheel_dir` is never
    incomplete.
    """
    if not wheel_dir.is_dir():
        with tempfile.TemporaryDirectory(dir=cache, prefix=".build-") as work:
            target = Path(work) / "wheel"
            bundle_wheels.build_agent(agent, Path(work), target)
            shutil.move(target, wheel_dir)
    return next(wheel_dir.glob("warren*.whl"))


if __name__ == "__main__":
    main()
