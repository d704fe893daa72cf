"""A cluster whose two VMs mount volumes from a single-node Ceph, built from Debian's packages.

Only a VM has a kernel with rbd. The manager and Ceph run in containers, which is much faster.
"""

import re
import shlex
import shutil
from collections.abc import Iterator
from contextlib import contextmanager

import yaml

from tests.harness import commands, debs, documented
from tests.harness.cluster import Cluster

GUIDE = "storage/ceph.md"
NODES = ("w1", "w2")
STORAGE = "w3"
"""The host of Ceph, which is not a node."""
CLUSTER = Cluster(
    name="ceph",
    managers=("m1",),
    workers=NODES,
    vms=NODES,
    variables={"warren_sandbox_reserve": 0, "warren_cluster_node_down_after": "60s"},
    debian_only=True,
)

_CONFIGURATION = """\
[global]
fsid = 5e1f0c0e-7a52-4c1b-9d55-0d6c1f3b8a11
mon_host = {address}
auth_allow_insecure_global_id_reclaim = false
osd_pool_default_size = 1
osd_pool_default_pg_autoscale_mode = off
mon_data_avail_crit = 1
bluestore_block_size = 4G
"""
_BOOTSTRAP = """
set -e
cd /var/lib/ceph
admin=/etc/ceph/ceph.client.admin.keyring
ceph-authtool -C $admin -g -n client.admin --cap mon 'allow *' \
  --cap osd 'allow *' --cap mgr 'allow *'
ceph-authtool -C /tmp/keyring -g -n mon. --cap mon 'allow *' --import-keyring $admin
mkdir -p mon/ceph-a mgr/ceph-a osd/ceph-0
ceph-mon --mkfs -i a --keyring /tmp/keyring
chown -R ceph: .
systemctl enable --now ceph-mon@a
ceph auth get-or-create mgr.a mon 'profile mgr' osd 'allow *' -o mgr/ceph-a/keyring
uuid=$(cat /proc/sys/kernel/random/uuid)
ceph osd new $uuid
ceph auth get-or-create osd.0 mon 'profile osd' mgr 'profile osd' osd 'allow *' \
  -o osd/ceph-0/keyring
ceph-osd --mkfs -i 0 --osd-uuid $uuid
chown -R ceph: .
systemctl enable --now ceph-mgr@a ceph-osd@0
"""


def create() -> None:
    """Creates the hosts, and installs Ceph, its client on the VMs, and Warren."""
    CLUSTER.create_hosts(boot=False)
    CLUSTER.boot(STORAGE, create_only=True)
    for host in NODES:
        with CLUSTER.booted_as_container(host):
            _install(host, "ceph-common", "e2fsprogs")
    CLUSTER.boot(STORAGE)
    _install(STORAGE, "ceph")
    commands.run("tests/harness/images/postgres/build.sh", CLUSTER.registry)
    CLUSTER.install()
    _start_ceph()
    _follow_the_guide()


def _install(host: str, *packages: str) -> None:
    for package in packages:
        shutil.copytree(debs.fetched(package), CLUSTER.root(host) / "root/debs", dirs_exist_ok=True)
    dpkg = "DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io --skip-same-version"
    install = f"{dpkg} --unpack /root/debs/*.deb; {dpkg} --configure --pending"
    CLUSTER.ssh(host, f"{install}; {install}")  # The first pass installs the pre-dependencies.


def _start_ceph() -> None:
    configuration = _CONFIGURATION.format(address=CLUSTER.address(STORAGE))
    (CLUSTER.root(STORAGE) / "etc/ceph/ceph.conf").write_text(configuration)
    CLUSTER.ssh(STORAGE, _BOOTSTRAP)


def _follow_the_guide() -> None:
    blocks = re.findall(r"^```sh\n(.*?)^```", (documented.DOCS / GUIDE).read_text(), re.M | re.S)
    CLUSTER.ssh(STORAGE, f"set -e; {blocks[0]}")
    for name in ("ceph.conf", "ceph.client.warren.keyring"):
        content = shlex.quote(CLUSTER.ssh(STORAGE, f"cat {name}"))
        for host in NODES:
            CLUSTER.ssh(host, f"umask 077; echo {content} > /etc/ceph/{name}; sync")
    CLUSTER.set_variables(yaml.safe_load(documented.blocks_in(GUIDE)[0]))
    CLUSTER.play("site.yml", "--tags", "volume_drivers")


def images() -> list[str]:
    return CLUSTER.ssh(STORAGE, "rbd ls warren").split()


@contextmanager
def partition(node: str, peer: str) -> Iterator[None]:
    """Drops the packets from a container host to a node during the block."""
    route = f"blackhole {CLUSTER.address(node)}"
    CLUSTER.ssh(peer, f"ip route add {route}")
    try:
        yield
    finally:
        CLUSTER.ssh(peer, f"ip route del {route}")
