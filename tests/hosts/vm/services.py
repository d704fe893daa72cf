"""Manifests and scripts that the scenarios on virtual machines share."""

import tempfile
from pathlib import Path

from tests.harness import commands, web
from tests.harness.cluster import Cluster

# AppArmor lets signal 0 pass where it denies all others, so this sends real ones.
SIGNAL = "busybox sleep 60 > /dev/null 2>&1 & kill $! && kill -CONT 1 && echo signalled"
LIST_MOUNTS = (
    "busybox ls /bin/busybox; busybox grep -Eo ' /(bin|scratch) ' /proc/mounts | busybox sort"
)
MOUNTS_LISTED = "/bin/busybox\n /bin \n /scratch"


def hello(cluster, name, node, **fields):
    """Returns the example web server, with one task on the given node."""
    placement = {"constraints": [f"node.name == {node}"]}
    return {"name": name, "image": f"{cluster.registry}/hello:1", "placement": placement, **fields}


def published(port):
    return [{"name": "http", "target": 8080, "published": port}]


def with_mounts(cluster, name, node, **fields):
    """Returns the example web server with a tmpfs, and with its programs in a new volume."""
    cluster.warren("volume", "create", name, "--node", node)
    mounts = [
        {"source": name, "target": "/bin", "from_image": True},
        {"type": "tmpfs", "target": "/scratch"},
    ]
    defaults = {"image": layered_image(cluster), "mounts": mounts, "ports": published(8080)}
    return hello(cluster, name, node, **defaults | fields)


def layered_image(cluster):
    """Pushes the example image with a second layer, so that a node must mount it to read it."""
    image = f"{cluster.registry}/layered:1"
    with tempfile.TemporaryDirectory() as work:
        (context := Path(work, "context")).mkdir()
        (context / "Containerfile").write_text(f"FROM {cluster.registry}/hello:1\nCOPY . /added\n")
        buildah = (
            "buildah",
            f"--root={work}/root",
            f"--runroot={work}/run",
            "--storage-driver=vfs",
        )
        build = ("build", "--isolation=chroot", "--timestamp=0", "--tls-verify=false")
        commands.run(*buildah, *build, "--tag", image, context)
        commands.run(*buildah, "push", "--tls-verify=false", image)
    return image


def postgres(cluster, node):
    """Returns PostgreSQL on a new local volume. It is healthy once it accepts connections."""
    owner = ("--uid", "70", "--gid", "70", "--mode", "0700")
    cluster.warren("volume", "create", "pg-data", "--node", node, *owner)
    health = {"interval": "10s", "timeout": "30s", "start_period": "10m"}
    return {
        "name": "pg",
        "image": f"{cluster.registry}/postgres:1",
        "mounts": [{"source": "pg-data", "target": "/data"}],
        "health": {"exec": {"command": ["pg_isready", "-q"]}, **health},
    }


def sql(cluster, *statements):
    options = [word for statement in statements for word in ("-c", statement)]
    return cluster.execute("pg", "psql", "-Atq", "-v", "ON_ERROR_STOP=1", *options)


def process_id(cluster, node, program):
    """Returns the host PID of the only process with this command line. A restart changes it."""
    (found,) = cluster.ssh(node, f"pgrep --full '^{program}'").split()
    return found


def apparmor_denials(cluster, node):
    log = cluster.ssh(node, "dmesg --notime")
    return [line for line in log.splitlines() if 'apparmor="DENIED"' in line]


def get(cluster, node, port, *, site=""):
    """Returns the body of an HTTP request to a host, or the error if it fails."""
    try:
        return web.get(cluster.address(node), port, site=site, timeout=10).strip()
    except OSError as error:
        return repr(error)


def with_vm_worker(name):
    """Returns a cluster of the manager m1, a container, and the worker w1, a Debian 13 VM."""
    variables = {"warren_sandbox_reserve": 0}
    return Cluster(
        name=name,
        managers=("m1",),
        workers=("w1",),
        vms=("w1",),
        variables=variables,
        debian_only=True,
    )
