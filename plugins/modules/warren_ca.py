#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_ca
short_description: Rotate the certificate authority of a Warren cluster
version_added: 0.2.0
description:
  - Creates a new certificate authority (CA) for the cluster and reissues the certificates of all
    nodes and users. The old CA is discarded once they all have new certificates. No connections are
    interrupted.
  - During the O(overlap) period, a user's context is renewed automatically when it is used. Users
    who do not use the cluster in that period need a new context.
author:
  - The Warren authors (@warren)
options:
  overlap:
    description:
      - Time that users have to renew their certificates. If it is shorter than O(wait_timeout), the
        module waits until the rotation is complete. Otherwise it waits until the overlap period
        starts, and the cluster completes the rotation later.
      - To shorten a rotation in progress, run the module again with a smaller value.
    type: str
    default: 7d
  max_age:
    description:
      - Rotate the CA only if it is older than this, for example V(365d). V(0s) always rotates it.
    type: str
    default: 0s
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.wait
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The cluster performs a dry run.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - With O(max_age=0s), every run rotates the CA.
seealso:
  - module: warren.core.warren_access
"""

EXAMPLES = r"""
- name: Rotate the CA if it is older than a year
  warren.core.warren_ca:
    max_age: 365d

- name: Rotate the CA immediately, without waiting for users to renew their certificates
  warren.core.warren_ca:
    overlap: 0s
"""

RETURN = r"""
ca_digest:
  description: SHA-256 digest of the CA that signs the node certificates.
  returned: success
  type: str
ca_peerings_left:
  description:
    - The peer clusters that dial this cluster and have no certificate from its newest CA. They need
      a new invitation unless they connect before the rotation ends. The module warns about them.
  returned: success
  type: list
  elements: str
  version_added: 0.3.0
ca_rotation:
  description:
    - Progress of the current rotation, with C(phase), C(since), C(users_until), C(nodes_left) and
      C(users_left). The last two list the nodes and users that the rotation is waiting for. Null if
      no rotation is in progress.
  returned: success
  type: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)

try:
    from datetime import timedelta

    from warren.client import rotations
    from warren.reports import cluster_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "overlap": {"type": "str", "default": "7d"},
            "max_age": {"type": "str", "default": "0s", "no_log": False},
            **WAIT_ARGUMENTS,
        }
    )
    run(module, lambda: rotate(module))


def rotate(module: WarrenModule) -> dict[str, Any]:
    """Rotates the CA if it is older than `max_age`."""
    overlap, max_age = module.duration("overlap"), module.duration("max_age")
    with module.client() as client:
        if module.check_mode or not module.params["wait"]:
            changed = client.rotate_ca(
                overlap=overlap, older_than=max_age, dry_run=module.check_mode
            )
        else:
            timeout = timedelta(seconds=module.params["wait_timeout"])
            changed = rotations.replace_ca(
                client, overlap=overlap, older_than=max_age, timeout=timeout
            )
        cluster = client.get_cluster()
    for warning in rotations.ca_warnings(cluster):
        module.warn(warning)
    view = cluster_reports.cluster(cluster)
    return {
        "changed": changed,
        "ca_digest": view["ca_digest"],
        "ca_rotation": view["ca_rotation"],
        "ca_peerings_left": view["ca_peerings_left"],
    }


if __name__ == "__main__":
    main()
