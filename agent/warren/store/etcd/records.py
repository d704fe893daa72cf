"""Encrypts entries and snapshots, and stores them in parts that etcd's default limits allow.

Each record has its own AES-256-GCM key, derived from the log's key and the record's random tag, so
there is no limit on the number of records. The ciphertext is bound to its log, kind and index.
"""

import hmac
import os
from collections.abc import Sequence
from typing import TypeVar

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from google.protobuf.message import DecodeError, Message

from warren.store.encryption import NONCE_BYTES, associated_data
from warren.store.etcd.client import BULK_TIMEOUT, EtcdClient, put
from warren.store.etcd.errors import LogDamaged
from warren.store.etcd.etcd_pb2 import Compare
from warren.store.etcd.keys import LogKeys, RecordKind
from warren.store.etcd.records_pb2 import Position, Record, Snapshot
from warren.store.locations import LogLocation
from warren.store.raft import members
from warren.store.seeds import LogSeed

M = TypeVar("M", bound=Message)

PART_BYTES = 512 << 10
"""The size of the largest value. By default, etcd rejects requests above 1.5 MiB."""
_TAG_BYTES = 16
_NONCE = bytes(NONCE_BYTES)


def parse(kind: type[M], value: bytes) -> M:
    """Parses a stored value. Raises LogDamaged if it is malformed."""
    try:
        return kind.FromString(value)
    except DecodeError as error:
        raise LogDamaged(f"the log in etcd has a malformed {kind.__name__.lower()}") from error


class Records:
    """Encodes and decodes the records of one log."""

    def __init__(self, location: LogLocation) -> None:
        self.keys = LogKeys(location.prefix, location.log_id)
        self._log_id = location.log_id
        self._key = bytes.fromhex(location.key)

    def encrypt(self, kind: RecordKind, index: int, content: Message) -> Record:
        """Returns a new record."""
        tag = os.urandom(_TAG_BYTES)
        binding = self._binding(kind, index)
        data = self._cipher(tag).encrypt(_NONCE, content.SerializeToString(), binding)
        return Record(index=index, tag=tag, data=data, size=len(data))

    def encrypt_snapshot(self, seed: LogSeed, tag: bytes = b"") -> Record:
        """Returns the record of a snapshot. `tag` belongs to the last entry that it includes."""
        snapshot = Snapshot(
            position=Position(index=seed.index, tag=tag),
            term=seed.term,
            configuration=members.to_bytes(seed.configuration),
            state=b"".join(seed.snapshot),
        )
        return self.encrypt(RecordKind.SNAPSHOT, seed.index, snapshot)

    def decrypt(self, kind: RecordKind, record: Record) -> bytes:
        """Returns the content of a complete record. Raises LogDamaged if it was altered."""
        try:
            binding = self._binding(kind, record.index)
            return self._cipher(record.tag).decrypt(_NONCE, record.data, binding)
        except InvalidTag as error:
            raise LogDamaged(
                f"{kind.value} {record.index} of the log in etcd was altered or is incomplete"
            ) from error

    def upload(
        self, client: EtcdClient, kind: RecordKind, record: Record, fence: Sequence[Compare]
    ) -> bytes | None:
        """Writes the record's parts, and returns the value that refers to them.

        A small entry needs no parts. Returns None if the conditions in `fence` do not hold.
        """
        if kind is RecordKind.ENTRY and record.size <= PART_BYTES:
            return record.SerializeToString()
        data, starts = record.data, range(0, record.size, PART_BYTES)
        for number, start in enumerate(starts):
            key = self.keys.part(kind, record.index, record.tag, number)
            write = put(key, data[start : start + PART_BYTES])
            if not client.txn(fence, [write], timeout=BULK_TIMEOUT):
                return None
        head = Record(index=record.index, tag=record.tag, parts=len(starts), size=record.size)
        return head.SerializeToString()

    def download(self, client: EtcdClient, kind: RecordKind, head: Record, revision: int) -> Record:
        """Returns the complete record, with the parts that it had at `revision`."""
        if not head.parts:
            return head
        keys = (self.keys.part(kind, head.index, head.tag, number) for number in range(head.parts))
        data = b"".join(client.get(key, revision=revision, timeout=BULK_TIMEOUT) for key in keys)
        return Record(index=head.index, tag=head.tag, data=data, size=head.size)

    def _cipher(self, tag: bytes) -> AESGCM:
        return AESGCM(hmac.digest(self._key, tag, "sha256"))

    def _binding(self, kind: RecordKind, index: int) -> bytes:
        return associated_data("log", self._log_id, kind.value, str(index))
