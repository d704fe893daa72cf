#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_identity_ca
short_description: Rotate the CA that signs the identities of tasks
version_added: 0.3.0
description:
  - Creates a new identity CA, reissues the certificates of all tasks that have an identity or a
    proxy, and discards the old CA. No task restarts, and no connection is interrupted.
  - Does nothing if the cluster has no identity CA yet. If a rotation is in progress, the module
    waits for it instead of starting another.
author:
  - The Warren authors (@warren)
options:
  overlap:
    description:
      - Time before the new CA starts signing, in which clients outside the cluster can be given its
        certificate. Unless it is shorter than O(wait_timeout), the module waits only until all
        tasks trust the new CA, and the cluster completes the rotation later.
      - To shorten a rotation in progress, run the module again with a smaller value.
    type: str
    default: 0s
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
  - module: warren.core.warren_identity_info
  - module: warren.core.warren_ca
"""

EXAMPLES = r"""
- name: Rotate the identity CA if it is older than a year
  warren.core.warren_identity_ca:
    max_age: 365d

- name: Start a rotation that gives clients outside the cluster a day to trust the new CA
  warren.core.warren_identity_ca:
    overlap: 1d
"""

RETURN = r"""
ca:
  description:
    - The identity CA. C(exists) is false until a task has needed an identity. C(certificates) has
      the PEM certificates that clients must trust, of which there are two during a rotation.
    - C(rotation) is null, or has the C(phase), the C(nodes_left) that it is waiting for, and
      C(overlap_until).
    - C(warnings) reports a CA that expires soon, and certificates that were not renewed.
  returned: success
  type: dict
  sample:
    exists: true
    trust_domain: k3v7q2m9x4b6d8fa
    lifetime: 7d
    certificates: "-----BEGIN CERTIFICATE-----\n..."
    fingerprint: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    created_at: "2026-06-01T12:00:00+00:00"
    expires_at: "2036-05-29T12:00:00+00:00"
    rotation: null
    warnings: []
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

from datetime import timedelta
from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WAIT_ARGUMENTS,
    WarrenModule,
    run,
)

try:
    from warren.client.readiness import identity_waits
    from warren.model.errors import Unsupported
    from warren.model.identity_ca import IdentityCaView
    from warren.reports import identity_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "overlap": {"type": "str", "default": "0s"},
            "max_age": {"type": "str", "default": "0s", "no_log": False},
            **WAIT_ARGUMENTS,
        }
    )
    run(module, lambda: rotate(module))


def rotate(module: WarrenModule) -> dict[str, Any]:
    """Rotates the identity CA if there is one that is older than `max_age`."""
    overlap, max_age = module.duration("overlap"), module.duration("max_age")
    with module.client() as client:
        try:
            changed = client.rotate_identity_ca(
                overlap=overlap, older_than=max_age, dry_run=module.check_mode
            )
        except Unsupported:  # rotate-ca.yml must work with older managers, which have no such CA.
            cluster = client.get_cluster()
            lifetime = cluster.spec.effective_identity_lifetime
            view = IdentityCaView(trust_domain=cluster.id, lifetime=lifetime)
            return {"changed": False, "ca": identity_reports.ca_report(view)}
        if module.check_mode or not module.params["wait"]:
            view = client.get_identity_ca()
        else:
            timeout = timedelta(seconds=module.params["wait_timeout"])
            view = identity_waits.wait_rotated(client, overlap=overlap, timeout=timeout)
    return {"changed": changed, "ca": identity_reports.ca_report(view)}


if __name__ == "__main__":
    main()
