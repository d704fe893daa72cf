#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_preflight
short_description: Gather facts about a host and check that it can become a node
version_added: 0.1.0
description:
  - Gathers all facts that the Warren roles need about a host in a single call, without changing
    anything.
  - Fails if the host does not meet the requirements, and reports all problems together.
  - The corresponding action plugin compares the host's clock with that of the control node. It
    reads the time before and after the call, so that a slow connection is not mistaken for clock
    skew.
author:
  - The Warren authors (@warren)
options:
  advertise_address:
    description:
      - Address or hostname at which other nodes reach this host.
      - A hostname is resolved on the host. If it resolves to a loopback address, the host's source
        address for outgoing traffic is used instead.
    type: str
    default: ""
  tcp_ports:
    description: TCP ports that Warren will listen on.
    type: list
    elements: int
    default: []
  udp_ports:
    description: UDP ports that Warren will listen on.
    type: list
    elements: int
    default: []
  edge:
    description:
      - Whether the host will be an ingress node, which needs ports 80 and 443.
    type: bool
    default: false
    version_added: 0.2.0
  networks:
    description:
      - Networks that the cluster will use, by name.
      - They must not overlap each other or a network that the host already has a route to. A larger
        network behind a gateway is allowed.
    type: dict
    default: {}
  extra_task_networks:
    description:
      - Extra task networks of the cluster. They are checked like O(networks), and need the same ufw
        rules as O(ufw.task_network).
    type: list
    elements: str
    default: []
    version_added: 0.2.0
  releases:
    description: Codenames of the Debian releases that can use the system runtime.
    type: list
    elements: str
    default: [bookworm, trixie]
  runtime:
    description:
      - The runtime that the host will use. V(system) consists of Debian's packages, and V(portable)
        is self-contained under C(/opt/warren).
      - With V(auto), a host keeps the runtime that it has. A new host gets V(system) if it runs one
        of O(releases), and V(portable) otherwise.
    type: str
    choices: [auto, system, portable]
    default: auto
    version_added: 0.2.0
  packages:
    description:
      - Debian packages that the system runtime will install. No installed package may conflict with
        them.
    type: list
    elements: str
    default: []
    version_added: 0.2.0
  min_memory_mb:
    description: Minimum memory of the host, in MiB.
    type: int
    default: 0
  min_disk_mb:
    description:
      Minimum free space in C(/var/lib), in MiB. Checked only on hosts that are not nodes yet.
    type: int
    default: 0
  max_clock_skew:
    description: Maximum difference between the clocks of the host and the control node, in seconds.
    type: float
    default: 5
  foreign_firewalls:
    description: How to handle other firewalls on the host that drop forwarded traffic.
    type: str
    choices: [refuse, warn, ignore]
    default: refuse
  ufw:
    description:
      - Traffic that an active ufw must allow, in addition to O(udp_ports) and the ports for
        O(edge).
      - Missing rules are handled according to O(foreign_firewalls). Without this option, ufw is
        treated like any other firewall.
    type: dict
    version_added: 0.2.0
    suboptions:
      tcp_ports:
        description: TCP ports that other nodes connect to outside the mesh.
        type: list
        elements: int
        default: []
      task_network:
        description: Network of the cluster's tasks.
        type: str
        required: true
      mesh_interface:
        description: Name of the mesh interface.
        type: str
        default: warren0
attributes:
  check_mode:
    description: The module changes nothing, so it behaves the same in check mode.
    support: full
  diff_mode:
    description: Will return details on what has changed.
    support: N/A
"""

EXAMPLES = r"""
- name: Check that the host can become a manager
  warren.core.warren_preflight:
    tcp_ports: [7443, 7444, 7445]
    udp_ports: [51820]
"""

RETURN = r"""
problems:
  description: The problems that were found, one line each.
  returned: always
  type: list
  elements: str
ansible_facts:
  description:
    - Facts about the host, under the key C(warren_host).
    - C(warren_portable_runtime) describes the installed portable runtime, and is empty without one.
  returned: always
  type: dict
