#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_autolock
short_description: Manage autolock and unlock the managers of a Warren cluster
version_added: 0.1.0
description:
  - With autolock, the encryption keys for secrets are themselves encrypted with a passphrase that
    is not stored on any host. After a restart, a manager cannot decrypt secrets until it is
    unlocked. All its other functions keep working.
  - The passphrase never leaves the machine where the module runs. Run the module on the control
    node, so that the passphrase is not written to the disk of a cluster host, even in a temporary
    file.
author:
  - The Warren authors (@warren)
options:
  state:
    description:
      - V(unlocked) unlocks all reachable managers. It does nothing if autolock is disabled.
      - V(enabled) enables autolock with O(passphrase).
      - V(disabled) disables autolock.
    type: str
    choices: [unlocked, enabled, disabled]
    default: unlocked
  passphrase:
    description:
      - The unlock key, at least 8 characters long. Store it in Ansible Vault. Required unless
        O(state=disabled).
    type: str
  new_passphrase:
    description:
      - New unlock key, for O(state=enabled). If the cluster still uses O(passphrase), the module
        changes the unlock key, and all secrets are re-encrypted with new keys.
    type: str
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.attributes
  - warren.core.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: warren.core.warren_secret_keys
"""

EXAMPLES = r"""
- name: Enable autolock
  warren.core.warren_autolock:
    state: enabled
    passphrase: "{{ vault_unlock_key }}"

- name: Unlock the managers after a restart
  warren.core.warren_autolock:
    passphrase: "{{ vault_unlock_key }}"

- name: Change the passphrase
  warren.core.warren_autolock:
    state: enabled
    passphrase: "{{ vault_unlock_key_before }}"
    new_passphrase: "{{ vault_unlock_key }}"
"""

RETURN = r"""
autolock:
  description:
    - The autolock status. Shows whether and since when it is enabled, and whether each manager is
      locked (V(null) if the manager did not respond).
  returned: success
  type: dict
  sample:
    enabled: true
    since: "2026-06-01T12:00:00Z"
    managers: [{name: m1, locked: false}]
unlocked:
  description: Names of the managers that were unlocked, or would be in check mode.
  returned: success
  type: list
  elements: str
  sample: [m1]
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(FailedPrecondition), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: The invalid input, such as V(unlock key), if the error concerns one.
  returned: failure
  type: str
"""

from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, run

try:
    from warren.bootstrap import autolock
    from warren.model.errors import InvalidInput
    from warren.model.services import Secret
    from warren.reports import credential_reports
    from warren.store import locking, passphrases
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.views import AutolockView


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "state": {
                "type": "str",
                "choices": ["unlocked", "enabled", "disabled"],
                "default": "unlocked",
            },
            "passphrase": {"type": "str", "no_log": True},
            "new_passphrase": {"type": "str", "no_log": True},
        },
        required_if=[
            ("state", "unlocked", ("passphrase",)),
            ("state", "enabled", ("passphrase",)),
        ],
    )
    run(module, lambda: reconcile(module))


def reconcile(module: WarrenModule) -> dict[str, Any]:
    """Enables or disables autolock, or unlocks the managers, depending on `state`."""
    unlocked: tuple[str, ...] = ()
    with module.client() as client:
        view = client.get_autolock()
        match module.params["state"]:
            case "unlocked":
                unlocked = _unlock(module, client, view)
                changed = bool(unlocked)
            case "enabled":
                changed = _enable(module, client, view)
            case _:
                changed = view.lock is not None
                if changed and not module.check_mode:
                    autolock.turn_off(client)
        view = client.get_autolock()
    if view.lock is not None and (names := ", ".join(autolock.unresponsive(view))):
        module.warn(f"managers that did not respond and may still be locked: {names}")
    after = credential_reports.autolock(view)
    return {"changed": changed, "autolock": after, "unlocked": list(unlocked)}


def _unlock(module: WarrenModule, client: Client, view: AutolockView) -> tuple[str, ...]:
    if view.lock is None:
        return ()
    passphrase = Secret(module.params["passphrase"])
    if not module.check_mode:
        return autolock.unlock(client, passphrase)
    locking.open_lock(view.cluster_id, view.lock, passphrase)
    return autolock.locked(view)


def _enable(module: WarrenModule, client: Client, view: AutolockView) -> bool:
    """Enables autolock or changes its passphrase. Returns True if a change was needed."""
    passphrase = Secret(module.params["passphrase"])
    desired = Secret(module.params["new_passphrase"] or passphrase)
    passphrases.check(desired, locking.PASSPHRASE_NAME)
    if view.lock is not None and autolock.is_valid_passphrase(view, desired):
        return False
    if view.lock is not None and (
        desired == passphrase or not autolock.is_valid_passphrase(view, passphrase)
    ):
        raise InvalidInput(
            "does not match the cluster's current unlock key", path=locking.PASSPHRASE_NAME
        )
    if module.check_mode:
        return True
    if view.lock is None:
        autolock.turn_on(client, desired)
    else:
        autolock.change(client, passphrase, desired)
    return True


if __name__ == "__main__":
    main()
