"""Tests the etcd engine while a real etcd fails, is compacted, fills up or loses data."""

import asyncio
import os
from contextlib import closing
from datetime import timedelta

import pytest
from warren.model.errors import DeadlineExceeded, Unavailable
from warren.store.etcd.client import EtcdClient, prefix_end
from warren.store.etcd.endpoint import Endpoint
from warren.store.etcd.errors import EtcdError
from warren.store.etcd.follower import Follower
from warren.store.etcd.keys import LogKeys
from warren.store.etcd.records_pb2 import Leader, Record
from warren.store.raft.compaction import SnapshotLimits

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.log_engines import EtcdEngines
from tests.contract.support.log_members import (
    ThreeMembers,
    wait_for,
    wait_lead,
    wait_status,
    write_until_trimmed,
)

TIMEOUT = timedelta(seconds=15)


@pytest.fixture
async def group(etcd, tmp_path):
    """Provides a log in the shared etcd whose only member is the leader."""
    async with EtcdEngines(tmp_path, etcd) as engines:
        yield await started(ThreeMembers(engines))
        etcd.heal()


@pytest.fixture
def single(tmp_path):
    """Provides an etcd with one member and a quota of 4 MiB."""
    with EtcdCluster(tmp_path / "etcd", 1, [f"--quota-backend-bytes={4 << 20}"]) as made:
        yield made


async def started(group):
    await group.start(1)
    await wait_lead(group.logs[1])
    return group


def keys_of(group):
    return LogKeys(group.engines.location.prefix, group.engines.location.log_id)


def stored(group, prefix):
    with closing(EtcdClient(group.engines.settings)) as client:
        return {kv.key: kv.value for kv in client.range(prefix, prefix_end(prefix), timeout=9).kvs}


async def commit(group, command):
    """Proposes a command through whichever member leads, as a client would."""
    async with asyncio.timeout(30):
        while True:
            try:
                leader = await group.wait_leader()
                return await leader.propose(command, TIMEOUT, key=command.decode())
            except (Unavailable, DeadlineExceeded):
                continue


async def trouble_of(log, text):
    await wait_status(lambda: text in log.status().trouble, log)
    return log.status().trouble


async def test_one_survivor_of_three_accepts_writes(group):
    await group.grow(2, 3)
    await group.stop(1)
    await group.stop(2)

    assert await commit(group, b"one") == b"1:one"


async def test_concurrent_proposals_share_entries(group):
    await asyncio.gather(*(group.logs[1].propose(b"%d" % n, TIMEOUT) for n in range(500)))

    assert len(group.journals[1].commands) == 500
    assert len(stored(group, keys_of(group).entries)) < 250


async def test_neither_etcd_nor_the_disk_holds_plaintext(group, tmp_path):
    for command in (b"top secret", b"top secret" * 100_000):
        await group.logs[1].propose(command, TIMEOUT)
    await group.stop(1)

    values = b"".join(stored(group, keys_of(group).root).values())
    snapshot = (tmp_path / "n1/snapshot").read_bytes()
    assert min(len(values), len(snapshot)) > 1_000_000
    assert b"top secret" not in values + snapshot


async def test_an_altered_entry_is_reported_and_not_applied(group, etcd):
    await group.logs[1].propose(b"one", TIMEOUT)
    ((key, value),) = stored(group, keys_of(group).entries).items()
    record = Record.FromString(value)
    record.data = record.data[::-1]
    etcd.etcdctl("put", key.decode(), stdin=record.SerializeToString())

    await group.start(2)

    await trouble_of(group.logs[2], "entry 2 of the log in etcd was altered")
    assert group.journals[2].commands == []


async def test_snapshots_replace_old_entries_and_their_parts(etcd, tmp_path):
    limits = SnapshotLimits(snapshot_entries=5, snapshot_entries_max=5)
    async with EtcdEngines(tmp_path, etcd) as engines:
        group = await started(ThreeMembers(engines, limits))
        log, keys = group.logs[1], keys_of(group)
        await log.propose(b"x" * 1_200_000, TIMEOUT)
        assert len(stored(group, keys.root + b"parts/entry/")) == 3

        await write_until_trimmed(log, lambda: log.propose(b"small", TIMEOUT))
        await group.grow(2)

        await group.journals[2].wait(group.journals[1].commands)
        assert stored(group, keys.root + b"parts/entry/") == {}
        assert keys.entry(2) not in stored(group, keys.entries)
        await wait_for(lambda: len(stored(group, keys.root + b"parts/snapshot/")) == 3)


@pytest.mark.parametrize("request_kind", ["write", "read"])
async def test_a_deposed_leader_that_has_not_noticed_is_fenced(
    group, etcd, monkeypatch, request_kind
):
    log, keys = group.logs[1], keys_of(group)
    monkeypatch.setattr(Follower, "_apply_events", lambda *_: True)
    monkeypatch.setattr(Follower, "synchronize", lambda *_: None)
    etcd.etcdctl("put", keys.leader.decode(), stdin=Leader(node_id="n2").SerializeToString())
    assert log.status().is_leader

    with pytest.raises(Unavailable, match="no longer the leader"):
        await (log.propose(b"a", TIMEOUT) if request_kind == "write" else log.read_barrier(TIMEOUT))

    assert stored(group, keys.entries) == {}


@pytest.mark.parametrize("lost", ["request", "response"])
async def test_a_write_takes_effect_once_if_a_message_is_lost(group, monkeypatch, lost):
    txn, losses = EtcdClient.txn, [lost]

    def lossy(client, *arguments, **options):
        if not (options.get("once") and losses):
            return txn(client, *arguments, **options)
        if losses.pop() == "response":
            txn(client, *arguments, **options)
        raise EtcdError("no response")

    monkeypatch.setattr(EtcdClient, "txn", lossy)
    monkeypatch.setattr(Follower, "_apply_events", lambda *_: True)

    assert await group.logs[1].propose(b"one", TIMEOUT) == b"1:one"
    assert (losses, len(stored(group, keys_of(group).entries))) == ([], 1)


