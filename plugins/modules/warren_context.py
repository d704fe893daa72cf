#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_context
short_description: Manage a local context for connecting to a Warren cluster
version_added: 0.1.0
description:
  - Writes a context file to C(~/.config/warren/contexts). The modules and the C(warren) command use
    it to connect to a cluster. Set E(WARREN_CONFIG_DIR) to use a directory other than
    C(~/.config/warren).
  - The private key is generated locally and never leaves this machine. Only a certificate signing
    request is sent to a manager, which returns the certificate.
  - If the context does not exist, but E(WARREN_ENDPOINTS) or E(WARREN_CONTEXT) points to the
    cluster of that name, as in an AWX job, the module uses that credential and does not request or
    write anything.
  - A context without a key, whose user runs C(warren login), is kept as long as it has the
    cluster's CA.
author:
  - The Warren authors (@warren)
options:
  name:
    description: Name of the context, usually the name of the cluster.
    type: str
    required: true
  state:
    description:
      - V(requested) generates a private key and a certificate signing request, unless the context
        exists and its certificate has more than a third of its lifetime left.
      - V(present) writes the context file with O(certificate), or updates the O(endpoints) of an
        existing context.
      - V(absent) removes the context.
    type: str
    choices: [requested, present, absent]
    default: present
  certificate:
    description: Operator certificate in PEM format, issued for the most recent signing request.
    type: str
  ca_certificate:
    description: CA certificate of the cluster in PEM format. Required with O(certificate).
    type: str
  endpoints:
    description: Addresses of the managers, as C(host:port). Required with O(certificate).
    type: list
    elements: str
  cluster:
    description: Name of the cluster. Defaults to O(name).
    type: str
  ca_digest:
    description:
      - Digest of the cluster's CA, for O(state=requested). If the existing context belongs to a
        different CA, a new certificate is requested.
    type: str
  use:
    description: Whether to make this the current context.
    type: bool
    default: true
  keep_current:
    description:
      - Whether O(use) leaves another current context in place, unless this context is new or gets
        another CA.
    type: bool
    default: false
    version_added: 0.4.0
extends_documentation_fragment:
  - warren.core.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
    details:
      - Certificates and keys are not shown.
  idempotent:
    support: full
requirements:
  - python >= 3.11
  - The C(warren-cluster) Python package, from the C(agent) directory of this collection
seealso:
  - module: warren.core.warren_cluster
"""

EXAMPLES = r"""
- name: Create a certificate signing request
  warren.core.warren_context:
    name: demo
    state: requested
    ca_digest: "{{ warren.cluster.ca_digest }}"
  delegate_to: localhost
  register: request

- name: Sign the request on a manager
  warren.core.warren_cluster:
    operator_csr: "{{ request.csr }}"
  register: signed
  when: request.needed

- name: Save the certificate in a context
  warren.core.warren_context:
    name: demo
    certificate: "{{ signed.operator.certificate }}"
    ca_certificate: "{{ signed.operator.ca_certificate }}"
    endpoints: "{{ signed.operator.endpoints }}"
  delegate_to: localhost
  when: request.needed
"""

RETURN = r"""
needed:
  description: Whether this machine needs a new certificate.
  returned: success with O(state=requested)
  type: bool
csr:
  description:
    - The certificate signing request in PEM format. Empty if no certificate is needed, and in check
      mode if there is no key yet.
  returned: success with O(state=requested)
  type: str
file:
  description: Path of the context file. Empty if the credential comes from the environment.
  returned: success
  type: str
context:
  description:
    - The C(cluster), C(endpoints) and C(expires_at) of the context. Certificates and the key are
      not included. C(expires_at) is empty for a context without a key.
  returned: success with O(state=present)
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

from collections.abc import Callable
from datetime import datetime, timezone
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.diffs import to_yaml
from ansible_collections.warren.core.plugins.module_utils.api.warren import require_warren, run

try:
    from dataclasses import replace

    from warren.client import contexts, renewal
    from warren.client.connection import environment_of, normalise_endpoint
    from warren.client.contexts import Context
    from warren.model.errors import InvalidInput, NotFound
    from warren.model.pem import certificates_in
    from warren.pki import certificates
except ImportError as error:
    imports.failed(error)


def main() -> None:
    """Runs the module."""
    module = AnsibleModule(
        {
            "name": {"type": "str", "required": True},
            "state": {
                "type": "str",
                "choices": ["requested", "present", "absent"],
                "default": "present",
            },
            "certificate": {"type": "str"},
            "ca_certificate": {"type": "str"},
            "endpoints": {"type": "list", "elements": "str"},
            "cluster": {"type": "str"},
            "ca_digest": {"type": "str"},
            "use": {"type": "bool", "default": True},
            "keep_current": {"type": "bool", "default": False},
        },
        required_by={"certificate": ["ca_certificate", "endpoints"]},
        supports_check_mode=True,
    )
    require_warren(module)
    states = {"requested": requested, "present": present, "absent": absent}
    run(module, lambda: states[module.params["state"]](module))