"""

import contextlib
import ctypes
import ipaddress
import itertools
import json
import os
import platform
import re
import shutil
import socket
import struct
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import (
    apparmor,
    dpkg,
    firewalls,
    installed,
    runtimes,
    wireguard_ports,
)
from ansible_collections.warren.core.plugins.module_utils.programs import output

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
CONTAINERD_VERSION_MIN = "1.6"
WARREN_UNITS = (
    "/warren-manager.service",
    "/warren-worker.service",
    "/warren-wireguard.service",
    "/warren-edge.service",
)
EDGE_PORTS = [80, 443]
EDGE_PORT_HINT = (
    "the HTTP ingress needs it: stop that program, or remove the host from warren_edges"
)
EDGE_UNIT = Path("/etc/systemd/system/warren-edge.service")
NO_INTERFACE = "*"
"""The interface shown for a reject route, which a node has for its unused task addresses."""
MESH_INTERFACE = "warren0"
PODMAN_NETWORK = "10.88.0.0/16"
"""Podman's default subnet. The last configuration file that sets `default_subnet` overrides it."""
PODMAN_CONFIGURATION = (
    "usr/share/containers/containers.conf",
    "etc/containers/containers.conf",
    "etc/containers/containers.conf.d/*.conf",
)
DAEMON_DIRECTORIES = (Path("/var/lib/warren"), Path("/var/log/warren"))
"""The directories that systemd creates for the daemons."""
AGENT_CONFIG = Path("/etc/warren/warren.toml")
NODE_FILE = Path("/var/lib/warren/node.json")
MESH_KEY = Path("/var/lib/warren/mesh.key")
SOCKET = Path("/run/warren/warren.sock")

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
RTF_GATEWAY = 0x2
LISTENING = {"tcp": "0A", "udp": "07"}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "advertise_address": {"type": "str", "default": ""},
            "tcp_ports": {"type": "list", "elements": "int", "default": []},
            "udp_ports": {"type": "list", "elements": "int", "default": []},
            "edge": {"type": "bool", "default": False},
            "networks": {"type": "dict", "default": {}},
            "extra_task_networks": {"type": "list", "elements": "str", "default": []},
            "releases": {"type": "list", "elements": "str", "default": ["bookworm", "trixie"]},
            "runtime": {"type": "str", "choices": list(runtimes.CHOICES), "default": "auto"},
            "packages": {"type": "list", "elements": "str", "default": []},
            "min_memory_mb": {"type": "int", "default": 0},
            "min_disk_mb": {"type": "int", "default": 0},
            "max_clock_skew": {"type": "float", "default": 5},
            "foreign_firewalls": {
                "type": "str",
                "choices": ["refuse", "warn", "ignore"],
                "default": "refuse",
            },
            "ufw": {
                "type": "dict",
                "options": {
                    "tcp_ports": {"type": "list", "elements": "int", "default": []},
                    "task_network": {"type": "str", "required": True},
                    "mesh_interface": {"type": "str", "default": MESH_INTERFACE},
                },
            },
        },
        supports_check_mode=True,
    )
    packages = dpkg.packages()
    host = gather_facts(module.params["advertise_address"]) | installed.describe(packages)
    releases, has_runtime = module.params["releases"], runtimes.installed_name()
    runtime = runtimes.select(module.params["runtime"], host, releases, has_runtime)
    host["runtime"] = runtimes.describe(runtime, host["release"])
    edge_ports = EDGE_PORTS if module.params["edge"] else []
    networks = module.params["networks"] | {
        f"warren_cluster_extra_task_networks[{position}]": network
        for position, network in enumerate(module.params["extra_task_networks"])
    }
    problems = [
        *system_problems(host, module.params),
        *runtimes.problems(runtime, host, releases, has_runtime),
        *kernel_problems(host),
        *directory_problems(DAEMON_DIRECTORIES),
        *package_problems(module.params["packages"] if runtime == "system" else [], packages),
        *port_problems("tcp", module.params["tcp_ports"]),
        *port_problems("udp", module.params["udp_ports"]),
        *port_problems("tcp", edge_ports, EDGE_PORT_HINT),
        *network_problems(networks, Path("/proc/net/route").read_text()),
    ]
    firewall_problems = firewalls.problems(host["address"], module.params, edge_ports)
    if module.params["foreign_firewalls"] == "refuse":
        problems += firewall_problems
    else:
        for line in firewall_problems:
            module.warn(line)
    for line in (*podman_problems(networks), *apparmor.warnings(host["apparmor"])):
        module.warn(line)
    module.exit_json(
        changed=False,
        problems=problems,
        time=time.time(),
        ansible_facts={
            "warren_host": host,
            "warren_portable_runtime": runtimes.installed_portable(),
        },
    )


