"""Parses the small keys of a log that say who leads, who is alive and where the snapshot is."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from warren.store.etcd.client import EtcdClient, prefix_end
from warren.store.etcd.etcd_pb2 import KeyValue
from warren.store.etcd.keys import LogKeys
from warren.store.etcd.records import parse
from warren.store.etcd.records_pb2 import Leader, Position, Progress, Record


@dataclass(frozen=True, slots=True, kw_only=True)
class Metadata:
    """The metadata at one revision, without the last position, which every entry changes."""

    leader: Leader = field(default_factory=Leader)
    """The leader. Its fields are empty if there is none."""
    term: int = 0
    snapshot: Record = field(default_factory=Record)
    leases: Mapping[str, int] = field(default_factory=dict)
    """The lease of each running manager, by node ID."""
    progress: Mapping[str, Progress] = field(default_factory=dict)
    is_halted: bool = False

    def progress_of(self, node_id: str) -> Progress:
        """Returns a manager's last report, or the lowest possible one if it has made none."""
        return self.progress.get(node_id) or Progress(commands_version=1)


@dataclass(frozen=True, slots=True, kw_only=True)
class MetadataRead:
    """The result of reading all metadata keys."""

    revision: int
    last: Position
    """The position of the last entry. Its index is 0 if the log does not exist."""
    pairs: Mapping[bytes, KeyValue]


def read(client: EtcdClient, keys: LogKeys) -> MetadataRead:
    """Reads the current metadata from etcd."""
    response = client.range(keys.meta, prefix_end(keys.meta))
    pairs = {pair.key: pair for pair in response.kvs}
    last = parse(Position, pairs.pop(keys.last, KeyValue()).value)
    return MetadataRead(revision=response.header.revision, last=last, pairs=pairs)


def from_pairs(keys: LogKeys, pairs: Mapping[bytes, KeyValue]) -> Metadata:
    """Parses the metadata keys."""

    def value(key: bytes) -> bytes:
        return pairs[key].value if key in pairs else b""

    def under(prefix: bytes) -> Iterable[tuple[str, KeyValue]]:
        for key, pair in pairs.items():
            if key.startswith(prefix):
                yield key.removeprefix(prefix).decode(errors="replace"), pair

    return Metadata(
        leader=parse(Leader, value(keys.leader)),
        term=parse(Leader, value(keys.term)).term,
        snapshot=parse(Record, value(keys.snapshot)),
        leases={node_id: pair.lease for node_id, pair in under(keys.alive)},
        progress={node_id: parse(Progress, pair.value) for node_id, pair in under(keys.progress)},
        is_halted=keys.halted in pairs,
    )


def term_value(term: int) -> bytes:
    """Returns the value of the term key."""
    return Leader(term=term).SerializeToString()
