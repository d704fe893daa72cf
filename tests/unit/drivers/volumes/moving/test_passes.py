"""Tests the sender and the receiver of a volume against each other, on real directories."""

import errno
import hashlib
import os
import shutil
import socket
import stat
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Any

import pytest
from warren.drivers.volumes.moving import places, receiver, sender, trees, wire
from warren.drivers.volumes.moving.receiver import Receiver
from warren.drivers.volumes.moving.sender import Sender
from warren.drivers.volumes.moving.wire import BLOCK_BYTES, Frame
from warren.model.errors import DriverError

LOOPBACK = "127.0.0.1"
TOKEN = "request-response"


class Pair:
    """A connected sender and receiver. The sender trusts every change time that it has seen."""

    def __init__(self, directory: Path, pool: ThreadPoolExecutor) -> None:
        self.source, self.copy = directory / "source", directory / "copy"
        self.source.mkdir()
        self.copy.mkdir()
        self._pool = pool
        with socket.create_server((LOOPBACK, 0)) as listener:
            accepted = pool.submit(wire.accept, listener, LOOPBACK, TOKEN)
            self.incoming = wire.connect(LOOPBACK, LOOPBACK, listener.getsockname()[1], TOKEN)
            self.outgoing = accepted.result()
        self.sender = Sender(self.source, self.outgoing, now_ns=lambda: 2**63)
        self.receiver = Receiver(self.copy, self.incoming, lambda *_: None)

    def live(self) -> None:
        self._both(self.sender.send_live, self.receiver.receive_live)
        self._wait_next_tick()

    def final(self) -> str:
        return str(self._both(self.sender.send_final, self.receiver.receive_final))

    def _both(self, send: Callable[[], None], receive: Callable[[], Any]) -> Any:
        def send_or_close() -> None:
            try:
                send()
            except DriverError:
                self.outgoing.close()
                raise

        sent = self._pool.submit(send_or_close)
        try:
            return receive()
        except wire.ConnectionLost:
            sent.result()
            raise

    def _wait_next_tick(self) -> None:
        """Waits until a change gets a later time than everything that was sent."""
        probe, now = self.source.parent / "probe", time.time_ns()
        probe.touch()
        while probe.stat().st_ctime_ns <= now:
            probe.touch()


@pytest.fixture
def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Pair]:
    monkeypatch.setattr(trees, "sync", lambda _: None)  # It would flush the whole machine.
    with ThreadPoolExecutor(1) as pool:
        found = Pair(tmp_path, pool)
        yield found
        found.incoming.close()
    found.outgoing.close()


def listing(root: Path) -> dict[str, object]:
    """Describes a tree without the code under test."""
    found: dict[str, object] = {}
    names: dict[int, list[str]] = {}
    paths = [root, *(Path(at, n) for at, a, b in os.walk(root) for n in (*a, *b))]
    for path in sorted(paths):
        status, name = path.lstat(), str(path.relative_to(root))
        content: object = path.readlink() if path.is_symlink() else None
        if stat.S_ISREG(status.st_mode):
            content = hashlib.md5(path.read_bytes(), usedforsecurity=False).hexdigest()
        keys = os.listxattr(path, follow_symlinks=False)
        attributes = {key: os.getxattr(path, key, follow_symlinks=False) for key in keys}
        links = names.setdefault(status.st_ino, [])
        links.append(name)
        owner = status.st_uid, status.st_gid
        found[name] = status.st_mode, owner, status.st_mtime_ns, content, attributes, links
    return found


def overwrite(path: Path, offset: int, data: bytes) -> None:
    with path.open("r+b") as file:
        file.seek(offset)
        file.write(data)


