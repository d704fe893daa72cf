#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_cloudflare
short_description: Manage the DNS records and WAF rules of a Cloudflare tunnel
version_added: 0.3.0
description:
  - Points host names at a tunnel, and manages the tunnel's WAF custom rules, through Cloudflare's
    API. The role C(cloudflared) uses this module.
  - It removes only the records and rules that it created for the same tunnel.
  - It reads all zones before it changes any of them.
author:
  - The Warren authors (@warren)
options:
  tunnel:
    description: ID of the tunnel.
    type: str
    required: true
  zones:
    description: Names of the zones to manage, such as V(example.com).
    type: list
    elements: str
    required: true
  hostnames:
    description:
      - Names that get a proxied CNAME record for the tunnel. If omitted, no record is changed.
      - A name outside O(zones) causes a warning.
    type: list
    elements: str
  replace_records:
    description: Whether to delete other A, AAAA and CNAME records of O(hostnames).
    type: bool
    default: false
  waf_rules:
    description: Custom rules for each of the zones, in order. If omitted, no rule is changed.
    type: list
    elements: dict
    suboptions:
      name:
        description: Name of the rule, which Cloudflare shows as its description.
        type: str
        required: true
      expression:
        description: The requests that the rule applies to, in Cloudflare's Rules language.
        type: str
        required: true
      action:
        description: What to do with these requests.
        type: str
        choices: [block, managed_challenge, js_challenge, challenge, log, skip]
        default: block
      action_parameters:
        description: Parameters of the action, as the API defines them.
        type: dict
      enabled:
        description: Whether the rule is in effect.
        type: bool
        default: true
  api_token:
    description: API token that can read the zones, and edit their DNS records and WAF rules.
    type: str
    required: true
  api_url:
    description: Base URL of the API.
    type: str
    default: https://api.cloudflare.com/client/v4
attributes:
  check_mode:
    description: Can run in check mode and return changed status without changing anything.
    support: full
    details:
      - Cloudflare validates the expression of a rule only when the rule is stored.
  diff_mode:
    description: Will return the records and rules that change.
    support: full
"""

EXAMPLES = r"""
- name: Publish the shop, and block requests for its admin pages
  warren.core.warren_cloudflare:
    tunnel: 6ff42ae2-765d-4adf-8112-31c55c1551ef
    zones: [example.com]
    hostnames: [shop.example.com]
    waf_rules:
      - name: Block the admin pages
        expression: starts_with(http.request.uri.path, "/admin")
    api_token: "{{ vaulted_cloudflare_token }}"
"""

RETURN = r"""
changes:
  description: What was changed, or would be in check mode.
  returned: always
  type: list
  elements: str
  sample: ["DNS records of example.com"]
"""

import json
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from http import HTTPStatus
from typing import Any, NamedTuple
from uuid import UUID

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.cloudflare import (
    cloudflare_plans as plans,
)
from ansible_collections.warren.core.plugins.module_utils.cloudflare.cloudflare_api import (
    CloudflareError,
    Zone,
)

ACTIONS = ["block", "managed_challenge", "js_challenge", "challenge", "log", "skip"]


class Change(NamedTuple):
    subject: str
    before: str
    after: str
    apply: Callable[[], None]


def main() -> None:
    rule = {
        "name": {"type": "str", "required": True},
        "expression": {"type": "str", "required": True},
        "action": {"type": "str", "choices": ACTIONS, "default": "block"},
        "action_parameters": {"type": "dict"},
        "enabled": {"type": "bool", "default": True},
    }
    module = AnsibleModule(
        argument_spec={
            "tunnel": {"type": "str", "required": True},
            "zones": {"type": "list", "elements": "str", "required": True},
            "hostnames": {"type": "list", "elements": "str"},
            "replace_records": {"type": "bool", "default": False},
            "waf_rules": {"type": "list", "elements": "dict", "options": rule},
            "api_token": {"type": "str", "required": True, "no_log": True},
            "api_url": {"type": "str", "default": "https://api.cloudflare.com/client/v4"},
        },
        supports_check_mode=True,
    )
    result: dict[str, Any] = {"changed": False, "changes": [], "diff": []}
    try:
        for change in list(plan(module)):
            if not module.check_mode:
                change.apply()
            headers = dict.fromkeys(("before_header", "after_header"), change.subject)
            result["diff"].append({"before": change.before, "after": change.after, **headers})
            result["changes"].append(change.subject)
            result["changed"] = True
    except (CloudflareError, ValueError) as error:
        module.fail_json(msg=str(error), **result)
    module.exit_json(**result)


def plan(module: AnsibleModule) -> Iterator[Change]:
    """Yields a zone's WAF rules before its records, so that no name is published unprotected."""
    params = module.params
    try:
        tunnel = str(UUID(params["tunnel"]))
    except ValueError:
        raise ValueError(f"tunnel: {params['tunnel']!r} is not a tunnel's ID") from None
    token = params["api_token"].strip()
    if not (token.isascii() and token.isprintable()):
        raise ValueError("api_token: must be one line of ASCII text")
    zones = sorted({plans.dns_name(name) for name in params["zones"]})
    if not zones:
        raise ValueError("zones: is empty: list the tunnel's zones, such as example.com")
    hostnames = sorted({plans.dns_name(name) for name in params["hostnames"] or []})
    for hostname in hostnames:
        if not plans.zone_of(hostname, zones):
            module.warn(f"{hostname} gets no DNS record, because it is not in {', '.join(zones)}")
    rules = plans.wanted_rules(tunnel, params["waf_rules"] or [])
    for name in zones:
        zone = Zone(params["api_url"], token, name)
        if params["waf_rules"] is not None:
            yield from plan_rules(zone, tunnel, rules)
        if params["hostnames"] is not None:
            inside = [each for each in hostnames if plans.zone_of(each, zones) == name]
            yield from plan_records(zone, tunnel, inside, replace=params["replace_records"])


def plan_rules(zone: Zone, tunnel: str, wanted: Sequence[plans.Rule]) -> Iterator[Change]:
    try:
        rules = zone.rules()
    except CloudflareError as error:
        if wanted or error.status != HTTPStatus.FORBIDDEN:
            raise
        return  # A token needs no WAF permission unless it manages rules.
    current = plans.own_rules(tunnel, rules)
    if current != wanted:
        before, after = (
            json.dumps(each, indent=2, sort_keys=True, ensure_ascii=False) + "\n"
            for each in (current, wanted)
        )
        apply = partial(zone.replace_rules, plans.merged_rules(tunnel, rules, wanted))
        yield Change(f"WAF rules of {zone.name}", before, after, apply)


def plan_records(
    zone: Zone, tunnel: str, hostnames: Sequence[str], *, replace: bool
) -> Iterator[Change]:
    changes = plans.record_changes(tunnel, hostnames, zone.records(), replace=replace)
    if changes.removed or changes.added:
        before, after = (
            "".join(f"{plans.describe_record(record)}\n" for record in records)
            for records in (changes.removed, changes.added)
        )
        apply = partial(zone.change_records, changes)
        yield Change(f"DNS records of {zone.name}", before, after, apply)


if __name__ == "__main__":
    main()
