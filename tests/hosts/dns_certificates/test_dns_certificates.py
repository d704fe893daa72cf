"""Tests DNS-01 in the real warren-manager unit, from the inventory to the TLS handshake.

Pebble, BIND and PowerDNS run on loopback addresses in the manager's network namespace. Nothing
answers Pebble's HTTP challenges. The tests build on each other.
"""

import json
import re
import socket
import ssl
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest
from warren.model import manifest
from warren.model.certificates import DNS_HOOK_SETTINGS, CertificateState

from tests.contract.support import acme_servers, dns_servers, namespaces
from tests.contract.support.dns_servers import RESOLVER, TOKEN, TSIG_SECRET, powerdns, rfc2136
from tests.harness import ROOT
from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.fleet import fleets
from tests.harness.fleet import host as fleet_host
from tests.harness.waiting import wait_until

ZONES = [rfc2136("corp.example"), powerdns("api.example")]
HOSTS = ("wiki.corp.example", "a.web.api.example")
WILDCARD = "*.web.api.example"
INSTALLATIONS = {
    # The hosts of a profile have a package mirror.
    "system": {"profile": "firewall", "workers": ("w1",), "variables": {"warren_bundle": ""}},
    "portable bundle": {"release": "foreign", "variables": {"warren_runtime": "portable"}},
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    cluster: Cluster
    trust: ssl.SSLContext

    @property
    def settings_file(self) -> Path:
        return self.cluster.root("m1") / DNS_HOOK_SETTINGS.lstrip("/")

    def add_route(self, host: str) -> None:
        route = {"name": host.replace(".", "-"), "host": host, "redirect": "https://shop.example"}
        with self.cluster.client() as client:
            client.apply_route(*manifest.parse_route(route))

    def served(self, host: str) -> str:
        """Returns the name in the host's valid certificate, or "" if the handshake fails."""
        try:
            with (
                socket.create_connection((self.cluster.address("m1"), 443), 10) as connection,
                self.trust.wrap_socket(connection, server_hostname=host) as tls,
            ):
                certificate: Any = tls.getpeercert()
                return str(certificate["subjectAltName"][0][1])
        except OSError:
            return ""

    def wait_served(self, host: str, name: str) -> None:
        wait_until(lambda: self.served(host) == name, seconds=120)

    def certificates(self) -> dict[str, Any]:
        return {each["hosts"][0]: each for each in self.cluster.warren_json("certificate", "ls")}


@pytest.fixture(scope="module", params=INSTALLATIONS)
def site(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Site]:
    directory = tmp_path_factory.mktemp("dns")
    cluster = Cluster(name="dns-01", managers=("m1",), groups={"warren_edges": ("m1",)})
    cluster = replace(cluster, **INSTALLATIONS[request.param])
    with cluster.bare(), ExitStack() as stack:
        enter = fleet_host.on_network_of(fleets.existing(cluster.name).host("m1"))
        with namespaces.entered(Path(f"/proc/{enter[1].partition('=')[2]}/ns/net")):
            stack.enter_context(dns_servers.running(directory))
            ca = stack.enter_context(acme_servers.with_resolver(directory, RESOLVER))
        roots = f"https://127.0.0.1:{acme_servers.MANAGEMENT + 2}/roots/0"
        root = run(
            *enter,
            "curl",
            "-sf",
            "--noproxy",
            "*",
            "--cacert",
            directory / "certificate.pem",
            roots,
        )
        acme = {"email": ca.email, "directory": ca.directory, "ca": ca.ca, "dns": ZONES}
        cluster.set_variables({f"warren_acme_{name}": value for name, value in acme.items()})
        if cluster.profile:
            download_wheels(cluster.root("m1") / "srv")
            cluster.ssh("m1", "sed -i 's|^find-links.*|& /srv|' /etc/pip.conf")
        else:
            assert "a bundle does not include dns-lexicon" in cluster.refusal("site.yml")
            cluster.set_variables({"warren_agent_packages": download_wheels(directory)})
        assert "cannot be checked until" in cluster.play("site.yml", "--check")
        assert_no_credential(cluster.play("site.yml", "--diff", "-vvv"))
        yield Site(cluster=cluster, trust=ssl.create_default_context(cadata=root.stdout))


def download_wheels(directory: Path) -> list[str]:
    """Runs the command of the guide."""
    guide = (ROOT / "docs/networking/dns-01.md").read_text().replace("\\\n", "")
    (names,) = re.findall(r"pip download --no-deps --dest wheels (.*)", guide)
    run(sys.executable, "-m", "pip", "download", "--no-deps", "--dest", directory, *names.split())
    return [str(each) for each in directory.glob("*.whl")]


def assert_no_credential(text: str) -> None:
    assert [each for each in (TOKEN, TSIG_SECRET) if each in text] == []


def test_private_hosts_get_certificates_through_both_providers(site: Site) -> None:
    for host in HOSTS:
        site.add_route(host)

    for host in HOSTS:
        site.wait_served(host, host)

    assert {host: each["challenge"] for host, each in site.certificates().items()} == dict.fromkeys(
        HOSTS, "dns-01"
    )
    for worker in site.cluster.workers:
        find = "find /etc/warren /opt/warren -name acme-dns.json -o -name lexicon"
        assert site.cluster.ssh(worker, find) == ""
    assert site.settings_file.stat().st_mode & 0o777 == 0o600
    assert_no_credential(
        site.cluster.ssh("m1", "journalctl --no-pager; cat /proc/[0-9]*/cmdline || true")
    )


def test_a_second_run_changes_nothing(site: Site) -> None:
    output = site.cluster.play("site.yml")

    assert set(re.findall(r"changed=\d+", output)) == {"changed=0"}
    assert "cannot be ordered" not in output


@pytest.mark.parametrize(
    ("zone", "options", "error"),
    [
        (powerdns("lab.corp.example", auth_token="wrong-token"), ["--check"], "powerdns: 401"),
        (powerdns("lab.corp.example", auth_token="wrong-token"), [], "powerdns: 401"),
        (powerdns("locked.example"), [], "powerdns: 404"),
    ],
    ids=["wrong token in check mode", "wrong token", "zone that the provider lacks"],
)
def test_bad_input_changes_nothing(
    site: Site, zone: dict[str, Any], options: list[str], error: str
) -> None:
    output = site.cluster.refusal("site.yml", *options, warren_acme_dns=[*ZONES, zone])

    assert f"zone {zone['zone']}: {error} Client Error" in output
    assert "wrong-token" not in output
    assert set(re.findall(r"changed=\d+", output)) == {"changed=0"}
    assert json.loads(site.settings_file.read_text()) == ZONES
    with site.cluster.client() as client:
        assert client.get_cluster().spec.acme.dns_zones == ("corp.example", "api.example")


def test_no_handshake_fails_while_a_wildcard_is_added_and_removed(site: Site) -> None:
    done, seen = threading.Event(), set()

    def shake_hands() -> None:
        while not done.wait(0.02):
            seen.add(site.served(HOSTS[1]))

    with ThreadPoolExecutor() as pool:
        pool.submit(shake_hands)
        try:
            site.cluster.play("site.yml", "--tags=cluster", warren_acme_wildcards=[WILDCARD])
            site.wait_served(HOSTS[1], WILDCARD)
            site.add_route("b.web.api.example")
            site.wait_served("b.web.api.example", WILDCARD)
            assert set(site.certificates()) == {*HOSTS, WILDCARD}
            site.cluster.play("site.yml", "--tags=cluster")
            for host in HOSTS[1], "b.web.api.example":
                site.wait_served(host, host)
        finally:
            done.set()

    assert seen == {HOSTS[1], WILDCARD}


def test_a_leader_without_the_settings_says_so_until_site_yml_has_run(site: Site) -> None:
    host = "late.corp.example"
    assert "credentials for warren-dns-hook" in site.cluster.warren("node", "inspect", "m1")
    site.settings_file.unlink()

    site.add_route(host)

    wait_until(
        lambda: site.certificates().get(host, {}).get("state") == CertificateState.FAILED.value,
        seconds=60,
    )
    assert f"m1 cannot read {DNS_HOOK_SETTINGS}" in site.cluster.warren("route", "ls")
    site.cluster.play("site.yml")
    site.cluster.warren("certificate", "renew", host)
    site.wait_served(host, host)


def test_a_running_cluster_gives_up_its_providers_and_gets_them_back(site: Site) -> None:
    site.cluster.play("site.yml", warren_acme_dns=[])

    assert not site.settings_file.exists()
    site.wait_served(HOSTS[0], HOSTS[0])

    site.cluster.play("site.yml", "--check")
    assert not site.settings_file.exists()
    site.cluster.play("site.yml")
    site.add_route("again.api.example")
    site.wait_served("again.api.example", "again.api.example")
