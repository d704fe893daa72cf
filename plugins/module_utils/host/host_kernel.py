# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the features of a host's kernel, for `warren_preflight`."""

from __future__ import annotations

import contextlib
import ctypes
import os
import platform
import re
import socket
import struct
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host.host_files import read

CONTROLLERS = ("cpu", "memory", "pids")

CAP_SYS_RESOURCE = 24
CLONE_NEWNET = 0x40000000
NLM_F_REQUEST = 0x1
NLM_F_ACK = 0x4
NLM_F_EXCL = 0x200
NLM_F_CREATE = 0x400
NLMSG_ERROR = 2
RTM_NEWLINK = 16
NFT_GETGEN = 10 << 8 | 16
NETLINK_ROUTE = 0
NETLINK_NETFILTER = 12


def describe(root: Path = Path("/")) -> dict[str, Any]:
    return {
        "cgroup": cgroup_version(root),
        # crun does not support cgroup v2 controllers alongside cgroup v1.
        "cgroup_mixed": bool(read(root / "sys/fs/cgroup/unified/cgroup.controllers").strip()),
        "dbus": has_system_bus(root),
        "cap_sys_resource": has_capability(CAP_SYS_RESOURCE, root),
        "wireguard": wireguard_driver(),
    }


def has_system_bus(root: Path) -> bool:
    """Returns True if D-Bus accepts connections. Its socket file remains after it has stopped."""
    with socket.socket(socket.AF_UNIX) as bus:
        bus.settimeout(5)
        try:
            bus.connect(str(root / "run/dbus/system_bus_socket"))
        except OSError:
            return False
    return True


def problems(host: Mapping[str, Any]) -> list[str]:
    found = []
    if not has_filesystem("overlay"):
        found.append("the kernel does not support overlayfs, which containers require")
    if not has_nftables():
        found.append("the kernel does not support nftables, which published ports require")
    if host["wireguard"] == "userspace" and not Path("/dev/net/tun").exists():
        found.append(
            "the kernel has neither WireGuard nor /dev/net/tun; the mesh requires one of them"
        )
    if not host["cgroup"]:
        found.append("no cgroup hierarchy is mounted at /sys/fs/cgroup")
    return found


def controller_problems(root: Path = Path("/")) -> list[str]:
    """Reports the cgroup controllers that task limits need and the host lacks."""
    mount, version = root / "sys/fs/cgroup", cgroup_version(root)
    if version == "v2":
        available = read(mount / "cgroup.controllers").split()
    else:
        available = [name for name in CONTROLLERS if os.access(mount / name, os.F_OK)]
    missing = [name for name in CONTROLLERS if name not in available]
    if not version or not missing:
        return []
    remedy = "enable them in the kernel, or delegate them if the host is a container"
    if missing == ["memory"]:
        remedy = (
            "add cgroup_enable=memory to the kernel command line (on a Raspberry Pi, in "
            "/boot/firmware/cmdline.txt) and reboot"
        )
    return [
        f"cgroup controllers that task limits need are missing ({', '.join(missing)}): {remedy}"
    ]


def redirect_warnings(root: Path = Path("/")) -> list[str]:
    """Reports a kernel that cannot redirect a task's calls to its proxy.

    The kernel loads the module when the first proxy uses it. A host that is a container has no list
    of modules, so nothing is known about it.
    """
    directory = root / "lib/modules" / platform.release()
    loadable, built_in = read(directory / "modules.dep"), read(directory / "modules.builtin")
    if not loadable or "/nft_redir.ko" in built_in or (root / "sys/module/nft_redir").exists():
        return []
    if "/nft_redir.ko" not in loadable:
        problem = "the kernel lacks the module nft_redir: install it"
    elif read(root / "proc/sys/kernel/modules_disabled").strip() == "1":
        problem = "the kernel may not load nft_redir: list it in /etc/modules-load.d and reboot"
    else:
        return []
    return [f"tasks with a proxy will fail, because {problem}, or set warren_node_proxies to false"]


def cgroup_version(root: Path) -> str:
    mount = root / "sys/fs/cgroup"
    if os.access(mount / "cgroup.controllers", os.F_OK):
        return "v2"
    with contextlib.suppress(OSError):
        return "v1" if any(mount.glob("*/cgroup.procs")) else ""
    return ""


def has_capability(number: int, root: Path) -> bool:
    """Returns True if the capability is in the bounding set. A containerized host may lack it."""
    match = re.search(r"^CapBnd:\s*([0-9a-f]+)$", read(root / "proc/self/status"), re.MULTILINE)
    return bool(match and int(match[1], 16) >> number & 1)


def has_filesystem(name: str) -> bool:
    if re.search(rf"\b{name}$", read(Path("/proc/filesystems")), re.MULTILINE):
        return True
    return module_available(name)


def has_nftables() -> bool:
    generation = struct.pack("=BBH", 0, 0, 0)
    code = netlink(NETLINK_NETFILTER, NFT_GETGEN, NLM_F_REQUEST | NLM_F_ACK, generation)
    return code == 0 or module_available("nf_tables")


def wireguard_driver() -> str:
    """Returns `kernel` if the kernel can create a WireGuard interface, and `userspace` otherwise.

    The test runs in a separate network namespace.
    """
    child = os.fork()
    if child == 0:
        code = 1
        try:
            libc = ctypes.CDLL(None, use_errno=True)
            if libc.unshare(CLONE_NEWNET) == 0:
                code = 0 if _create_wireguard() == 0 else 2
        finally:
            os._exit(code)
    status = os.waitpid(child, 0)[1]
    known = {0: True, 2: False}.get(os.waitstatus_to_exitcode(status))
    if known is None:
        known = Path("/sys/module/wireguard").exists() or module_available("wireguard")
    return "kernel" if known else "userspace"


def _create_wireguard() -> int:
    def attribute(kind: int, content: bytes) -> bytes:
        padding = b"\0" * (-len(content) % 4)
        return struct.pack("=HH", len(content) + 4, kind) + content + padding

    link = struct.pack("=BxHiII", 0, 0, 0, 0, 0)
    name = attribute(3, b"probe0\0")
    kind = attribute(18, attribute(1, b"wireguard"))
    flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL
    return netlink(NETLINK_ROUTE, RTM_NEWLINK, flags, link + name + kind)


def netlink(family: int, kind: int, flags: int, payload: bytes) -> int:
    """Sends a netlink request. Returns 0 on success, or else the error number."""
    try:
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, family) as channel:
            channel.settimeout(5)
            channel.send(struct.pack("=IHHII", len(payload) + 16, kind, flags, 1, 0) + payload)
            response = channel.recv(65536)
    except OSError as error:
        return error.errno or 1
    response_type = struct.unpack_from("=IH", response)[1]
    return -struct.unpack_from("=i", response, 16)[0] if response_type == NLMSG_ERROR else 0


def module_available(name: str) -> bool:
    """Returns True if the kernel module is built in or loadable, without loading it."""
    directory = Path("/lib/modules") / platform.release()
    lists = ("modules.dep", "modules.builtin")
    return any(f"/{name}.ko" in read(directory / file) for file in lists)
