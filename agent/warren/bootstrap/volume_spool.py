"""A directory that an archive passes through in pieces, so that a node never stores all of it.

    <name>/000000 …    the pieces, written atomically and removed by the consumer;
                       an empty piece marks the end
    <name>/end         the result of the process, as JSON
    <name>.lock        held by the packing or unpacking process for its lifetime

The producer waits while `MAX_PENDING_PIECES` pieces are pending. Either side cancels the transfer
by removing the directory. The lock is outside the directory, so that no new transfer starts before
a cancelled one has exited: a process that is slow to notice would mistake the new directory for its
own.
"""

import contextlib
import fcntl
import json
import os
import shutil
import time
from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass
from pathlib import Path

from warren import files
from warren.model.errors import FailedPrecondition

MAX_PENDING_PIECES = 3
PIECE_BYTES = 32 << 20
_POLL_SECONDS = 0.02
_STALE_SECONDS = 900.0
"""The time without activity after which the other side is considered gone."""
_ENDING_SECONDS = 10.0
"""The time to wait for an old process to exit when a transfer is cancelled or started."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TransferResult:
    """The result of the packing or unpacking process."""

    error: str = ""
    changed: bool = False
    """True if files changed while they were packed."""


class TransferAborted(Exception):
    """Raised when the other side has cancelled the transfer or disappeared."""


class Spool:
    """A spool directory, which is named after its volume."""

    def __init__(self, directory: Path, *, piece_bytes: int = PIECE_BYTES) -> None:
        self.directory = directory
        self.piece_bytes = piece_bytes
        self._lock = directory.with_name(f"{directory.name}.lock")

    def begin(self) -> int:
        """Takes the lock, clears any earlier transfer, and returns the lock's file descriptor.

        Raises FailedPrecondition if another transfer is using the volume.
        """
        self._lock.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        descriptor = self._take_lock_after_exit()
        if descriptor is None:
            raise FailedPrecondition(f"{self._volume} is already being backed up or restored")
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir(mode=0o700)
        return descriptor

    def remove(self) -> None:
        """Cancels or completes the transfer. Afterwards the process has exited, unless it is
        stuck.
        """
        shutil.rmtree(self.directory, ignore_errors=True)
        with contextlib.suppress(FileNotFoundError):
            descriptor = self._take_lock_after_exit()
            if descriptor is not None:
                self._lock.unlink(missing_ok=True)
                os.close(descriptor)

    def leave(self) -> None:
        """Removes the spool and its lock. The process calls this just before it exits."""
        shutil.rmtree(self.directory, ignore_errors=True)
        self._lock.unlink(missing_ok=True)

    def exists(self) -> bool:
        """Returns True unless the transfer was cancelled."""
        return self.directory.is_dir()

    def is_active(self) -> bool:
        """Returns True if a piece has been added or taken recently."""
        try:
            return self.exists() and time.time() - self.directory.stat().st_mtime < _STALE_SECONDS
        except OSError:
            return False

    # Transferring pieces.

    def put_all(self, parts: Iterable[bytes]) -> None:
        """Writes all parts as pieces, then the end marker. Raises Gone if the consumer is gone."""
        number, waiting = 0, bytearray()
        for part in parts:
            waiting += part
            if len(waiting) >= self.piece_bytes:
                self._put(number, bytes(waiting))
                number += 1
                waiting.clear()
        if waiting:
            self._put(number, bytes(waiting))
            number += 1
        self._put(number, b"")

    def place_for(self, number: int) -> Path:
        """Waits until there is room for a piece, and returns the path to write it to before
        `put`.
        """
        before = self._piece(number - MAX_PENDING_PIECES)
        self._wait_for_process(lambda: not before.exists())
        return self._piece(number).with_suffix(".part")

    def put(self, number: int) -> None:
        """Publishes a piece that was completely written to the path from `place_for`."""
        piece = self._piece(number)
        piece.with_suffix(".part").replace(piece)

    def put_end(self, number: int) -> None:
        """Writes the end marker after `number` pieces."""
        files.write_atomic(self._piece(number), b"", durable=False)

    def piece(self, number: int) -> Path | None:
        """Removes the previous piece and waits for this one. Returns its path, or None at the
        end.
        """
        if number:
            self._piece(number - 1).unlink(missing_ok=True)
        piece = self._piece(number)
        self._wait_for_process(piece.exists)
        return piece if piece.stat().st_size else None

    def take(self, number: int) -> bytes:
        """Waits for a piece, removes it, and returns its content, which is empty at the end.

        Raises Gone if the producer is gone.
        """
        piece = self._piece(number)
        self._wait_for_requester(piece.exists)
        content = piece.read_bytes()
        piece.unlink()
        return content

    # Reporting the result.

    def tell_end(self, end: TransferResult) -> None:
        """Writes the result, and waits until the requester has removed the spool or is gone."""
        data = json.dumps(asdict(end)).encode()
        with contextlib.suppress(OSError, TransferAborted):
            files.write_atomic(self.directory / "end", data, durable=False)
            self._wait_for_requester(lambda: False)

    def wait_end(self) -> TransferResult:
        """Waits for the result of the process. Raises FailedPrecondition if it failed."""
        self._wait_for_process(lambda: False, ends=True)
        return TransferResult(**json.loads((self.directory / "end").read_bytes()))

    # Waiting and locking.

    def _put(self, number: int, content: bytes) -> None:
        before = self._piece(number - MAX_PENDING_PIECES)
        self._wait_for_requester(lambda: not before.exists())
        try:
            files.write_atomic(self._piece(number), content, durable=False)
        except FileNotFoundError:
            raise TransferAborted from None

    def _wait_for_requester(self, condition: Callable[[], bool]) -> None:
        """Waits for a condition, in the packing process.

        Raises Gone if the spool is removed or the wait exceeds `_STALE_SECONDS`.
        """
        deadline = time.monotonic() + _STALE_SECONDS
        while self.exists() and time.monotonic() < deadline:
            if condition():
                return
            time.sleep(_POLL_SECONDS)
        raise TransferAborted

    def _wait_for_process(self, condition: Callable[[], bool], *, ends: bool = False) -> None:
        """Waits for the process to satisfy a condition or, with `ends`, to finish.

        Raises FailedPrecondition if the process has failed.
        """
        deadline = time.monotonic() + _STALE_SECONDS
        while True:
            # The order matters: if the process has exited, all of its writes are visible.
            alive, has_result = self._is_process_alive(), (self.directory / "end").exists()
            if condition():
                return
            if has_result:
                end = TransferResult(**json.loads((self.directory / "end").read_bytes()))
                if ends and not end.error:
                    return
                raise FailedPrecondition(
                    f"{self._volume}: {end.error or 'the transfer has already finished'}"
                )
            if not alive:
                raise FailedPrecondition(f"{self._volume}: the archiving process was killed")
            if time.monotonic() > deadline:
                raise FailedPrecondition(f"{self._volume}: no progress for {_STALE_SECONDS:.0f} s")
            time.sleep(_POLL_SECONDS)

    def _is_process_alive(self) -> bool:
        """Returns True if the process holds the lock.

        Call this before reading the result, because the process writes its result and then exits.
        """
        if not self._lock.exists():
            return False
        descriptor = self._take_lock()
        if descriptor is not None:
            os.close(descriptor)
        return descriptor is None

    def _take_lock_after_exit(self) -> int | None:
        """Takes the lock, waiting for a cancelled transfer to exit. Returns None if it is still
        held.
        """
        deadline = time.monotonic() + _ENDING_SECONDS
        while True:
            descriptor = self._take_lock()
            if descriptor is not None or self.exists() or time.monotonic() > deadline:
                return descriptor
            time.sleep(_POLL_SECONDS)

    def _take_lock(self) -> int | None:
        """Takes the lock and returns its file descriptor, or None if another process holds it."""
        while True:
            descriptor = os.open(self._lock, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
            if not _lock(descriptor):
                os.close(descriptor)
                return None
            if _is_same_file(descriptor, self._lock):
                return descriptor
            os.close(descriptor)  # The previous holder removed the file in the meantime.

    @property
    def _volume(self) -> str:
        return f"volume {self.directory.name}"

    def _piece(self, number: int) -> Path:
        return self.directory / f"{number:06d}"


class SpooledFile:
    """Presents the pieces of a spool as a file that can be read once."""

    def __init__(self, spool: Spool) -> None:
        self._spool = spool
        self._number = 0
        self._piece = memoryview(b"")
        self._at_end = False

    def read(self, size: int) -> bytes:
        """Reads `size` bytes, or fewer at the end of the data."""
        taken = bytearray()
        while len(taken) < size and self._fill():
            part = self._piece[: size - len(taken)]
            self._piece = self._piece[len(part) :]
            taken += part
        return bytes(taken)

    def _fill(self) -> bool:
        """Fetches the next piece if needed, and returns True if data remains."""
        if not self._piece and not self._at_end:
            self._piece = memoryview(self._spool.take(self._number))
            self._number += 1
            self._at_end = not self._piece
        return bool(self._piece)


def _lock(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _is_same_file(descriptor: int, path: Path) -> bool:
    try:
        return os.path.samestat(os.fstat(descriptor), path.stat())
    except FileNotFoundError:
        return False


# These names were released and remain as aliases.
AHEAD = MAX_PENDING_PIECES
End = TransferResult
Gone = TransferAborted
