#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_mesh
short_description: Configure a host as a member of a standalone WireGuard mesh
version_added: 0.1.0
description:
  - Configures the host's WireGuard interface with the drivers of the Warren agent, without a
    cluster. Also writes C(/etc/warren/mesh.json), which C(warren-mesh) uses to maintain that
    configuration. The module must run as root with the agent's Python interpreter.
  - Peers are updated individually. Unchanged peers are not touched, and no session is interrupted.
  - The private key, C(/var/lib/warren/mesh.key), is generated on the host if it is missing, and
    never leaves the host.
author:
  - The Warren authors (@warren)
options:
  interface:
    description: Name of the interface.
    type: str
    default: warren0
  driver:
    description:
      - WireGuard implementation to use. V(userspace) requires a running wireguard-go for the
        interface, which the C(wireguard) role sets up.
    type: str
    choices: [kernel, userspace]
    default: kernel
  underlay_address:
    description: Address of this host outside the mesh.
    type: str
    required: true
  address:
    description: Address of this host in the mesh.
    type: str
    required: true
  network:
    description: Network that contains all mesh addresses.
    type: str
    required: true
  subnet:
    description: Subnet that is routed through this host.
    type: str
    default: ""
  listen_port:
    description: UDP port that WireGuard listens on.
    type: int
    default: 51820
  mtu:
    description: MTU of the interface. V(0) derives it from the MTU of this host's underlay network.
    type: int
    default: 0
  keepalive:
    description: Interval between keepalive packets to an idle peer, in seconds. V(0) disables them.
    type: int
    default: 25
  peers:
    description: The other hosts in the mesh. Peers that are not listed are removed.
    type: list
    elements: dict
    default: []
    suboptions:
      name:
        description: Name of the peer, used in messages.
        type: str
        required: true
      public_key:
        description: WireGuard public key of the peer.
        type: str
        required: true
      endpoint:
        description: Underlay endpoint of the peer, as C(address:port).
        type: str
        required: true
      address:
        description: Mesh address of the peer.
        type: str
        required: true
      subnet:
        description: Subnet that is routed through the peer.
        type: str
        default: ""
attributes:
  check_mode:
    description: Compares the configuration file and the interface with the desired state.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: full
seealso:
  - module: warren.core.warren_mesh_member_info
"""

EXAMPLES = r"""
- name: Connect this host to one peer
  warren.core.warren_mesh:
    underlay_address: 192.0.2.1
    address: 10.86.0.1
    network: 10.86.0.0/16
    peers:
      - name: other
        public_key: Xk0pGzq1…=
        endpoint: 192.0.2.2:51820
        address: 10.86.0.2
  vars:
    ansible_python_interpreter: /opt/warren/venv/bin/python
"""

RETURN = r"""
public_key:
  description: WireGuard public key of this host. Empty in check mode.
  returned: success
  type: str
"""

import asyncio
import json
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.api.warren import require_warren

CONFIG = Path("/etc/warren/mesh.json")


def main() -> None:
    """Runs the module."""
    peer = {
        "name": {"type": "str", "required": True},
        "public_key": {"type": "str", "required": True, "no_log": False},
        "endpoint": {"type": "str", "required": True},
        "address": {"type": "str", "required": True},
        "subnet": {"type": "str", "default": ""},
    }
    module = AnsibleModule(
        argument_spec={
            "interface": {"type": "str", "default": "warren0"},
            "driver": {"type": "str", "choices": ["kernel", "userspace"], "default": "kernel"},
            "underlay_address": {"type": "str", "required": True},
            "address": {"type": "str", "required": True},
            "network": {"type": "str", "required": True},
            "subnet": {"type": "str", "default": ""},
            "listen_port": {"type": "int", "default": 51820},
            "mtu": {"type": "int", "default": 0},
            "keepalive": {"type": "int", "default": 25, "no_log": False},
            "peers": {"type": "list", "elements": "dict", "default": [], "options": peer},
        },
        supports_check_mode=True,
    )
    require_warren(module)
    from warren.model.errors import WarrenError

    try:
        result = configure(module)
    except WarrenError as error:
        module.fail_json(msg=str(error))
    else:
        module.exit_json(**result)


def configure(module: AnsibleModule) -> dict[str, Any]:
    """Writes the configuration file and applies it to the interface."""
    from warren.worker import plain_mesh

    values = dict(module.params)
    values["peers"] = sorted(values["peers"], key=lambda peer: str(peer["name"]))
    mesh = plain_mesh.parse(values)
    before = CONFIG.read_text(encoding="utf-8") if CONFIG.exists() else ""
    after = json.dumps(values, indent=2, sort_keys=True) + "\n"
    changed, driver = before != after, mesh.driver()
    if not changed and hasattr(driver, "is_applied"):  # Older agents cannot inspect the interface.
        changed = not asyncio.run(driver.is_applied(mesh.config))
    key = ""
    if not module.check_mode:
        if before != after:
            write(after)
        key = asyncio.run(apply_config(mesh))
    header = {"before_header": str(CONFIG), "after_header": str(CONFIG)}
    return {
        "changed": changed,
        "public_key": key,
        "diff": {"before": before, "after": after, **header},
    }


async def apply_config(mesh: Any) -> str:
    """Applies the configuration and returns the public key.

    The daemon does the same but only logs its errors. Applying it here reports them to the user.
    """
    driver = mesh.driver()
    await driver.apply(mesh.config)
    key: str = await driver.public_key()
    return key


def write(text: str) -> None:
    """Writes the configuration file atomically. It is world-readable because it has no secrets."""
    CONFIG.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    draft = CONFIG.with_name(f".{CONFIG.name}.new")
    draft.write_text(text, encoding="utf-8")
    draft.chmod(0o644)
    draft.replace(CONFIG)


if __name__ == "__main__":
    main()
