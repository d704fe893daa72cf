"""Breaks a node in the ways that an installation used to miss, and checks it.

m1 has the system runtime, and w1 the portable one. The tests share one cluster.
"""

import json
import re
from contextlib import contextmanager

import pytest

from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.fleet

STEPS = ["start", "volume", "dns", "virtual_ip", "published_port", "other_node", "cleanup"]
REMAINS = """
{ nft list ruleset | grep -w 65535 | grep -v 'size 65535'
  find /var/log/warren/tasks /var/lib/warren-volumes /run/warren-mounts/tasks -mindepth 1
  ip -o link show type veth | grep ': veth'; } 2> /dev/null || true
"""
FILTER = "nft 'table ip broken {{ chain c {{ type filter hook {} priority 0; {}; }}; }}'"
UNFILTER = "nft delete table ip broken"
FAULTS = {
    "volume": (
        "mount -t tmpfs -o ro none /var/lib/warren-volumes",
        "umount /var/lib/warren-volumes",
        "a task cannot use a volume: .*Read-only file system",
    ),
    "dns": (
        FILTER.format("input", 'iifname "veth*" th dport 53 reject'),
        UNFILTER,
        "a task cannot resolve a service's name: .*port 53 of the node",
    ),
    "virtual_ip": (
        FILTER.format("forward", "reject with icmp type host-prohibited"),
        UNFILTER,
        "a task cannot reach a service: .*No route to host.*forwarded packets",
    ),
    "published_port": (
        FILTER.format("output", "tcp dport 8080 drop"),
        UNFILTER,
        "the node cannot reach a task through a published port: .*timed out",
    ),
    "other_node": (
        FILTER.format("forward", 'oifname "warren0" meta length > 1000 drop'),
        UNFILTER,
        "other nodes cannot reach a task: from w1 to .*MTU",
    ),
    "start": (
        "mv /usr/lib/cni/ptp /usr/lib/cni/ptp.away",
        "mv /usr/lib/cni/ptp.away /usr/lib/cni/ptp",
        "a task cannot start: .*the CNI plugin ptp is not in /usr/lib/cni",
    ),
}


@pytest.fixture(scope="module")
def cluster():
    hosts = Cluster(
        name="nodecheck",
        managers=("m1",),
        workers=("w1",),
        other_releases={"w1": "foreign"},
        variables={"warren_cluster_default_access": "closed", "warren_sandbox_reserve": 0},
    )
    with hosts.installed():
        yield hosts


def check(cluster, *arguments):
    done = cluster.attempt("warren", "node", "check", "-o", "json", *arguments)
    checks = {each["node"]: each for each in json.loads(done.stdout)}
    assert done.returncode == any(each["outcome"] != "passed" for each in checks.values())
    return checks


def outcomes_of_a_run(cluster, playbook="site.yml", *options):
    return re.findall(r"^ +outcome: (\w+)", cluster.play(playbook, "-v", *options), re.MULTILINE)


@contextmanager
def broken(cluster, step):
    cause, repair, _ = FAULTS[step]
    cluster.ssh("m1", cause)
    try:
        yield
    finally:
        cluster.ssh("m1", repair)


def wait_clean(cluster, host):
    wait_until(lambda: not cluster.ssh(host, REMAINS), seconds=60)


def test_both_runtimes_pass_in_a_closed_cluster_and_keep_nothing(cluster):
    cluster.warren("node", "update", "w1", "--availability", "drain")

    checks = check(cluster)

    for host in cluster.hosts:
        assert checks[host]["steps"] == [{"name": step, "error": ""} for step in STEPS]
        wait_clean(cluster, host)
    assert cluster.warren_json("service", "ls") == []


@pytest.mark.parametrize("step", FAULTS)
def test_a_fault_is_named(cluster, step):
    with broken(cluster, step):
        found = check(cluster, "m1", "--step-timeout", "6s")["m1"]

    assert [each["name"] for each in found["steps"] if each["error"]] == [step]
    assert re.match(FAULTS[step][2], found["message"])
    wait_clean(cluster, "m1")


def test_a_worker_that_is_killed_during_a_check_leaves_nothing(cluster):
    kill = (
        "until ls /var/lib/warren-volumes/*/*; do sleep 0.1; done; systemctl kill -s9 warren-worker"
    )
    with broken(cluster, "dns"):
        cluster.ssh("m1", f"systemd-run sh -c '{kill}'")
        assert check(cluster, "m1")["m1"]["outcome"] == "failed"

    wait_clean(cluster, "m1")


def test_site_fails_until_the_node_is_repaired_and_then_skips_unchanged_hosts(cluster):
    with broken(cluster, "other_node"):
        cluster.ssh("m1", "touch /etc/hostname")
        for _ in range(2):
            error = cluster.refusal("site.yml", "--tags=cluster", warren_cluster_check_timeout=6)
            assert "other nodes cannot reach a task" in " ".join(error.split())

    assert "passed" in outcomes_of_a_run(cluster, "upgrade.yml")
    assert outcomes_of_a_run(cluster) == ["skipped", "skipped"]
