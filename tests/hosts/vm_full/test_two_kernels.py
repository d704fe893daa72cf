"""The README's commands make a cluster of two bare VMs, which then goes through common failures.

m1 runs Debian 13 and is the manager. w1 runs Debian 12 and also exports a directory by NFS. Both
are workers and serve routes. The tests share the cluster and run in order.
"""

import re

import pytest

from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.load.running import Stream, load
from tests.harness.waiting import wait_for
from tests.hosts.vm import services

pytestmark = pytest.mark.fleet

PORTS = {"m1": 8081, "w1": 8082}
SECRET = "correct horse"
RESERVE = 2
BOOT_ID = "/proc/sys/kernel/random/boot_id"
each_node = pytest.mark.parametrize("node", PORTS)


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(
        name="vm-full",
        managers=("m1",),
        workers=("w1",),
        other_releases={"w1": "bookworm"},
        vms=("m1", "w1"),
        variables={
            "warren_ingress": True,
            "warren_sandbox_reserve": RESERVE,
            "warren_allow_capabilities": ["SYS_ADMIN"],
            "warren_allow_apparmor_profiles": ["unconfined", "custom"],
        },
    )
    with cluster.bare():
        run("examples/hello/build.sh", cluster.registry)
        run("tests/harness/images/web/build.sh", cluster.registry)
        run("tests/harness/images/postgres/build.sh", cluster.registry)
        cluster.play("site.yml", "--check", "--diff")
        cluster.play("site.yml")
        cluster.warren("secret", "create", "word", "--from-literal", SECRET)
        for node in PORTS:
            cluster.warren("volume", "create", f"data-{node}", "--node", node)
        cluster.deploy(*(web(cluster, node) for node in PORTS))
        yield cluster


def web(cluster, node):
    return services.hello(
        cluster,
        f"web-{node}",
        node,
        ports=services.published(PORTS[node]),
        routes=[{"host": f"{node}.example", "tls": "off"}],
        secrets=[{"name": "word"}],
        mounts=[{"source": f"data-{node}", "target": "/data"}],
        resources={"limits": {"memory": "32MiB"}},
    )


def failing_requests(cluster):
    """Requests each service from each node, by published port and by route. Returns the
    failures.
    """
    return {
        (node, target, way): body
        for node in PORTS
        for target, port in PORTS.items()
        for way, body in (
            ("port", services.get(cluster, node, port)),
            ("route", services.get(cluster, node, 80, site=f"{target}.example")),
        )
        if not body.startswith(f"hello from web-{target}")
    }


def wait_until_served(cluster):
    """Waits until every request succeeds and commands run in the tasks of both nodes."""
    wait_for(lambda: failing_requests(cluster), lambda failing: not failing)
    for node in PORTS:
        argv = ("warren", "exec", f"web-{node}", "--", "/bin/busybox", "true")
        wait_for(lambda argv=argv: cluster.attempt(*argv), lambda done: done.returncode == 0)


def empty_sandboxes(cluster, node):
    """Returns the network namespaces of the sandboxes in which no web server runs."""
    script = "for pid in $(pgrep {}); do readlink /proc/$pid/ns/net; done"
    sandboxes = cluster.ssh(node, script.format("--full '^/(pause|.*catatonit -P)'"))
    used = cluster.ssh(node, script.format("--full '^busybox httpd'"))
    return set(sandboxes.split()) - set(used.split())


def test_a_second_run_of_site_changes_nothing(cluster):
    recap = cluster.play("site.yml").rpartition("PLAY RECAP")[2]

    assert set(re.findall(r"changed=(\d+)", recap)) == {"0"}


def test_ports_and_routes_answer_on_both_nodes(cluster):
    assert wait_for(lambda: failing_requests(cluster), lambda failing: not failing) == {}


