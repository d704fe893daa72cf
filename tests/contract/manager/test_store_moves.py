"""Tests moves between Raft and a real etcd on manager processes, which are killed at every step."""

import itertools
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import pytest
from warren.bootstrap import autolock
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.nodes import NodeRole, NodeSpec
from warren.model.services import Secret
from warren.model.stores import StoreEngine
from warren.store import locations

from tests.contract.support import crash_points, forked_managers
from tests.contract.support.manager_clusters import (
    EVERYONE,
    apply,
    configure_etcd,
    leader_of,
    services,
    three_managers,
)
from tests.contract.support.manager_processes import Host, manager_token, members, wait_until

RAFT, ETCD = StoreEngine.RAFT, StoreEngine.ETCD


@pytest.fixture
def three(tmp_path, etcd, monkeypatch):
    """Provides three managers on Raft that have access to etcd."""
    monkeypatch.setattr(forked_managers, "_run", crash_points.run)
    with three_managers(tmp_path, None) as made:
        configure_etcd(made, etcd)
        yield made


def move(host, engine, *, dry_run=False):
    with host.client(timeout=30) as client:
        return client.move_store(engine, dry_run=dry_run)


def common_engine(made):
    """Waits until all managers are members of the same log, and returns its engine."""
    names = [host.name for host in made]
    wait_until(lambda: all(members(host.cluster()) == names for host in made), "all are members")

    def common():
        found = {locations.read(host.config.state_dir) for host in made}
        return found.pop() if len(found) == 1 else None

    return wait_until(common, "all use one log").engine


def trail(host):
    return "".join(path.read_text() for path in sorted(host.config.audit_dir.iterdir()))


@contextmanager
def writing(host):
    """Creates services in the background, and yields their names. No write may fail."""
    names, done = [], threading.Event()

    def write():
        for number in itertools.takewhile(lambda _: not done.is_set(), range(2000)):
            apply(host, f"s{number:04}")
            names.append(f"s{number:04}")

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield names
        finally:
            done.set()
        writer.result()


def test_a_cluster_moves_back_and_forth_under_load(three, etcd):
    with three[0].client() as client:
        autolock.turn_on(client, Secret("correct horse 41"))

    with writing(three[2]) as written:
        for host, engine in zip(three, (ETCD, RAFT, ETCD), strict=True):
            moved = move(host, engine)
            assert (moved.changed, moved.after, list(moved.managers)) == (True, engine, EVERYONE)
            assert common_engine(three) is engine
            assert not move(host, engine).changed

    assert services(three[1]) == written != []
    with three[0].client() as client:
        assert [each.locked for each in client.get_autolock().managers] == [False] * 3
    wait_until(lambda: len({trail(host) for host in three}) == 1, "the audit trails are equal")
    assert trail(three[0]).count('"store etcd","did":"requested a move to"') >= 2
    logs = {key.split("/")[4] for key in etcd.keys(f"{moved.prefix}/logs/")}
    assert logs == {locations.read(three[0].config.state_dir).log_id}


@pytest.mark.parametrize(
    ("target", "victim", "point", "valid"),
    [
        (ETCD, "leader", "after upload", RAFT),
        (ETCD, "leader", "after stage", RAFT),
        (ETCD, "leader", "before record", ETCD),
        (ETCD, "follower", "before record", ETCD),
        (ETCD, "follower", "after set aside", ETCD),
        (RAFT, "follower", "before journal", ETCD),
        (RAFT, "leader", "after stage", ETCD),
        (RAFT, "leader", "before record", RAFT),
        (RAFT, "follower", "after record", RAFT),
    ],
)
def test_a_crash_at_any_step_leaves_one_valid_log(three, target, victim, point, valid):
    if target is RAFT:
        move(three[0], ETCD)
        common_engine(three)
    apply(three[0], "before")
    leader = leader_of(three)
    follower, survivor = (host for host in three if host is not leader)
    crashing = leader if victim == "leader" else follower
    crash_points.arm(crashing.directory, point)

    with suppress(WarrenError):
        move(survivor, target)
    assert crashing.process.wait(30) == -signal.SIGKILL
    apply(survivor, "during")
    crashing.start()

    assert common_engine(three) is valid
    assert move(crashing, target).changed == (valid is not target)
    assert common_engine(three) is target
    assert services(crashing) == ["before", "during"]


def test_a_move_completes_after_two_managers_die_before_recording_it(three):
    apply(three[0], "before")
    for host in three:
        crash_points.arm(host.directory, "before record")

    with ThreadPoolExecutor() as pool:
        moving = pool.submit(move, three[0], ETCD)
        wait_until(
            lambda: sum((host.directory / "before record").exists() for host in three) <= 1,
            "a majority has crashed",
        )
        for host in three:
            host.kill()
            (host.directory / "before record").unlink(missing_ok=True)
        for host in three:
            host.start()
        with suppress(WarrenError):
            moving.result()

    assert common_engine(three) is ETCD
    assert services(three[1]) == ["before"]


@pytest.mark.parametrize("dry_run", [True, False])
def test_a_move_that_cannot_work_is_refused_and_changes_nothing(three, etcd, dry_run):
    def refused(reason):
        with pytest.raises(FailedPrecondition, match=reason):
            move(three[0], ETCD, dry_run=dry_run)

    planned = move(three[0], ETCD, dry_run=True)
    assert (planned.changed, etcd.keys(planned.prefix)) == (True, [])
    settings = three[2].config.etcd_settings

    etcd.write_settings(settings, "/warren/other")
    refused("m1 and m3 are configured for different etcd prefixes")
    etcd.write_settings(settings, planned.prefix, endpoints=[f"{etcd.address(1)}:1"])
    refused(r"m3: cannot use etcd at \S+: connection refused")
    settings.unlink()
    refused("m3: this host has no etcd settings")
    etcd.etcdctl("put", f"{planned.prefix}/theirs", "1")
    refused(f"m1: etcd prefix {planned.prefix} is not empty")

    assert common_engine(three) is RAFT
    assert etcd.keys(planned.prefix) == [f"{planned.prefix}/theirs"]
    assert "requested a move" not in trail(three[0])


def test_managers_join_and_leave_between_moves(three, etcd, tmp_path):
    move(three[0], ETCD)
    move(three[0], RAFT)
    fourth = Host(tmp_path, 4)
    fourth.config.etcd_settings.write_text(three[0].config.etcd_settings.read_text())
    fourth.join(manager_token(three[0]), three[0])
    try:
        fourth.start()
        assert common_engine([*three, fourth]) is RAFT
        move(fourth, ETCD)
        assert common_engine([*three, fourth]) is ETCD

        with fourth.client() as client:
            client.apply_node("m1", NodeSpec(name="m1", roles=(NodeRole.WORKER,)), ["roles"])

        assert three[0].process.wait(30) == 0
    finally:
        fourth.kill()
    left = sorted(path.name for path in three[0].config.state_dir.iterdir())
    assert left == ["mesh.key", "node.json", "pki"]
