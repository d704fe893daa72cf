"""Provides the two clusters of the federation tests, through the fixtures `sites` and `peered`.

    west, Debian 12                              east, Debian 13
    m1; border nodes m2 and m3 ─── NAT router ─── m1; border node w1

Both use the default networks, so their task addresses collide. Only east can open connections.

With WARREN_KEEP_FLEET=1, existing clusters are reused and left running. With WARREN_TEST_VM=1,
east's border node is a virtual machine with kernel WireGuard.
"""

import os
from dataclasses import dataclass
from typing import Any

from warren.model.peerings import PeeringState

from tests.harness.cluster import Cluster
from tests.harness.fleet.router import Router
from tests.harness.waiting import wait_until
from tests.hosts.support import service_mesh

USES_VM = bool(os.environ.get("WARREN_TEST_VM"))
FLEET_PREFIX = "site"
PATIENCE_SECONDS = 400 if USES_VM else 90
"""The time after which a test stops waiting for a condition."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Site(Cluster):
    """One of the two clusters. Its name is also that of its context, and of the other's peering."""

    border_nodes: tuple[str, ...]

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


@dataclass(frozen=True, slots=True, kw_only=True)
class Sites:
    """The acceptor `west`, and the dialer `east`."""

    west: Site
    east: Site

    @property
    def router(self) -> Router:
        return Router(self.east.fleet_name)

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


def a_site(name: str, border_nodes: tuple[str, ...], **options: Any) -> Site:
    variables = {
        "warren_cluster_node_down_after": "60s" if options.get("vms") else "12s",
        "warren_ingress": True,
        "warren_node_border": f"{{{{ inventory_hostname in {list(border_nodes)} }}}}",
    }
    return Site(name=name, border_nodes=border_nodes, variables=variables, **options)


WEST = a_site("west", ("m2", "m3"), release="bookworm")
EAST = a_site(
    "east",
    ("w1",),
    managers=("m1",),
    workers=("w1",),
    behind_nat=WEST.fleet_name,
    vms=("w1",) if USES_VM else (),
)
SITES = Sites(west=WEST, east=EAST)
