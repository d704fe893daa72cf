"""Stops and removes every container of the cluster on this host, with its network and mounts.

With `--images`, it also removes the images that were pushed to the cluster. The reset role runs
this with the agent's Python, while containerd is still running.
"""

import asyncio
import subprocess
import sys
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from warren import config as configuration
from warren.bootstrap import node_files
from warren.drivers.runtime.containerd import Containerd

try:
    from warren.drivers import host_mounts  # Every agent that has it knows this path.
except ImportError:  # Older agents have no such module and create no mounts.
    host_mounts = None
try:
    from warren.drivers.runtime import content_store
except ImportError:  # Older agents store no pushed images.
    content_store = None
try:
    from warren.worker.tasks.image_volumes import save_pending
except ImportError:  # Older agents move no data out of containers.
    save_pending = None
try:
    from warren.worker.tasks import mounted_volumes
except ImportError:  # Older agents do not record which volumes their drivers have mounted.
    mounted_volumes = None


CGROUPS = Path("/sys/fs/cgroup")


async def main() -> None:
    config = configuration.load()
    member = node_files.read_membership(config)
    if member is None:
        return
    runtime = Containerd(
        config.runtime_endpoint, cluster_id=member.cluster_id, cgroup_parent=config.cgroup_parent
    )
    try:
        instances = await runtime.instances()
        for instance in instances:
            await runtime.stop(instance, signal="", grace=timedelta(seconds=5))
        if save_pending is not None:  # A container may still own data that belongs in a volume.
            await save_pending(config.state_dir / "worker")
        for instance in instances:
            await runtime.remove(instance)
    finally:
        await runtime.close()
    if "--images" in sys.argv and content_store is not None:
        content = content_store.ContainerdContent(config.runtime_endpoint)
        try:
            await content.clear()
        finally:
            await content.close()
    if mounted_volumes is not None:
        for error in await mounted_volumes.release_all(config):
            print(error)
    if host_mounts is not None:
        await unmount_all(config.mounts_dir)
    remove_cgroups(config.cgroup_parent)


async def unmount_all(directory: Path) -> None:
    """Unmounts everything below `directory` without deleting the data, which is remote."""
    mounts = host_mounts.SystemMounts(systemd=False)
    for point in sorted(host_mounts.mounted(), reverse=True):
        if Path(point).is_relative_to(directory):
            await mounts.unmount(Path(point))
    remove_empty(directory)


def remove_cgroups(parent: str) -> None:
    """Removes the tasks' parent cgroups. A systemd slice stays active until it is stopped."""
    if parent.endswith(".slice"):
        subprocess.run(["systemctl", "stop", parent], check=False)
        return
    for hierarchy in (CGROUPS, *CGROUPS.iterdir()):
        with suppress(OSError):
            (hierarchy / parent.lstrip("/")).rmdir()


def remove_empty(directory: Path) -> None:
    """Removes a tree of empty directories, and fails if it contains a file."""
    for left in sorted(directory.rglob("*"), reverse=True):
        left.rmdir()
    if directory.exists():
        directory.rmdir()


asyncio.run(main())
