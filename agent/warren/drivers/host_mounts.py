"""Mounts on this host. Implements `ports.HostMounts`.

The worker may not mount, and what it mounted would be in a mount namespace of its own, where no
container sees it: so `mount` and `umount` are run by systemd, where there is one. Directories are
removed one by one and only when they are empty, never with what is in them: it may be somebody's
data.
"""

import os
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from pathlib import Path

from warren.drivers import commands
from warren.model.errors import DriverError

Run = Callable[[Sequence[str]], Awaitable[tuple[int, str, str]]]

_SYSTEMD = Path("/run/systemd/system")
_BY_SYSTEMD = (
    *("systemd-run", "--quiet", "--wait", "--collect", "--pipe"),
    *("--property=RuntimeMaxSec=25", "--"),
)
_OPTIONS_BYTES_MAX = 4095
"""mount(2) silently truncates longer options."""
_LOWER = "lowerdir="
_TABLE = Path("/proc/self/mounts")
_ESCAPES = (("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\"))


class SystemMounts:
    """Of the host that this runs on."""

    def __init__(self, run: Run = commands.run, *, systemd: bool | None = None) -> None:
        self._run = run
        self._prefix = _BY_SYSTEMD if (systemd is None and _SYSTEMD.exists()) or systemd else ()

    async def mount(self, kind: str, source: str, target: Path, options: Sequence[str]) -> None:
        if is_mounted(target):
            return
        prefix: tuple[str, ...] = ()
        if kind == "overlay":
            directory, options = _with_relative_layers(options)
            # With the newer system call, all layers' names could have only 256 characters.
            prefix = ("env", f"--chdir={directory}", "LIBMOUNT_FORCE_MOUNT2=always")
        joined = ",".join(options)
        if (size := len(os.fsencode(joined))) > _OPTIONS_BYTES_MAX:
            limit = f"the kernel takes at most {_OPTIONS_BYTES_MAX}"
            raise DriverError(f"cannot mount {source}: its options have {size} bytes, and {limit}")
        _make(target)
        given = ("-o", joined) if options else ()
        command = (*prefix, "mount", "-t", kind, *given, "--", source, str(target))
        await self._do(command, f"mount {source}")

    async def unmount(self, target: Path) -> None:
        if is_mounted(target):
            # A server that does not answer must not hold up the end of a task.
            await self._do(("umount", "--lazy", str(target)), f"unmount {target}")
        _remove(target)

    async def _do(self, command: Sequence[str], what: str) -> None:
        if self._prefix:  # systemd takes $ for the beginning of a variable's name
            command = (*self._prefix, *(word.replace("$", "$$") for word in command))
        code, _, complaint = await self._run(command)
        if code:
            raise DriverError(f"cannot {what}: {complaint}")


def _with_relative_layers(options: Sequence[str]) -> tuple[str, Sequence[str]]:
    """Returns the layers' common directory, and the options with paths relative to it.

    With absolute paths, only about 50 of containerd's layers fit into the options.
    """
    lower = next(each for each in options if each.startswith(_LOWER))
    layers = lower.removeprefix(_LOWER).split(":")
    directory = os.path.commonpath(layers)
    relative = _LOWER + ":".join(os.path.relpath(layer, directory) for layer in layers)
    return directory, [relative if each == lower else each for each in options]


def _make(target: Path) -> None:
    try:
        target.mkdir(mode=0o700, parents=True, exist_ok=True)
    except OSError as error:
        raise DriverError(f"cannot make {target}: {error.strerror}") from error


def _remove(target: Path) -> None:
    """If there is nothing in it."""
    with suppress(OSError):
        target.rmdir()


def is_mounted(target: Path) -> bool:
    """Something is mounted there. Asks no file system, which may not answer."""
    return str(target) in mounted()


def mounted() -> frozenset[str]:
    """All mount points."""
    points = (line.split(" ")[1] for line in _TABLE.read_text().splitlines())
    return frozenset(map(_plain, points))


def _plain(text: str) -> str:
    for escape, character in _ESCAPES:
        text = text.replace(escape, character)
    return text
