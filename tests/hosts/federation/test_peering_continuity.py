"""Tests that a peering outlives the CAs, the managers and the connection that it began with.

A replaced host keeps its address here. tests/contract/manager/test_peer_managers.py changes it.
"""

import itertools
from collections.abc import Iterator
from contextlib import suppress

import pytest
from warren.model.errors import WarrenError
from warren.model.peerings import PeeringView
from warren.model.services import Port, ServiceSpec

from tests.bench import targets
from tests.harness.cluster import MANAGERS
from tests.harness.waiting import wait_until
from tests.hosts.support.sites import PATIENCE_SECONDS, Site, Sites

PROBE = "continuity"
_PORTS = itertools.count(2000)


@pytest.fixture(scope="module", autouse=True)
def _remove_probes(peered: Sites) -> Iterator[None]:
    yield
    for site in peered.west, peered.east:
        with site.client() as client:
            client.delete_service(PROBE)
    peered.ensure_peered()


def peering(site: Site) -> PeeringView:
    """Returns the site's only peering, as soon as the site has a leader."""
    found: list[PeeringView] = []

    def answers() -> bool:
        with suppress(WarrenError), site.client() as client:
            found.append(client.get_peering("east" if site.name == "west" else "west"))
        return bool(found)

    wait_until(answers, seconds=PATIENCE_SECONDS)
    return found[0]


def wait_exchange(sites: Sites) -> float:
    """Changes an export in each cluster, and returns the seconds until the other has it."""
    port, seconds = next(_PORTS), 0.0
    for site, other in (sites.west, sites.east), (sites.east, sites.west):
        peering(site)
        spec = ServiceSpec(
            name=PROBE,
            image=site.hello,
            replicas=0,
            ports=(Port(target=port),),
            export_to=(other.name,),
        )
        with site.client() as client:
            client.apply_service(spec, ["image", "replicas", "ports", "export_to"])
        seconds += wait_until(lambda o=other: _has_port(o, port), seconds=PATIENCE_SECONDS)
    wait_until(lambda: not peering(sites.east).problems, seconds=PATIENCE_SECONDS)
    return seconds


def _has_port(site: Site, port: int) -> bool:
    catalog = peering(site).catalog
    exported = catalog.service(PROBE) if catalog is not None else None
    return exported is not None and [each.first for each in exported.ports] == [port]


def restart_dialer(sites: Sites) -> None:
    """Forces a new TLS handshake, with the credential from the dialer's disk."""
    sites.east.ssh("m1", "systemctl restart warren-manager")


def rotate_ca(site: Site) -> str:
    return site.play("rotate-ca.yml", warren_ca_overlap="0s", warren_ca_kind="cluster")


def test_the_dialer_follows_a_new_ca_of_the_acceptor(peered: Sites) -> None:
    access_id = peering(peered.east).access_id

    output = rotate_ca(peered.west)
    restart_dialer(peered)

    wait_exchange(peered)
    assert "no certificate from the new CA" not in output
    assert peering(peered.east).access_id == access_id


def test_a_new_ca_of_the_dialer_does_not_concern_the_peering(peered: Sites) -> None:
    rotate_ca(peered.east)
    restart_dialer(peered)

    wait_exchange(peered)


def test_a_dialer_that_missed_a_rotation_is_named_and_needs_an_invitation(peered: Sites) -> None:
    with peered.east.client() as client:
        client.pause_peering("west")
    try:
        output = rotate_ca(peered.west)
    finally:
        with peered.east.client() as client:
            client.resume_peering("west")

    assert "no certificate from the new CA: east" in " ".join(output.split())
    wait_until(
        lambda: any("its CA was replaced" in each for each in peering(peered.east).problems),
        seconds=PATIENCE_SECONDS,
    )
    peered.play_peering()
    wait_exchange(peered)


def test_the_stream_returns_when_the_nat_forgets_it(peered: Sites) -> None:
    wait_exchange(peered)

    peered.router.forget_connections()

    targets.report(
        "NAT forgets, to the next catalog from the acceptor", wait_exchange(peered), None, "s"
    )


def test_the_dialer_finds_a_new_leader_after_a_power_cut(peered: Sites) -> None:
    with peered.west.client() as client:
        leader = client.get_cluster().leader

    peered.west.fleet("kill", leader)
    try:
        seconds = wait_exchange(peered)
    finally:
        peered.west.fleet("start", leader)

    targets.report("Acceptor's leader loses power, to the next catalog", seconds, None, "s")
    wait_until(peered.are_linked, seconds=PATIENCE_SECONDS)


@pytest.mark.parametrize("host", MANAGERS)
def test_the_dialer_follows_when_a_manager_is_replaced(peered: Sites, host: str) -> None:
    west = peered.west
    access_id = peering(peered.east).access_id
    west.destroy_host(host)
    west.boot(host)

    west.play("replace-node.yml", "--limit", host)
    restart_dialer(peered)

    wait_exchange(peered)
    wait_until(peered.are_linked, seconds=PATIENCE_SECONDS)
    assert peering(peered.east).access_id == access_id
