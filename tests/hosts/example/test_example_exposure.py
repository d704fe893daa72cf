"""Tests what a visitor can reach in the running example. It scans only its own addresses."""

import contextlib
import json
from collections.abc import Iterator
from xml.etree import ElementTree

import pytest

from tests.harness.fleet import ssh
from tests.harness.fleet.host import on_network_of
from tests.hosts.example import cluster, network
from tests.hosts.example.network import (
    EDGE,
    HOME,
    PARTNERS_SITE,
    ROUTER,
    ROUTER_PUBLIC,
    SITE,
    VISITOR,
)

pytestmark = pytest.mark.fleet

COUNTER = f"""
table ip scan {{
    counter arrived {{}}
    chain prerouting {{
        type filter hook prerouting priority -500;
        ip saddr {network.VISITOR_ADDRESS} counter name arrived
    }}
}}
"""


def scan(
    *addresses: str, options: tuple[str, ...], states: tuple[str, ...] = ("open",)
) -> set[str]:
    """Probes all 65,535 ports, and returns those that are in one of the states."""
    nmap = ("nmap", "-n", "-Pn", "-p-", "--min-rate=20000", "-oX", "-", *options, *addresses)
    report = ElementTree.fromstring(cluster.run(*network.inside(VISITOR), *nmap))
    assert len(report.findall("host")) == len(addresses)
    return {
        f"{port.get('portid')}/{port.get('protocol')}"
        for port in report.iter("port")
        if port.find("state").get("state") in states
    }


def scan_home() -> tuple[set[str], int]:
    """Returns the open ports of the home network, and the number of probes that reached w1.

    An open UDP port need not answer, so only the count can show that none is reachable.
    """
    nft = ssh.argv(network.PRIVATE, HOME, "nft")
    cluster.run(*nft, "-f", "-", text_in=COUNTER)
    try:
        ports = scan(ROUTER_PUBLIC, HOME.address, options=("-sS", "-sU", "--max-retries=0"))
        listing = json.loads(cluster.run(*nft, "--json", "list counter ip scan arrived"))
    finally:
        cluster.run(*nft, "delete table ip scan")
    return ports, listing["nftables"][-1]["counter"]["packets"]


@contextlib.contextmanager
def port_forward(match: str, port: int) -> Iterator[None]:
    nft = (*network.inside(ROUTER), "nft")
    rule = f"ip daddr {ROUTER_PUBLIC} {match} dnat to {HOME.address}:{port}"
    cluster.run(*nft, f"add rule ip router port_forwards {rule}")
    try:
        yield
    finally:
        cluster.run(*nft, "flush chain ip router port_forwards")


def status(url: str, *options: str) -> str:
    output = ("--silent", "--output", "/dev/null", "--write-out", "%{http_code}")
    return cluster.attempt(*cluster.CURL, *output, "--max-time", "10", *options, url).stdout


def test_all_tasks_run_behind_nat_and_serve_the_visitor() -> None:
    tasks = json.loads(cluster.run("warren", "service", "ps", "hello", "-o", "json"))

    assert {task["node"] for task in tasks} == {HOME.name}
    assert status(f"https://{SITE}/") == "200"


def test_nothing_is_open_at_home() -> None:
    assert scan_home() == (set(), 0)


def test_the_same_scan_finds_a_forwarded_port() -> None:
    with port_forward("tcp dport 54321", 22):
        ports, arrived = scan_home()

    assert ports == {"54321/tcp"}
    assert arrived > 0


def test_the_edge_has_exactly_the_documented_ports_open() -> None:
    # Without its rate limit, ICMP reports every closed UDP port, so the silent ones are open.
    sysctl = (*on_network_of(EDGE), "sysctl")
    before = cluster.run(*sysctl, "--values", "net.ipv4.icmp_ratemask").strip()
    cluster.run(*sysctl, "net.ipv4.icmp_ratemask=0")
    try:
        ports = scan(EDGE.address, options=("-sS", "-sU"), states=("open", "open|filtered"))
    finally:
        cluster.run(*sysctl, f"net.ipv4.icmp_ratemask={before}")

    assert ports == {"22/tcp", "80/tcp", "443/tcp", "7443/tcp", "7444/tcp", "51820/udp"}


def test_only_a_partner_reaches_the_partners_site() -> None:
    cluster.issue("stranger")
    stranger = ("--cert", f"{cluster.STATE}/stranger.crt", "--key", f"{cluster.STATE}/stranger.key")
    url = f"https://{PARTNERS_SITE}/"

    assert status(url, *cluster.PARTNER) == "200"
    assert status(url) == "403"
    assert status(url, *stranger) == "000"  # The handshake fails.


def test_the_operator_reaches_the_tasks_behind_nat_through_the_manager() -> None:
    assert "is listening on port 8080" in cluster.run("warren", "service", "logs", "hello")


def test_the_site_returns_after_the_router_has_lost_its_mappings() -> None:
    # Linux forgets the mappings of an interface that goes down, and then picks other ports.
    for state in "down", "up":
        cluster.run("ip", "-n", ROUTER, "link", "set", "wan", state)

    retry = ("--fail", "--retry", "60", "--retry-delay", "1", "--retry-max-time", "120")
    assert cluster.run(*cluster.CURL, *retry, f"https://{SITE}/") == "Hello, world!\n"
    cluster.run(*cluster.make("release"))
