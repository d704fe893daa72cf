"""Provides helpers for the tests of volume driver programs."""

import re
import shlex

from warren.client import volumes
from warren.client.client import Client
from warren.model.services import MountSpec, Placement, ServiceSpec
from warren.model.volumes import VolumeSpec

from tests.harness import ROOT
from tests.harness.shared import REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.volumes import remove_service

DIRECTORY = "/etc/warren/volume-drivers"
WORKERS = ("w1", "w2")
LOCAL_DRIVER = """#!/bin/sh
case $1 in
    describe) echo '{"protocol": 1, "local": true}' ;;
    mount) %s; echo "{\\"path\\": \\"$WARREN_VOLUME_DIRECTORY\\"}" ;;
    unmount) umount "$WARREN_VOLUME_DIRECTORY" || true ;;
esac
"""
MOUNT_TMPFS = 'mount -t tmpfs tmpfs "$WARREN_VOLUME_DIRECTORY"'


def documented_driver() -> str:
    """Returns the example driver of the guide."""
    page = (ROOT / "docs/extend/volume-drivers.md").read_text()
    (script,) = re.findall(r"^```sh\n(#!/bin/sh\n.*?)^```", page, re.MULTILINE | re.DOTALL)
    return str(script)


def install(host: str, name: str, script: str, mode: str = "0755") -> None:
    write = f"install -D -m {mode} /dev/stdin {DIRECTORY}/.{name}"
    rename = f"mv {DIRECTORY}/.{name} {DIRECTORY}/{name}"
    on_host(host, f"printf %s {shlex.quote(script)} | {write} && {rename}")


def wait_available(client: Client, name: str, *hosts: str) -> None:
    def is_available(host: str) -> bool:
        statuses = client.get_node(host).node.description.custom_volume_drivers
        return any(each.name == name and each.traits for each in statuses)

    wait_until(lambda: all(map(is_available, hosts)), seconds=45)


def apply_service(client: Client, name: str, node: str, *, volume: str = "") -> None:
    """Applies a service on one node, with the volume at /data."""
    spec = ServiceSpec(
        name=name,
        image=f"{REGISTRY}/hello:1",
        mounts=(MountSpec(source=volume, target="/data"),) if volume else (),
        placement=Placement(constraints=(f"node.name == {node}",)),
    )
    client.apply_service(spec, ("name", "image", "mounts", "placement"))


def create(client: Client, name: str, driver: str, node: str) -> None:
    client.apply_volume(VolumeSpec(name=name, driver=driver), ("driver",))
    apply_service(client, name, node, volume=name)


def remove_all(client: Client) -> None:
    """Removes the drivers of the workers, and the services and volumes named `driven…`."""
    on_host("w1", "rm -f /run/storage-is-down")
    for view in client.list_services():
        if view.service.spec.name.startswith("driven"):
            client.delete_service(view.service.spec.name)
    for volume in client.list_volumes():
        if (name := volume.volume.spec.name).startswith("driven"):
            remove_service(client, name)
            volumes.remove(client, name)
    for host in WORKERS:
        on_host(host, f"rm -rf {DIRECTORY}; umount /mnt/shared || true")
