"""Provides a service that keeps writing to a volume, for the tests that move the volume."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import pairwise

from warren.client import volumes
from warren.client.client import Client
from warren.client.waits import wait_service
from warren.model.errors import NotFound, WarrenError
from warren.model.volume_moves import VolumeMove
from warren.model.volumes import Volume, VolumeSpec

from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task, wait_connected
from tests.hosts.support.volumes import MINUTE, a_spec, remove_service

VOLUMES = "/var/lib/warren-volumes"
COUNTER = (
    *("busybox", "sh", "-c"),
    """
    end() {
      while [ -e /data/linger ]; do busybox sleep 0.1; done
      echo end $n >> /data/log; exit 0
    }
    trap end TERM
    n=$(busybox cat /data/count); echo begin ${n:=0} >> /data/log
    while true; do n=$((n+1)); echo $n > /data/count; busybox sleep 0.1; done
    """,
)
"""A command that counts in the volume, and logs the count at which it begins and ends.

It does not end while the file `linger` exists.
"""


@contextmanager
def counting(client: Client, name: str, node: str, **values: object) -> Iterator[str]:
    """Runs `COUNTER` as a service with a volume of the same name. Yields the volume's path."""
    try:
        client.apply_volume(VolumeSpec(name=name, node=node), ("node",))
        spec = a_spec(name, **{"command": COUNTER, **values})
        client.apply_service(spec, ("name", "image", "mounts", "command", *values))
        wait_service(client, name, timeout=MINUTE)
        yield path_of(client, name)
    finally:
        remove_service(client, name)
        with suppress(NotFound):
            client.cancel_volume_move(name)
        volumes.remove(client, name, timeout=MINUTE)


def volume_of(client: Client, name: str) -> Volume:
    return client.get_volume(name, usage=False).volume


def path_of(client: Client, name: str) -> str:
    return f"{VOLUMES}/{volume_of(client, name).directory}"


def move_of(client: Client, name: str) -> VolumeMove | None:
    """Returns the volume's move, or None while there is no leader."""
    try:
        return volume_of(client, name).move
    except WarrenError:
        return None


def fill(node: str, path: str, megabytes: int) -> None:
    on_host(node, f"head -c {megabytes}M /dev/urandom > {path} && sync {path}")


def copies_on(node: str, name: str) -> list[str]:
    """Returns the node's directories for the volume, including hidden ones."""
    return on_host(node, f"ls -A {VOLUMES} | grep -F {name}. || true").split()


def assert_counts_on(client: Client, name: str, node: str) -> None:
    """Checks that the service runs on the node, and has continued where its last task ended."""
    wait_until(lambda: _runs_on(client, name) == [node], seconds=90)
    wait_connected(client, name)
    wait_until(
        lambda: "begin" in run_in_task(client, name, "busybox tail -n 1 /data/log"), seconds=10
    )
    lines = [
        line.split() for line in run_in_task(client, name, "busybox cat /data/log").split("\n")
    ]
    for (word, count), (_, next_count) in pairwise(lines):
        # The signal can arrive between the increment and its write.
        assert word != "end" or int(count) - int(next_count) in (0, 1), lines


def _runs_on(client: Client, name: str) -> list[str]:
    view = client.get_service(name)
    return [node for task, node in zip(view.tasks, view.node_names, strict=True) if task.ready]
