# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Creates the users of Warren's unprivileged daemons."""

from __future__ import annotations

import pwd

from ansible.module_utils.basic import AnsibleModule


def has_user(name: str) -> bool:
    try:
        pwd.getpwnam(name)
    except KeyError:
        return False
    return True


def add_user(module: AnsibleModule, name: str) -> None:
    """Creates a system user with a group of the same name, without a home or a login."""
    useradd = module.get_bin_path("useradd", required=True)
    login = ["--no-create-home", "--home-dir=/nonexistent", "--shell=/bin/false"]
    module.run_command([useradd, "--system", "--user-group", *login, name], check_rc=True)
