#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_certificate
short_description: Renew the TLS certificates of routes in a Warren cluster
version_added: 0.2.0
description:
  - Orders new certificates for route hostnames ahead of schedule, for example after a key was
    compromised, and waits until they are issued. The old certificates are served until then.
  - The cluster renews certificates automatically, so this module is rarely needed. To replace a
    certificate that you supplied yourself, use M(warren.core.warren_secret).
author:
  - The Warren authors (@warren)
options:
  hosts:
    description:
      Hostnames whose certificates to renew. If empty, all certificates that the cluster orders are
      renewed.
    type: list
    elements: str
    default: []
  max_age:
    description:
      - Renew only certificates that are older than this, for example V(30d). V(0s) renews all.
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
      - With O(max_age=0s), every run renews the certificates.
seealso:
  - module: warren.core.warren_route
  - module: warren.core.warren_secret
"""

EXAMPLES = r"""
- name: Renew the certificate of one hostname
  warren.core.warren_certificate:
    hosts: [shop.example]

- name: Renew all certificates that are older than 30 days
  warren.core.warren_certificate:
    max_age: 30d
"""

RETURN = r"""
certificates:
  description:
    - The certificates that were renewed, or would be in check mode, each with C(secret), C(hosts),
      C(state), C(expires_at), C(renews_at), C(reason), C(routes), C(issuer), C(expiring),
      C(challenge) and C(from).
  returned: success
  type: list
  elements: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(FailedPrecondition), V(Unavailable)
      or V(WaitFailed).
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
    from warren.reports import route_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "hosts": {"type": "list", "elements": "str", "default": []},
            "max_age": {"type": "str", "default": "0s"},
            **WAIT_ARGUMENTS,
        }
    )
    run(module, lambda: renew(module))


def renew(module: WarrenModule) -> dict[str, Any]:
    """Renews the certificates of the given hosts that are older than `max_age`."""
    max_age = module.duration("max_age")
    with module.client() as client:
        secrets = client.order_certificates(
            module.params["hosts"], older_than=max_age, dry_run=module.check_mode
        )
        if secrets and module.params["wait"] and not module.check_mode:
            timeout = timedelta(seconds=module.params["wait_timeout"])
            rotations.wait_issued(client, secrets, timeout=timeout)
        found = [view for view in client.list_certificates() if view.secret in secrets]
    return {
        "changed": bool(secrets),
        "certificates": [route_reports.certificate(each) for each in found],
    }


if __name__ == "__main__":
    main()
