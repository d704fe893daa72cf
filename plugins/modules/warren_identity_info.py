#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_identity_info
short_description: Get the identity CA and the identities of tasks
version_added: 0.3.0
description:
  - Returns the CA that signs the certificates of tasks, and the certificate that each task with an
    identity or a proxy is using. Keys are never returned.
author:
  - The Warren authors (@warren)
options:
  service:
    description: Name of a service. If omitted, the identities of all tasks are returned.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_identity_ca
"""

EXAMPLES = r"""
- name: Get the identities of a service
  warren.core.warren_identity_info:
    service: db
  register: found

- name: Save the CA for clients outside the cluster
  ansible.builtin.copy:
    content: "{{ found.ca.certificates }}"
    dest: /etc/ssl/warren-identity-ca.pem
    mode: "0644"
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
identities:
  description:
    - The identity of each task that is on a node. C(state) is V(valid), V(overdue) if more than
      half of the certificate's lifetime has passed, V(expired), V(pending) before the first
      certificate, or V(unknown) if the node has not reported.
  returned: success
  type: list
  elements: dict
  sample:
    - name: db.1
      task_id: db-1-x7k2m
      service: db
      node: w1
      spiffe_id: spiffe://k3v7q2m9x4b6d8fa/service/db
      state: valid
      issued_at: "2026-06-01T12:00:00+00:00"
      expires_at: "2026-06-08T12:00:00+00:00"
      problem: ""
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
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.reports import identity_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule({"service": {"type": "str"}})
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the CA and the requested identities."""
    with module.client() as client:
        ca = client.get_identity_ca()
        found = client.list_identities(module.params["service"] or "")
    return {
        "changed": False,
        "ca": identity_reports.ca_report(ca),
        "identities": [identity_reports.report(view) for view in found],
    }


if __name__ == "__main__":
    main()
