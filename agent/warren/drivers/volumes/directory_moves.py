"""Moves a directory of the container runtime to a path in a volume or a bind mount.

The directory is first renamed or copied to a staging name, and then published by a rename, so an
interrupted move can be repeated. Nothing at the destination is deleted unless it is empty. Tasks
control the destination's parents, so they are opened without following symbolic links.

The work is done by this module as a program, in a transient unit (`transient_units.py`).
"""

import errno
import fcntl
import json
import os
import shutil
import stat
import subprocess
import sys
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass, replace
from datetime import timedelta
from itertools import count
from pathlib import Path

from warren.drivers.host import transient_units
from warren.model.errors import DriverError

_TIMEOUT = timedelta(days=1)
_OTHER_FILE_SYSTEM = 18
"""The program's exit code if the directory must be copied."""
_DIRECTORY = os.O_DIRECTORY | os.O_NOFOLLOW


@dataclass(frozen=True, slots=True, kw_only=True)
class DirectoryMove:
    """A directory and its destination."""

    source: str
    root: str
    """The host path of the volume or the bind mount."""
    below: str
    """The destination, relative to `root`. It is empty for a volume's own directory."""
    replaces: bool = False
    """True if files at the destination are renamed to `NAME.before-SUFFIX` to make room."""
    suffix: str = ""
    """If the destination stays as it is, the directory becomes `NAME.from-SUFFIX`. Without a
    suffix, it is discarded.
    """
    copies: bool = False

    @property
    def top(self) -> Path:
        """The only directory in which the move writes."""
        return Path(self.root) if self.below else Path(self.root).parent

    @property
    def names(self) -> list[str]:
        """The path of the destination in `top`."""
        return self.below.split("/") if self.below else [Path(self.root).name]


async def move(order: DirectoryMove) -> None:
    """Moves the directory, unless that has been done. Raises DriverError."""
    failure = f"cannot move {order.source} to {Path(order.root, order.below)}"
    # A rename cannot leave a mount, so only a copy can be confined to the destination.
    for copies, writable in ((False, transient_units.EVERYWHERE), (True, order.top)):
        program = transient_units.Program(
            command=(sys.executable, "-m", __name__),
            deadline=_TIMEOUT,
            sandbox=transient_units.for_volumes(writable),
            outlives_caller=True,
        )
        request = json.dumps(asdict(replace(order, copies=copies))).encode()
        try:
            done = await transient_units.run(program, request)
        except DriverError as error:
            raise DriverError(f"{failure}: {error}") from error
        if done.code != _OTHER_FILE_SYSTEM:
            break
    if done.code:
        raise DriverError(f"{failure}: {done.reason}")


def is_vacant(order: DirectoryMove) -> bool:
    """Returns whether the destination is missing, or is only a mount point that a runtime made."""
    try:
        with ExitStack() as stack:
            directory = _opened(stack, order.top)
            for name in order.names:
                directory = _opened(stack, name, directory)
            status = os.fstat(directory)
            is_default = (status.st_uid, stat.S_IMODE(status.st_mode)) == (0, 0o755)
            with os.scandir(directory) as entries:
                return is_default and next(entries, None) is None
    except OSError as error:
        return error.errno == errno.ENOENT


def perform(order: DirectoryMove) -> None:
    """Moves the directory in this process. Raises OSError."""
    staging = f".warren-{Path(order.source).name[:12]}"
    with ExitStack() as stack:
        top = _opened(stack, order.top)
        if Path(order.source).exists():
            # The move of a killed agent may still be running.
            fcntl.flock(_opened(stack, Path(order.source).parent), fcntl.LOCK_EX)
        if Path(order.source).exists():
            _stage(order, top, staging)
        elif not _exists(staging, top):
            return
        parent = _parent(stack, top, order.names[:-1])
        name = order.names[-1]
        if parent is None or not _publish(order, top, staging, parent):
            if order.suffix:
                aside = _unused(f"{name}.from-{order.suffix}", parent or top)
                os.rename(staging, aside, src_dir_fd=top, dst_dir_fd=parent or top)
            else:
                shutil.rmtree(staging, dir_fd=top)
        if order.suffix:
            _run("sync", "--file-system", str(order.top))


def _stage(order: DirectoryMove, top: int, staging: str) -> None:
    with suppress(FileNotFoundError):  # The source is still complete.
        shutil.rmtree(staging, dir_fd=top)
    if not order.copies:
        os.rename(order.source, staging, dst_dir_fd=top)
        return
    try:
        _run("cp", "--archive", "--no-target-directory", order.source, str(order.top / staging))
        _run("sync", "--file-system", str(order.top))
    except OSError:
        shutil.rmtree(staging, dir_fd=top, ignore_errors=True)
        raise


def _parent(stack: ExitStack, directory: int, names: list[str]) -> int | None:
    """Creates and opens the destination's parent. Returns None if something else has its name."""
    for name in names:
        with suppress(FileExistsError):
            os.mkdir(name, 0o755, dir_fd=directory)
        try:
            directory = _opened(stack, name, directory)
        except NotADirectoryError:
            return None
    return directory


def _publish(order: DirectoryMove, top: int, staging: str, parent: int) -> bool:
    """Renames the staged directory to the destination. Returns False if that is occupied."""
    name = order.names[-1]
    if not order.below:
        _copy_attributes(Path(order.root), order.top / staging)
    try:
        os.rename(staging, name, src_dir_fd=top, dst_dir_fd=parent)
    except OSError as error:
        if error.errno not in (errno.ENOTEMPTY, errno.EEXIST, errno.ENOTDIR):
            raise
        if not order.replaces:
            return False
        hidden = "" if order.below else "."
        aside = _unused(f"{hidden}{name}.before-{order.suffix}", parent)
        os.rename(name, aside, src_dir_fd=parent, dst_dir_fd=parent)
        os.rename(staging, name, src_dir_fd=top, dst_dir_fd=parent)
    return True


def _copy_attributes(volume: Path, staging: Path) -> None:
    """Keeps the marks that the agent has put on a volume's directory."""
    with suppress(OSError):
        for name in os.listxattr(volume):
            os.setxattr(staging, name, os.getxattr(volume, name))


def _unused(name: str, parent: int) -> str:
    names = (f"{name}.{number}" if number else name for number in count())
    return next(each for each in names if not _exists(each, parent))


def _exists(name: str, parent: int) -> bool:
    return os.path.lexists(f"/proc/self/fd/{parent}/{name}")


def _opened(stack: ExitStack, name: str | Path, parent: int | None = None) -> int:
    flags = _DIRECTORY if parent is not None else os.O_DIRECTORY
    descriptor = os.open(name, flags, dir_fd=parent)
    stack.callback(os.close, descriptor)
    return descriptor


def _run(*command: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode:
        raise OSError(errno.EIO, done.stderr.partition("\n")[0])


if __name__ == "__main__":
    os.umask(0o022)
    try:
        perform(DirectoryMove(**json.load(sys.stdin)))
    except OSError as failure:
        sys.exit(_OTHER_FILE_SYSTEM if failure.errno == errno.EXDEV else failure.strerror)
