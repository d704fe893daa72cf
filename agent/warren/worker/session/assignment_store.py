"""Stores the last assignment on disk, so that the node keeps working when no manager is reachable.

The store is a small database instead of a flat file, so that an update writes only what changed.
Each save is one transaction, and a crash during a save leaves the previous state. Commits do not
wait for the disk, so a power failure may also lose the latest updates; the managers send them
again. A file that is proven corrupt is discarded completely. The file holds secrets, so only its
owner can read it.
"""

import logging
import os
import sqlite3
import zlib
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeVar

from google.protobuf.message import DecodeError, Message

from warren.api import convert, warren_pb2
from warren.model.assignments import Assignment, Peer, ServiceTraffic
from warren.model.edges import EdgeRoute
from warren.model.errors import InvalidInput
from warren.model.links import BorderTable
from warren.model.tasks import Task
from warren.state import maps

log = logging.getLogger(__name__)

_SCHEMA_VERSION = 1
_HEAD = "head"
_CREATE = f"""
CREATE TABLE pieces (
  kind TEXT NOT NULL, key TEXT NOT NULL, data BLOB NOT NULL, checksum INTEGER NOT NULL,
  PRIMARY KEY (kind, key)
) WITHOUT ROWID;
PRAGMA user_version = {_SCHEMA_VERSION};
"""
T = TypeVar("T")
_Changes = Iterator[tuple[str, str, object | None]]
"""Rows as (kind, key, value). The value is None for a deleted row."""


class _CorruptDatabase(Exception):
    """The database file is corrupt. The message gives the reason."""


