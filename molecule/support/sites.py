"""Provides the two clusters of the federation tests, through the fixtures `sites` and `peered`.

    west, Debian 12                              east, Debian 13
    m1; border nodes m2 and m3 ─── NAT router ─── m1; border node w1

Both use the default networks, so their task addresses collide. Only east can open connections.

With WARREN_KEEP_FLEET=1, existing clusters are reused and left running. With WARREN_TEST_VM=1,
east's border node is a virtual machine with kernel WireGuard.
"""

import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from conftest import run, wait_until
from warren.model.peerings import PeeringState

from support import service_mesh
from support.fleet_cluster import KEEP_FLEET, FleetCluster
from tests.fleet import fleets
from tests.fleet.router import Router

USES_VM = bool(os.environ.get("WARREN_TEST_VM"))
FLEET_PREFIX = "site"
PATIENCE_SECONDS = 400 if USES_VM else 90
"""The time after which a test stops waiting for a condition."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Site(FleetCluster):
    """One of the two clusters. Its name is also that of its context, and of the other's peering."""

    border_nodes: tuple[str, ...]
    behind_nat: str = ""
    """The fleet that this one reaches through its router, if it has one."""
    vms: tuple[str, ...] = ()

    @property
    def fleet_name(self) -> str:
        return f"{FLEET_PREFIX}-{self.name}"

    @property
    def hello(self) -> str:
        """The example image, which has busybox. Its tag 2 exists as well."""
        return f"{self.registry}/hello:1"

    @property
    def application(self) -> str:
        """The server and load generator of `service_mesh.py`."""
        return service_mesh.image(self.registry)

    def boot(self, *hosts: str) -> None:
        options = ["--subnet", f"{self.subnet}.0/24", "--release", self.release, "--compile-once"]
        if self.behind_nat:
            options += ["--behind-nat", self.behind_nat]
        for host in hosts:
            as_vm = ("--vm", "--no-boot") if host in self.vms else ()
            self.fleet("up", "--names", host, *options, *as_vm)

    def install(self) -> None:
        """Pushes the images, and creates the cluster on the hosts of `create_hosts`."""
        for tag in "1", "2":
            run("examples/hello/build.sh", self.registry, tag)
        for host in self.vms:  # Installing packages under emulation would take much longer.
            self.fleet("start", "--as-container", host)
            self.play("tests/vm/install_node.yml")
            self.fleet("stop", host)
            self.fleet("start", host)
        self.play("site.yml")

    @property
    def variables(self) -> dict[str, Any]:
        """The inventory's variables for all hosts."""
        for_vms = {"warren_preflight_max_clock_skew": 120, "warren_cluster_wait_timeout": 400}
        return {
            "warren_cluster_node_down_after": "60s" if self.vms else "12s",
            "warren_node_border": f"{{{{ inventory_hostname in {list(self.border_nodes)} }}}}",
            **(for_vms if self.vms else {}),
        }


@dataclass(frozen=True, slots=True, kw_only=True)
class Sites:
    """The acceptor `west`, and the dialer `east`."""

    west: Site
    east: Site

    @property
    def router(self) -> Router:
        return Router(self.east.fleet_name)

    def create(self) -> None:
        """Replaces any earlier fleets with two new clusters that are not peered."""
        self.remove()
        run("ansible-playbook", "bundle.yml")
        for site in self.west, self.east:
            site.create_hosts(site.variables)
        with ThreadPoolExecutor() as pool:
            list(pool.map(Site.install, (self.west, self.east)))

    def remove(self) -> None:
        self.east.fleet("down")
        self.west.fleet("down")

    def play_peering(self, *options: str, **variables: Any) -> str:
        """Runs peering.yml, and returns its output."""
        contexts = {"warren_peering_acceptor": "west", "warren_peering_dialer": "east"}
        return self.west.play("peering.yml", *options, **contexts, **variables)

    def ensure_peered(self) -> None:
        """Peers the clusters unless they are peered, and waits until all links are up."""
        if not self.are_linked():
            self.play_peering()
            wait_until(self.are_linked, seconds=PATIENCE_SECONDS)

    def are_linked(self) -> bool:
        """Returns whether both clusters are connected, and report all links as up."""
        count = len(self.west.border_nodes) * len(self.east.border_nodes)
        for site, other in (self.west, self.east), (self.east, self.west):
            with site.client() as client:
                found = [each for each in client.list_peerings() if each.spec.name == other.name]
            if not found or found[0].state is not PeeringState.CONNECTED:
                return False
            if [link.up for link in found[0].links] != [True] * count:
                return False
        return True


WEST = Site(name="west", subnet="10.51.0", release="bookworm", border_nodes=("m2", "m3"))
EAST = Site(
    name="east",
    subnet="10.52.0",
    managers=("m1",),
    workers=("w1",),
    border_nodes=("w1",),
    behind_nat=WEST.fleet_name,
    vms=("w1",) if USES_VM else (),
)
SITES = Sites(west=WEST, east=EAST)


@contextmanager
def running() -> Iterator[Sites]:
    """Creates the clusters, and removes them afterward."""
    try:
        if not (KEEP_FLEET and fleets.load(EAST.fleet_name)):
            SITES.create()
        yield SITES
    finally:
        if not KEEP_FLEET:
            SITES.remove()
