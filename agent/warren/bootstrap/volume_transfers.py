"""The node side of transferring a volume's data to or from the control node.

The warren_volume_backup and warren_volume_restore modules call this on the node, one step at a
time, while a separate process packs or unpacks (volume_packing.py). Restored data is unpacked next
to the volume's directory and then swapped in atomically, so the volume has either the old or the
new data, never a mix. A restore of several volumes stages all of them before it commits the first.
"""

import base64
import ctypes
import json
import os
import shutil
import subprocess
import sys
from dataclasses import asdict
from pathlib import Path

from warren import files
from warren.bootstrap import volume_packing, volume_places
from warren.bootstrap.volume_packing import PackRequest
from warren.bootstrap.volume_places import beside
from warren.bootstrap.volume_spool import Spool
from warren.config import Config
from warren.drivers.volumes import volume_fills, volume_records
from warren.model.errors import FailedPrecondition, NotFound
from warren.store.archives import Seal

_RENAME_EXCHANGE = 2
_AT_FDCWD = -100


def begin_packing(spool: Spool, directory: Path, seal: Seal, *, may_change: bool) -> None:
    """Starts packing a directory into the spool. Raises NotFound if it does not exist."""
    require_directory(directory)
    _start_process(
        spool,
        PackRequest(
            spool=str(spool.directory),
            piece_bytes=spool.piece_bytes,
            directory=str(directory),
            key=base64.b64encode(seal.key).decode(),
            header=base64.b64encode(seal.header).decode(),
            may_change=may_change,
        ),
    )


def require_directory(directory: Path) -> None:
    """Raises NotFound if the directory does not exist, which means that no task has used it yet."""
    if not directory.is_dir():
        raise NotFound(
            f"directory {directory} not found: nothing has been written to the volume yet"
        )


def require_data(config: Config, directory: Path) -> None:
    """Raises NotFound unless the directory has the volume's data, and is no empty stand-in."""
    records = volume_records.VolumeRecords(config.state_dir / "worker" / volume_records.FILE_NAME)
    if records.of(directory.name) and (not directory.is_dir() or records.is_stand_in(directory)):
        raise NotFound(f"the volume's data is missing from {directory}: is its disk mounted?")
    require_directory(directory)


def begin_unpacking(spool: Spool, directory: Path, key: bytes) -> None:
    """Starts unpacking the spool's pieces into a directory next to `directory`.

    Raises FailedPrecondition if a process has the directory mounted.
    """
    _refuse_used(directory)
    directory.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    discard(directory)
    _start_process(
        spool,
        PackRequest(
            spool=str(spool.directory),
            piece_bytes=spool.piece_bytes,
            directory=str(beside(directory)),
            unpacks=True,
            key=base64.b64encode(key).decode(),
        ),
    )


def finish_unpacking(spool: Spool, directory: Path) -> None:
    """Replaces the directory with the unpacked data.

    On failure, it raises FailedPrecondition and leaves the directory unchanged.
    """
    spool.wait_end()
    _swap_in(directory)


def stage(spool: Spool, directory: Path, source: str) -> None:
    """Keeps the data that was unpacked from the archive `source` for `commit`."""
    spool.wait_end()
    beside(directory).rename(volume_places.staged(directory, source))


def commit(spool: Spool, directory: Path, source: str) -> None:
    """Replaces the directory with its staged data, or raises FailedPrecondition."""
    lock = spool.begin()
    try:
        # The swap leaves the old data under the other name, where a repeated call cannot take it.
        volume_places.staged(directory, source).rename(beside(directory))
        _swap_in(directory)
    except OSError as error:
        message = f"cannot use the data that was unpacked for {directory}: {error.strerror}"
        raise FailedPrecondition(message) from error
    finally:
        os.close(lock)
        spool.remove()


def discard(directory: Path) -> None:
    """Deletes what any restore has staged for the directory."""
    for part in directory.parent.glob(f".{directory.name}.*.staged"):
        volume_places.remove_part(part)


def _swap_in(directory: Path) -> None:
    _refuse_used(directory)
    new = beside(directory)
    # An empty directory without the mark would be taken for a mount point without its disk.
    if new.is_dir() and volume_fills.is_empty(new):
        volume_records.mark(new)
    if directory.exists():
        _exchange(new, directory)
    else:
        new.rename(directory)
    files.sync_directory(directory.parent)
    shutil.rmtree(new, ignore_errors=True)


def _start_process(spool: Spool, request: PackRequest) -> None:
    """Starts the packing process, detached so that it outlives the calling module."""
    lock = spool.begin()
    try:
        subprocess.run(
            ("setsid", "--fork", sys.executable, "-m", volume_packing.__name__),
            input=json.dumps(asdict(request)).encode(),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            cwd="/",
            pass_fds=(lock,),  # The lock is released when the process exits, for any reason.
            check=True,
        )
    finally:
        os.close(lock)


def _exchange(one: Path, other: Path) -> None:
    """Swaps two paths atomically."""
    library = ctypes.CDLL(None, use_errno=True)
    names = (os.fsencode(one), os.fsencode(other))
    if library.renameat2(_AT_FDCWD, names[0], _AT_FDCWD, names[1], _RENAME_EXCHANGE):
        reason = os.strerror(ctypes.get_errno())
        raise FailedPrecondition(f"cannot replace {other} with the restored data: {reason}")


def _refuse_used(directory: Path) -> None:
    """Raises FailedPrecondition if any local process has the directory mounted.

    The check is independent of what the cluster state says.
    """
    if not directory.exists():
        return
    mount = (directory.stat().st_dev, _path_in_file_system(directory))
    for table in Path("/proc").glob("[0-9]*/mountinfo"):
        if mount in _mounts(table):
            raise FailedPrecondition(f"{directory} is in use by process {table.parent.name}")


def _path_in_file_system(directory: Path) -> str:
    """Returns the path relative to the root of its file system, as it appears in mountinfo."""
    for line in reversed(Path("/proc/self/mountinfo").read_text().splitlines()):
        root, point = (_unescape(field) for field in line.split()[3:5])
        if directory.is_relative_to(point):
            return str(Path(root) / directory.relative_to(point))
    return str(directory)


def _mounts(table: Path) -> set[tuple[int, str]]:
    """Returns the device and root of each mount, or nothing if the process has exited."""
    try:
        rows = [line.split() for line in table.read_text().splitlines()]
    except OSError:
        return set()
    return {(_device(row[2]), _unescape(row[3])) for row in rows}


def _device(text: str) -> int:
    major, minor = text.split(":")
    return os.makedev(int(major), int(minor))


def _unescape(text: str) -> str:
    """Decodes the octal escapes in a mountinfo field."""
    for code, character in (("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")):
        text = text.replace(code, character)
    return text
