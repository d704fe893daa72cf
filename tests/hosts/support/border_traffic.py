"""Sends traffic both ways between two peered clusters, for the tests of their border nodes.

Each cluster exports a service on its node m1, which is no border node, and calls the other's from
that host.
"""

import json
import shlex
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

from warren.model import manifest
from warren.model.errors import WarrenError

from tests.harness.fleet import fleets, ssh
from tests.harness.waiting import wait_until
from tests.hosts.support import connection_probe, service_mesh
from tests.hosts.support.sites import PATIENCE_SECONDS, Site, Sites

PORT = 8080
Addresses = Mapping[Site, str]
"""The virtual IP of each cluster's import."""


@contextmanager
def calling_each_other(peered: Sites) -> Iterator[Addresses]:
    """Exports a service from each cluster, and imports it in the other."""
    found = {}
    with ExitStack() as stack:
        for site, other in (peered.west, peered.east), (peered.east, peered.west):
            client = stack.enter_context(site.client())
            server = {
                "name": f"border-{site.name}",
                "image": site.application,
                "ports": [{"target": PORT}],
                "placement": service_mesh.on_node("m1"),
                "update": {"monitor": "0s"},
                "export_to": [other.name],
            }
            stack.enter_context(service_mesh.deployed(client, server))
            name = f"border-{other.name}"
            client.apply_import(*manifest.parse_import({"name": name, "from": [other.name]}))
            stack.callback(client.delete_import, name)
            found[site] = client.get_import(name).vip
        yield found


def wait(condition: Callable[[], Any]) -> float:
    """Waits for a condition, also while a cluster has no leader."""

    def holds() -> bool:
        with suppress(WarrenError):
            return bool(condition())
        return False

    return wait_until(holds, seconds=PATIENCE_SECONDS)


def wait_served(imports: Addresses) -> float:
    """Waits until 20 consecutive connections succeed in each direction."""

    def is_served(site: Site) -> bool:
        code = (
            "import urllib.request as r\n"
            f"for _ in range(20): r.urlopen('http://{imports[site]}:{PORT}/healthz', timeout=2)"
        )
        return site.ssh("m1", f"python3 -c {shlex.quote(code)} 2>/dev/null; echo $?") == "0"

    return wait(lambda: all(map(is_served, imports)))


@contextmanager
def probing(imports: Addresses) -> Iterator[dict[str, dict[str, float]]]:
    """Calls both imports continuously. Afterward, the result has a report for each cluster."""
    source = shlex.quote(Path(connection_probe.__file__).read_text())
    reports: dict[str, dict[str, float]] = {}
    with ExitStack() as stack:
        processes = {}
        for site, address in imports.items():
            fleet = fleets.existing(site.fleet_name)
            argv = ssh.argv(fleet, fleet.host("m1"), f"python3 -c {source} {address} {PORT}")
            process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            processes[site.name] = stack.enter_context(process)
            assert process.stdout is not None
            assert process.stdout.readline() == b"started\n"
        yield reports
        reports |= {name: json.loads(each.communicate()[0]) for name, each in processes.items()}


def link_states(site: Site) -> list[Any]:
    with site.client() as client:
        return [(k.block, k.up, k.since) for each in client.list_peerings() for k in each.links]