def gather_facts(advertise: str) -> dict[str, Any]:
    """Returns facts about the host, independent of Warren's requirements."""
    release = os_release()
    return {
        "distribution": release.get("ID", ""),
        "release": release.get("VERSION_CODENAME", ""),
        "name": release.get("PRETTY_NAME", platform.system()),
        "architecture": ARCHITECTURES.get(platform.machine(), platform.machine()),
        "python": platform.python_version(),
        "address": reachable_address(advertise),
        "cgroup": cgroup_version(),
        "cgroup_mixed": cgroup_mixed(),
        "apparmor": apparmor.describe(),
        "cap_sys_resource": has_capability(CAP_SYS_RESOURCE),
        "wireguard": wireguard_driver(),
        "memory_mb": memory_mb(),
        "disk_free_mb": disk_free_mb(Path("/var/lib")),
        "member": membership(),
        "mesh_key": mesh_key(),
        "keepalive_peers": toml_settings(AGENT_CONFIG).get("mesh_keepalive_peers", "all"),
        "serves": manager_is_running(),
        "edge": EDGE_UNIT.exists(),
        "containerd": containerd_directories(Path("/etc/containerd/config.toml")),
    }


def system_problems(host: dict[str, Any], params: dict[str, Any]) -> list[str]:
    found = []
    if os.geteuid() != 0:
        found.append("the module is not running as root: set ansible_become: true")
    if host["architecture"] not in ARCHITECTURES.values():
        found.append(f"architecture {host['architecture']} is not supported")
    if host["runtime"]["name"] == "system" and sys.version_info < (3, 11):
        found.append(f"the host has Python {host['python']}, but the agent requires 3.11 or later")
    if not Path("/run/systemd/system").is_dir():
        found.append("the init system is not systemd, which is required to run the agent")
    if not host["address"]:
        found.append(
            f"{params['advertise_address'] or 'the host'} has no reachable IPv4 address: "
            "set warren_advertise_address"
        )
    if host["memory_mb"] < params["min_memory_mb"]:
        found.append(
            f"the host has {host['memory_mb']} MiB of memory, but needs {params['min_memory_mb']} "
            "MiB"
        )
    if not host["member"] and host["disk_free_mb"] < params["min_disk_mb"]:
        free = host["disk_free_mb"]
        found.append(f"/var/lib has {free} MiB free, but needs {params['min_disk_mb']} MiB")
    return found


def kernel_problems(host: dict[str, Any]) -> list[str]:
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


def directory_problems(directories: Iterable[Path]) -> list[str]:
    """Reports directories that are symbolic links. systemd allows links only in their parent
    paths.
    """
    return [
        f"{directory} is a symbolic link to {directory.readlink()}, which prevents systemd from "
        "starting the daemons: replace it with a directory and mount the disk there"
        for directory in directories
        if directory.is_symlink()
    ]


def package_problems(
    names: list[str], installed_packages: list[dpkg.InstalledPackage]
) -> list[str]:
    """Reports installed packages that conflict with Warren's, or are too old to substitute for
    them.
    """
    found = dpkg.conflicts(names, installed_packages)
    runtime = dpkg.find(names, installed_packages).get("containerd")
    # The distribution's own containerd package is upgraded during installation.
    if runtime and runtime.name != "containerd" and runtime.older_than(CONTAINERD_VERSION_MIN):
        found.append(
            f"package {runtime.name} provides containerd {runtime.version}, but Warren requires "
            f"{CONTAINERD_VERSION_MIN} or later: upgrade it"
        )
    return found


