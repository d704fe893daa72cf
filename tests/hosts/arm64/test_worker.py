"""An emulated arm64 VM joins an amd64 manager, and both have the portable runtime.

There is no bundle, so site.yml builds the runtimes of both architectures on this machine. This is
also the only test of the portable runtime with cgroup v2, AppArmor and kernel WireGuard.
"""

import json

import pytest
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_images

from tests.harness.cluster import Cluster
from tests.harness.commands import run
from tests.harness.waiting import wait_for
from tests.hosts.vm import services

pytestmark = pytest.mark.fleet

WEB_SERVER = "/busybox httpd"
SERVE = f"/busybox uname -m > /dev/shm/index.html && exec {WEB_SERVER} -f -p 8080 -h /dev/shm"
# This prints each program and library that the processes of Warren's services can execute.
MAPPED_CODE = """\
for pid in $(cat /sys/fs/cgroup/system.slice/warren*.service/cgroup.procs); do
  awk '$2 ~ /x/ && $6 ~ /^\\// { print $6 }' /proc/$pid/maps
done | sort -u
"""


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(
        name="arm64",
        managers=("m1",),
        workers=("w1",),
        # Without a bundle or a mirror, a host needs its own nft, which the foreign host has.
        other_releases={"m1": "foreign", "w1": "arm64"},
        vms=("w1",),
        variables={"warren_runtime": "portable", "warren_bundle": "", "warren_sandbox_reserve": 0},
        groups={"warren_edges": ("w1",)},
    )
    with cluster.bare():
        cluster.play("site.yml")
        cluster.deploy(web_server(cluster))
        yield cluster


def web_server(cluster):
    """Pushes an image with the VM's own static busybox, and returns a service that runs it."""
    image, archive = f"{cluster.registry}/busybox:arm64", cluster.directory / "busybox.tar"
    busybox = cluster.root("w1") / "usr/bin/busybox"
    bundle_images.write_single_program(
        archive, name=image, program=busybox, arguments=["sh", "-c", SERVE], architecture="arm64"
    )
    source, target = f"oci-archive:{archive}", f"docker://{image}"
    run("skopeo", "copy", "--dest-tls-verify=false", source, target)
    return {
        "name": "web",
        "image": image,
        "placement": {"constraints": ["node.name == w1"]},
        "ports": services.published(8080),
        "routes": [{"host": "web.example", "tls": "off"}],
        "resources": {"limits": {"memory": "32MiB"}},
        # Ulimits take the task through the wrapper of the OCI runtime, which needs Python.
        "security": {"ulimits": {"nofile": 2048}},
    }


def in_task(cluster, *command):
    return cluster.execute("web", "/busybox", *command)


@pytest.mark.parametrize(("node", "architecture"), [("m1", "amd64"), ("w1", "arm64")])
def test_each_host_has_the_runtime_of_its_architecture(cluster, node, architecture):
    packages = json.loads(cluster.ssh(node, "cat /opt/warren/runtime/packages.json"))

    assert packages["architecture"] == architecture


@pytest.mark.parametrize("node", ["m1", "w1"])
def test_the_published_port_answers_on_every_node(cluster, node):
    wait_for(lambda: services.get(cluster, node, 8080), lambda page: page == "aarch64")


def test_the_route_answers(cluster):
    wait_for(
        lambda: services.get(cluster, "w1", 80, site="web.example"), lambda page: page == "aarch64"
    )


def test_a_task_reaches_a_service_by_name(cluster):
    assert in_task(cluster, "wget", "-qO-", "http://web:8080/") == "aarch64"


def test_the_worker_uses_cgroup_v2_and_kernel_wireguard(cluster):
    script = (
        "stat -fc %T /sys/fs/cgroup; ip -details link show warren0 | grep -ow wireguard;"
        "systemctl --failed --no-legend"
    )

    assert cluster.ssh("w1", script).split() == ["cgroup2fs", "wireguard"]


def test_apparmor_confines_the_task(cluster):
    assert "warren-default" in in_task(cluster, "cat", "/proc/1/attr/current")


def test_the_limits_are_set(cluster):
    script = "/busybox cat /sys/fs/cgroup/memory.max; /busybox grep 'open files' /proc/1/limits"

    found = in_task(cluster, "sh", "-c", script).split()

    assert found == ["33554432", "Max", "open", "files", "2048", "2048", "files"]


def test_a_command_over_the_memory_limit_is_killed_and_the_task_survives(cluster):
    server = services.process_id(cluster, "w1", WEB_SERVER)
    command = ("/busybox", "dd", "if=/dev/zero", "of=/dev/null", "bs=100M", "count=1")

    done = cluster.attempt("warren", "exec", "web", "--", *command)

    assert done.returncode == 137, done.stderr
    assert services.process_id(cluster, "w1", WEB_SERVER) == server


def test_no_daemon_maps_a_library_of_the_host(cluster):
    paths = cluster.ssh("w1", MAPPED_CODE).splitlines()

    assert [path for path in paths if not path.startswith("/opt/warren/")] == []
    names = {path.rpartition("/")[2].partition(".")[0] for path in paths}
    assert names >= {"containerd", "containerd-shim-runc-v2", "haproxy", "python3", "unbound"}


def test_apparmor_denies_nothing(cluster):
    assert services.apparmor_denials(cluster, "w1") == []
