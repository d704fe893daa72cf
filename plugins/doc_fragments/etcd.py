# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    DOCUMENTATION = r"""
options: {}
notes:
  - This module is a part of the roles C(etcd) and C(store). Use those instead of calling it.
attributes:
  check_mode:
    description: Can run in check mode and return changed status without changing anything.
    support: full
  diff_mode:
    description: Will list the changes, without any secret.
    support: full
"""

    CLUSTER = r"""
options:
  endpoints:
    description: Client URLs of etcd members. The other members are discovered.
    type: list
    elements: str
    default: []
  wait_timeout:
    description: Seconds to wait for etcd in each step.
    type: int
    default: 60
"""
