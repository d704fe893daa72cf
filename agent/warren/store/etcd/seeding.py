"""Creates a log in etcd from a seed, for a new cluster, a restore or a move.

The prefix must be empty, or hold only data that is provably obsolete: the log that this cluster has
moved away from, or a seed that no manager has used and none can use any more.
"""

import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from google.protobuf.message import DecodeError

from warren.model.errors import FailedPrecondition
from warren.model.stores import StoreEngine
from warren.store.etcd import keys
from warren.store.etcd.client import (
    BULK_TIMEOUT,
    EtcdClient,
    delete,
    has_value,
    has_version,
    prefix_end,
    put,
)
from warren.store.etcd.errors import EtcdError
from warren.store.etcd.etcd_pb2 import Compare, RequestOp
from warren.store.etcd.keys import LogKeys, RecordKind
from warren.store.etcd.metadata import term_value
from warren.store.etcd.records import Records
from warren.store.etcd.records_pb2 import Owner, Position
from warren.store.locations import LogLocation
from warren.store.seeds import LogSeed


def check(
    settings: Path, cluster_id: str = "", source: LogLocation | None = None
) -> tuple[int, str]:
    """Verifies that a log could be created, and returns etcd's cluster ID and the prefix.

    `source` is the log that would be moved. Raises FailedPrecondition, and never writes.
    """
    with _connected(settings) as client:
        prefix = client.settings.prefix
        owner = keys.owner(prefix)
        etcd_cluster_id = client.range(owner, timeout=BULK_TIMEOUT).header.cluster_id
        _clearing(client, prefix, Owner(cluster_id=cluster_id, state_index=sys.maxsize), source)
        # etcd checks permissions and quota even though the condition is never true.
        client.txn([has_version(owner, -1)], [put(owner, b"")], timeout=BULK_TIMEOUT)
        return etcd_cluster_id, prefix


def create(settings: Path, *, cluster_id: str, cluster_name: str, seed: LogSeed) -> LogLocation:
    """Creates the first log of a new or restored cluster. Raises FailedPrecondition."""
    etcd_cluster_id, prefix = check(settings, cluster_id)
    target = LogLocation().successor(
        StoreEngine.ETCD, etcd_cluster_id=etcd_cluster_id, prefix=prefix
    )
    owner = Owner(cluster_id=cluster_id, cluster_name=cluster_name, log_id=target.log_id)
    write(settings, target, owner, seed)
    return target


def write(
    settings: Path,
    target: LogLocation,
    owner: Owner,
    seed: LogSeed,
    source: LogLocation | None = None,
) -> None:
    """Claims the prefix for `owner` and writes the seed. Raises FailedPrecondition."""
    records, owner_key = Records(target), keys.owner(target.prefix)
    log, fence = records.keys, [has_value(owner_key, owner.SerializeToString())]
    with _connected(settings, target.etcd_cluster_id) as client:
        conditions, deletions = _clearing(client, target.prefix, owner, source)
        claim = put(owner_key, owner.SerializeToString())
        client.txn(conditions, [*deletions, claim], timeout=BULK_TIMEOUT)
        head = records.upload(client, RecordKind.SNAPSHOT, records.encrypt_snapshot(seed), fence)
        if head is not None:
            metadata = [
                put(log.snapshot, head),
                put(log.last, Position(index=seed.index).SerializeToString()),
                put(log.term, term_value(seed.term)),
            ]
            client.txn([*fence, has_value(log.last, b"")], metadata, timeout=BULK_TIMEOUT)
        if not client.get(log.last, timeout=BULK_TIMEOUT):
            raise FailedPrecondition(f"another client has just claimed etcd prefix {target.prefix}")


def _clearing(
    client: EtcdClient, prefix: str, new: Owner, source: LogLocation | None
) -> tuple[list[Compare], list[RequestOp]]:
    """Returns the transaction that frees the prefix. Raises FailedPrecondition if none may."""
    value, start = client.get(keys.owner(prefix)), f"{prefix}/".encode()
    unchanged, old = has_value(keys.owner(prefix), value), _owner(value)
    if old is None:
        if count := client.range(start, prefix_end(start), count_only=True).count:
            raise _not_empty(prefix, "1 unknown key" if count == 1 else f"{count} unknown keys")
        return [unchanged], []
    log = LogKeys(prefix, old.log_id)
    term_writes = sum(pair.version for pair in client.range(log.term).kvs)
    if not is_obsolete(old, new, source, was_used=term_writes > 1):
        what = "another log of this" if old.cluster_id == new.cluster_id else "another"
        raise _not_empty(prefix, f"{what} cluster ({old.cluster_name}, ID {old.cluster_id})")
    return [unchanged, has_version(log.term, term_writes)], [delete(log.root, prefix_end(log.root))]


def is_obsolete(old: Owner, new: Owner, source: LogLocation | None, *, was_used: bool) -> bool:
    """Returns whether `new` may delete the log of `old`. A used log has had a leader."""
    if not was_used and not old.state_index:
        return True  # The creation or restore of a cluster was interrupted.
    if source is None or old.cluster_id != new.cluster_id:
        return False
    if old.log_id == source.source_id:
        return True
    # The source has advanced past the copied state, so that attempt can no longer be committed.
    return not was_used and old.source_id == source.log_id and old.state_index < new.state_index


def _owner(value: bytes) -> Owner | None:
    try:
        found = Owner.FromString(value)
    except DecodeError:
        return None
    return found if found.log_id and found.cluster_id else None


def _not_empty(prefix: str, content: str) -> FailedPrecondition:
    return FailedPrecondition(
        f"etcd prefix {prefix} is not empty: it holds {content}; choose another "
        f"warren_etcd_prefix, or delete the keys under {prefix}/ if they are no longer needed"
    )


@contextmanager
def _connected(settings: Path, cluster_id: int = 0) -> Iterator[EtcdClient]:
    """Converts errors, so that clients report them at once instead of retrying."""
    with closing(EtcdClient(settings, cluster_id)) as client:
        try:
            yield client
        except EtcdError as error:
            raise FailedPrecondition(error.message) from error
