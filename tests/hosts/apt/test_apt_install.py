"""Runs the documented commands for the APT repository word for word, on Debian 12 and 13.

On each host, the repository's name leads to an HTTPS server on that host. It first serves an
earlier version. The tests share the hosts and run in order.
"""

import re
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_wheels

from tests.contract.support import self_signed
from tests.harness import ROOT, apt_repositories, commands, debs, documented
from tests.harness.cluster import Cluster
from tests.hosts.quickstart import newcomer
from tools import command_deb, release

pytestmark = pytest.mark.fleet

RELEASES = {"m1": "bookworm", "m2": "trixie"}
VERSION, EARLIER = release.version_of(ROOT), "0.0.1"
INSTALL = "\n".join(newcomer.commands(documented.DOCS / "install/releases.md", "APT repository"))
URL = urlsplit(re.findall(r"URIs: (\S+)", INSTALL)[0])
INSTALLED = "dpkg-query --show --showformat='${Version}' warren-cluster"

SERVER = """\
import functools, http.server, ssl

context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("/srv/certificate.pem", "/srv/key.pem")
# apt with OpenSSL fails if the server closes a connection as HTTP/1.0 does.
http.server.SimpleHTTPRequestHandler.protocol_version = "HTTP/1.1"
handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory="/srv/pages")
server = http.server.ThreadingHTTPServer(("127.0.0.1", 443), handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""
PREPARE = f"""\
set -e
DEBIAN_FRONTEND=noninteractive dpkg -iEG /srv/debs/*.deb
cp /srv/certificate.pem /usr/local/share/ca-certificates/pages.crt
update-ca-certificates
echo '127.0.0.1 {URL.hostname}' >> /etc/hosts
useradd --create-home user
echo 'user ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/user
systemd-run --unit=pages python3 /srv/server.py
curl -fsS --retry 30 --retry-delay 1 --retry-connrefused https://{URL.hostname}/
"""


@pytest.fixture(scope="module")
def repositories(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns a directory with a repository for each version, signed with the same key."""
    work, key = tmp_path_factory.mktemp("repositories"), apt_repositories.a_key()
    bundle_wheels.build_agent(ROOT / "agent", work, work)
    (wheel,) = work.glob("*.whl")
    for version in (EARLIER, VERSION):
        (packages := work / f"packages-{version}").mkdir()
        command_deb.build(wheel, version, work / "trees", packages)
        commands.checked(apt_repositories.build(packages, work / version, key))
    return work


@pytest.fixture(scope="module")
def hosts() -> Iterator[Cluster]:
    hosts = Cluster(
        name="apt",
        managers=tuple(RELEASES),
        other_releases=RELEASES,
        variables={"warren_bundle": ""},
    )
    with hosts.bare():
        for host, suite in RELEASES.items():
            served = hosts.root(host) / "srv"
            for package in ("curl", "ca-certificates"):
                shutil.copytree(debs.fetched(package, suite), served / "debs", dirs_exist_ok=True)
            (served / "pages").mkdir()
            (served / "server.py").write_text(SERVER)
            self_signed.write(served, str(URL.hostname))
            hosts.ssh(host, PREPARE)
        yield hosts


def publish(hosts: Cluster, host: str, repository: Path) -> None:
    """Replaces the served repository. The files get the current time, as on GitHub Pages."""
    target = hosts.root(host) / f"srv/pages{URL.path}"
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(repository, target, copy_function=shutil.copy)


def as_user(hosts: Cluster, host: str, script: str) -> str:
    """Runs a script as a user with sudo, and returns its output and its errors."""
    return hosts.ssh(host, f"cd / && runuser -u user -- bash -ec {shlex.quote(script)} 2>&1")


@pytest.mark.parametrize("host", RELEASES)
def test_the_documented_commands_install_the_cli(
    repositories: Path, hosts: Cluster, host: str
) -> None:
    publish(hosts, host, repositories / EARLIER)

    output = as_user(hosts, host, INSTALL)

    assert re.findall(r"^(?:W|E|Warning|Error): .*", output, re.MULTILINE) == []
    assert hosts.ssh(host, INSTALLED) == f"{EARLIER}+deb{command_deb.NUMBERS[RELEASES[host]]}"
    assert as_user(hosts, host, "warren service --help").startswith("usage: warren service")
    assert hosts.ssh(host, f"ls /{command_deb.LIBRARY}/grpc/__pycache__") != ""


@pytest.mark.parametrize("host", RELEASES)
def test_apt_upgrade_installs_the_next_release(
    repositories: Path, hosts: Cluster, host: str
) -> None:
    publish(hosts, host, repositories / VERSION)

    as_user(hosts, host, "sudo apt update; sudo apt upgrade --yes")

    assert hosts.ssh(host, INSTALLED) == f"{VERSION}+deb{command_deb.NUMBERS[RELEASES[host]]}"
    assert as_user(hosts, host, "wrn --version") == f"warren {VERSION}"


@pytest.mark.parametrize("host", RELEASES)
def test_removing_the_package_leaves_none_of_its_files(hosts: Cluster, host: str) -> None:
    as_user(hosts, host, "sudo warren service --help; sudo apt remove --yes warren-cluster")

    assert hosts.ssh(host, "find /usr/bin /usr/lib -maxdepth 1 -name 'warren*'") == ""
