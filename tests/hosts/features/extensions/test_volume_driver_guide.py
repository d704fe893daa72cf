"""Runs the example driver of docs/extend/volume-drivers.md on a host."""

from collections.abc import Iterator

import pytest
from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.volumes import VolumeSpec

from tests.harness.shared import on_host
from tests.hosts.support import volume_drivers
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import MINUTE, remove_service

NAME = "guide-driver"


@pytest.fixture
def driver(client: Client) -> Iterator[None]:
    on_host("w1", "mkdir -p /mnt/shared && mount -t tmpfs tmpfs /mnt/shared")
    volume_drivers.install("w1", NAME, volume_drivers.documented_driver())
    yield
    remove_service(client, NAME)
    volumes.remove(client, NAME)
    on_host("w1", f"rm {volume_drivers.DIRECTORY}/{NAME}; umount /mnt/shared")


@pytest.mark.usefixtures("driver")
def test_a_task_writes_through_a_new_driver_and_removal_deletes_the_data(client: Client) -> None:
    volume_drivers.wait_available(client, NAME, "w1")
    client.apply_volume(VolumeSpec(name=NAME, driver=NAME), ("driver",))
    volume_drivers.apply_service(client, NAME, "w1", volume=NAME)
    wait_service(client, NAME, timeout=MINUTE)

    run_in_task(client, NAME, "echo 1 > /data/row")
    written = on_host("w1", "cat /mnt/shared/*/row")
    remove_service(client, NAME)
    volumes.remove(client, NAME)

    assert (written, on_host("w1", "ls -A /mnt/shared")) == ("1\n", "")
