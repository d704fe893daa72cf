"""Tests autolock and key rotation on real manager processes that are killed midway.

The tests take seconds each, are bounded by deadlines, and use only loopback addresses.
"""

from collections.abc import Iterator
from contextlib import closing, suppress
from datetime import timedelta
from pathlib import Path

import pytest
from warren.api import convert, warren_pb2
from warren.bootstrap import autolock
from warren.client import Client, rotations
from warren.model.errors import FailedPrecondition, InvalidInput, WarrenError
from warren.model.secrets import KeyEncryptionKey, SecretKeys, SecretReference, SecretSpec
from warren.model.services import Secret, ServiceSpec
from warren.model.stores import StoreEngine
from warren.state.cluster import ClusterState
from warren.store import locations, locking, passphrases
from warren.store.encryption import SecretCipher
from warren.store.etcd.client import EtcdClient, prefix_end
from warren.store.etcd.keys import RecordKind
from warren.store.etcd.records import Records
from warren.store.etcd.records_pb2 import Record
from warren.store.passphrases import ScryptCost

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.manager_clusters import (
    EVERYONE,
    three_managers,
)
from tests.contract.support.manager_processes import Host, wait_until

PASSPHRASE, OTHER = Secret("correct horse 41"), Secret("battery staple 7")
PATIENCE = timedelta(minutes=2)
COUNT = 150
"""The number of secrets. Rotating them takes three commands."""


@pytest.fixture(autouse=True)
def _cheap(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(passphrases, "DEFAULT_COST", ScryptCost(log_n=1, r=1, p=1))


@pytest.fixture
def three(tmp_path: Path, store_etcd: EtcdCluster | None) -> Iterator[list[Host]]:
    """Provides a cluster of three managers."""
    with three_managers(tmp_path, store_etcd) as made:
        yield made


def put(client: Client, count: int) -> None:
    for number in range(count):
        client.apply_secret(SecretSpec(name=f"s{number}"), ("name",), b"value %d" % number)


def state_of(client: Client) -> ClusterState:
    """Returns the cluster state from a backup."""
    _, pieces = client.backup(timeout=60)
    return convert.from_message(warren_pb2.ClusterState.FromString(b"".join(pieces)), ClusterState)


def keys_in(state: ClusterState, passphrase: Secret) -> list[bytes]:
    """Returns the decrypted key-encryption keys."""
    return [key.key for key in _sealer_keys(state, passphrase).keys]


def values_in(state: ClusterState, passphrase: Secret) -> list[bytes]:
    """Returns the latest value of each secret, in order of their numbers."""
    assert state.cluster is not None
    sealer = SecretCipher(state.cluster.id, _sealer_keys(state, passphrase))
    names = sorted(state.secrets, key=lambda name: int(name[1:]))
    return [sealer.open(name, state.secrets[name].newest) for name in names]


def _sealer_keys(state: ClusterState, passphrase: Secret) -> SecretKeys:
    assert state.cluster is not None
    keys = state.secret_keys
    assert keys is not None
    assert keys.lock is not None
    ring = locking.Keyring()
    opened = locking.open_lock(state.cluster.id, keys.lock, passphrase)
    ring.unlock(state.cluster.id, keys, opened.key)
    return ring.require_opened(state.cluster.id, keys)


def log_content(host: Host) -> bytes:
    """Returns what can be read with the manager's disk: its files, and the entries in etcd."""
    content = []
    for path in filter(Path.is_file, host.config.state_dir.rglob("*")):
        with suppress(FileNotFoundError):
            content.append(path.read_bytes())
    location = locations.read(host.config.state_dir)
    if location.engine is StoreEngine.ETCD:
        records = Records(location)
        with closing(EtcdClient(host.config.etcd_settings)) as client:
            pairs = client.range(records.keys.entries, prefix_end(records.keys.entries)).kvs
        content += [records.decrypt(RecordKind.ENTRY, Record.FromString(p.value)) for p in pairs]
    return b"".join(content)


def locked(host: Host) -> tuple[str, ...] | None:
    """Returns the names of the locked managers, or None until all managers respond."""
    try:
        with host.client(timeout=20) as client:
            view = client.get_autolock()
    except WarrenError:
        return None
    return None if autolock.unresponsive(view) else autolock.locked(view)


def test_restarted_managers_are_locked_and_store_no_plaintext_key(three: list[Host]) -> None:
    first = three[0]
    with first.client(timeout=60) as client:
        put(client, 3)
        (before,) = [key.key for key in _keys(state_of(client))]
        autolock.turn_on(client, PASSPHRASE)
        rotations.wait_resealed(client, timeout=PATIENCE)
        (key,) = keys_in(state_of(client), PASSPHRASE)
    logs = [log_content(host) for host in three]
    assert [before in log for log in logs] == [True] * 3, "or it could not fail"
    assert [key in log for log in logs] == [False] * 3

    for host in three:
        host.kill()
    for host in three:
        host.start()
    wait_until(lambda: locked(first) == tuple(EVERYONE), "all are locked", deadline=120)
    with first.client(timeout=60) as client:
        with pytest.raises(FailedPrecondition, match="the leader is locked"):
            client.apply_secret(SecretSpec(name="s0"), ("name",), b"another")
        spec = ServiceSpec(name="web", image="web:1", secrets=(SecretReference(name="s0"),))
        assert client.apply_service(spec, ["image", "secrets"]).changed
        with pytest.raises(InvalidInput, match=r"^unlock key: does not match the"):
            autolock.unlock(client, OTHER)
        assert autolock.unlock(client, PASSPHRASE) == tuple(EVERYONE)
        assert client.apply_secret(SecretSpec(name="s0"), ("name",), b"another").number == 2
    assert locked(three[2]) == ()


def test_a_rotation_outlives_its_leader_and_a_passphrase_its_manager(three: list[Host]) -> None:
    with three[0].client(timeout=60) as client:
        put(client, COUNT)
        autolock.turn_on(client, PASSPHRASE)
        rotations.wait_resealed(client, timeout=PATIENCE)
        leader = next(host for host in three if host.name == client.get_cluster().leader)
    others = [host for host in three if host is not leader]
    with others[0].client(timeout=60) as client:
        client.rotate_secret_keys()
        left = client.get_secret_keys().left
        leader.kill()
        rotations.wait_resealed(client, timeout=PATIENCE)
        autolock.change(client, PASSPHRASE, OTHER)
        rotations.wait_resealed(client, timeout=PATIENCE)
        values = values_in(state_of(client), OTHER)
    leader.start()
    wait_until(lambda: locked(others[0]) == (leader.name,), "it is locked alone", deadline=120)
    with leader.client(timeout=60) as client:
        unlocked = autolock.unlock(client, OTHER)

    assert left > 0, "the operation had not finished yet"
    assert values == [b"value %d" % number for number in range(COUNT)]
    assert unlocked == (leader.name,)


def _keys(state: ClusterState) -> tuple[KeyEncryptionKey, ...]:
    assert state.secret_keys is not None
    return state.secret_keys.keys
