"""A Debian 13 VM is a worker, with cgroup v2, AppArmor, crun and kernel WireGuard.

The manager is a container. To save time, the VM's packages are installed before its first boot;
`vm_full` installs them on bare VMs.
"""

import pytest

from tests.hosts.vm import services

pytestmark = pytest.mark.fleet

WEB_SERVER = "busybox httpd"


@pytest.fixture(scope="module")
def cluster():
    with services.with_vm_worker("vm-worker").bare(boot=False) as cluster:
        cluster.install()
        limits = {"memory": "32MiB", "cpus": 0.5, "pids": 30}
        cluster.deploy(
            services.hello(
                cluster, "web", "w1", ports=services.published(8080), resources={"limits": limits}
            ),
            services.hello(cluster, "peer", "m1", ports=services.published(8081)),
        )
        yield cluster


def test_the_worker_runs_on_the_defaults_of_debian_13(cluster):
    script = (
        "stat -fc %T /sys/fs/cgroup; cat /sys/module/apparmor/parameters/enabled;"
        "ip -details link show warren0 | grep -ow wireguard;"
        "ls /run/containerd/runc/k8s.io/*/status > /dev/null && echo crun;"
        "systemctl --failed --no-legend"
    )

    assert cluster.ssh("w1", script).split() == ["cgroup2fs", "Y", "wireguard", "crun"]


def test_the_kernel_settings_are_applied_at_boot(cluster):
    settings = "ipv4/ip_forward netfilter/nf_conntrack_tcp_be_liberal"

    assert cluster.ssh("w1", f"cd /proc/sys/net && cat {settings}").split() == ["1", "1"]


def test_the_host_has_the_default_kernel_settings_of_debian(cluster):
    settings = "fs/protected_regular fs/protected_symlinks net/ipv4/conf/default/rp_filter"

    assert cluster.ssh("w1", f"cd /proc/sys && cat {settings}").split() == ["2", "1", "2"]


def test_the_kernel_limits_are_raised_at_boot(cluster):
    settings = "ipv4/neigh/default/gc_thresh3 netfilter/nf_conntrack_max"

    found = cluster.ssh("w1", f"cd /proc/sys/net && cat {settings}").split()

    assert found[0] == "16384"
    assert int(found[1]) >= 131072


def test_the_mesh_connects_both_nodes(cluster):
    links = cluster.warren_json("mesh", "status")["links"]

    assert [link["reachable"] for link in links] == [True, True]


@pytest.mark.parametrize("node", ["m1", "w1"])
@pytest.mark.parametrize(("service", "port"), [("web", 8080), ("peer", 8081)])
def test_a_published_port_answers_on_every_node(cluster, node, service, port):
    assert services.get(cluster, node, port).startswith(f"hello from {service}")


def test_a_task_reaches_another_node_by_service_name(cluster):
    assert cluster.in_task("web", "busybox wget -qO- http://peer:8080/healthz") == "ok"


def test_a_task_is_confined_and_a_command_may_signal_it(cluster):
    script = f"busybox cat /proc/1/attr/current; {services.SIGNAL}"

    label, signalled = cluster.in_task("web", script).splitlines()

    assert "warren-default" in label
    assert signalled == "signalled"


def test_limits_are_set_and_survive_a_reload_of_systemd(cluster):
    script = "cd /sys/fs/cgroup; busybox cat memory.max memory.swap.max cpu.max pids.max"
    limits = ["33554432", "0", "50000 100000", "30"]
    assert cluster.in_task("web", script).splitlines() == limits

    cluster.ssh("w1", "systemctl daemon-reload")

    assert cluster.in_task("web", script).splitlines() == limits


def test_a_command_over_the_memory_limit_is_killed_and_the_task_survives(cluster):
    server = services.process_id(cluster, "w1", WEB_SERVER)
    command = ("/bin/busybox", "dd", "if=/dev/zero", "of=/dev/null", "bs=100M", "count=1")

    done = cluster.attempt("warren", "exec", "web", "--", *command)

    assert done.returncode == 137, done.stderr
    assert services.process_id(cluster, "w1", WEB_SERVER) == server


def test_apparmor_denies_nothing(cluster):
    assert services.apparmor_denials(cluster, "w1") == []
