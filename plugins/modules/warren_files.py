#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_files
short_description: Manage several small files and symbolic links on a host
version_added: 0.1.0
description:
  - Writes many files in one module call, as M(ansible.builtin.copy) with O(ignore:content) does for
    one file. This takes one round trip to the host instead of one per file.
  - Each file is replaced atomically. Missing parent directories are created.
  - If SELinux is enabled, the files, links and directories get their default labels.
author:
  - The Warren authors (@warren)
options:
  files:
    description: Files to write, as a dictionary that maps each path to its content.
    type: dict
    default: {}
  checks:
    description:
      - Validation commands, by the path of a file in O(files). C(%s) is replaced with the path of a
        temporary file that has the new content. Nothing is changed unless all commands succeed. A
        command is skipped if its program is not installed yet.
    type: dict
    default: {}
    version_added: 0.2.0
  links:
    description: Symbolic links to create, as a dictionary that maps each path to its target.
    type: dict
    default: {}
  absent:
    description:
      - Files, links or directory trees to remove. A mount point is emptied instead of removed.
      - If a file system is mounted below one of them, the module fails and removes nothing.
    type: list
    elements: path
    default: []
  absent_if_empty:
    description: Directories to remove if they are empty. Mount points and symbolic links stay.
    type: list
    elements: path
    default: []
    version_added: 0.4.0
  keep:
    description: Directories that are not removed, even if they are below a path in O(absent).
    type: list
    elements: path
    default: []
    version_added: 0.4.0
  assume_unmounted:
    description:
      - Directories whose mounts an earlier task removes. Check mode ignores the mounts below them.
    type: list
    elements: path
    default: []
    version_added: 0.4.0
  follow:
    description:
      - Whether to treat a symbolic link to a directory in O(absent) like a mount point, which
        empties the target and keeps the link. Otherwise the link is removed and its target is not
        changed.
    type: bool
    default: false
    version_added: 0.2.0
  backup:
    description:
      - Whether to save the original content of a file before it is first replaced. The backup is
        stored next to the file, with the suffix C(.before-warren).
    type: bool
    default: false
  restored:
    description:
      - Files to restore from the copies that O(backup) saved. A file without a backup is not
        changed.
    type: list
    elements: path
    default: []
    version_added: 0.2.0
  swept:
    description:
      - Removes the files under C(directory) that start with C(mark) and are not in O(files). This
        cleans up files that an earlier run wrote and this run does not. Directories that become
        empty are also removed.
    type: dict
    suboptions:
      directory:
        description: Directory to search recursively.
        type: path
        required: true
      mark:
        description: Text at the start of a file that identifies it as managed by this task.
        type: str
        required: true
    version_added: 0.2.0
  mode:
    description: Permissions of the files, in octal notation.
    type: str
    default: "0644"
attributes:
  check_mode:
    description: Can run in check mode and return changed status without changing anything.
    support: full
  diff_mode:
    description: Will return the difference of each file.
    support: full
"""

EXAMPLES = r"""
- name: Write two files and create a link
  warren.core.warren_files:
    files:
      /etc/sysctl.d/60-example.conf: |
        net.ipv4.ip_forward = 1
      /etc/example.toml: "{{ lookup('ansible.builtin.template', 'example.toml.j2') }}"
    links:
      /usr/local/bin/example: /opt/example/bin/example
"""

RETURN = r"""
paths:
  description: The paths that were changed, or would be in check mode.
  returned: success
  type: list
  elements: str
"""

import os
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import managed_files, selinux


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "files": {"type": "dict", "default": {}},
            "checks": {"type": "dict", "default": {}},
            "links": {"type": "dict", "default": {}},
            "absent": {"type": "list", "elements": "path", "default": []},
            "absent_if_empty": {"type": "list", "elements": "path", "default": []},
            "keep": {"type": "list", "elements": "path", "default": []},
            "assume_unmounted": {"type": "list", "elements": "path", "default": []},
            "follow": {"type": "bool", "default": False},
            "backup": {"type": "bool", "default": False},
            "restored": {"type": "list", "elements": "path", "default": []},
            "swept": {
                "type": "dict",
                "options": {
                    "directory": {"type": "path", "required": True},
                    "mark": {"type": "str", "required": True},
                },
            },
            "mode": {"type": "str", "default": "0644"},
        },
        supports_check_mode=True,
    )
    act = not module.check_mode
    for path, command in module.params["checks"].items():
        content = module.params["files"].get(path)
        is_new = content is not None and managed_files.read(Path(path)) != content
        if is_new and (error := managed_files.validation_error(Path(path), content, command)):
            module.fail_json(
                msg=f"{path} was not changed because validation failed: {error}", path=path
            )
    new_directories = managed_files.missing_parents(
        [*module.params["files"], *module.params["links"]]
    )
    try:
        changes = [
            *managed_files.write_files(module.params, act=act),
            *managed_files.create_links(module.params["links"], act=act),
            *managed_files.remove_paths(module.params, act=act),
            *managed_files.remove_directories(module.params["absent_if_empty"], act=act),
            *managed_files.restore_files(module.params["restored"], act=act),
        ]
    except OSError as error:
        module.fail_json(msg=str(error))
    paths = [change[0] for change in changes]
    if act and (warning := selinux.relabel(filter(os.path.lexists, [*new_directories, *paths]))):
        module.warn(warning)
    module.exit_json(
        changed=bool(changes),
        paths=paths,
        diff=[managed_files.build_diff(*change) for change in changes],
    )


if __name__ == "__main__":
    main()
