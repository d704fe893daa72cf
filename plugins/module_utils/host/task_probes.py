# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the isolation tests that `warren.core.security.isolation` plans for this node's tasks.

A test opens a TCP connection from a task's network namespace, sends nothing, and closes it. A
connection that fails counts only if two controls succeed: the node itself reaches the target, and
the task reaches its node.

An address is refused unless it is in a network that Warren has routed on this host.
"""

from __future__ import annotations

import contextlib
import ctypes
import errno
import ipaddress
import json
import os
import socket
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from ansible_collections.warren.core.plugins.module_utils.host import security_facts
from ansible_collections.warren.core.plugins.module_utils.host.host_files import read

PROBES_MAX = 160
TIMEOUT = 2.5
"""The seconds to wait for a connection, which include the first retransmission."""
_THREADS = 32
_ROUTE_PROTOCOLS = ("87", "88")
"""The marks of the routes to the mesh and task networks, and to the virtual IPs."""
_DNS_PORT = 53
"""The port of the node that tasks may reach, whatever its firewall."""
_CLONE_NEWNET = 0x40000000


def run_all(probes: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns the tests with their outcomes, in `reached`, `skipped` or `error`."""
    probes = probes[:PROBES_MAX]
    try:
        networks = cluster_networks() if probes else []
    except (security_facts.CommandError, security_facts.NotApplicableError, ValueError) as error:
        return [{**each, "error": f"cannot read the routes: {error}"} for each in probes]
    namespaces = {task: namespace_of(task) for task in {each["task_id"] for each in probes}}
    with ThreadPoolExecutor(_THREADS) as pool:
        outcomes = pool.map(lambda p: _outcome(p, networks, namespaces[p["task_id"]]), probes)
        return [{**probe, **next(outcomes)} for probe in probes]


def cluster_networks() -> list[ipaddress.IPv4Network]:
    """Returns the mesh, task and virtual IP networks, from this host's routing table."""
    return [
        ipaddress.IPv4Network(route["dst"])
        for protocol in _ROUTE_PROTOCOLS
        for route in json.loads(
            security_facts.run("ip", "-4", "-j", "route", "show", "proto", protocol)
        )
    ]


def namespace_of(task_id: str, processes: Path = Path("/proc")) -> Path | None:
    """Returns the network namespace of a task. Its containers mount a file from its directory."""
    for process in processes.glob("[0-9]*"):
        if f"/{task_id}/hosts /etc/hosts " in read(process / "mountinfo"):
            return process / "ns/net"
    return None


def connect(address: str, port: int, namespace: Path | None = None, source: str = "") -> int:
    """Returns 0 if a connection succeeds, and otherwise the error number.

    Raises OSError if the namespace is gone or does not have the address `source`.
    """
    with _inside(namespace):
        channel = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
    with channel:
        channel.bind((source, 0))
        channel.settimeout(TIMEOUT)
        return channel.connect_ex((address, port))


def _outcome(
    probe: dict[str, Any], networks: Sequence[ipaddress.IPv4Network], namespace: Path | None
) -> dict[str, Any]:
    address, port, source = probe["address"], int(probe["port"]), probe["source"]
    for each in (address, probe["control"]):
        if not any(ipaddress.IPv4Address(each) in network for network in networks):
            return {"error": f"{each} is not in the cluster's networks"}
    if namespace is None:
        return {"skipped": f"{probe['task']} is no longer running"}
    try:
        if connect(address, port, namespace, source) == 0:
            return {"reached": True}
        if connect(address, port) != 0:
            return {"skipped": f"the control failed: the node cannot reach port {port} either"}
        # A refusal shows as well as a connection that the task's packets arrive.
        if connect(probe["control"], _DNS_PORT, namespace, source) not in (0, errno.ECONNREFUSED):
            return {"error": f"the control failed: {probe['task']} cannot reach its node"}
    except OSError as error:
        return {"error": f"cannot use the network of {probe['task']}: {error.strerror}"}
    return {"reached": False}


@contextlib.contextmanager
def _inside(namespace: Path | None) -> Iterator[None]:
    """Moves this thread to a network namespace. A socket stays in the one it was created in."""
    if namespace is None:
        yield
        return
    with namespace.open("rb") as other, Path("/proc/thread-self/ns/net").open("rb") as own:
        _set_namespace(other.fileno())
        try:
            yield
        finally:
            _set_namespace(own.fileno())


def _set_namespace(descriptor: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(descriptor, _CLONE_NEWNET):
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
