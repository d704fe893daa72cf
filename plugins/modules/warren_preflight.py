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
  - Checks abilities instead of the name of the system. An unknown system causes only a warning.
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
  floating_addresses:
    description:
      - The floating addresses that the host will compete for, as the filter
        P(warren.core.floating_addresses#filter) returns them.
      - Each must be in a subnet of the host unless it has a takeover hook. To find out whether
        another host has a new one, the host connects to its port 80.
    type: list
    elements: dict
    default: []
    version_added: 0.4.0
  known_addresses:
    description: The floating addresses that the cluster already has, and that may therefore answer.
    type: list
    elements: str
    default: []
    version_added: 0.4.0
  border_port:
    description:
      - The UDP port for links if the host will be a border node, and otherwise V(0).
    type: int
    default: 0
    version_added: 0.3.0
  proxies:
    description:
      - Whether the host will run tasks with a proxy. What prevents that causes only a warning.
    type: bool
    default: false
    version_added: 0.3.0
  networks:
    description:
      - Networks that the cluster will use, by name.
      - They must not overlap each other or a network that the host already has a route to. A larger
        network behind a gateway is allowed.
    type: dict
    default: {}
  extra_task_networks:
    description:
      - Extra task networks of the cluster. They are checked like O(networks).
    type: list
    elements: str
    default: []
    version_added: 0.3.0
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
    version_added: 0.3.0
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
  allow_fips:
    description:
      - Whether to accept a host in FIPS mode, although WireGuard and Warren's other cryptography
        are not FIPS validated.
    type: bool
    default: false
    version_added: 0.3.0
  foreign_firewalls:
    description:
      - How to handle a firewall that blocks Warren's traffic, if Warren may not or cannot add its
        rules. Plain iptables and nftables rules are never a problem on a host that is a node.
    type: str
    choices: [refuse, warn, ignore]
    default: refuse
  firewall:
    description:
      - Traffic that the host's firewalls must allow, in addition to O(udp_ports) and the ports
        for O(edge). The options are those of M(warren.core.warren_firewall).
      - Without this option, only the forwarding of the default task network is checked.
    type: dict
    version_added: 0.3.0
    suboptions:
      managed:
        description:
          - Whether Warren will add the missing rules. Otherwise, they are handled according to
            O(foreign_firewalls).
        type: bool
        default: true
      public_address:
        description: Address at which clients reach this host, if it is not O(advertise_address).
        type: str
        default: ""
        version_added: 0.4.0
      tcp_ports:
        description: TCP ports that other hosts connect to outside the mesh.
        type: list
        elements: int
        default: []
      outgoing_tcp_ports:
        description: TCP ports of other hosts that this host connects to outside the mesh.
        type: list
        elements: int
        default: []
        version_added: 0.4.0
      vrrp:
        description: Whether the host exchanges VRRP advertisements with other ingress nodes.
        type: bool
        default: false
        version_added: 0.4.0
      mesh_interface:
        description: Name of the mesh interface.
        type: str
        default: warren0
      mesh_network:
        description: Network of the mesh addresses.
        type: str
        default: ""
      task_networks:
        description: Networks of the cluster's tasks.
        type: list
        elements: str
        default: []
      zones:
        description: The firewalld zones in which the ports must be open.
        type: list
        elements: str
        default: []
  components:
    description: Whether to find out which of the installed components are unchanged.
    type: bool
    default: false
    version_added: 0.4.0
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
current_components:
  description:
    - The digests of the installed components, for M(warren.core.warren_install).
    - The list is empty without O(components), and if the host differs from any of them.
  returned: success
  type: list
  elements: str
  version_added: 0.4.0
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
import json
import os
import socket
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.firewall import firewalls
from ansible_collections.warren.core.plugins.module_utils.host import (
    apparmor,
    components,
    dpkg,
    floating_addresses,
    haproxy_package,
    host_files,
    host_hardening,
    host_kernel,
    host_networks,
    host_system,
    installed,
    runtimes,
    selinux,
)
from ansible_collections.warren.core.plugins.module_utils.host.programs import output

CONTAINERD_VERSION_MIN = "1.6"
EDGE_UNIT = Path("/etc/systemd/system/warren-edge.service")
DAEMON_DIRECTORIES = (Path("/var/lib/warren"), Path("/var/log/warren"))
"""The directories that systemd creates for the daemons."""
AGENT_CONFIG = Path("/etc/warren/warren.toml")
NODE_FILE = Path("/var/lib/warren/node.json")
BORDER_KEY = Path("/var/lib/warren/border.key")
MESH_KEY = Path("/var/lib/warren/mesh.key")
SOCKET = Path("/run/warren/warren.sock")


class Report:
    """Collects the results of checks. A check that fails to run does not stop the others."""

    def __init__(self) -> None:
        self.problems: list[str] = []
        self.warnings: list[str] = []

    def refuse(self, subject: str, check: Callable[..., list[str]], *arguments: Any) -> None:
        self.problems.extend(self._run(subject, check, arguments))

    def warn(self, subject: str, check: Callable[..., list[str]], *arguments: Any) -> None:
        self.warnings.extend(self._run(subject, check, arguments))

    def _run(
        self, subject: str, check: Callable[..., list[str]], arguments: tuple[Any, ...]
    ) -> list[str]:
        try:
            return check(*arguments)
        except Exception as error:  # noqa: BLE001 - any host must get a report
            self.warnings.append(f"could not check {subject}: {type(error).__name__}: {error}")
            return []


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "advertise_address": {"type": "str", "default": ""},
            "tcp_ports": {"type": "list", "elements": "int", "default": []},
            "udp_ports": {"type": "list", "elements": "int", "default": []},
            "edge": {"type": "bool", "default": False},
            "floating_addresses": {"type": "list", "elements": "dict", "default": []},
            "known_addresses": {"type": "list", "elements": "str", "default": []},
            "border_port": {"type": "int", "default": 0},
            "proxies": {"type": "bool", "default": False},
            "networks": {"type": "dict", "default": {}},
            "extra_task_networks": {"type": "list", "elements": "str", "default": []},
            "releases": {"type": "list", "elements": "str", "default": ["bookworm", "trixie"]},
            "runtime": {"type": "str", "choices": list(runtimes.CHOICES), "default": "auto"},
            "packages": {"type": "list", "elements": "str", "default": []},
            "min_memory_mb": {"type": "int", "default": 0},
            "min_disk_mb": {"type": "int", "default": 0},
            "max_clock_skew": {"type": "float", "default": 5},
            "allow_fips": {"type": "bool", "default": False},
            "foreign_firewalls": {
                "type": "str",
                "choices": ["refuse", "warn", "ignore"],
                "default": "refuse",
            },
            "firewall": {"type": "dict", "options": firewalls.OPTIONS},
            "components": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    if sys.version_info < (3, 9):
        module.fail_json(msg="Warren requires Python 3.9 or later")
    try:
        packages = dpkg.packages()
        host = gather_facts(module.params, packages)
    except Exception as error:  # noqa: BLE001 - the roles must not act on incomplete facts
        problem = f"could not gather the host's facts: {type(error).__name__}: {error}"
        module.fail_json(msg=problem, problems=[problem])
    report = Report()
    check_system(report, host, module.params, packages)
    check_abilities(report, host, module.params)
    check_networks(report, host, module.params)
    for line in report.warnings:
        module.warn(line)
    module.exit_json(
        changed=False,
        problems=report.problems,
        current_components=current_components(module, packages),
        time=time.time(),
        ansible_facts={
            "warren_host": host,
            "warren_portable_runtime": runtimes.installed_portable(),
        },
    )


def current_components(module: AnsibleModule, packages: list[dpkg.InstalledPackage]) -> list[str]:
    """Returns no digests after an error. The installation then runs, and reports it."""
    try:
        return components.current(module, packages) if module.params["components"] else []
    except Exception:  # noqa: BLE001 - the record may be from another version of Warren
        return []


def gather_facts(options: dict[str, Any], packages: list[dpkg.InstalledPackage]) -> dict[str, Any]:
    """Returns the value of the fact `warren_host`."""
    host = {
        **host_system.describe(),
        **host_kernel.describe(),
        **installed.describe(packages),
        "address": host_networks.reachable_address(options["advertise_address"]),
        "apparmor": apparmor.describe(),
        "selinux": selinux.mode(),
        "member": membership(),
        "mesh_key": mesh_key(),
        "keepalive_peers": host_files.toml_strings(AGENT_CONFIG).get("mesh_keepalive_peers", "all"),
        "serves": manager_is_running(),
        "edge": EDGE_UNIT.exists(),
        "border": os.access(BORDER_KEY, os.F_OK),
        "own_haproxy": haproxy_package.is_used_by_host(),
        "firewalls": firewalls.detect(),
        "containerd": containerd_directories(Path("/etc/containerd/config.toml")),
    }
    name = runtimes.select(options["runtime"], host, options["releases"], runtimes.installed_name())
    return {**host, "runtime": runtimes.describe(name, host["release"])}


def check_system(
    report: Report,
    host: dict[str, Any],
    options: dict[str, Any],
    packages: list[dpkg.InstalledPackage],
) -> None:
    runtime, releases = host["runtime"]["name"], options["releases"]
    has_runtime = runtimes.installed_name()
    report.refuse("the system", host_system.problems, host, options)
    report.refuse("the runtime", runtimes.problems, runtime, host, releases, has_runtime)
    report.refuse("the kernel", host_kernel.problems, host)
    report.refuse("Warren's directories", host_system.directory_problems, DAEMON_DIRECTORIES)
    report.refuse("the required programs", host_system.program_problems, host)
    if runtime == "system":
        report.refuse("the installed packages", package_problems, options["packages"], packages)
    report.warn("the name of the system", host_system.system_warnings, host, releases)
    report.warn("the optional programs", host_system.program_warnings)
    report.warn("nft", host_system.nft_warnings, host)
    report.warn("AppArmor", apparmor.warnings, host["apparmor"])
    report.warn("SELinux", host_hardening.selinux_warnings, host["selinux"])
    if options["proxies"]:
        report.warn("HAProxy", haproxy_package.warnings, host)
        report.warn("the kernel's modules", host_kernel.redirect_warnings)


def check_abilities(report: Report, host: dict[str, Any], options: dict[str, Any]) -> None:
    """Runs the checks that earlier releases lacked.

    A host that already has the system runtime may predate them, and must stay upgradable, so it
    only gets warnings.
    """
    add = report.warn if runtimes.installed_name() == "system" else report.refuse
    add("the system's versions", host_system.version_problems, host)
    add("the cgroup controllers", host_kernel.controller_problems)
    add("the mount options", host_hardening.noexec_problems)
    add("fapolicyd", host_hardening.fapolicyd_problems)
    if not options["allow_fips"]:
        add("FIPS mode", host_hardening.fips_problems)


def check_networks(report: Report, host: dict[str, Any], options: dict[str, Any]) -> None:
    edge_ports = host_networks.EDGE_PORTS if options["edge"] else []
    border_ports = [options["border_port"]] if options["border_port"] else []
    networks = options["networks"] | {
        f"warren_cluster_extra_task_networks[{position}]": network
        for position, network in enumerate(options["extra_task_networks"])
    }
    for protocol, ports, need in (
        ("tcp", options["tcp_ports"], "Warren needs it"),
        ("udp", options["udp_ports"], "Warren needs it"),
        ("tcp", edge_ports, host_networks.EDGE_PORT_HINT),
        ("udp", border_ports, host_networks.BORDER_PORT_HINT),
    ):
        report.refuse(
            "the ports", host_networks.port_problems, protocol, ports, need, host["mesh_key"]
        )
    routes = host_files.read(Path("/proc/net/route"))
    report.refuse("the routes", host_networks.network_problems, networks, routes)
    floating = (options["floating_addresses"], options["known_addresses"], host["address"])
    report.refuse("the floating addresses", floating_addresses.problems, *floating, networks)
    add = report.refuse if options["foreign_firewalls"] == "refuse" else report.warn
    add("the firewalls", firewalls.problems, host["address"], options, edge_ports)
    report.warn("Podman's network", host_networks.podman_problems, networks)
    report.warn("nm-cloud-setup", host_networks.cloud_setup_warnings)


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
    settings = host_files.toml_strings(config)
    return {key: settings[key] for key in ("root", "state") if key in settings}


if __name__ == "__main__":
    main()
