"""Real manager processes whose log is on a small tmpfs that fills up."""

import errno
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from warren.bootstrap import node_files
from warren.model.errors import OutcomeUnknown, Unavailable
from warren.model.services import ServiceSpec

from tests.contract.support import namespaces
from tests.contract.support.manager_clusters import (
    EVERYONE,
    apply,
    leader_of,
    services,
    stale_services,
)
from tests.contract.support.manager_processes import Host, form_cluster, hosts, members, wait_until

NO_SPACE = "cannot write the log: No space left on device"
LARGE = ServiceSpec(name="large", image="example/web:1", env={"PADDING": os.urandom(8192).hex()})
"""A service that does not fit into the rest of the journal's last page."""


@contextmanager
def cluster_on_tmpfs(directory: Path, count: int, size: str = "2M") -> Iterator[list[Host]]:
    """Yields managers with the service `before`, each with its own file system for its state.

    The default size is too small for a reserve.
    """
    with ExitStack() as mounts, hosts(directory, count) as made:
        for host in made:
            host.config.state_dir.mkdir()
            namespaces.run(f"mount -t tmpfs -o size={size},mode=700 tmpfs {host.config.state_dir}")
            mounts.callback(namespaces.run, f"umount {host.config.state_dir}")
        first = form_cluster(made)
        wait_until(lambda: members(first.cluster()) == EVERYONE[:count], "all are members")
        apply(first, "before")
        yield made


@contextmanager
def full_disks(*full: Host) -> Iterator[None]:
    for host in full:
        with pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
            (host.config.state_dir / "filler").write_bytes(bytes(64 << 20))
    yield
    for host in full:
        (host.config.state_dir / "filler").unlink()


def apply_large(host: Host, timeout: float) -> None:
    with host.client(timeout=timeout) as client:
        client.apply_service(LARGE, ["image", "env"])


def has_journal(host: Host) -> bool:
    return any(node_files.raft_path(host.config).glob("journal-*"))


def test_the_only_manager_refuses_the_write_keeps_its_log_and_resumes(tmp_path: Path) -> None:
    with cluster_on_tmpfs(tmp_path, 1) as (manager,):
        with full_disks(manager):
            with pytest.raises(Unavailable) as refusal:
                apply_large(manager, timeout=2.0)
            assert has_journal(manager)
            assert NO_SPACE in str(refusal.value)
            assert stale_services(manager) == ["before"]

        apply(manager, "after")

        assert services(manager) == ["after", "before"]
        assert "manager stopped" not in manager.log


def test_the_only_manager_commits_a_removal_from_its_reserve(tmp_path: Path) -> None:
    with cluster_on_tmpfs(tmp_path, 1, size="64M") as (manager,):
        reserve = node_files.raft_path(manager.config) / "reserve"
        with full_disks(manager), manager.client(timeout=5.0) as client:
            apply_large(manager, timeout=5.0)
            client.delete_service("before")
            wait_until(lambda: services(manager) == ["large"], "the service is gone")
            drawn = reserve.stat().st_size

        apply(manager, "after")

        assert 0 < drawn < reserve.stat().st_size == 8 << 20


def test_three_managers_survive_one_full_disk_and_then_three(tmp_path: Path) -> None:
    with cluster_on_tmpfs(tmp_path, 3) as made:
        leader = leader_of(made)
        other = next(host for host in made if host is not leader)
        with full_disks(leader):
            apply_large(other, timeout=20.0)
            assert NO_SPACE in leader.log
        wait_until(lambda: stale_services(leader) == ["before", "large"], "it has caught up")

        with full_disks(*made), other.client(timeout=2.0) as client:
            # The leader may step down before its refusal reaches the forwarding manager.
            with pytest.raises((Unavailable, OutcomeUnknown)):
                client.apply_service(
                    ServiceSpec(name="refused", image="a", env=LARGE.env), ["image", "env"]
                )
            assert [has_journal(host) for host in made] == [True] * 3
        apply(other, "after")

        wait_until(lambda: members(other.cluster()) == EVERYONE, "all are back")
        assert services(other) == ["after", "before", "large"]
        assert [host.name for host in made if "manager stopped" in host.log] == []
