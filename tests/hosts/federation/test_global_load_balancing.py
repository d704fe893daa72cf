"""Steers clients between both clusters with gdnsd, configured as in docs/networking/federation.md.

Only the addresses of the ingress nodes differ from the page, and where gdnsd listens.
"""

import re
import socket
import subprocess
from dataclasses import dataclass
from pathlib import Path

import dns.message
import dns.query
import pytest
from warren.model.certificates import AcmeSettings

from tests.bench import targets
from tests.harness.documented import DOCS
from tests.harness.waiting import wait_listening
from tests.hosts.support import pebble
from tests.hosts.support.ingress import request_via
from tests.hosts.support.public_name import (
    HOST,
    SHOP,
    apply_example,
    deployed,
    scale,
    set_acme,
    wait,
)

FILE = re.compile(r"^```text\n([#;] /etc/gdnsd/(\S+)\n.*?)^```", re.MULTILINE | re.DOTALL)
NODE = re.compile(r"(\S+) => \d+\.\d+\.\d+\.\d+")
TTL_SECONDS = 30


@dataclass(frozen=True)
class Visitor:
    """A client that resolves the name, and requests the page with HTTPS."""

    port: int
    root: Path

    def records(self):
        query = dns.message.make_query(HOST, "A")
        (found,) = dns.query.udp(query, "127.0.0.1", timeout=10, port=self.port).answer
        return found

    def addresses(self):
        return {each.address for each in self.records()}

    def responders(self, addresses=()):
        """Returns the clusters that respond at these or the resolved addresses; "" is an error."""
        url, trust = f"https://{HOST}/", ("--cacert", str(self.root))
        pages = (request_via(each, url, *trust) for each in addresses or self.addresses())
        return {page.strip().rpartition(" ")[2] for page in pages}

    def wait_for(self, *sites):
        """Waits until the answer has exactly these clusters, and returns the seconds."""
        return wait(lambda: self.addresses() == listed(*sites))


def nodes(*sites):
    """Returns the address of each node in gdnsd's configuration, by its label."""
    return {
        f"{site.name}-{number}": site.address(host)
        for site in sites
        for number, host in enumerate(site.hosts[:2], start=1)
    }


def listed(*sites):
    return set(nodes(*sites).values())


def write_configuration(directory, sites, port):
    files = {
        name: text for text, name in FILE.findall((DOCS / "networking/federation.md").read_text())
    }
    own = nodes(sites.west, sites.east)
    files["config"] = NODE.sub(lambda found: f"{found[1]} => {own[found[1]]}", files["config"])
    places = f'run_dir => "{directory}/run", state_dir => "{directory}/state"'
    files["config"] += f"options => {{ listen => 127.0.0.1:{port}, {places} }}\n"
    (directory / "zones").mkdir()
    for name, text in files.items():
        (directory / name).write_text(text)


@pytest.fixture(scope="module")
def root(peered, tmp_path_factory):
    """Deploys the example with a certificate, and yields the file that clients must trust."""
    directory = tmp_path_factory.mktemp("public-name")
    with (
        deployed(peered, directory) as (west, _),
        pebble.running(directory, peered.west.gateway) as ca,
    ):
        (directory / "root.pem").write_text(ca.root())
        ca.resolve_to(peered.west.address("m1"))
        try:
            set_acme(west, ca.settings)
            yield directory / "root.pem"
        finally:
            set_acme(west, AcmeSettings())


@pytest.fixture(scope="module")
def running(peered, root, tmp_path_factory):
    directory = tmp_path_factory.mktemp("gdnsd")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    write_configuration(directory, peered, port)
    with subprocess.Popen(["gdnsd", "-c", directory, "start"]) as server:
        try:
            wait_listening("127.0.0.1", port)
            yield Visitor(port, root)
        finally:
            server.kill()


@pytest.fixture
def visitor(peered, running):
    """Returns the client once each cluster serves its own requests, and is in the answers."""
    for site in peered.west, peered.east:
        wait(lambda: running.responders(listed(site)) == {site.name})  # noqa: B023 - called at once
    running.wait_for(peered.west, peered.east)
    return running


def test_clients_reach_both_clusters_while_both_are_ready(visitor):
    assert visitor.responders() == {"west", "east"}
    assert visitor.records().ttl == TTL_SECONDS


def test_a_cluster_without_tasks_leaves_the_answers_and_still_serves_old_ones(peered, visitor):
    scale(peered.west, 0)
    try:
        seconds = visitor.wait_for(peered.east)
        responders = visitor.responders(), visitor.responders(listed(peered.west))
        ttl = visitor.records().ttl
    finally:
        scale(peered.west, 1)
    returned = visitor.wait_for(peered.west, peered.east)

    targets.report("last task gone to an answer without its cluster", seconds, None, "s")
    targets.report("first task ready to an answer with its cluster", returned, None, "s")
    assert (responders, ttl) == (({"east"}, {"east"}), TTL_SECONDS)
    assert visitor.responders() == {"west", "east"}


def test_a_cluster_whose_service_is_removed_leaves_the_answers(peered, visitor, tmp_path):
    peered.east.warren("service", "rm", SHOP)
    try:
        visitor.wait_for(peered.west)
        responders = visitor.responders(), visitor.responders(listed(peered.east))
    finally:
        apply_example(peered.east, tmp_path)
    visitor.wait_for(peered.west, peered.east)

    assert responders == ({"west"}, {""})
    assert visitor.responders() == {"west", "east"}


def test_all_addresses_are_answered_while_neither_cluster_is_ready(peered, visitor):
    try:
        scale(peered.west, 0)
        visitor.wait_for(peered.east)
        scale(peered.east, 0)
        visitor.wait_for(peered.west, peered.east)
        responders = visitor.responders()
        scale(peered.west, 1)
        visitor.wait_for(peered.west)
    finally:
        for site in peered.west, peered.east:
            scale(site, 1)

    assert responders == {""}


def test_a_cluster_without_power_leaves_the_answers_and_returns(peered, visitor):
    east = peered.east
    try:
        for host in east.hosts:
            east.fleet("kill", host)
        seconds = visitor.wait_for(peered.west)
        responders = visitor.responders()
    finally:
        east.start()
    visitor.wait_for(peered.west, east)

    targets.report("power cut to an answer without the cluster", seconds, None, "s")
    assert responders == {"west"}
    wait(lambda: visitor.responders() == {"west", "east"} and peered.are_linked())
