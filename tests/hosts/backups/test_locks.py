"""Interrupts the leader while its restic holds a lock on the repository of the state."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.harness import backup_storage
from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_for, wait_until

MANAGERS = ("m1", "m2", "m3")
CLUSTER = Cluster(name="backup-locks", managers=MANAGERS, workers=())
STORAGE = CLUSTER.directory / "s3"
RESTIC = "/opt/warren/restic/bin/restic"
EXCLUSIVE, SHARED = "key passwd", "key add"
"""Commands that take a lock, and then read a password."""


@pytest.fixture(scope="module", autouse=True)
def repository() -> Iterator[None]:
    with CLUSTER.installed(), backup_storage.s3(STORAGE, CLUSTER.gateway) as bucket:
        target = {"repository": f"{bucket}/state", "password": backup_storage.PASSWORD}
        target |= {"env": backup_storage.S3_KEYS, "schedule": "0 3 1 1 *"}
        CLUSTER.play("site.yml", "--tags=agent,cluster", warren_state_backup=target)
        CLUSTER.warren("cluster", "snapshot")
        CLUSTER.warren("cluster", "snapshot", "--test")
        yield


def locks() -> list:
    return list((STORAGE / "bucket/state/locks").glob("*"))


def last_run() -> dict:
    return CLUSTER.warren_json("cluster", "info")["state_backups"]["runs"][-1]


def leader_with_lock(lock: str, *options: str) -> str:
    """Starts a run, whose restic takes a lock and hangs. Returns the host on which it does."""
    assert not locks()
    leader = CLUSTER.warren_json("cluster", "info")["leader"]
    stall = f"exec {RESTIC}.real {lock} --new-password-file {RESTIC}.pipe"
    program = f"""#!/bin/sh
case " $* " in *" backup "*|*" check "*) {stall};; esac
exec {RESTIC}.real "$@"
"""
    CLUSTER.ssh(
        leader,
        f"""set -e; mv {RESTIC} {RESTIC}.real; rm -f {RESTIC}.pipe; mkfifo {RESTIC}.pipe
cat > {RESTIC} <<'END'\n{program}END\nchmod +x {RESTIC}""",
    )
    CLUSTER.warren("cluster", "snapshot", "--detach", *options)
    wait_until(locks, seconds=60)
    CLUSTER.ssh(leader, f"mv {RESTIC}.real {RESTIC}")
    return leader


@contextmanager
def partitioned(host: str) -> Iterator[None]:
    def routes(verb: str) -> str:
        others = (CLUSTER.address(each) for each in MANAGERS if each != host)
        return "; ".join(f"ip route {verb} blackhole {address}" for address in others)

    CLUSTER.ssh(host, routes("add"))
    try:
        yield
    finally:
        CLUSTER.ssh(host, routes("del"))


def assert_the_run_succeeds():
    run = wait_for(last_run, lambda run: run["ended_at"])
    assert (run["phase"], run["message"], locks()) == ("succeeded", "", [])


@pytest.mark.parametrize("lock", [EXCLUSIVE, SHARED], ids=["exclusive", "shared"])
def test_a_backup_waits_for_the_lock_of_a_leader_that_lost_power(lock):
    leader = leader_with_lock(lock)

    CLUSTER.fleet("kill", leader)
    try:
        waiting = wait_for(last_run, lambda run: run["message"])
    finally:
        CLUSTER.boot(leader)

    assert not waiting["ended_at"], waiting["message"]
    assert f" on {leader} " in waiting["message"]
    assert_the_run_succeeds()


def test_a_leader_that_steps_down_removes_the_lock_of_its_restore_test():
    leader = leader_with_lock(EXCLUSIVE, "--test")

    with partitioned(leader):
        assert_the_run_succeeds()
