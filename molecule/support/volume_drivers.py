"""Provides helpers for the tests of volume driver programs."""

import re
import shlex

from conftest import REGISTRY, ROOT, on_host, wait_until
from warren.client.client import Client
from warren.model.services import MountSpec, Placement, ServiceSpec

DIRECTORY = "/etc/warren/volume-drivers"


def documented_driver() -> str:
    """Returns the example driver of the guide."""
    page = (ROOT / "docs/volume-drivers.md").read_text()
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
