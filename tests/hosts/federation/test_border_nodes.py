"""Tests removing, adding and resetting the border nodes of peered clusters."""

from collections.abc import Iterator
from typing import Any

import pytest
from warren.client import contexts
from warren.model import manifest
from warren.model.errors import FailedPrecondition

from tests.bench import targets
from tests.harness.commands import changed_hosts
from tests.hosts.support.border_traffic import (
    Addresses,
    calling_each_other,
    link_states,
    probing,
    wait,
    wait_served,
)
from tests.hosts.support.sites import Site, Sites

LEFTOVERS = (
    "ip -o link | grep warren1; ls /var/lib/warren/border.key 2>/dev/null; "
    "nft list tables | grep warren_border; "
    "pgrep -af '[w]ireguard-go -f [w]arren1' | grep -v pgrep; true"
)


@pytest.fixture(scope="module")
def imports(peered: Sites) -> Iterator[Addresses]:
    with calling_each_other(peered) as found:
        yield found


@pytest.fixture(autouse=True)
def _healthy(peered: Sites, imports: Addresses) -> Iterator[None]:
    wait_served(imports)
    yield
    wait(peered.are_linked)


def set_border(site: Site, host: str, *, border: bool) -> None:
    with site.client() as client:
        client.apply_node(host, *manifest.parse_node({"name": host, "border": border}))


def test_a_border_node_is_removed_and_added(peered: Sites, imports: Addresses) -> None:
    west = peered.west
    with pytest.raises(FailedPrecondition, match="at most 2 border nodes"):
        set_border(west, "m1", border=True)

    try:
        with probing(imports) as removal:
            set_border(west, "m3", border=False)
            wait(lambda: len(link_states(peered.east)) == 1)
            wait(lambda: not west.ssh("m3", LEFTOVERS))
            wait_served(imports)
    finally:
        with probing(imports) as addition:
            set_border(west, "m3", border=True)
            seconds = wait(peered.are_linked)
            wait_served(imports)

    longest = max(each["outage"] for each in removal.values())
    targets.report("border node is turned off: failures last", longest, None, "s")
    targets.report("border node is turned on: all links are up", seconds, None, "s")
    assert [each["failed"] for each in addition.values()] == [0, 0], addition


def test_check_mode_predicts_the_replacement_of_a_border_node(peered: Sites) -> None:
    options = ("site.yml", "--check", "--tags", "cluster")
    contexts.use("west")  # Otherwise site.yml would report that as a change too.

    replaced = peered.west.play(*options, warren_node_border="{{ inventory_hostname != 'm3' }}")
    refused = peered.west.refusal(*options, warren_node_border=True)

    assert changed_hosts(replaced) == {"m1": 1, "m2": 0, "m3": 1}
    assert "at most 2 border nodes" in refused


def test_links_follow_a_new_network_and_port(peered: Sites, imports: Addresses) -> None:
    def change(site: Site, **settings: Any) -> None:
        with site.client() as client:
            client.apply_cluster(*manifest.parse_cluster(settings))

    try:
        change(peered.east, link_network="10.95.8.0/22")
        change(peered.west, border_port=51831)
        expected = [("10.95.8.0/24", True), ("10.95.9.0/24", True)]
        wait(lambda: [each[:2] for each in link_states(peered.east)] == expected)
        wait_served(imports)
        assert peered.west.ssh("m2", "wg show warren1 listen-port") == "51831"
    finally:
        change(peered.east, link_network="")
        change(peered.west, border_port=0)


def test_reset_leaves_nothing_of_the_links(peered: Sites, imports: Addresses) -> None:
    east = peered.east
    assert east.ssh("w1", LEFTOVERS)

    try:
        east.play("reset.yml", "--limit", "w1", warren_reset_confirm="yes")
        assert east.ssh("w1", LEFTOVERS) == ""
        assert "warren" not in east.ssh("w1", "nft list ruleset")
        assert east.ssh("w1", "ls /etc/systemd/system | grep warren; true") == ""
        wait(lambda: not link_states(peered.west))
        wait(lambda: not east.ssh("m1", r"(ip route; wg) | grep '10\.9[45]\.'; true"))
    finally:
        east.play("site.yml", "--limit", "w1")

    wait_served(imports)
