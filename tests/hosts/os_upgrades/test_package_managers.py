"""Runs upgrade-os.yml on a manager with apt and a worker with dnf 4.

The worker is a Debian host that has Debian's dnf instead of apt-get, and a local repository. The
tests share one fleet and run in order. With WARREN_KEEP_FLEET=1 the hosts stay after the run.
"""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.harness import debs
from tests.harness.cluster import Cluster
from tests.hosts.support.packages import OFFER_UPGRADE

REBOOTING = "linux-firmware"
"""One of the packages after whose upgrade `dnf needs-restarting` requests a reboot."""
USE_DNF = r"""
set -e
mv /usr/bin/apt-get /usr/bin/apt-get.unused
mkdir -p /srv/rpms /etc/yum.repos.d
printf '[local]\nname=local\nbaseurl=file:///srv/rpms\ngpgcheck=0\n' > /etc/yum.repos.d/local.repo
printf '[main]\nbest=False\npluginpath=/usr/lib/python3/dist-packages/dnf-plugins\n' \
  > /etc/dnf/dnf.conf
"""


@pytest.fixture(scope="module")
def cluster(warm: Path) -> Iterator[Cluster]:
    cluster = Cluster(name="os-upgrades", managers=("m1",), workers=("w1",), ansible_playbook=warm)
    is_prepared = cluster.is_kept()
    with cluster.installed():
        if not is_prepared:
            use_dnf(cluster)
        yield cluster


def use_dnf(cluster: Cluster) -> None:
    for package in ("dnf-plugins-core", "createrepo-c", "rpm"):
        archive = subprocess.check_output(["tar", "-C", debs.fetched(package), "-c", "."])
        unpack = cluster.ssh_command("w1", "mkdir -p /srv/debs && tar -x -C /srv/debs")
        subprocess.run(unpack, input=archive, check=True)
    cluster.ssh("w1", "DEBIAN_FRONTEND=noninteractive dpkg -i -E -G /srv/debs/*.deb")
    cluster.ssh("w1", USE_DNF)


def publish(cluster: Cluster, name: str, version: int, requires: str = "") -> None:
    """Adds an empty package to the worker's repository."""
    fields = [f"Name: {name}", f"Version: {version}", "Release: 1", "BuildArch: noarch"]
    fields += ["Summary: t", "License: MIT", *([f"Requires: {requires}"] if requires else [])]
    spec = "\n".join([*fields, "%description", "t", "%files"])
    build = "rpmbuild -bb --define '_rpmdir /srv/rpms' /tmp/t.spec && createrepo_c /srv/rpms"
    cluster.ssh("w1", f"echo '{spec}' > /tmp/t.spec && {build}")


def offer_upgrade(cluster: Cluster, name: str) -> None:
    publish(cluster, name, 1)
    cluster.ssh("w1", f"dnf -y --refresh install {name}")
    publish(cluster, name, 2)


def version(cluster: Cluster, name: str) -> str:
    return cluster.ssh("w1", f"rpm --query --queryformat '%{{VERSION}}' {name}")


def booted_at(cluster: Cluster, host: str) -> str:
    return cluster.ssh(host, "systemctl show -p UserspaceTimestampMonotonic --value")


def drained(output: str) -> list[str]:
    return re.findall(r"TASK \[Drain the node\].*?changed: \[(\w+)", output, re.DOTALL)


def test_dnf_upgrades_a_drained_node_without_a_reboot(cluster: Cluster) -> None:
    offer_upgrade(cluster, "probe")
    boot = booted_at(cluster, "w1")

    planned = cluster.play("upgrade-os.yml", "--check", "--diff")
    assert (drained(planned), version(cluster, "probe")) == (["w1"], "1")
    assert "upgrade probe\n" in planned
    done = cluster.play("upgrade-os.yml")

    assert (drained(done), version(cluster, "probe")) == (["w1"], "2")
    assert booted_at(cluster, "w1") == boot


def test_upgrades_that_would_not_be_installed_drain_no_node(cluster: Cluster) -> None:
    publish(cluster, "probe", 3, requires="unavailable")
    cluster.ssh("m1", f"{OFFER_UPGRADE}\napt-mark hold probe")

    assert drained(cluster.play("upgrade-os.yml")) == []


def test_a_repository_that_dnf_skips_causes_a_warning(cluster: Cluster) -> None:
    repository = "/etc/yum.repos.d/gone.repo"
    settings = r"[gone]\nbaseurl=file:///srv/gone\nskip_if_unavailable=True\n"
    cluster.ssh("w1", f"printf '{settings}' > {repository}")

    output = cluster.play("upgrade-os.yml", "--check")
    cluster.ssh("w1", f"rm {repository}")

    assert "Failed to download metadata for repo 'gone'" in " ".join(output.split())


def test_another_package_manager_is_refused_before_any_drain(cluster: Cluster) -> None:
    cluster.ssh("m1", "apt-mark unhold probe")
    cluster.ssh("w1", "mv /usr/bin/dnf /usr/bin/zypper")

    output = cluster.refusal("upgrade-os.yml")
    cluster.ssh("w1", "mv /usr/bin/zypper /usr/bin/dnf")

    assert "w1 uses neither apt nor dnf, and no host was changed" in output
    assert drained(output) == []


def test_hosts_reboot_once_if_a_package_requests_it(cluster: Cluster) -> None:
    offer_upgrade(cluster, REBOOTING)
    boots = {host: booted_at(cluster, host) for host in ("m1", "w1")}

    first = cluster.play("upgrade-os.yml")
    second = cluster.play("upgrade-os.yml")

    assert (drained(first), drained(second)) == (["m1", "w1"], [])
    assert cluster.ssh("m1", "dpkg-query --show probe") == "probe\t2"
    assert version(cluster, REBOOTING) == "2"
    assert [host for host, boot in boots.items() if booted_at(cluster, host) == boot] == []
