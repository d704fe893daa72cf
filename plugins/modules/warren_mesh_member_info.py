#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_mesh_member_info
short_description: Get a host's configuration in a standalone WireGuard mesh
version_added: 0.1.0
description:
  - Returns the host's own settings and its stored peers in a mesh that M(warren.core.warren_mesh)
    configured. Requires only the Python standard library, and C(wg) for the public key.
author:
  - The Warren authors (@warren)
options:
  endpoint:
    description:
      Address at which other hosts reach this host. If empty, the underlay address from the host's
      mesh configuration is used.
    type: str
    default: ""
extends_documentation_fragment:
  - warren.core.attributes.info
seealso:
  - module: warren.core.warren_mesh
"""

EXAMPLES = r"""
- name: Get the mesh configuration of the host
  warren.core.warren_mesh_member_info:
  register: mesh
"""

RETURN = r"""
public_key:
  description: WireGuard public key of the host. Empty if the host has no key.
  returned: success
  type: str
endpoint:
  description: Address at which other hosts reach this host.
  returned: success
  type: str
mtu:
  description: Largest mesh MTU that this address's interface or route supports. V(0) if unknown.
  returned: success
  type: int
agent:
  description: Whether the agent, which maintains the mesh, is installed.
  returned: success
  type: bool
config:
  description: The mesh configuration that M(warren.core.warren_mesh) wrote. Empty if there is none.
  returned: success
  type: dict
"""

import json
import socket
import subprocess
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.host import runtimes

CONFIG = Path("/etc/warren/mesh.json")
KEY = Path("/var/lib/warren/mesh.key")
PROGRAM = Path("/opt/warren/venv/bin/warren-mesh")
IP_MTU = 14
OVERHEAD = 80
MTU_MIN = 1280
MTU_MAX = 1420


def main() -> None:
    module = AnsibleModule(
        argument_spec={"endpoint": {"type": "str", "default": ""}}, supports_check_mode=True
    )
    config = read_config()
    endpoint = config.get("underlay_address", "") or module.params["endpoint"]
    module.exit_json(
        changed=False,
        public_key=public_key(),
        endpoint=module.params["endpoint"] or endpoint,
        mtu=mtu_of(module.params["endpoint"] or endpoint),
        agent=PROGRAM.exists(),
        config=config,
    )


def read_config() -> dict[str, Any]:
    with suppress(OSError, ValueError):
        found = json.loads(CONFIG.read_text(encoding="utf-8"))
        if isinstance(found, dict):
            return found
    return {}


def public_key() -> str:
    with suppress(OSError, subprocess.CalledProcessError):
        done = subprocess.run(
            ["wg", "pubkey"],
            input=KEY.read_text(encoding="ascii"),
            capture_output=True,
            text=True,
            check=True,
            env={"PATH": runtimes.search_path()},
        )
        return done.stdout.strip()
    return ""


def mtu_of(address: str) -> int:
    with suppress(OSError, ValueError, subprocess.CalledProcessError):
        done = subprocess.run(
            ["ip", "-json", "address"],
            capture_output=True,
            text=True,
            check=True,
            env={"PATH": runtimes.search_path()},
        )
        for link in json.loads(done.stdout):
            if any(each.get("local") == address for each in link.get("addr_info", ())):
                return _mesh_mtu(int(link["mtu"]))
    # An address that NAT translates is on no interface, so the route to it decides.
    with suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        if address:
            probe.connect((address, 9))  # This selects a route, and sends nothing.
            return _mesh_mtu(probe.getsockopt(socket.IPPROTO_IP, IP_MTU))
    return 0


def _mesh_mtu(underlay_mtu: int) -> int:
    return max(MTU_MIN, min(MTU_MAX, underlay_mtu - OVERHEAD))


if __name__ == "__main__":
    main()
