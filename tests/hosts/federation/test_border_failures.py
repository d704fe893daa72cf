"""Tests that traffic between two clusters survives the loss of managers and of border nodes."""

from collections.abc import Iterator

import pytest

from tests.bench import targets
from tests.hosts.support.border_traffic import (
    Addresses,
    calling_each_other,
    link_states,
    probing,
    wait,
    wait_served,
)
from tests.hosts.support.sites import Site, Sites


@pytest.fixture(scope="module")
def imports(peered: Sites) -> Iterator[Addresses]:
    with calling_each_other(peered) as found:
        yield found


@pytest.fixture(autouse=True)
def _healthy(peered: Sites, imports: Addresses) -> Iterator[None]:
    wait_served(imports)
    yield
    wait(peered.are_linked)


def managers(site: Site, verb: str) -> None:
    for host in site.managers:
        site.ssh(host, f"systemctl {verb} --no-block warren-manager")
    if verb == "stop":
        for host in site.managers:
            site.ssh(host, "systemctl stop warren-manager")


def leader(site: Site) -> str:
    with site.client() as client:
        return next((view.node.spec.name for view in client.list_nodes() if view.leader), "")


def are_reported_up(site: Site) -> bool:
    """Returns whether the current leader has a report on each link, and not only a stored state."""
    with site.client() as client:
        return all(k.up and k.round_trip for each in client.list_peerings() for k in each.links)


def test_traffic_needs_no_manager(peered: Sites, imports: Addresses) -> None:
    west, east = peered.west, peered.east
    try:
        with probing(imports) as reports:
            for site in west, east:
                managers(site, "stop")
                wait_served(imports)
        assert [each["failed"] for each in reports.values()] == [0, 0], reports

        east.fleet("stop", "w1")
        east.fleet("start", "w1")
        seconds = wait_served(imports)
        targets.report(
            "border node has booted without managers: traffic is back", seconds, None, "s"
        )
    finally:
        for site in west, east:
            managers(site, "start")


def test_restarted_agents_and_leaders_change_no_link(peered: Sites, imports: Addresses) -> None:
    west, east = peered.west, peered.east
    wait(lambda: are_reported_up(west) and are_reported_up(east))
    before = link_states(west), link_states(east)

    with probing(imports) as reports:
        for site in west, east:
            site.ssh(site.border_nodes[0], "systemctl restart warren-worker")
            site.ssh(leader(site), "systemctl restart warren-manager")
        wait(lambda: are_reported_up(west) and are_reported_up(east))
        wait_served(imports)

    assert (link_states(west), link_states(east)) == before
    assert [each["failed"] for each in reports.values()] == [0, 0], reports


def test_the_other_border_node_takes_over_from_a_leader_that_loses_power(
    peered: Sites, imports: Addresses
) -> None:
    west = peered.west
    if leader(west) not in west.border_nodes:
        west.ssh("m1", "systemctl stop warren-manager")
        wait(lambda: leader(west) in west.border_nodes)
        west.ssh("m1", "systemctl start warren-manager")
        wait(peered.are_linked)
    victim = leader(west)

    try:
        with probing(imports) as reports:
            west.fleet("kill", victim)
            for site in west, peered.east:
                wait(lambda s=site: sorted(up for _, up, _ in link_states(s)) == [False, True])
            wait_served(imports)
        with probing(imports) as recovery:
            west.fleet("start", victim)
            wait(peered.are_linked)
            wait_served(imports)
    finally:
        west.fleet("start", victim)

    for name, report in reports.items():
        targets.report(
            f"border node loses power: failures in {name} last", report["outage"], 5, "s"
        )
    assert [each["failed"] for each in recovery.values()] == [0, 0], recovery
