#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_secret_keys
short_description: Rotate the encryption keys for secrets in a Warren cluster
version_added: 0.1.0
description:
  - Creates a new key-encryption key and re-encrypts every version of every secret, each with a new
    data key. The cluster does this in small batches, and continues if the leader changes or the
    module is interrupted.
  - The secret values do not change, so no service is affected.
author:
  - The Warren authors (@warren)
options:
  max_age:
    description:
      - Rotate the key only if it is older than this, for example V(90d). V(0s) always rotates it.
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
      - With O(max_age=0s), every run rotates the keys.
seealso:
  - module: warren.core.warren_secret
"""

EXAMPLES = r"""
- name: Rotate the encryption key if it is older than 90 days
  warren.core.warren_secret_keys:
    max_age: 90d
"""

RETURN = r"""
keys:
  description:
    - The ID and creation time of the current key, the number of secret versions, and the number
      that still have to be re-encrypted. Empty if no secret has been created yet.
  returned: success
  type: dict
  sample: {id: 5f2c9a01, created_at: "2026-06-01T12:00:00+00:00", versions: 12, left: 0}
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
    from warren.model.errors import NotFound
    from warren.reports import credential_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {"max_age": {"type": "str", "default": "0s", "no_log": False}, **WAIT_ARGUMENTS}
    )
    run(module, lambda: rotate(module))


def rotate(module: WarrenModule) -> dict[str, Any]:
    """Rotates the key-encryption key if it is older than `max_age`."""
    max_age = module.duration("max_age")
    with module.client() as client:
        changed = client.rotate_secret_keys(older_than=max_age, dry_run=module.check_mode)
        if changed and module.params["wait"] and not module.check_mode:
            timeout = timedelta(seconds=module.params["wait_timeout"])
            rotations.wait_resealed(client, timeout=timeout)
        try:
            keys = credential_reports.secret_keys(client.get_secret_keys())
        except NotFound:
            keys = {}
    return {"changed": changed, "keys": keys}


if __name__ == "__main__":
    main()
