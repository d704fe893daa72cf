"""Installs the cluster of the soak test on its own fleet, and pushes the images that it runs."""

import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests import etcd_service
from tests.vm.cluster import ROOT, Cluster

NAME = "soak"
SUBNET = "10.84.0.0/24"
MANAGERS = ("m1", "m2", "m3")
HOSTS = (*MANAGERS, "w1", "w2")
VM = "w2"
SPARED = ("m1", "w1")
"""The hosts whose daemons are never ended, because a restart would hide a leak."""
GATEWAY_PORT = 7442
NODE_DOWN_SECONDS = 45
CLUSTER = Cluster(name=NAME, subnet=SUBNET, directory=ROOT / "inventory" / f".{NAME}")


def create(*, vm: bool) -> None:
    """Creates the hosts, after removing those of an earlier run."""
    remove()
    CLUSTER.directory.mkdir(parents=True, exist_ok=True)
    for host in HOSTS:
        CLUSTER.create_host(host, *(["--vm"] if vm and host == VM else []))
    CLUSTER.write_inventory(
        managers=",".join(MANAGERS),
        workers=",".join(HOSTS),
        warren_cluster_node_down_after=f"{NODE_DOWN_SECONDS}s",
        warren_ingress=True,
        warren_gateway_port=GATEWAY_PORT,
        warren_sandbox_reserve=1,
    )
    CLUSTER.run("ansible-playbook", "-i", "localhost,", "bundle.yml")
    if vm:
        with CLUSTER.booted_as_container(VM):
            CLUSTER.play("tests/vm/install_node.yml", "--limit", VM)
    start()
    with ThreadPoolExecutor(max_workers=1) as pool:
        images = pool.submit(_push_images)
        CLUSTER.play("site.yml")
        images.result()


def start() -> None:
    """Boots the hosts that are off, and the registry."""
    for host in HOSTS:
        CLUSTER.fleet_command("start", host)
    CLUSTER.fleet_command("registry up")


def remove() -> None:
    CLUSTER.fleet_command("down")


def say(text: str) -> None:
    print(time.strftime("%T"), text, flush=True)


def _push_images() -> None:
    CLUSTER.run(sys.executable, "molecule/mesh_app/build.py", f"{CLUSTER.registry}/meshapp:1")
    with tempfile.TemporaryDirectory() as directory:
        etcd_service.push_image(f"{CLUSTER.registry}/etcd:debian", Path(directory))
