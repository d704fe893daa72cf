"""Implements `HostMounts`: mounts file systems on this host.

The worker is not allowed to mount, and its mounts would be in a private mount namespace that
containers cannot see. `mount` and `umount` therefore run in a transient unit.
Directories are removed only when empty, never recursively, because they may contain user data.
"""

import os
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from warren.drivers.host import fallbacks, transient_units
from warren.model.errors import DriverError

Run = Callable[[Sequence[str]], Awaitable[tuple[int, str, str]]]

_DEADLINE = timedelta(seconds=25)
_OPTIONS_BYTES_MAX = 4095
"""The maximum size of the mount options. mount(2) silently truncates longer ones."""
_LOWER = "lowerdir="
_TABLE = Path("/proc/self/mounts")
_SELINUX = Path("/sys/fs/selinux/enforce")
_OWN_CONTEXT = Path("/proc/self/attr/current")
_MOUNT_POINT_LABEL = b"system_u:object_r:mnt_t:s0"
_ESCAPES = (("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\"))


class SystemMounts:
    """Runs `mount` and `umount` on the local host."""

    def __init__(self, run: Run | None = None, *, systemd: bool | None = None) -> None:
        self._run = run or self._run_in_unit
        self._systemd = systemd

    async def mount(self, kind: str, source: str, target: Path, options: Sequence[str]) -> None:
        if is_mounted(target):
            return
        prefix: tuple[str, ...] = ()
        if kind == "overlay":
            directory, options = _with_relative_layers(options)
            # The newer mount API limits the combined layer names to 256 characters.
            prefix = ("env", f"--chdir={directory}", "LIBMOUNT_FORCE_MOUNT2=always")
        joined = ",".join(options)
        if (size := len(os.fsencode(joined))) > _OPTIONS_BYTES_MAX:
            limit = f"the kernel accepts at most {_OPTIONS_BYTES_MAX}"
            raise DriverError(
                f"cannot mount {source}: its options are {size} bytes long, and {limit}"
            )
        _create_directory(target)
        prefix += _prepare_for_selinux(target)
        given = ("-o", joined) if options else ()
        command = (*prefix, "mount", "-t", kind, *given, "--", source, str(target))
        await self._execute(command, f"mount {source}")

    async def unmount(self, target: Path) -> None:
        if is_mounted(target):
            # An unresponsive server must not block the task from stopping.
            await self._execute(("umount", "--lazy", str(target)), f"unmount {target}")
        _remove(target)

    async def _execute(self, command: Sequence[str], what: str) -> None:
        try:
            code, _, stderr = await self._run(command)
        except DriverError as error:
            raise DriverError(f"cannot {what}: {error}") from error
        if code:
            raise DriverError(f"cannot {what}: {stderr}")

    async def _run_in_unit(self, command: Sequence[str]) -> tuple[int, str, str]:
        program = transient_units.Program(command=command, deadline=_DEADLINE, environment={})
        done = await transient_units.run(program, systemd=self._systemd)
        return done.code, "", done.reason


def _with_relative_layers(options: Sequence[str]) -> tuple[str, Sequence[str]]:
    """Returns the layers' common directory, and the options with paths relative to it.

    With absolute paths, only about 50 of containerd's layers fit into the options.
    """
    lower = next(each for each in options if each.startswith(_LOWER))
    layers = lower.removeprefix(_LOWER).split(":")
    directory = os.path.commonpath(layers)
    relative = _LOWER + ":".join(os.path.relpath(layer, directory) for layer in layers)
    return directory, [relative if each == lower else each for each in options]


def _create_directory(target: Path) -> None:
    try:
        target.mkdir(mode=0o700, parents=True, exist_ok=True)
    except OSError as error:
        raise DriverError(f"cannot create {target}: {error.strerror}") from error


def _prepare_for_selinux(target: Path) -> tuple[str, ...]:
    """Labels the mount point, and returns a command prefix that keeps this process's domain.

    `mount` would change to a domain that may not read an overlay's layers. A helper such as
    mount.nfs still does, and may mount only on a directory with the label.
    """
    if not _SELINUX.exists():
        return ()
    with fallbacks.on_os_error("mount points have no SELinux label of their own"):
        os.setxattr(target, "security.selinux", _MOUNT_POINT_LABEL)
    return "runcon", _OWN_CONTEXT.read_text().rstrip("\0\n")


def _remove(target: Path) -> None:
    """Removes the directory if it is empty."""
    with suppress(OSError):
        target.rmdir()


def is_mounted(target: Path) -> bool:
    """Returns True if the path is a mount point, without accessing it, which could hang."""
    return str(target) in mounted()


def mounted() -> frozenset[str]:
    """Returns all mount points."""
    points = (line.split(" ")[1] for line in _TABLE.read_text().splitlines())
    return frozenset(map(_unescape, points))


def _unescape(text: str) -> str:
    for escape, character in _ESCAPES:
        text = text.replace(escape, character)
    return text
