"""Runs upgrade-os.yml on a manager with apt and a worker with dnf 4.

The worker is a Debian host that has Debian's dnf instead of apt-get, and a local repository. The
tests share one fleet and run in order. With WARREN_KEEP_FLEET=1 the hosts stay after the run.
"""

import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.fleet_cluster import FleetCluster
from support.packages import OFFER_UPGRADE

from tests import debs
from tests.fleet import fleets, ssh

KEEP_FLEET = bool(os.environ.get("WARREN_KEEP_FLEET"))
NAME, SUBNET = os.environ.get("WARREN_OS_FLEET", "os-upgrades:10.83.9").split(":")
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
def cluster(warm: Path) -> Iterator[FleetCluster]:
    cluster = FleetCluster(name=NAME, subnet=SUBNET, ansible_playbook=warm)
    try:
        if not (KEEP_FLEET and fleets.load(NAME)):
            create(cluster)
        yield cluster
    finally:
        if not KEEP_FLEET:
            cluster.fleet("down")


def create(cluster: FleetCluster) -> None:
    cluster.fleet("down")
    Path(os.environ["WARREN_CONFIG_DIR"], f"contexts/{NAME}.yml").unlink(missing_ok=True)
    cluster.boot("m1", "w1")
    inventory = cluster.directory / "inventory"
    cluster.fleet("inventory", "--out", str(inventory), "--managers", "m1")
    (inventory / "group_vars").mkdir(exist_ok=True)
    cluster.set_variables({"warren_cluster_name": NAME, "warren_cluster_node_down_after": "60s"})
    cluster.play("bundle.yml")
    cluster.play("site.yml")
    fleet = fleets.existing(NAME)
    for package in ("dnf-plugins-core", "createrepo-c", "rpm"):
        archive = subprocess.check_output(["tar", "-C", debs.fetched(package), "-c", "."])
        unpack = ssh.argv(fleet, fleet.host("w1"), "mkdir -p /srv/debs && tar -x -C /srv/debs")
        subprocess.run(unpack, input=archive, check=True)
    cluster.ssh("w1", "DEBIAN_FRONTEND=noninteractive dpkg -i -E -G /srv/debs/*.deb")
    cluster.ssh("w1", USE_DNF)


def publish(cluster: FleetCluster, name: str, version: int, requires: str = "") -> None:
    """Adds an empty package to the worker's repository."""
    fields = [f"Name: {name}", f"Version: {version}", "Release: 1", "BuildArch: noarch"]
    fields += ["Summary: t", "License: MIT", *([f"Requires: {requires}"] if requires else [])]
    spec = "\n".join([*fields, "%description", "t", "%files"])
    build = "rpmbuild -bb --define '_rpmdir /srv/rpms' /tmp/t.spec && createrepo_c /srv/rpms"
    cluster.ssh("w1", f"echo '{spec}' > /tmp/t.spec && {build}")


def offer_upgrade(cluster: FleetCluster, name: str) -> None:
    publish(cluster, name, 1)
    cluster.ssh("w1", f"dnf -y --refresh install {name}")
    publish(cluster, name, 2)


def version(cluster: FleetCluster, name: str) -> str:
    return cluster.ssh("w1", f"rpm --query --queryformat '%{{VERSION}}' {name}")


def booted_at(cluster: FleetCluster, host: str) -> str:
    return cluster.ssh(host, "systemctl show -p UserspaceTimestampMonotonic --value")


def drained(output: str) -> list[str]:
    return re.findall(r"TASK \[Drain the node\].*?changed: \[(\w+)", output, re.DOTALL)


def test_dnf_upgrades_a_drained_node_without_a_reboot(cluster: FleetCluster) -> None:
    offer_upgrade(cluster, "probe")
    boot = booted_at(cluster, "w1")

    planned = cluster.play("upgrade-os.yml", "--check", "--diff")
    assert (drained(planned), version(cluster, "probe")) == (["w1"], "1")
    assert "upgrade probe\n" in planned
    done = cluster.play("upgrade-os.yml")

    assert (drained(done), version(cluster, "probe")) == (["w1"], "2")
    assert booted_at(cluster, "w1") == boot


def test_upgrades_that_would_not_be_installed_drain_no_node(cluster: FleetCluster) -> None:
    publish(cluster, "probe", 3, requires="unavailable")
    cluster.ssh("m1", f"{OFFER_UPGRADE}\napt-mark hold probe")

    assert drained(cluster.play("upgrade-os.yml")) == []


def test_a_repository_that_dnf_skips_causes_a_warning(cluster: FleetCluster) -> None:
    repository = "/etc/yum.repos.d/gone.repo"
    settings = r"[gone]\nbaseurl=file:///srv/gone\nskip_if_unavailable=True\n"
    cluster.ssh("w1", f"printf '{settings}' > {repository}")

    output = cluster.play("upgrade-os.yml", "--check")
    cluster.ssh("w1", f"rm {repository}")

    assert "Failed to download metadata for repo 'gone'" in " ".join(output.split())


def test_another_package_manager_is_refused_before_any_drain(cluster: FleetCluster) -> None:
    cluster.ssh("m1", "apt-mark unhold probe")
    cluster.ssh("w1", "mv /usr/bin/dnf /usr/bin/zypper")

    output = cluster.refusal("upgrade-os.yml")
    cluster.ssh("w1", "mv /usr/bin/zypper /usr/bin/dnf")

    assert "w1 uses neither apt nor dnf, and no host was changed" in output
    assert drained(output) == []


def test_hosts_reboot_once_if_a_package_requests_it(cluster: FleetCluster) -> None:
    offer_upgrade(cluster, REBOOTING)
    boots = {host: booted_at(cluster, host) for host in ("m1", "w1")}

    first = cluster.play("upgrade-os.yml")
    second = cluster.play("upgrade-os.yml")

    assert (drained(first), drained(second)) == (["m1", "w1"], [])
    assert cluster.ssh("m1", "dpkg-query --show probe") == "probe\t2"
    assert version(cluster, REBOOTING) == "2"
    assert [host for host, boot in boots.items() if booted_at(cluster, host) == boot] == []
