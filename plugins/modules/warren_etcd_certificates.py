#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_etcd_certificates
short_description: Issue and renew the certificates of an etcd member
version_added: 0.3.0
author:
  - The Warren authors (@warren)
extends_documentation_fragment:
  - warren.core.etcd
description:
  - Generates the keys of the member and of its administrator on the host, and signs them with the
    CA in C(/etc/warren-etcd). etcd uses a renewed certificate without a restart.
options:
  address:
    description: IPv4 address of the member.
    type: str
    required: true
  days:
    description: Lifetime of the certificates. They are renewed when less than half of it remains.
    type: int
    required: true
  ca_certificate:
    description: Certificate of the CA to store if the host has none. If omitted, a CA is created.
    type: str
  ca_key:
    description: Private key of that CA.
    type: str
"""

EXAMPLES = r"""
- name: Issue the certificates
  warren.core.warren_etcd_certificates:
    address: 203.0.113.11
    days: 1825
"""

RETURN = r"""
"""

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.etcd import etcd_certificates, etcd_host
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_certificates import Subject
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import CONFIG
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_modules import Operation


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "address": {"type": "str", "required": True},
            "days": {"type": "int", "required": True},
            "ca_certificate": {"type": "str"},
            "ca_key": {"type": "str", "no_log": True},
        },
        required_together=[("ca_certificate", "ca_key")],
        supports_check_mode=True,
    )
    Operation(module).run(ensure)


def ensure(operation: Operation) -> None:
    params, key, certificate = operation.params, CONFIG / "ca.key", CONFIG / "ca.crt"
    if not certificate.exists() and operation.change(f"store the CA in {CONFIG}"):
        CONFIG.mkdir(exist_ok=True)
        CONFIG.chmod(0o755)
        etcd_host.write(key, params["ca_key"] or etcd_certificates.new_key(), 0o600)
        etcd_host.write(certificate, params["ca_certificate"] or etcd_certificates.new_ca(key))
    ensure_certificate(operation, "member", "warren-etcd-member", params["address"])
    ensure_certificate(operation, "admin", "root")


def ensure_certificate(operation: Operation, stem: str, name: str, address: str = "") -> None:
    key, path, days = CONFIG / f"{stem}.key", CONFIG / f"{stem}.crt", operation.params["days"]
    if not key.exists():
        if not operation.change(f"generate {key}"):
            operation.change(f"issue {path}")
            return
        etcd_host.write(key, etcd_certificates.new_key(), 0o640 if address else 0o600)
    subject = Subject(name, etcd_certificates.public_key(key), address)
    is_current = etcd_certificates.is_current(etcd_host.read(path), subject, days)
    if not is_current and operation.change(f"issue {path}"):
        etcd_host.write(path, etcd_certificates.issue(subject, days))


if __name__ == "__main__":
    main()