@each_node
def test_tasks_and_hosts_resolve_service_names(cluster, node):
    (other,) = set(PORTS) - {node}

    page = cluster.in_task(f"web-{node}", f"busybox wget -qO- http://web-{other}:8080/healthz")

    assert page == "ok"
    assert cluster.ssh(node, f"getent hosts web-{other}.warren.internal").startswith("10.92.")


@each_node
def test_the_processes_of_a_task_signal_each_other(cluster, node):
    assert cluster.in_task(f"web-{node}", services.SIGNAL) == "signalled"


@each_node
def test_a_command_over_the_memory_limit_leaves_the_task_running(cluster, node):
    server = services.process_id(cluster, node, "busybox httpd")
    cluster.ssh(node, "systemctl daemon-reload")  # This resets limits that systemd lacks.
    script = "busybox dd if=/dev/zero of=/dev/null bs=100M count=1; echo $?"

    assert cluster.in_task(f"web-{node}", script) == "137"
    assert services.process_id(cluster, node, "busybox httpd") == server


@each_node
def test_a_new_task_takes_a_sandbox_from_the_reserve(cluster, node):
    reserve = wait_for(lambda: empty_sandboxes(cluster, node), lambda found: len(found) == RESERVE)

    cluster.deploy(services.hello(cluster, "late", node))

    script = "busybox readlink /proc/1/ns/net; busybox hostname; busybox wget -qO- web-m1:8080"
    namespace, hostname, page = cluster.in_task("late", script).splitlines()
    cluster.warren("service", "rm", "late")
    assert namespace in reserve
    assert hostname.startswith("late")
    assert page.startswith("hello from web-m1")


@each_node
def test_apparmor_denies_nothing_to_ordinary_tasks_and_daemons(cluster, node):
    assert services.apparmor_denials(cluster, node) == []


@each_node
def test_only_an_unconfined_task_may_mount(cluster, node):
    security = {"capabilities": {"add": ["SYS_ADMIN"]}}
    cluster.deploy(
        services.hello(cluster, "confined", node, security=security),
        services.hello(cluster, "unconfined", node, security=security | {"apparmor": "unconfined"}),
    )
    script = "busybox mount -t tmpfs none /www && echo mounted || echo denied"

    results = [cluster.in_task(name, script) for name in ("confined", "unconfined")]

    cluster.warren("service", "rm", "confined", "unconfined")
    assert results == ["denied", "mounted"]


@each_node
def test_a_task_runs_under_a_named_apparmor_profile(cluster, node):
    profile = "profile custom flags=(attach_disconnected) { capability, file, network, signal, }"
    cluster.ssh(node, f"echo '{profile}' | /sbin/apparmor_parser --replace")
    command = ["/bin/busybox", "sleep", "3600"]
    security = {"apparmor": "custom"}
    cluster.deploy(services.hello(cluster, "named", node, command=command, security=security))

    label = cluster.in_task("named", "busybox cat /proc/1/attr/current")

    cluster.warren("service", "rm", "named")
    assert "custom" in label


def test_no_request_fails_while_mesh_keys_are_rotated(cluster):
    """The servers are nginx: BusyBox's listen backlog of 9 overflows after a delay of seconds."""

    def keys():
        return {cluster.ssh(node, "wg show warren0 public-key") for node in PORTS}

    ports = {"m1": 8091, "w1": 8092}
    image = f"{cluster.registry}/web:1"
    cluster.deploy(
        *(
            services.hello(cluster, f"nginx-{node}", node, image=image, ports=services.published(p))
            for node, p in ports.items()
        )
    )
    before = keys()
    across_the_mesh = (
        f"http://{cluster.address('m1')}:{ports['w1']}/",
        f"http://{cluster.address('w1')}:{ports['m1']}/",
    )

    with load([Stream(urls=across_the_mesh, rate=10)]) as report:
        cluster.play("rotate-mesh-keys.yml")

    cluster.warren("service", "rm", "nginx-m1", "nginx-w1")
    print(report)
    assert report.sent > 0
    assert report.failures == []
    assert not keys() & before


