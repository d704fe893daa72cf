#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_rollout_info
short_description: Get information about rollouts and revisions in a Warren cluster
version_added: 0.1.0
description:
  - Returns the latest rollout of every service, or the recent rollouts of one service and the
    revisions that it can be rolled back to.
  - O(label_selectors) matches the labels of the services.
author:
  - The Warren authors (@warren)
options:
  service:
    description: Name of the service. If omitted, all services are selected.
    type: str
  live:
    description: Whether to return only rollouts that have not finished.
    type: bool
    default: false
extends_documentation_fragment:
  - warren.core.connection
  - warren.core.selectors
  - warren.core.stale
  - warren.core.attributes.actiongroup
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_rollout
"""

EXAMPLES = r"""
- name: Get the rollouts that are in progress
  warren.core.warren_rollout_info:
    live: true
  register: under_way

- name: Check that no rollout is in progress
  ansible.builtin.assert:
    that: under_way.rollouts | length == 0

- name: Get the latest rollouts of one team's services
  warren.core.warren_rollout_info:
    label_selectors: [team=shop]

- name: Poll the rollout of web instead of holding a connection open
  warren.core.warren_rollout_info:
    service: web
  register: web
  until: web.rollouts[0].decided
  delay: 10
  retries: 60
"""

RETURN = r"""
rollouts:
  description:
    - The rollouts, in the format of M(warren.core.warren_rollout). The rollouts of a service are
      ordered newest first.
    - Empty if there are no rollouts or the service does not exist.
  returned: success
  type: list
  elements: dict
revisions:
  description:
    - The retained revisions of O(service), newest first. Empty if O(service) is not set.
  returned: success
  type: list
  elements: dict
  contains:
    revision:
      description: Number of the revision.
      type: int
      returned: always
    current:
      description: Whether this is the service's desired revision.
      type: bool
      returned: always
    tasks:
      description: Number of tasks of this revision that should be running.
      type: int
      returned: always
    created_at:
      description: Time at which the revision was created.
      type: str
      returned: always
    completed_at:
      description:
        Time at which a rollout to this revision last completed. Null if none has completed.
      type: str
      returned: always
    reason:
      description: Reason why the last rollout to this revision was rolled back, if it was.
      type: str
      returned: always
    template:
      description: Task template of the revision. Fields that have their default value are omitted.
      type: dict
      returned: always
exists:
  description: Whether any rollout was found.
  returned: success
  type: bool
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput) or V(Unavailable).
  returned: failure
  type: str
path:
  description: Name of the invalid option, if the error concerns one.
  returned: failure
  type: str
"""

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    SELECTOR_ARGUMENTS,
    WarrenModule,
    label_matcher,
    run,
)

try:
    from warren.client import Client
    from warren.model.errors import NotFound
    from warren.reports import rollout_reports
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = WarrenModule(
        {
            "service": {"type": "str"},
            "live": {"type": "bool", "default": False},
            "stale": {"type": "bool", "default": False},
            **SELECTOR_ARGUMENTS,
        }
    )
    run(module, lambda: read(module))


def read(module: WarrenModule) -> dict[str, Any]:
    """Returns the requested rollouts and revisions."""
    service, stale = module.params["service"] or "", module.params["stale"]
    revisions: list[dict[str, Any]] = []
    with module.client() as client:
        selected = matching_services(module, client)
        try:
            found = client.list_rollouts(service, live=module.params["live"], stale=stale)
            views = tuple(view for view in found if selected is None or view.service in selected)
            if service and (selected is None or service in selected):
                revisions = rollout_reports.history(client.get_history(service, stale=stale))[
                    "revisions"
                ]
        except NotFound:
            views = ()
    return {
        "changed": False,
        "exists": bool(views),
        "rollouts": [rollout_reports.rollout(view) for view in views],
        "revisions": revisions,
    }


def matching_services(module: WarrenModule, client: Client) -> set[str] | None:
    """Returns the names of the services that match the label selectors, or None without
    selectors.
    """
    matches = label_matcher(module)
    if not module.params["label_selectors"]:
        return None
    views = client.list_services(stale=module.params["stale"], summary=True)
    specs = [view.service.spec for view in views]
    return {spec.name for spec in specs if matches(spec.labels)}


if __name__ == "__main__":
    main()
