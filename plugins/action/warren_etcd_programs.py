# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the control node side of warren_etcd_programs, which sends a host etcd."""

from __future__ import annotations

from ansible_collections.warren.core.plugins.action import warren_runtime
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files


class ActionModule(warren_runtime.ActionModule):
    module = "warren.core.warren_etcd_programs"
    release = bundle_files.ETCD
