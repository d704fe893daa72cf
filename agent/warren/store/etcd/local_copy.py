"""Keeps an encrypted snapshot and the last applied position on a manager's disk.

Writes never wait for these files, and a manager works without them. The position reveals an etcd
that has lost entries. The snapshot lets a manager replay every entry that it has missed, so that
its audit trail has no gaps, and is what `recover.yml` continues from.
"""

import logging
from contextlib import suppress
from pathlib import Path

from warren.files import write_atomic
from warren.store.etcd.errors import LogDamaged
from warren.store.etcd.records import parse
from warren.store.etcd.records_pb2 import Position, Record
from warren.store.etcd.replica import Replica

logger = logging.getLogger(__name__)

SNAPSHOT, CHECKPOINT = "snapshot", "checkpoint"


class LocalCopy:
    """The files in the engine's directory."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._errors: dict[str, str] = {}
        self.snapshot_index = 0
        self.checkpoint = Position()
        """The highest position that this manager is known to have applied."""

    @property
    def error(self) -> str:
        """The reason why a file could not be written, or empty."""
        return max(list(self._errors.values()), default="")

    def load(self, replica: Replica) -> None:
        """Reads the checkpoint, and restores the replica from the snapshot."""
        try:
            with suppress(FileNotFoundError):
                self.checkpoint = parse(Position, (self._directory / CHECKPOINT).read_bytes())
            with suppress(FileNotFoundError):
                replica.restore(parse(Record, (self._directory / SNAPSHOT).read_bytes()))
        except (OSError, LogDamaged):
            logger.warning("ignoring an unreadable file in %s", self._directory)
        self.snapshot_index = replica.position.index

    def save_snapshot(self, record: Record) -> None:
        """Replaces the snapshot with a newer one."""
        if record.index > self.snapshot_index and self._write(SNAPSHOT, record.SerializeToString()):
            self.snapshot_index = record.index

    def save_checkpoint(self, position: Position) -> None:
        """Replaces the checkpoint with a newer one."""
        is_newer = position.index > self.checkpoint.index
        if is_newer and self._write(CHECKPOINT, position.SerializeToString()):
            self.checkpoint = position

    def _write(self, name: str, data: bytes) -> bool:
        try:
            write_atomic(self._directory / name, data)
        except OSError as error:
            message = f"cannot save the state in {self._directory}: {error.strerror}"
            if message != self.error:
                logger.warning("%s", message)
            self._errors[name] = message
            return False
        self._errors[name] = ""
        return True