@each_node
@pytest.mark.parametrize("unit", ["containerd", "warren-worker"])
def test_tasks_survive_a_restart(cluster, node, unit):
    server = services.process_id(cluster, node, "busybox httpd")

    cluster.ssh(node, f"systemctl restart {unit}")

    wait_until_served(cluster)
    assert services.process_id(cluster, node, "busybox httpd") == server


def test_an_nfs_volume_is_mounted_written_and_unmounted(cluster):
    export = f"/srv/nfs {cluster.subnet}(rw,no_root_squash,no_subtree_check)"
    cluster.ssh(
        "w1",
        f"mkdir -p /srv/nfs && echo '{export}' > /etc/exports"
        " && printf '[nfsd]\\ngrace-time=10\\nlease-time=10\\n' >> /etc/nfs.conf"
        " && systemctl start nfs-server",
    )
    options = ("--option", f"server={cluster.address('w1')}", "--option", "path=/srv/nfs")
    cluster.warren("volume", "create", "remote", "--driver", "nfs", *options)
    mounts = [{"source": "remote", "target": "/remote"}]
    cluster.deploy(services.hello(cluster, "writer", "m1", mounts=mounts))

    cluster.in_task("writer", "echo written > /remote/file")
    cluster.warren("service", "rm", "writer")
    cluster.warren("volume", "rm", "remote")

    wait_for(lambda: cluster.ssh("m1", "findmnt -t nfs,nfs4 || true"), lambda found: not found)
    assert cluster.ssh("w1", "cat /srv/nfs/file") == "written"


def reboot(cluster, node):
    def boot_id():
        return cluster.attempt(*cluster.ssh_command(node, f"cat {BOOT_ID}")).stdout

    before = boot_id()
    cluster.ssh(node, "systemd-run --quiet --on-active=1 systemctl start reboot.target")
    wait_for(boot_id, lambda now: now not in ("", before))


def cut_power(cluster, node):
    cluster.fleet("kill", node)
    cluster.fleet("start", node)


@each_node
@pytest.mark.parametrize("outage", [reboot, cut_power])
def test_a_node_returns_with_its_volume_and_secret(cluster, node, outage):
    mark = f"{outage.__name__}-{node}".replace("_", "-")
    cluster.in_task(f"web-{node}", f"echo {mark} > /data/mark && busybox sync /data/mark /data")
    redirect = ("--redirect", "http://m1.example", "--tls", "off")
    # The route makes the nodes write files that may not have reached their disks at the outage.
    cluster.warren("route", "create", mark, "--host", f"{mark}.example", *redirect)

    outage(cluster, node)

    wait_until_served(cluster)
    kept = cluster.in_task(f"web-{node}", "busybox cat /data/mark /run/secrets/word")
    assert kept.splitlines() == [mark, SECRET]
    assert mark in cluster.warren("route", "ls")
    assert cluster.ssh(node, "systemctl --failed --no-legend") == ""


def test_postgresql_keeps_committed_rows_through_a_power_cut(cluster):
    cluster.deploy(services.postgres(cluster, "w1"))
    services.sql(cluster, "CREATE TABLE t AS SELECT 1", "CHECKPOINT", "INSERT INTO t VALUES (2)")

    cut_power(cluster, "w1")

    query = ("warren", "exec", "pg", "--", "psql", "-Atc", "TABLE t")
    done = wait_for(lambda: cluster.attempt(*query), lambda done: done.returncode == 0)
    assert done.stdout.split() == ["1", "2"]


def test_reset_removes_the_mesh_the_rules_and_the_apparmor_profile(cluster):
    script = (
        "ip -brief link | grep warren; nft list tables | grep warren;"
        "grep warren-default /sys/kernel/security/apparmor/profiles; true"
    )
    assert all("warren-default" in cluster.ssh(node, script) for node in PORTS)

    cluster.play("reset.yml", "-e", "warren_reset_confirm=yes")

    assert {node: cluster.ssh(node, script) for node in PORTS} == dict.fromkeys(PORTS, "")
