"""Installs the cluster of the soak test on its own fleet, and pushes the images that it runs."""

import shutil
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path
from typing import TypeVar

from warren.model.errors import DeadlineExceeded, OutcomeUnknown, Unavailable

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
SANDBOX_RESERVE = 1
CLUSTER = Cluster(name=NAME, subnet=SUBNET, directory=ROOT / "inventory" / f".{NAME}")
_REGISTRY = SUBNET.replace(".0/24", ".1:5000")
IMAGE, ETCD_IMAGE = f"{_REGISTRY}/meshapp:1", f"{_REGISTRY}/etcd:debian"
PATIENCE = timedelta(minutes=8)
"""The time after which something counts as stuck. The machine may be busy, and the VM is slow."""
_INSTALLED = CLUSTER.directory / "installed"

Result = TypeVar("Result")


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
        warren_sandbox_reserve=SANDBOX_RESERVE,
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
    _INSTALLED.touch()


def is_installed() -> bool:
    return _INSTALLED.exists()


def start() -> None:
    """Boots the hosts that are off, and the registry."""
    for host in HOSTS:
        CLUSTER.fleet_command("start", host)
    CLUSTER.fleet_command("registry up")


def remove() -> None:
    CLUSTER.fleet_command("down")
    shutil.rmtree(CLUSTER.directory, ignore_errors=True)


def patiently(call: Callable[[], Result]) -> Result:
    """Repeats a call for as long as a fault may keep the managers from answering it."""
    deadline = time.monotonic() + PATIENCE.total_seconds()
    while True:
        try:
            return call()
        except (Unavailable, DeadlineExceeded, OutcomeUnknown):
            if time.monotonic() > deadline:
                raise
            time.sleep(1)


def say(text: str) -> None:
    print(time.strftime("%T"), text, flush=True)


def _push_images() -> None:
    CLUSTER.run(sys.executable, "molecule/mesh_app/build.py", IMAGE)
    with tempfile.TemporaryDirectory() as directory:
        etcd_service.push_image(ETCD_IMAGE, Path(directory))