class AssignmentStore:
    """The assignment database, which the worker opens once."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._database: sqlite3.Connection | None = None
        self._saved: Assignment | None = None
        self._save_failed = False

    def load(self) -> Assignment | None:
        """Returns the stored assignment, or None if there is none or it cannot be read."""
        if not self._path.exists():
            return None
        try:
            self._saved = self._read()
        except (_CorruptDatabase, sqlite3.Error, OSError) as error:
            if not _is_corruption(error):
                log.warning("cannot read %s, waiting for a manager: %s", self._path, error)
                return None
            log.warning(
                "%s is corrupt and was discarded: %s. Until a manager responds, containers keep "
                "running, but tasks are not health-checked or restarted, and virtual IPs and DNS "
                "records are not updated",
                self._path,
                error,
            )
            self._discard()
        return self._saved

    def save(self, assignment: Assignment) -> None:
        """Stores the assignment. A disk error is logged and does not affect the tasks."""
        if assignment is self._saved:
            return
        try:
            self._write(assignment)
        except (_CorruptDatabase, sqlite3.Error, OSError) as error:
            if not self._save_failed:
                log.warning("cannot save the assignment: %s", error)
            self._save_failed = True
            if _is_corruption(error):
                self._discard()
        else:
            self._saved = assignment
            self._save_failed = False

    def close(self) -> None:
        """Closes the database."""
        if self._database is not None:
            self._database.close()
            self._database = None

    def _open(self) -> sqlite3.Connection:
        if self._database is not None:
            return self._database
        self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        # SQLite creates its other files with the same mode as this one.
        os.close(os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600))
        database = sqlite3.connect(self._path, isolation_level=None)
        try:
            database.execute("PRAGMA journal_mode = WAL")
            database.execute("PRAGMA synchronous = NORMAL")
            (version,) = database.execute("PRAGMA user_version").fetchone()
            if version == 0:
                database.executescript(f"BEGIN; {_CREATE} COMMIT;")
            elif version != _SCHEMA_VERSION:
                raise _CorruptDatabase(
                    f"the schema version is {version}, expected {_SCHEMA_VERSION}"
                )
        except BaseException:
            database.close()
            raise
        self._database = database
        return database

    def _discard(self) -> None:
        self.close()
        self._saved = None
        for suffix in ("", "-wal", "-shm"):
            self._path.with_name(self._path.name + suffix).unlink(missing_ok=True)

    # ---- reading

    def _read(self) -> Assignment | None:
        database = self._open()
        (result,) = database.execute("PRAGMA quick_check(1)").fetchone()
        if result != "ok":
            raise _CorruptDatabase(result)
        pieces: dict[str, dict[str, bytes]] = {}
        for kind, key, data, checksum in database.execute("SELECT * FROM pieces"):
            if zlib.crc32(data) != checksum:
                raise _CorruptDatabase(f"checksum mismatch in {kind} {key}")
            pieces.setdefault(kind, {})[key] = data
        if _HEAD not in pieces:
            return None
        try:
            return _assemble(pieces)
        except (InvalidInput, DecodeError) as error:
            raise _CorruptDatabase(str(error)) from error

    # ---- writing

    def _write(self, assignment: Assignment) -> None:
        database = self._open()
        database.execute("BEGIN IMMEDIATE")
        try:
            if self._saved is None:
                database.execute("DELETE FROM pieces")
            for kind, key, piece in _changes(self._saved, assignment):
                if piece is None:
                    database.execute("DELETE FROM pieces WHERE kind = ? AND key = ?", (kind, key))
                else:
                    data = convert.to_message(piece).SerializeToString()
                    row = (kind, key, data, zlib.crc32(data))
                    database.execute("INSERT OR REPLACE INTO pieces VALUES (?, ?, ?, ?)", row)
            database.execute("COMMIT")
        except BaseException:
            if database.in_transaction:
                database.execute("ROLLBACK")
            raise


def _is_corruption(error: Exception) -> bool:
    """Returns True if the error proves corruption. A full, read-only or failing disk does not."""
    if isinstance(error, sqlite3.OperationalError):
        # A table is missing.
        return getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_ERROR
    return isinstance(error, _CorruptDatabase | sqlite3.DatabaseError)


def _assemble(pieces: Mapping[str, Mapping[str, bytes]]) -> Assignment:
    def read(kind: str, message: Any, type_: type[T]) -> dict[str, T]:
        read_one: Mapping[str, Message] = {
            key: message.FromString(data) for key, data in pieces.get(kind, {}).items()
        }
        return {key: convert.from_message(one, type_) for key, one in read_one.items()}

    head = read(_HEAD, warren_pb2.Assignment, Assignment)[""]
    peers = read("peer", warren_pb2.Peer, Peer).values()
    tasks = read("task", warren_pb2.Task, Task)
    if head.edge is not None:
        routes = maps.bucketed_if_large(read("edge route", warren_pb2.EdgeRoute, EdgeRoute))
        head = replace(head, edge=replace(head.edge, routes=routes))
    return replace(
        head,
        border=read("border", warren_pb2.BorderTable, BorderTable).get(""),
        peers=tuple(sorted(peers, key=lambda peer: peer.name)),
        tasks=tuple(tasks[task_id] for task_id in sorted(tasks)),
        services=maps.bucketed_if_large(read("service", warren_pb2.ServiceTraffic, ServiceTraffic)),
    )


def _changes(before: Assignment | None, after: Assignment) -> _Changes:
    edge = replace(after.edge, routes={}) if after.edge is not None else None
    yield _HEAD, "", replace(after, tasks=(), peers=(), services={}, edge=edge, border=None)
    if after.border != (before.border if before else None):
        yield "border", "", after.border
    yield from _differences("service", before.services if before else {}, after.services)
    yield from _differences("task", _tasks(before), _tasks(after))
    if before is None or before.peers is not after.peers:
        yield from _differences("peer", _peers(before), _peers(after))
    yield from _differences("edge route", _edge_routes(before), _edge_routes(after))


def _differences(kind: str, before: Mapping[str, T], after: Mapping[str, T]) -> _Changes:
    for key in maps.changed_keys(before, after):
        value = after.get(key)
        if before.get(key) != value:
            yield kind, key, value


def _tasks(assignment: Assignment | None) -> Mapping[str, Task]:
    return {task.id: task for task in assignment.tasks} if assignment else {}


def _peers(assignment: Assignment | None) -> Mapping[str, Peer]:
    return {peer.node_id: peer for peer in assignment.peers} if assignment else {}


def _edge_routes(assignment: Assignment | None) -> Mapping[str, EdgeRoute]:
    return assignment.edge.routes if assignment is not None and assignment.edge is not None else {}
