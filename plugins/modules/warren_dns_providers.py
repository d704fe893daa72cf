#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_dns_providers
short_description: Test and install the DNS providers for DNS-01 challenges
version_added: 0.4.0
description:
  - Runs on a manager. Writes the settings of C(warren-dns-hook) to C(/etc/warren/acme-dns.json),
    which only root can read.
  - New settings are first tested by setting and removing a TXT record in each zone. If that fails,
    the file is not changed.
  - Unchanged settings are checked without a write, and a failure is only a warning, so that a
    provider's outage stops no playbook.
author:
  - The Warren authors (@warren)
options:
  zones:
    description:
      - The zones, in the format of the variable C(warren_acme_dns).
      - Pass them through C(to_json). Otherwise, Ansible hides the names of the zones in messages.
    type: json
    required: true
attributes:
  check_mode:
    description:
      Verifies the credentials without setting a record, if the agent has the hook's libraries.
    support: full
  diff_mode:
    description: Shows no differences, because the settings contain credentials.
    support: none
"""

EXAMPLES = r"""
- name: Install the DNS providers
  warren.core.warren_dns_providers:
    zones: "{{ zones | to_json }}"
  vars:
    zones:
      - zone: corp.example
        provider: cloudflare
        options: {auth_token: "{{ vault_cloudflare_token }}"}
"""

RETURN = r"""
verified:
  description: Whether the providers accepted the credentials in this run.
  returned: success
  type: bool
"""

import json
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import managed_files

HOOK = Path("/opt/warren/venv/bin/warren-dns-hook")
SETTINGS = Path("/etc/warren/acme-dns.json")
NO_LIBRARIES = 69
"""The hook's exit code if its libraries are not installed."""


def main() -> None:
    module = AnsibleModule(
        argument_spec={"zones": {"type": "json", "required": True, "no_log": True}},
        supports_check_mode=True,
    )
    try:
        content = json.dumps(json.loads(module.params["zones"]), sort_keys=True)
    except ValueError:
        module.fail_json(msg="zones: is not JSON")
    is_new = managed_files.read(SETTINGS) != content
    changed = is_new or SETTINGS.stat().st_mode & 0o777 != 0o600
    code, problem = NO_LIBRARIES, f"{HOOK} is not installed: run site.yml"
    if HOOK.exists():
        verb = "test" if is_new and not module.check_mode else "check"
        command = [str(HOOK), "--settings", str(SETTINGS), verb, "--stdin"]
        code, _stdout, stderr = module.run_command(command, data=content)
        problem = stderr.strip().rpartition("\n")[2]
    if code == NO_LIBRARIES and module.check_mode:
        module.warn("the DNS providers cannot be checked until the hook's libraries are installed")
    elif code and is_new:
        module.fail_json(msg=problem)
    elif code:
        module.warn(f"certificates cannot be ordered with DNS-01: {problem}")
    if changed and not module.check_mode:
        managed_files.write(SETTINGS, content.encode(), 0o600)
    module.exit_json(changed=changed, verified=not code)


if __name__ == "__main__":
    main()
