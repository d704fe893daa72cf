"""Creates a temporary cluster on its own fleet for chaos tests.

Each manager's state is on a small ext4 file system in a file, so that a test can fill it safely.
The file is on the machine's disk, so syncs have their real cost.
"""

import contextlib
import sys
from collections.abc import Iterator

from warren.model.stores import StoreEngine

from tests.faults.chaos.hosts import STATE
from tests.harness.cluster import MANAGERS, Cluster
from tests.harness.commands import run
from tests.harness.fleet import locks

DISK_MB = 128


@contextlib.contextmanager
def own(name: str, store: StoreEngine, *, keep: bool) -> Iterator[None]:
    """Runs three managers, after removing anything left by an earlier run."""
    cluster = Cluster(
        name=name,
        variables={"warren_store": store.value},
        groups={"warren_etcd": MANAGERS} if store is StoreEngine.ETCD else {},
        tuned=False,
    )
    with locks.held(f"{name}-run"):
        try:
            say("creating the cluster")
            cluster.create()
            cluster.power_off(*MANAGERS)
            for host in MANAGERS:
                move_to_small_disk(cluster, host)
            cluster.start()
            yield
        finally:
            if not keep:
                cluster.remove()


def move_to_small_disk(cluster: Cluster, host: str) -> None:
    """Mounts the file system from outside while the host is off, because it has no loop devices."""
    root = cluster.root(host)
    image, place = root.parent / "disk.img", root / STATE.lstrip("/")
    files = place.rename(root.parent / "state")
    place.mkdir()
    run("mkfs.ext4", "-q", "-m", "0", image, f"{DISK_MB}M")
    run("mount", "-o", "loop", image, place)
    (place / "lost+found").rmdir()
    run("cp", "--archive", "--no-target-directory", files, place)


def say(text: str) -> None:
    print(f"chaos: {text}", file=sys.stderr, flush=True)
