#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_etcd_programs
short_description: Install the programs of an etcd member from a bundle
version_added: 0.3.0
author:
  - The Warren authors (@warren)
extends_documentation_fragment:
  - warren.core.etcd
description:
  - Installs etcd, etcdctl and openssl with their libraries in C(/opt/warren-etcd), and creates the
    user C(warren-etcd). It restarts nothing.
  - This module has a corresponding action plugin, which transfers the programs if necessary.
options:
  bundle:
    description: Directory of a bundle on the control node that was built for V(etcd).
    type: path
    required: true
  architecture:
    description: Debian architecture name of the host.
    type: str
    choices: [amd64, arm64]
    required: true
  update:
    description: Whether to replace installed programs that differ from the bundle's.
    type: bool
    default: true
  entry:
    description: The archive's entry in the manifest. For internal use by the action plugin.
    type: dict
  archive:
    description: The transferred archive. For internal use by the action plugin.
    type: path
"""

EXAMPLES = r"""
- name: Install etcd
  warren.core.warren_etcd_programs:
    bundle: /srv/warren-bundle
    architecture: amd64
"""

RETURN = r"""
id:
  description: The ID of the host's programs after the run.
  returned: success
  type: str
"""

from itertools import count
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import (
    PROGRAMS,
    USER,
    EtcdError,
)
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_modules import Operation
from ansible_collections.warren.core.plugins.module_utils.host import (
    portable_runtime,
    runtimes,
    selinux,
    system_users,
    versioned_directories,
)

SELF_TESTS = (("etcd", "--version"), ("etcdctl", "version"), ("openssl", "version"))


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "bundle": {"type": "path", "required": True},
            "architecture": {"type": "str", "choices": ["amd64", "arm64"], "required": True},
            "update": {"type": "bool", "default": True},
            "entry": {"type": "dict"},
            "archive": {"type": "path"},
        },
        supports_check_mode=True,
    )
    Operation(module).run(ensure)


def ensure(operation: Operation) -> dict[str, Any]:
    params, before = operation.params, runtimes.installed_portable(PROGRAMS)
    after = before if before and not params["update"] else params["entry"]["runtime"]
    if after != before and operation.change(
        f"install etcd {after['versions']['etcd-server']} (build {after['id']})"
    ):
        if not params["archive"]:
            return {"needs_archive": True}
        if warning := install(Path(params["archive"]), params["entry"]):
            operation.module.warn(warning)
    if not system_users.has_user(USER) and operation.change(f"create the user {USER}"):
        system_users.add_user(operation.module, USER)
    return {"id": after["id"]}


def install(archive: Path, entry: dict[str, Any]) -> str:
    """Makes the programs the current ones, and returns a warning if they could not be labeled."""
    if problem := bundle_files.problem(archive.parent, archive.name, entry):
        raise EtcdError(problem)
    with bundle_files.locked(versioned_directories.LOCK):
        versioned_directories.prepare(PROGRAMS)
        # The name is short because it must fit where the programs have the path of their loader.
        candidates = (PROGRAMS.with_name(f"v-{number}") for number in count())
        directory = next(each for each in candidates if not runtimes.installed_portable(each))
        try:
            portable_runtime.create(archive, directory, SELF_TESTS)
            portable_runtime.describe(directory, entry["runtime"])
        except portable_runtime.InstallError as error:
            raise EtcdError(str(error)) from None
        warning = selinux.relabel([directory], recursive=True)
        versioned_directories.activate(PROGRAMS, directory)
    return warning


if __name__ == "__main__":
    main()
