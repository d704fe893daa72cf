"""A cluster with one manager at each of three sites, for the tests and the benchmark."""

import itertools
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace

from warren.client import connection
from warren.client.client import Client
from warren.model.errors import WarrenError
from warren.model.nodes import NodeState
from warren.model.secrets import ConfigSpec

from tests.harness.cluster import Cluster
from tests.harness.fleet import cgroups, fleets, host, wan
from tests.harness.waiting import wait_until

LINK = wan.Link(round_trip_ms=80, loss_percent=1)
CLUSTER = Cluster(name="sites", link=LINK, tuned=False, debian_only=True)
CALL_TIMEOUT = 30.0


def client_at(*sites: str) -> Client:
    """Returns a client that has no delay to these managers, and knows no others."""
    known = connection.resolve(connection.ConnectionOptions(context=CLUSTER.name))
    endpoints = tuple(connection.normalise_endpoint(CLUSTER.address(site)) for site in sites)
    return Client(replace(known, endpoints=endpoints), timeout=CALL_TIMEOUT)


def leader() -> str:
    with client_at(*CLUSTER.hosts) as client:
        return client.get_cluster().leader


def term() -> int:
    with client_at(*CLUSTER.hosts) as client:
        return client.get_cluster().term


def others(site: str) -> list[str]:
    return [each for each in CLUSTER.hosts if each != site]


def write(client: Client, name: str, value: bytes = b"value") -> float:
    """Stores a config, and returns the seconds until the write was acknowledged."""
    began = time.monotonic()
    client.apply_config(ConfigSpec(name=name), (), value)
    return time.monotonic() - began


def pings(count: int) -> dict[str, wan.Pings]:
    """Pings between each pair of hosts."""
    fleet = fleets.existing(CLUSTER.name)
    return {
        f"{a} to {b}": wan.ping(host.on_network_of(fleet.host(a)), CLUSTER.address(b), count)
        for a, b in itertools.combinations(CLUSTER.hosts, 2)
    }


def prioritize() -> None:
    """Gives the hosts more CPU time than the other programs on this machine."""
    for each in fleets.existing(CLUSTER.name).hosts:
        cgroups.prioritize(each.cgroup)


@contextmanager
def power_cut(site: str) -> Iterator[None]:
    """Keeps a site without power during the block. The cut takes effect within milliseconds."""
    fleet = fleets.existing(CLUSTER.name)
    host.kill(fleet, fleet.host(site))
    try:
        yield
    finally:
        CLUSTER.fleet("start", site)
        prioritize()


def wait_whole() -> None:
    """Waits until all managers and workers are in contact with the leader."""

    def is_whole() -> bool:
        with suppress(WarrenError), client_at(*CLUSTER.hosts) as client:
            return all(view.reachable for view in client.get_cluster().managers) and all(
                view.node.status.state is NodeState.READY and not view.conditions_stale
                for view in client.list_nodes()
            )
        return False

    wait_until(is_whole, seconds=120)
