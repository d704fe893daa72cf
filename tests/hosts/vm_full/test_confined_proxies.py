"""Proxies run on a Debian 13 VM, under AppArmor and with cgroup v2 and kernel WireGuard.

`near` runs on the VM and `far` on a container, and they call each other. The tests share the
cluster and run in order.
"""

import re

import pytest

from tests.harness.waiting import wait_for
from tests.hosts.vm import services

pytestmark = pytest.mark.fleet

PROXIES = "pgrep -f '^[^ ]*haproxy .*/run/warren/proxy'"


@pytest.fixture(scope="module")
def cluster():
    with services.with_vm_worker("vm-installed").installed() as cluster:
        cluster.deploy(proxied(cluster, "near", "w1", "far"), proxied(cluster, "far", "m1", "near"))
        yield cluster


def proxied(cluster, name, node, caller):
    ports = [{"name": "http", "target": 8080, "protocol": "http"}]
    return services.hello(
        cluster, name, node, ports=ports, allow_from=[caller], proxy=True, mtls="strict"
    )


def assert_mutual_tls(cluster, caller, callee):
    script = f"busybox wget -qO- http://{callee}:8080/healthz; echo; busybox netstat -tn"

    answer, *connections = cluster.in_task(caller, script).splitlines()

    assert answer == "ok"
    assert [line for line in connections if re.search(r":15006 +[A-Z]", line)], connections


@pytest.mark.parametrize(("caller", "callee"), [("near", "far"), ("far", "near")])
def test_calls_use_mutual_tls_in_both_directions(cluster, caller, callee):
    assert_mutual_tls(cluster, caller, callee)


def test_the_proxy_is_confined(cluster):
    script = f"for pid in $({PROXIES}); do cat /proc/$pid/attr/current; done"

    labels = cluster.ssh("w1", script).splitlines()

    assert len(labels) >= 2
    assert all("warren-default" in each for each in labels), labels


def test_a_new_callee_reloads_the_proxy_and_changes_its_rules(cluster):
    master, *workers = cluster.ssh("w1", PROXIES).split()

    cluster.deploy(proxied(cluster, "late", "m1", "near"))

    # The old worker exits only if the master may signal it.
    after = wait_for(
        lambda: cluster.ssh("w1", PROXIES).split(), lambda found: not set(found) & set(workers)
    )
    assert master in after
    assert cluster.in_task("near", "busybox wget -qO- http://late:8080/healthz") == "ok"


def test_the_proxy_stops_with_its_task_and_apparmor_has_denied_nothing(cluster):
    cluster.warren("service", "rm", "near")

    wait_for(lambda: cluster.ssh("w1", f"{PROXIES}; true"), lambda found: not found)
    assert services.apparmor_denials(cluster, "w1") == []