def port_problems(protocol: str, ports: list[int], need: str = "Warren needs it") -> list[str]:
    """Reports the ports that other programs listen on, with the name of each program."""
    taken = listeners(protocol, set(ports))
    # No process owns the socket of a kernel WireGuard interface, so query WireGuard first.
    known = wireguard_ports.owners(MESH_INTERFACE, mesh_key()) if protocol == "udp" else {}
    found = []
    for port in sorted(taken):
        owner = known[port] if port in known else owner_of(taken[port])
        if owner:
            found.append(f"port {port}/{protocol} is in use by {owner}, but {need}")
    return found


def listeners(protocol: str, ports: set[int]) -> dict[int, str]:
    """Returns the inode of the listening socket for each of the ports that is in use."""
    found = {}
    for table in (f"/proc/net/{protocol}", f"/proc/net/{protocol}6"):
        with contextlib.suppress(OSError):
            for line in Path(table).read_text(encoding="ascii").splitlines()[1:]:
                columns = line.split()
                port = int(columns[1].rpartition(":")[2], 16)
                if port in ports and columns[3] == LISTENING[protocol]:
                    found[port] = columns[9]
    return found


def owner_of(inode: str) -> str:
    """Describes the process that owns a socket. Returns an empty string if it belongs to Warren."""
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            for descriptor in (process / "fd").iterdir():
                if str(descriptor.readlink()) != f"socket:[{inode}]":
                    continue
                if any(unit in (process / "cgroup").read_text() for unit in WARREN_UNITS):
                    return ""
                return f"{(process / 'comm').read_text().strip()} (pid {process.name})"
    return "the kernel or a process that is not visible on this host"


def network_problems(networks: dict[str, str], routes: str) -> list[str]:
    """Reports cluster networks that overlap each other or one of the host's routes."""
    found, parsed = [], {}
    for name, text in networks.items():
        try:
            parsed[name] = ipaddress.IPv4Network(text)
        except ValueError as error:
            found.append(f"{name} is not an IPv4 network: {error}")
    for (name, network), (other, taken) in itertools.combinations(parsed.items(), 2):
        if network.overlaps(taken):
            found.append(f"{name} {network} overlaps {other} {taken}")
    for line in routes.splitlines()[1:]:
        columns = line.split()
        interface, destination, flags, mask = columns[0], columns[1], columns[3], columns[7]
        route = ipaddress.IPv4Network(f"{decode_address(destination)}/{decode_address(mask)}")
        if interface in (MESH_INTERFACE, "lo", NO_INTERFACE) or route.prefixlen in (0, 32):
            continue  # Skip Warren's own routes, the default route and task routes.
        for name, network in parsed.items():
            direct = not int(flags, 16) & RTF_GATEWAY
            if route.overlaps(network) and (direct or route.subnet_of(network)):
                found.append(
                    f"{name} {network} overlaps the host's route to {route} on {interface}"
                )
    return found


def podman_problems(networks: dict[str, str], root: Path = Path("/")) -> list[str]:
    """Reports cluster networks that overlap Podman's default subnet.

    Podman creates that network with its first container, so the routing table may not show it yet.
    """
    if not (root / "usr/bin/podman").exists():
        return []
    chosen = PODMAN_NETWORK
    for pattern in PODMAN_CONFIGURATION:
        for path in sorted(root.glob(pattern)):
            found = re.findall(
                r'^\s*default_subnet\s*=\s*"([^"]+)"', path.read_text(), re.MULTILINE
            )
            chosen = found[-1] if found else chosen
    return [
        f"{name} {network} overlaps podman's default subnet {chosen}: once podman starts a "
        "container, this host will route traffic for tasks on other nodes to podman; change "
        "default_subnet in /etc/containers/containers.conf"
        for name, network in networks.items()
        if overlap(chosen, network)
    ]


