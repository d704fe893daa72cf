# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    """Documents the connection options of all modules that call the cluster API."""

    DOCUMENTATION = r"""
options:
  endpoints:
    description:
      - Addresses of the managers, as C(host:port) or C(unix:///path/to/socket). One available
        manager is sufficient.
      - >-
        If omitted, the first of these that is available is used: the O(context) option, the
        E(WARREN_ENDPOINTS) environment variable (comma-separated), the E(WARREN_CONTEXT)
        environment variable, the current context in C(~/.config/warren), and, on a manager, its
        Unix socket.
    type: list
    elements: str
  ca_cert:
    description:
      - Path of the cluster's CA certificate in PEM format. Required with O(endpoints).
      - Defaults to the value of E(WARREN_CA_CERT).
    type: path
  client_cert:
    description:
      - Path of the client certificate in PEM format. Required with O(endpoints).
      - Defaults to the value of E(WARREN_CLIENT_CERT).
    type: path
  client_key:
    description:
      - Path of the private key for O(client_cert) in PEM format. Required with O(endpoints).
      - Defaults to the value of E(WARREN_CLIENT_KEY).
    type: path
  context:
    description:
      - Name of a context in C(~/.config/warren/contexts), as written by
        M(warren.core.warren_context).
      - Set E(WARREN_CONFIG_DIR) to use a directory other than C(~/.config/warren).
    type: str
  timeout:
    description: Timeout for each API call including its retries, in seconds.
    type: float
    default: 10.0
  origin:
    description:
      - Identifies the job that this Ansible task belongs to, for example by its URL. The cluster
        records it with each change, and M(warren.core.warren_apply) shows it when it reports drift.
      - Defaults to the value of E(WARREN_ORIGIN), or else to the playbook and, in AWX, the job
        number (E(JOB_ID)) and E(AWX_HOST).
    type: str
    version_added: 0.2.0
  show_values:
    description:
      - Whether diffs, drift reports and the result of a failed task show the values of C(env),
        C(args), C(labels) and other fields that may hold credentials.
      - The other results of a successful task always have these values. No result has the value
        of a secret.
      - If omitted, the variable C(warren_show_values) applies.
    type: bool
    default: false
    version_added: 0.4.0
  fail_on_exposure:
    description:
      - Whether the cluster refuses a change that makes something reachable or readable, such as a
        port, a route or a secret. In check mode, the task returns its plan and fails.
      - With or without this option, the result of such a change lists those things in C(exposure).
      - If omitted, the variable C(warren_fail_on_exposure) applies.
    type: bool
    default: false
    version_added: 0.4.0
requirements:
  - python >= 3.11
  - The C(warren-cluster) Python package, from the C(agent) directory of this collection
notes:
  - Run this on the control node (C(delegate_to=localhost)) or on a manager. On the control node, it
    uses Ansible's own Python interpreter unless C(ansible_python_interpreter) is set. On a manager,
    run it as root with C(ansible_python_interpreter=/opt/warren/venv/bin/python).
"""

    PLUGINS = r"""
options:
  endpoints:
    ini:
      - section: warren
        key: endpoints
    vars:
      - name: warren_endpoints
  ca_cert:
    ini:
      - section: warren
        key: ca_cert
    vars:
      - name: warren_ca_cert
  client_cert:
    ini:
      - section: warren
        key: client_cert
    vars:
      - name: warren_client_cert
  client_key:
    ini:
      - section: warren
        key: client_key
    vars:
      - name: warren_client_key
  context:
    ini:
      - section: warren
        key: context
    vars:
      - name: warren_context
  timeout:
    ini:
      - section: warren
        key: timeout
    vars:
      - name: warren_timeout
"""
