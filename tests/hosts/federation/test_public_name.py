"""Tests one public name on both clusters, with the manifests in examples/federation/."""

import subprocess
from datetime import timedelta

import pytest
from warren.model import manifest
from warren.model.certificates import AcmeSettings
from warren.model.ingress import READY_PATH

from tests.bench import targets
from tests.harness.load.running import Stream, load
from tests.hosts.support import pebble
from tests.hosts.support.ingress import request_via
from tests.hosts.support.public_name import (
    HOST,
    SECRET,
    SHOP,
    apply_example,
    deployed,
    scale,
    set_acme,
    wait,
)
from tests.hosts.support.sites import USES_VM

PLAIN, REMOTE = "plain.example", "remote.example"
RATE = 3 if USES_VM else 50
"""The requests a second of each stream. An emulated ingress node cannot serve 50."""


def put_route(client, name, host, **keys):
    keys = {"name": name, "host": host, "service": SHOP, "tls": "off", **keys}
    client.apply_route(*manifest.parse_route(keys))


def addresses(site):
    return [site.address(host) for host in site.hosts]


def readiness(site, host):
    """Returns the distinct statuses of the readiness URL on the site's ingress nodes."""
    options = ("--output", "/dev/null", "--write-out", "%{http_code}")
    return {
        request_via(a, f"http://{a}{READY_PATH}?host={host}", *options) for a in addresses(site)
    }


def responders(site, host):
    """Returns the clusters whose tasks respond through the site's ingress nodes."""
    pages = (request_via(each, f"http://{host}/") for each in addresses(site))
    return {page.strip().rpartition(" ")[2] for page in pages}


def reloads(site):
    """Returns the configuration version of each ingress node, which only a reload changes."""
    return [site.ssh(host, "readlink -e /var/lib/warren/edge/current") for host in site.hosts]


def served_certificates(sites, root):
    """Returns the distinct valid certificates that ingress nodes serve, with "" for a failure."""
    found = set()
    for address in (*addresses(sites.west), *addresses(sites.east)):
        command = ["curl", "--silent", "--fail", "--max-time", "10", "--cacert", str(root)]
        command += ["--connect-to", f"{HOST}::{address}:", "--write-out", "%{certs}"]
        command += ["--output", "/dev/null", f"https://{HOST}/"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        leaf = done.stdout.partition("BEGIN CERTIFICATE")[2].partition("END CERTIFICATE")[0]
        found.add("" if done.returncode else leaf)
    return found


@pytest.fixture(scope="module")
def clients(peered, tmp_path_factory):
    with deployed(peered, tmp_path_factory.mktemp("manifests")) as both:
        yield both


@pytest.mark.parametrize("name", ["east", "west"])
def test_a_route_fails_over_and_back_without_a_reload_or_a_lost_request(peered, clients, name):
    site, client = getattr(peered, name), clients[name == "east"]
    urls = tuple(f"http://{each}/" for each in addresses(site))
    put_route(client, "plain", PLAIN)
    wait(lambda: readiness(site, PLAIN) == {"200"} and client.get_import(SHOP).peering)
    wait(lambda: not any(each.pending for each in client.list_routes()))
    before = reloads(site)
    streams = [Stream(urls=urls, rate=RATE, host=PLAIN, mode=mode) for mode in ("new", "keep")]

    with load(streams) as report:
        scale(site, 0)
        wait(lambda: readiness(site, PLAIN) == {"503"})
        failed_over = responders(site, PLAIN)
        scale(site, 1)
        wait(lambda: readiness(site, PLAIN) == {"200"})

    print(f"\n  {report}")
    targets.report(
        f"requests lost in a route's failover and failback in {name}", len(report.failures), 0
    )
    assert report.failures == []
    assert (failed_over, responders(site, PLAIN)) == ({"west", "east"} - {name}, {name})
    assert reloads(site) == before
    assert readiness(site, "other.example") == {"404"}


def test_a_route_leads_to_an_import_without_a_local_service(peered, clients):
    _, east = clients
    east.apply_import(
        *manifest.parse_import({"name": "far-shop", "from": ["west"], "service": SHOP})
    )

    put_route(east, "remote", REMOTE, service="far-shop", port="8080")

    wait(lambda: responders(peered.east, REMOTE) == {"west"})
    assert readiness(peered.east, REMOTE) == {"503"}
    assert east.get_route("remote").problems == ()


def test_a_share_of_the_requests_goes_to_the_peer(peered, clients):
    _, east = clients
    url, address = f"http://{PLAIN}/", peered.east.address("m1")
    put_route(east, "plain", PLAIN)

    east.apply_import(*manifest.parse_import({"name": SHOP, "share": 25}))
    try:
        wait(lambda: "west" in request_via(address, url))
        pages = [request_via(address, url) for _ in range(40)]
    finally:
        east.apply_import(*manifest.parse_import({"name": SHOP, "share": 0}))

    assert sum("west" in each for each in pages) == pytest.approx(10, abs=2)
    assert all(pages)


def test_a_dry_run_warns_if_both_clusters_would_order(peered, clients, tmp_path):
    output = apply_example(peered.east, tmp_path, "--dry-run", without=", tls_from: west")

    assert f"west also orders a certificate for {HOST}" in output


def test_the_certificate_is_issued_and_renewed_whichever_cluster_is_asked(
    peered, clients, tmp_path
):
    west, east = clients
    root, seen = tmp_path / "root.pem", {""}

    def all_serve_a_new_certificate():
        found = served_certificates(peered, root)
        return len(found) == 1 and found.isdisjoint(seen)

    with pebble.running(tmp_path, peered.west.gateway) as ca:
        root.write_text(ca.root())
        assert readiness(peered.east, HOST) == {"503"}
        try:
            for number, site in enumerate((peered.east, peered.west, peered.east)):
                ca.resolve_to(addresses(site)[number - 1])
                if number == 0:
                    set_acme(west, ca.settings)
                else:
                    west.order_certificates([HOST], older_than=timedelta())
                seconds = wait(all_serve_a_new_certificate)
                seen |= served_certificates(peered, root)
                title = f"order to a new certificate on all nodes, validated in {site.name}"
                targets.report(title, seconds, None, "s")
            problems = [
                each.problems for c in clients for each in c.list_routes() if each.spec.host == HOST
            ]
        finally:
            set_acme(west, AcmeSettings())
            log = (tmp_path / "pebble.log").read_text()

    assert log.count("set VALID by completed challenge") == 3, log
    assert "INVALID" not in log, log
    assert problems == [(), ()]
    assert readiness(peered.east, HOST) == {"200"}
    assert east.get_secret(SECRET).spec.from_ == "west"
