"""An Ansible connection to a bare host that does not exist, for `tests/bench/control_node.py`.

It receives each module as a real host would, and returns a fixed result without running it.
"""

import json
import time
from typing import Any

from ansible.plugins.connection import ConnectionBase
from ansible_collections.warren.core.plugins.module_utils.host import runtimes

DOCUMENTATION = """
name: simulated
short_description: Return fixed module results
description: Simulates a bare Debian host.
author: The Warren authors
extends_documentation_fragment:
  - connection_pipelining
"""
FACTS = {
    "distribution": "debian",
    "release": "trixie",
    "architecture": "amd64",
    "package_manager": "apt",
    "cgroup": "v2",
    "cgroup_mixed": False,
    "dbus": True,
    "apparmor": {"enabled": False, "usable": False, "loaded": False},
    "cap_sys_resource": True,
    "wireguard": "kernel",
    "member": {},
    "selinux": "disabled",
    "mesh_key": "",
    "keepalive_peers": "all",
    "serves": False,
    "edge": False,
    "border": False,
    "own_haproxy": False,
    "firewalls": [],
    "runtime": runtimes.describe("system", "trixie"),
    "containerd": {},
    "packages": {},
    "enabled": [],
    "running": [],
    "paths": {},
    "volume_drivers": {"managed": [], "mounted": []},
}


class Connection(ConnectionBase):  # type: ignore[misc]
    transport = "simulated"
    has_pipelining = True

    def exec_command(
        self, cmd: str, in_data: bytes | None = None, sudoable: bool = True
    ) -> tuple[int, bytes, bytes]:
        result: dict[str, Any] = {"changed": True, "changes": {}, "outdated": []}
        if b"modules.warren_preflight" in (in_data or b""):
            host = {**FACTS, "address": self._play_context.remote_addr}
            result = {"problems": [], "time": time.time(), "ansible_facts": {"warren_host": host}}
        return 0, json.dumps(result).encode(), b""

    def put_file(self, in_path: str, out_path: str) -> None:
        raise NotImplementedError("modules are pipelined, and check mode copies no files")

    def fetch_file(self, in_path: str, out_path: str) -> None:
        raise NotImplementedError("site.yml fetches no files")

    def close(self) -> None:
        """Does nothing, because there is no connection."""

    def _connect(self) -> "Connection":
        return self