def overlap(one: str, other: str) -> bool:
    """Returns True if two networks overlap. Invalid networks are reported by another check."""
    with contextlib.suppress(ValueError):
        return ipaddress.IPv4Network(one).overlaps(ipaddress.IPv4Network(other))
    return False


def decode_address(address: str) -> str:
    """Converts a hexadecimal address from /proc to dotted-decimal notation."""
    return socket.inet_ntoa(bytes.fromhex(address)[::-1])


def reachable_address(advertise: str) -> str:
    """Returns the IPv4 address at which other hosts reach this one, or an empty string."""
    advertise = advertise.rpartition("@")[2]  # The hostname may have the form user@host.
    with contextlib.suppress(OSError, ValueError):
        if advertise:
            for response in socket.getaddrinfo(advertise, None, socket.AF_INET):
                address = str(response[-1][0])
                if not ipaddress.ip_address(address).is_loopback:
                    return address
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect(("198.51.100.1", 9))  # This only selects a source address.
        return str(probe.getsockname()[0])
    return ""


def membership() -> dict[str, Any]:
    """Returns the non-secret fields of node.json."""
    try:
        node = json.loads(NODE_FILE.read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    public = ("cluster", "cluster_id", "node_id", "name", "roles", "mesh_address", "api_port")
    return {key: node[key] for key in public if key in node}


def mesh_key() -> str:
    """Returns the host's mesh public key, which identifies the leftovers of an interrupted run."""
    with contextlib.suppress(OSError), MESH_KEY.open() as key:
        return output(["wg", "pubkey"], stdin=key).strip()
    return ""


def manager_is_running() -> bool:
    """Returns True if a manager on this host accepts connections on its Unix socket."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as channel:
        channel.settimeout(5)
        channel.connect(str(SOCKET))
        return True
    return False


def containerd_directories(config: Path) -> dict[str, str]:
    """Returns containerd's configured data directories, which may also hold unrelated
    containers.
    """
    settings = toml_settings(config)
    return {key: settings[key] for key in ("root", "state") if isinstance(settings.get(key), str)}


def toml_settings(path: Path) -> dict[str, Any]:
    """Returns the contents of a TOML file, or nothing if it cannot be read."""
    try:
        import tomllib

        return tomllib.loads(path.read_text(encoding="utf-8"))
    except (ImportError, OSError, ValueError):
        return {}


def cgroup_version() -> str:
    root = Path("/sys/fs/cgroup")
    if (root / "cgroup.controllers").exists():
        return "v2"
    return "v1" if any(root.glob("*/cgroup.procs")) else ""


def cgroup_mixed() -> bool:
    """Returns True if cgroup v2 has controllers alongside cgroup v1, which crun does not
    support.
    """
    controllers = Path("/sys/fs/cgroup/unified/cgroup.controllers")
    return controllers.exists() and bool(controllers.read_text(encoding="ascii").strip())


def has_capability(number: int) -> bool:
    """Returns True if the capability is in the bounding set. A containerized host may lack it."""
    status = Path("/proc/self/status").read_text(encoding="ascii")
    match = re.search(r"^CapBnd:\s*([0-9a-f]+)$", status, re.MULTILINE)
    return bool(match and int(match[1], 16) >> number & 1)


def has_filesystem(name: str) -> bool:
    if re.search(rf"\b{name}$", Path("/proc/filesystems").read_text(), re.MULTILINE):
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
    pattern = re.compile(rf"/{name}\.ko", re.MULTILINE)
    for file in ("modules.dep", "modules.builtin"):
        with contextlib.suppress(OSError):
            if pattern.search((directory / file).read_text()):
                return True
    return False


def memory_mb() -> int:
    match = re.search(r"^MemTotal:\s+(\d+) kB", Path("/proc/meminfo").read_text(), re.MULTILINE)
    return int(match[1]) // 1024 if match else 0


def disk_free_mb(path: Path) -> int:
    return shutil.disk_usage(path).free >> 20


def os_release() -> dict[str, str]:
    with contextlib.suppress(OSError):
        return dict(platform.freedesktop_os_release())
    return {}


if __name__ == "__main__":
    main()