def change_something(root: Path, random: Random) -> None:
    """Makes a change that a task could make. One that the file system refuses is skipped."""

    def some_path() -> Path:
        return root.joinpath(*random.choices("abc", k=random.choice((1, 1, 2, 3))))

    path, other = some_path(), some_path()
    if any(each.is_symlink() for each in (*path.parents, *other.parents)):
        return
    size = random.choice((0, 10, BLOCK_BYTES - 1, BLOCK_BYTES, 2 * BLOCK_BYTES + 5))
    changes: list[Callable[[], object]] = [
        lambda: path.rename(other),
        lambda: path.hardlink_to(other) if not other.is_symlink() else None,
        lambda: path.symlink_to("/nowhere"),
        path.unlink,
        path.mkdir,
        path.mkdir,
        lambda: shutil.rmtree(path),
        lambda: os.chown(path, random.randrange(3), 5, follow_symlinks=False),
    ]
    if not path.is_symlink():
        changes += [
            *[lambda: path.write_bytes(random.randbytes(16) * (size // 16))] * 2,
            lambda: overwrite(path, size, random.randbytes(9)),
            lambda: os.truncate(path, size),
            lambda: path.chmod(random.choice((0o600, 0o2775, 0o4755))),
            lambda: os.setxattr(path, "user.a", random.randbytes(3)),
            lambda: os.removexattr(path, "user.a"),
        ]
    with suppress(OSError):
        random.choice(changes)()


@pytest.mark.parametrize("seed", range(15))
def test_the_copy_equals_the_volume_whatever_changes_between_the_passes(
    pair: Pair, seed: int
) -> None:
    random = Random(seed)

    for step in (pair.live, pair.live, pair.final):
        for _ in range(60):
            change_something(pair.source, random)
        step()

    assert listing(pair.copy) == listing(pair.source)


@pytest.mark.parametrize("seed", range(5))
def test_changes_during_a_pass_are_repaired_by_the_last_one(
    pair: Pair, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    random, read_metadata = Random(seed), trees.read_metadata
    pair.sender = Sender(pair.source, pair.outgoing)
    for _ in range(80):
        change_something(pair.source, random)

    def read_while_changing(parent: int, name: str, status: os.stat_result) -> trees.Metadata:
        for _ in range(5):
            change_something(pair.source, random)
        return read_metadata(parent, name, status)

    with monkeypatch.context() as patched:
        patched.setattr(trees, "read_metadata", read_while_changing)
        pair.live()
    pair.final()

    assert listing(pair.copy) == listing(pair.source)


def test_the_last_pass_sends_only_a_changed_block_even_if_its_time_was_reset(pair: Pair) -> None:
    path = pair.source / "table"
    path.write_bytes(Random(0).randbytes(5 * BLOCK_BYTES))
    before = path.stat()
    pair.live()

    overwrite(path, 2 * BLOCK_BYTES + 7, b"new row")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    pair.final()

    assert pair.receiver.copied_bytes == 6 * BLOCK_BYTES
    assert listing(pair.copy) == listing(pair.source)


def test_holes_unusual_names_and_pipes_are_preserved(pair: Pair) -> None:
    (pair.source / "sparse").touch()
    overwrite(pair.source / "sparse", 20 * BLOCK_BYTES + 5000, b"data")
    (pair.source / os.fsdecode(b"\xff\n{")).write_text("not UTF-8")
    os.mkfifo(pair.source / "pipe")

    pair.live()
    pair.final()

    assert listing(pair.copy) == listing(pair.source)
    assert (pair.copy / "sparse").stat().st_blocks == (pair.source / "sparse").stat().st_blocks


@pytest.mark.parametrize(
    "options",
    ["--length 8M", "--length 8M --keep-size", "--offset 5M --length 2M"],
    ids=["the whole file", "beyond its end", "after a hole"],
)
@pytest.mark.parametrize("is_late", [False, True])
def test_preallocated_space_is_preserved(pair: Pair, options: str, is_late: bool) -> None:
    path = pair.source / "log"
    path.write_bytes(b"x" * 8192)
    if is_late:
        pair.live()
    subprocess.run(["fallocate", *options.split(), path], check=True)
    if not is_late:
        pair.live()

    overwrite(path, 100, b"new row")
    pair.final()

    surplus = ((pair.copy / "log").stat().st_blocks - path.stat().st_blocks) * 512
    assert 0 <= surplus <= BLOCK_BYTES  # A block that is sent again has no holes.
    assert listing(pair.copy) == listing(pair.source)


def test_preallocated_space_does_not_fill_the_disk(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    (pair.source / "log").touch()
    subprocess.run(["fallocate", "--length=8M", "--keep-size", pair.source / "log"], check=True)
    monkeypatch.setattr(places, "available_bytes", lambda _: BLOCK_BYTES)

    with pytest.raises(DriverError, match="has room for 1 MiB, but the volume needs 8 MiB"):
        pair.live()


def test_a_file_of_another_user_in_a_sticky_directory_can_change(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Applies the rule of `fs.protected_regular`, which a test cannot set for itself alone."""
    unprotected = os.open

    def protected(name: str, flags: int, mode: int = 0o777, *, dir_fd: int | None = None) -> int:
        may_exist = flags & (os.O_CREAT | os.O_EXCL) == os.O_CREAT
        if may_exist and dir_fd is not None and os.access(name, os.F_OK, dir_fd=dir_fd):
            raise OSError(errno.EACCES, os.strerror(errno.EACCES))
        return unprotected(name, flags, mode, dir_fd=dir_fd)

    monkeypatch.setattr(os, "open", protected)
    pair.source.chmod(0o1733)
    (pair.source / "session").write_text("before")
    os.chown(pair.source / "session", 33, 33)
    pair.live()

    overwrite(pair.source / "session", 0, b"changed")
    pair.final()

    assert listing(pair.copy) == listing(pair.source)


def test_a_link_that_becomes_a_directory_does_not_redirect_writes(
    pair: Pair, tmp_path: Path
) -> None:
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "private").write_text("of the host")
    (pair.source / "way").symlink_to(outside)
    before = listing(outside)
    pair.live()

    (pair.source / "way").unlink()
    (pair.source / "way").mkdir()
    (pair.source / "way" / "private").write_text("of the task")
    pair.final()

    assert listing(outside) == before
    assert listing(pair.copy) == listing(pair.source)


def test_a_copy_that_reads_back_differently_fails_the_checksum(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    (pair.source / "table").write_text("rows")
    monkeypatch.setattr(receiver, "_write_all", lambda file, _, at: os.pwrite(file, b"cows", at))
    pair.live()

    with pytest.raises(DriverError, match=r"the copy has checksum \w+, but the volume has \w+"):
        pair.final()


def test_a_volume_that_does_not_fit_is_not_copied(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    (pair.source / "table").write_bytes(b"x" * 8192)
    monkeypatch.setattr(places, "available_bytes", lambda _: 4096)

    with pytest.raises(
        DriverError, match="its disk has room for 4 KiB, but the volume needs 8 KiB"
    ):
        pair.live()
    assert list(pair.copy.iterdir()) == []


def test_a_disk_that_fills_up_ends_the_copy(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.live()
    (pair.source / "table").write_bytes(b"x" * 8192)
    monkeypatch.setattr(places, "available_bytes", lambda _: 0)
    monkeypatch.setattr(receiver, "_SPACE_CHECK_BYTES", 4096)

    with pytest.raises(DriverError, match="its disk is full"):
        pair.final()


def test_too_many_levels_of_directories_are_an_error(pair: Pair) -> None:
    pair.source.joinpath(*"d" * sender.DEPTH_MAX).mkdir(parents=True)

    with pytest.raises(DriverError, match="'d/d' has more than 200 levels of directories"):
        pair.live()


def test_a_name_that_leaves_the_copy_is_refused(pair: Pair) -> None:
    pair.outgoing.send(Frame.SIZE, size=0, entries=0)
    pair.outgoing.send(Frame.ENTER, name=".", is_new=True)
    pair.outgoing.send(Frame.REMOVE, name="../source")
    pair.outgoing.flush()

    with pytest.raises(DriverError, match=r"invalid name '\.\./source'"):
        pair.receiver.receive_live()
    assert pair.source.exists()


def test_only_the_target_s_address_with_the_token_is_accepted() -> None:
    target = "127.0.0.2"
    with socket.create_server((LOOPBACK, 0)) as listener, ThreadPoolExecutor(1) as pool:
        port = listener.getsockname()[1]
        accepted = pool.submit(wire.accept, listener, target, TOKEN)

        for address, token in ((LOOPBACK, TOKEN), (target, TOKEN.upper())):
            with pytest.raises(wire.ConnectionLost):
                wire.connect(address, LOOPBACK, port, token)
        wire.connect(target, LOOPBACK, port, TOKEN).close()

        accepted.result().close()
