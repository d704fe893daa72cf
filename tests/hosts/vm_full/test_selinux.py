"""A worker boots with SELinux enforcing, and has the portable runtime, as a Red Hat host does.

The policy is Debian's. docs/install/operating-systems.md says how that limits the results.
"""

import shutil

import pytest

from tests.harness import commands, debs
from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_for
from tests.hosts.units import journal
from tests.hosts.vm import services

pytestmark = pytest.mark.fleet

CLUSTER = Cluster(
    name="vm-selinux",
    managers=("m1",),
    workers=("w1",),
    vms=("w1",),
    variables={"warren_sandbox_reserve": 0},
)
INSTALL_POLICY = (
    "DEBIAN_FRONTEND=noninteractive dpkg -iE debs/*.deb && rm -r debs &&"
    "sed -i s/^SELINUX=.*/SELINUX=enforcing/ /etc/selinux/config"
)
LABEL = ("setfiles", "-F", "/etc/selinux/default/contexts/files/file_contexts", "/")
# The policy gives the logs that a service creates a type of their own.
MISLABELED = (
    "restorecon -nvR -e /var/log/warren/tasks /etc /opt /usr/local /var/lib/warren /var/log/warren"
)


def create_hosts():
    """Installs the policy and labels the files before the first boot, without emulation."""
    CLUSTER.create_hosts(boot=False)
    (CLUSTER.inventory / "host_vars").mkdir(exist_ok=True)
    (CLUSTER.inventory / "host_vars/w1.yml").write_text("warren_runtime: portable\n")
    for package in ("selinux-policy-default", "nftables"):
        shutil.copytree(debs.fetched(package), CLUSTER.root("w1") / "root/debs", dirs_exist_ok=True)
    with CLUSTER.booted_as_container("w1"):
        CLUSTER.ssh("w1", INSTALL_POLICY)
        CLUSTER.play("tests/harness/install_node.yml", "--limit", "w1")
    commands.run("chroot", CLUSTER.root("w1"), *LABEL)
    CLUSTER.push_example_image()
    CLUSTER.boot(*CLUSTER.hosts)


@pytest.fixture(scope="module")
def cluster():
    with CLUSTER.removed_afterward():
        if not CLUSTER.is_kept():
            create_hosts()
        CLUSTER.play("site.yml")
        CLUSTER.deploy(services.with_mounts(CLUSTER, "web", "w1"))
        yield CLUSTER


def test_selinux_is_enforcing(cluster):
    assert cluster.ssh("w1", "getenforce") == "Enforcing"


def test_a_task_has_its_mounts_and_is_reached_by_name_and_port(cluster):
    assert cluster.in_task("web", services.LIST_MOUNTS) == services.MOUNTS_LISTED
    assert cluster.in_task("web", "busybox wget -qO- http://web:8080/healthz") == "ok"
    assert services.get(cluster, "m1", 8080).startswith("hello from web")


def test_resolv_conf_keeps_its_label_after_a_new_lease(cluster):
    cluster.ssh("w1", f"echo nameserver {cluster.gateway} > /etc/resolv.conf")

    state = "grep -c nameserver /etc/resolv.conf; systemctl show -P SubState warren-resolver"
    wait_for(lambda: cluster.ssh("w1", state).split(), lambda found: found == ["2", "dead"])

    assert cluster.ssh("w1", "stat -c %C /etc/resolv.conf").split(":")[2] == "net_conf_t"


def test_all_files_have_their_default_labels(cluster):
    assert cluster.ssh("w1", MISLABELED) == ""


def test_the_node_logs_no_fallback(cluster):
    assert journal.lines(cluster, "w1", "using layout") == ["using layout ranges"]
    assert journal.fallbacks_of(cluster, "w1") == []


def test_tasks_start_without_a_bus(cluster):
    """With cgroup v2, the OCI runtime also needs systemd."""
    cluster.ssh("w1", "systemctl mask --now dbus.socket dbus.service")
    configure = ("site.yml", "--tags", "containerd")
    assert "D-Bus is not running" in cluster.refusal(
        *configure, warren_containerd_oci_runtime="crun"
    )
    cluster.play(*configure)

    cluster.deploy(services.with_mounts(cluster, "second", "w1", ports=[]))

    assert cluster.in_task("second", services.LIST_MOUNTS) == services.MOUNTS_LISTED
