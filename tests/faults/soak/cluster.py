"""Installs the cluster of the soak test on its own fleet, and pushes the images that it runs."""

import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import TypeVar

from warren.model.errors import DeadlineExceeded, OutcomeUnknown, Unavailable

from tests.harness import etcd_service
from tests.harness.cluster import FOR_EMULATED_CPUS, Cluster
from tests.harness.commands import run
from tests.harness.fleet import fleets
from tests.hosts.support import floating_addresses

NAME = "soak"
MANAGERS = ("m1", "m2", "m3")
HOSTS = (*MANAGERS, "w1", "w2")
VM = "w2"
SPARED = ("m1", "w1")
"""The hosts whose daemons are never ended, because a restart would hide a leak."""
GATEWAY_PORT = 7442
NODE_DOWN_SECONDS = 45
SANDBOX_RESERVE = 1
FLOATING_ADDRESS = floating_addresses.address_of(Cluster(name=NAME))
BACKUP_TARGET = "offsite"
STACKS = {"shop": {"shared": {"backup_targets": [BACKUP_TARGET]}}, "wiki": {}}
CLUSTER = Cluster(
    name=NAME,
    managers=MANAGERS,
    workers=("w1", "w2"),
    variables={
        **FOR_EMULATED_CPUS,
        "warren_cluster_node_down_after": f"{NODE_DOWN_SECONDS}s",
        "warren_ingress": True,
        # Otherwise the address would soon stay on a spared host.
        "warren_ingress_addresses": [{"address": FLOATING_ADDRESS, "prefer": "m2"}],
        "warren_backups": True,
        "warren_stacks": STACKS,
        "warren_gateway_port": GATEWAY_PORT,
        "warren_sandbox_reserve": SANDBOX_RESERVE,
    },
)
IMAGE, ETCD_IMAGE = f"{CLUSTER.registry}/meshapp:1", f"{CLUSTER.registry}/etcd:debian"
PATIENCE = timedelta(minutes=8)
"""The time after which something counts as stuck. The machine may be busy, and the VM is slow."""
_INSTALLED = CLUSTER.directory / "installed"

Result = TypeVar("Result")


def start(*, vm: bool, reuse: bool) -> None:
    """Boots the hosts of an earlier run, or replaces them with new ones."""
    cluster = replace(CLUSTER, vms=(VM,) if vm else ())
    if reuse and fleets.load(NAME) and _INSTALLED.exists():
        say("reusing the hosts")
        cluster.start()
        return
    cluster.create()
    _push_images()
    _INSTALLED.touch()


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
    run(sys.executable, "tests/harness/images/mesh_app/build.py", IMAGE)
    run("tests/harness/images/postgres/build.sh", CLUSTER.registry, "official")
    programs = ("mariadb", "redis", "uploads")
    run("tests/harness/images/applications/build.sh", CLUSTER.registry, *programs)
    with tempfile.TemporaryDirectory() as directory:
        etcd_service.push_image(ETCD_IMAGE, Path(directory))
