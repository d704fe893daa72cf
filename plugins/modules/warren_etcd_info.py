#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_etcd_info
short_description: Describe a host as a member and as a client of etcd
version_added: 0.3.0
author:
  - The Warren authors (@warren)
extends_documentation_fragment:
  - warren.core.etcd
description:
  - Reads only the host's files and sockets, so it also works while etcd is down.
  - Fails if a file cannot be read, so that an error is never mistaken for an empty host.
options:
  address:
    description: Address or hostname at which the host's member listens. Omit it for other hosts.
    type: str
  client_port:
    description: The member's port for clients.
    type: int
    default: 2379
  peer_port:
    description: The member's port for other members.
    type: int
    default: 2380
"""

EXAMPLES = r"""
- name: Describe the host
  warren.core.warren_etcd_info:
    address: 203.0.113.11
"""

RETURN = r"""
member:
  description: The member's URLs and CA certificate, whether it has data, and its C(problems).
  returned: success
  type: dict
manager:
  description: The node's name and storage engine, and its etcd prefix, public key and certificate.
  returned: success
  type: dict
"""

import json
import os
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.etcd import etcd_host
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_modules import Operation
from ansible_collections.warren.core.plugins.module_utils.host import (
    host_files,
    host_networks,
    host_system,
    runtimes,
)

NODE_STATE = Path("/var/lib/warren")
NODE_CONFIG = Path("/etc/warren")
PROBE_SECONDS = 3


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "address": {"type": "str"},
            "client_port": {"type": "int", "default": 2379},
            "peer_port": {"type": "int", "default": 2380},
        },
        supports_check_mode=True,
    )
    Operation(module).run(lambda each: {"member": member(each.params), "manager": manager()})


def member(params: dict[str, Any]) -> dict[str, Any]:
    found = {
        "is_installed": etcd_host.PROGRAMS.parent.exists(),
        "has_data": etcd_host.has_data(),
        "ca": etcd_host.read(etcd_host.CONFIG / "ca.crt"),
        "record": etcd_host.read_record(),
    }
    if not params["address"]:
        return found
    address = host_networks.reachable_address(params["address"])
    ports = (
        () if found["has_data"] or found["record"] else (params["client_port"], params["peer_port"])
    )
    unresolved = f"{params['address']} has no IPv4 address: set warren_etcd_address"
    return {
        **found,
        "address": address,
        "architecture": host_system.describe()["architecture"],
        "client_url": f"https://{address}:{params['client_port']}",
        "peer_url": f"https://{address}:{params['peer_port']}",
        "problems": list(port_problems(address, ports)) if address else [unresolved],
    }


def port_problems(address: str, ports: tuple[int, ...]) -> Iterator[str]:
    for port in ports:
        try:
            listener = socket.create_server((address, port))
        except OSError as error:
            yield (
                f"etcd cannot listen on {address}:{port} ({os.strerror(error.errno)}): set "
                "warren_etcd_address, or warren_etcd_client_port and warren_etcd_peer_port"
            )
            continue
        with listener:
            if not receives_connections(listener):
                yield (
                    f"connections to {address}:{port} would not reach etcd, probably because a "
                    "service publishes that port: change the service's port, or set "
                    "warren_etcd_client_port and warren_etcd_peer_port"
                )


def receives_connections(listener: socket.socket) -> bool:
    """Returns whether the host can connect to its own listener.

    A published port can be bound, because it is a NAT rule and has no socket.
    """
    listener.settimeout(PROBE_SECONDS)
    try:
        with socket.create_connection(listener.getsockname(), PROBE_SECONDS):
            listener.accept()[0].close()
    except OSError:
        return False
    return True


def manager() -> dict[str, Any]:
    settings = host_files.toml_strings(NODE_CONFIG / "etcd.toml")
    return {
        "has_agent": runtimes.AGENT.exists(),
        "name": read_json(NODE_STATE / "node.json").get("name", ""),
        "engine": read_json(NODE_STATE / "store.json").get("engine", "raft"),
        "prefix": settings.get("prefix", ""),
        "has_password": "password" in settings,
        "public_key": etcd_host.read(NODE_CONFIG / "etcd/manager.pub"),
        "certificate": etcd_host.read(NODE_CONFIG / "etcd/manager.crt"),
    }


def read_json(path: Path) -> dict[str, Any]:
    try:
        return dict(json.loads(etcd_host.read(path) or "{}"))
    except ValueError as error:
        raise etcd_host.EtcdError(f"{path} is corrupted: {error}") from None


if __name__ == "__main__":
    main()
