# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    """Documents the `stale` option of the info modules."""

    DOCUMENTATION = r"""
options:
  stale:
    description:
      - Whether to allow stale reads from the local state of the manager that receives the request.
        This also works without a quorum, and while etcd is down.
    type: bool
    default: false
"""
