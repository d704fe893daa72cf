#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_venv
short_description: Install the agent into a dedicated virtual environment
version_added: 0.1.0
description:
  - Creates a separate environment for each set of packages next to O(path), which is a symbolic
    link to the current environment. An interrupted or failed run leaves the current environment
    unchanged.
  - With O(wheels), all packages are installed from that directory, and no package index is
    contacted unless O(use_index) is set.
  - All environments except the current and the previous one are removed.
author:
  - The Warren authors (@warren)
options:
  path:
    description: Path of the symbolic link to the current environment.
    type: path
    default: /opt/warren/venv
  wheels:
    description: Directory of wheels to install from. It must include a wheel of pip.
    type: path
  package:
    description:
      - Package to install, as a pip requirement specifier.
      - The agent's package was called C(warren) in version 0.1.0. Either name installs the agent.
    type: str
    default: warren-cluster[daemon]
  extra_packages:
    description:
      - Packages to install together with O(package), such as volume drivers. Each is a pip
        requirement specifier, or the absolute path of a wheel on the host.
      - If the current environment has a volume driver that was installed by hand, the module does
        not replace the environment unless its package is listed here or in O(discard_packages).
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  discard_packages:
    description:
      - Names of packages that were installed by hand, and that the new environment may lack.
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  python:
    description: Interpreter of the environment. Defaults to the one that runs the module.
    type: path
    version_added: 0.3.0
  imports:
    description:
      - Python modules that must be importable before the environment becomes the current one.
      - Importing them also caches the bytecode of the standard library modules that they use.
    type: list
    elements: str
    default: []
    version_added: 0.3.0
  use_index:
    description: Whether packages that are not in O(wheels) may come from the host's package index.
    type: bool
    default: false
    version_added: 0.3.0
  pinned:
    description:
      - Requirements with hashes, in the format of a pip requirements file, to install before
        O(package). Ignored with O(wheels), because the hashes were verified when the bundle was
        built.
    type: str
    default: ""
attributes:
  check_mode:
    description: Can run in check mode and return changed status without installing.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: none
"""

EXAMPLES = r"""
- name: Install the agent from the bundle
  warren.core.warren_venv:
    wheels: /opt/warren/bundle/wheels/trixie
"""

RETURN = r"""
environment:
  description: Directory of the environment that O(path) points to after the run.
  returned: success
  type: str
"""

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import environments


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "path": {"type": "path", "default": "/opt/warren/venv"},
            "wheels": {"type": "path"},
            "package": {"type": "str", "default": "warren-cluster[daemon]"},
            "extra_packages": {"type": "list", "elements": "str", "default": []},
            "discard_packages": {"type": "list", "elements": "str", "default": []},
            "python": {"type": "path"},
            "imports": {"type": "list", "elements": "str", "default": []},
            "use_index": {"type": "bool", "default": False},
            "pinned": {"type": "str", "default": ""},
        },
        supports_check_mode=True,
    )
    link = Path(module.params["path"])
    wheels = Path(module.params["wheels"]) if module.params["wheels"] else None
    recipe = environments.Recipe(
        package=environments.resolve_package_name(module.params["package"], wheels),
        wheels=wheels,
        pinned="" if wheels else module.params["pinned"],
        python=module.params["python"] or "",
        use_index=module.params["use_index"],
        imports=tuple(module.params["imports"]),
        extra_packages=tuple(module.params["extra_packages"]),
    )
    environment = environments.directory_of(link, recipe)
    current = environments.is_current(link, environment) and environments.suffices(
        environment, recipe
    )
    try:
        if not current:
            environments.check_extra_packages(link, recipe, module.params["discard_packages"])
        if not (current or module.check_mode) and (warning := environments.install(link, recipe)):
            module.warn(warning)
    except environments.InstallError as error:
        module.fail_json(msg=str(error))
    module.exit_json(changed=not current, environment=str(environment))


if __name__ == "__main__":
    main()