def requested(module: AnsibleModule) -> dict[str, Any]:
    """Creates a key and a signing request unless a usable credential exists."""
    name = module.params["name"]
    if _from_environment(module.params):
        return {"changed": False, "file": "", "needed": False, "csr": ""}
    result = {"file": str(contexts.path_of(name)), "changed": False}
    known = _existing(name)
    if known and not known.client_key and _has_ca(known, module.params["ca_digest"]):
        return {**result, "needed": False, "csr": ""}
    # Contexts from older releases cannot renew themselves, so they are replaced now.
    if _is_usable(known, module.params["ca_digest"], certificates.renew_at) and known.renew_at:
        return {**result, "needed": False, "csr": ""}
    key = contexts.load_pending_key(name)
    if not key:
        result["changed"] = True
        if module.check_mode:
            return {**result, "needed": True, "csr": ""}
        key = certificates.new_key()
        contexts.save_pending_key(name, key)
    return {**result, "needed": True, "csr": certificates.signing_request(key, name)}


def present(module: AnsibleModule) -> dict[str, Any]:
    """Creates or updates the context file."""
    name, params = module.params["name"], module.params
    if not params["certificate"] and (from_environment := _from_environment(params)):
        return {"changed": False, "file": "", "context": _summary(from_environment)}
    before = _existing(name)
    after = _new_context(params) if params["certificate"] else _with_endpoints(before, params)
    was_current = contexts.current() == name
    is_new = before is None or before.ca_cert != after.ca_cert
    keeps_other = params["keep_current"] and not is_new and contexts.current() in contexts.names()
    use = params["use"] and not was_current and not keeps_other
    if not module.check_mode:
        if after != before:
            contexts.save(name, after)
            contexts.forget_pending_key(name)
        if use:
            contexts.use(name)
    summary_before = _summary(before) if before else {}
    return {
        "changed": after != before or use,
        "file": str(contexts.path_of(name)),
        "context": _summary(after),
        "diff": {
            "before_header": f"context {name}",
            "after_header": f"context {name}",
            "before": to_yaml({**summary_before, "current": was_current}),
            "after": to_yaml({**_summary(after), "current": was_current or use}),
        },
    }


def absent(module: AnsibleModule) -> dict[str, Any]:
    """Removes the context and any pending key."""
    name = module.params["name"]
    path = contexts.path_of(name)
    exists = path.exists() or bool(contexts.load_pending_key(name))
    if not module.check_mode:
        contexts.remove(name)
    return {"changed": exists, "file": str(path)}


def _existing(name: str) -> Context | None:
    try:
        return contexts.load(name)
    except (NotFound, InvalidInput):
        return None


def _from_environment(params: dict[str, Any]) -> Context | None:
    """Returns the credential from the environment, unless a context of that name exists.

    The module cannot renew that certificate, so it counts as usable until it expires.
    """
    if _existing(params["name"]):
        return None
    connection = environment_of(params["name"])
    if connection is None or connection.credentials is None:
        return None
    context = Context(
        cluster=params["name"],
        endpoints=connection.endpoints,
        ca_cert=connection.credentials.ca_cert,
        client_cert=connection.credentials.client_cert,
        client_key=connection.credentials.client_key,
    )
    return context if _is_usable(context, params["ca_digest"], _expires_at) else None


def _is_usable(
    context: Context | None, ca_digest: str | None, until: Callable[[str], datetime]
) -> bool:
    if context is None or not _has_ca(context, ca_digest):
        return False
    try:
        return datetime.now(timezone.utc) < until(context.client_cert)
    except (ValueError, InvalidInput):
        return False


def _has_ca(context: Context, ca_digest: str | None) -> bool:
    try:
        known = {certificates.digest(each).hex() for each in certificates_in(context.ca_cert)}
    except (ValueError, InvalidInput):
        return False
    return not ca_digest or ca_digest in known


def _expires_at(certificate: str) -> datetime:
    from cryptography import x509

    return x509.load_pem_x509_certificate(certificate.encode()).not_valid_after_utc


def _new_context(params: dict[str, Any]) -> Context:
    """Builds a context from the certificate and the local private key that matches it."""
    name = params["name"]
    before = _existing(name)
    keys = [contexts.load_pending_key(name), before.client_key if before else ""]
    for key in keys:
        if key and _key_matches(key, params["certificate"]):
            return renewal.certified(
                cluster=params["cluster"] or name,
                endpoints=tuple(normalise_endpoint(each) for each in params["endpoints"]),
                ca_cert=params["ca_certificate"].strip() + "\n",
                client_cert=params["certificate"].strip() + "\n",
                client_key=key,
            )
    raise InvalidInput("does not match any private key of this context", path="certificate")


def _with_endpoints(before: Context | None, params: dict[str, Any]) -> Context:
    if before is None:
        raise InvalidInput("is required because the context does not exist yet", path="certificate")
    endpoints = before.endpoints
    if params["endpoints"]:
        endpoints = tuple(normalise_endpoint(each) for each in params["endpoints"])
    return replace(before, cluster=params["cluster"] or before.cluster, endpoints=endpoints)


def _key_matches(key: str, certificate: str) -> bool:
    from cryptography import x509
    from cryptography.hazmat.primitives.serialization import load_pem_private_key

    try:
        public = x509.load_pem_x509_certificate(certificate.encode()).public_key()
    except ValueError:
        raise InvalidInput("is not a valid PEM certificate", path="certificate") from None
    return load_pem_private_key(key.encode(), None).public_key() == public


def _summary(context: Context) -> dict[str, Any]:
    end = _expires_at(context.client_cert).isoformat() if context.client_cert else ""
    return {
        "cluster": context.cluster,
        "endpoints": list(context.endpoints),
        "expires_at": end.replace("+00:00", "Z"),
    }


if __name__ == "__main__":
    main()