async def test_a_follower_notices_a_silent_watch(group, monkeypatch):
    await group.grow(2)
    monkeypatch.setattr(Follower, "_apply_events", lambda *_: True)

    await group.logs[1].propose(b"one", TIMEOUT)

    await group.journals[2].wait([b"one"])


async def test_a_follower_recovers_from_a_compacted_watch(group, etcd, monkeypatch):
    watch, loop, compacted = Endpoint.watch, asyncio.get_running_loop(), []

    def late_watch(endpoint, request):
        if not compacted:
            compacted.append(request.start_revision)
            for command in (b"one", b"two"):
                asyncio.run_coroutine_threadsafe(commit(group, command), loop).result()
            etcd.compact()
        return watch(endpoint, request)

    monkeypatch.setattr(Endpoint, "watch", late_watch)

    await group.start(2)

    await group.journals[2].wait([b"one", b"two"])


@pytest.mark.parametrize("fault", ["kill", "freeze"])
async def test_members_fail_over_to_another_etcd_member(group, etcd, fault):
    await group.grow(2)

    getattr(etcd, fault)(1)

    assert await commit(group, b"one") == b"1:one"
    for journal in group.journals.values():
        await journal.wait([b"one"])


async def test_an_outage_is_reported_and_ends_without_a_restart(group, etcd):
    log = group.logs[1]
    await log.propose(b"one", TIMEOUT)
    term = log.status().term

    etcd.kill(*etcd.numbers)
    await trouble_of(log, f"cannot use etcd at {', '.join(etcd.endpoints)}: connection refused")
    with pytest.raises(Unavailable, match="connection refused"):
        await log.propose(b"lost", TIMEOUT)
    assert (log.status().is_leader, log.status().reachable) == (False, frozenset())
    etcd.heal()

    assert await commit(group, b"two") == b"2:two"
    assert log.status().term > term


async def test_a_full_etcd_rejects_writes_and_serves_reads_until_it_has_room(single, tmp_path):
    async with EtcdEngines(tmp_path, single) as engines:
        group = await started(ThreeMembers(engines))
        log, acknowledged = group.logs[1], []

        async def fill():
            for _ in range(1000):
                await log.propose(command := os.urandom(100_000).hex().encode(), TIMEOUT)
                acknowledged.append(command)

        with pytest.raises(Unavailable, match="etcd is out of quota"):
            await fill()
        await trouble_of(log, "etcd is out of quota")
        await log.read_barrier(TIMEOUT)
        await wait_for(lambda: log._member.health.alarms == ("NOSPACE",))

        single.kill(1)
        single.flags = ()
        single.heal()
        single.etcdctl("alarm", "disarm")
        await wait_status(lambda: not log.status().trouble, log)
        await commit(group, b"last")
        await group.start(2)

        await group.journals[2].wait([*acknowledged, b"last"])


@pytest.mark.parametrize("is_running", [True, False], ids=["running", "stopped"])
async def test_a_restored_etcd_is_refused_even_by_a_member_that_is_behind(
    single, tmp_path, is_running
):
    async with EtcdEngines(tmp_path, single) as engines:
        group = await started(ThreeMembers(engines))
        await group.grow(2)
        await group.stop(2)
        snapshot = single.save_snapshot()
        await commit(group, b"one")
        if not is_running:
            await group.stop(1)

        single.restore(snapshot)
        if not is_running:
            await group.start(1)

        assert await trouble_of(group.logs[1], "restored") == (
            "etcd was restored from an old snapshot: its log ends at entry 3, but this manager has "
            "applied entry 4; run recover.yml to continue from the managers' own state"
        )
        await group.start(2)
        await trouble_of(group.logs[2], "another manager has applied entries that its log lacks")
        assert not any(log.status().is_leader for log in group.logs.values())
        assert group.journals[1].commands == [b"one"]


async def test_a_history_that_has_diverged_after_a_restore_is_refused(single, tmp_path):
    async with EtcdEngines(tmp_path, single) as engines:
        group = await started(ThreeMembers(engines))
        await group.grow(2)
        await group.stop(2)
        snapshot = single.save_snapshot()
        await commit(group, b"one")
        await group.stop(1)
        single.restore(snapshot)
        await group.start(2)
        for command in (b"other", b"longer"):
            await commit(group, command)

        await group.start(1)

        for log in group.logs.values():
            await trouble_of(log, "etcd was restored from an old snapshot")
        assert group.journals[1].commands == [b"one"]


async def test_an_etcd_with_a_new_cluster_id_is_refused(single, tmp_path):
    async with EtcdEngines(tmp_path, single) as engines:
        group = await started(ThreeMembers(engines))

        single.restore(single.save_snapshot(), "--initial-cluster-token=another")

        await trouble_of(group.logs[1], "etcd was restored from a snapshot or replaced")
        assert not group.logs[1].status().is_leader


async def test_deleted_keys_are_reported(group, etcd):
    etcd.etcdctl("del", "--prefix", group.engines.location.prefix)

    await trouble_of(group.logs[1], "its keys were deleted")

    assert not group.logs[1].status().is_leader


async def test_a_member_ignores_its_damaged_local_snapshot(group, tmp_path):
    await commit(group, b"one")
    await group.stop(1)
    path = tmp_path / "n1/snapshot"
    path.write_bytes(path.read_bytes()[:-9])

    await group.start(1)

    assert await commit(group, b"two") == b"2:two"
