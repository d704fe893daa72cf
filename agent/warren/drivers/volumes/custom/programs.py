"""Implements `VolumeDriver` by calling a program, as in docs/extend/volume-drivers.md.

    <mounts_dir>/drivers/<driver>/<name>.<id>          where the program mounts a volume
    <mounts_dir>/drivers/<driver>/.<name>.<id>.lock    a directory that each call locks
    <volumes_dir>/drivers/<driver>                     where the program may store data

Each call holds its lock in its own processes, so a call that has outlived its agent or its deadline
never runs beside the next one. This module removes only empty directories.
"""

import asyncio
import json
import os
import stat
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Any, TypeVar
from weakref import WeakValueDictionary

from warren.drivers.host import host_mounts, threads, transient_units
from warren.model.errors import DriverError
from warren.model.volume_drivers import SIZE, DriverTraits, parse_size
from warren.model.volumes import Volume, VolumeUsage

PROTOCOL = 1
_MESSAGE_MAX = 300
_OPTIONS_MAX = 64
_NOUNS = {bool: "true or false", int: "a number of bytes", str: "a string", list: "a list of names"}

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class ProgramHost:
    """The directories, deadlines and facilities with which driver programs run."""

    mounts_dir: Path
    volumes_dir: Path
    describe_deadline: timedelta = timedelta(seconds=5)
    deadline: timedelta = timedelta(minutes=1)
    mount_points: Callable[[], Collection[str]] = host_mounts.mounted


async def describe(program: Path, host: ProgramHost) -> DriverTraits:
    """Returns the traits of a program. Raises DriverError with the reason why it is unusable."""
    _check_file(program)
    command = (str(program), "describe")
    call = transient_units.Program(command=command, deadline=host.describe_deadline, environment={})
    try:
        return _traits(await _exchange(call, b""))
    except DriverError as error:
        raise DriverError(f"describe failed: {error}") from error


class ProgramVolumes:
    """Manages the volumes of one driver program."""

    def __init__(self, name: str, program: Path, host: ProgramHost) -> None:
        self._name = name
        self._program = program
        self._host = host
        self._turns = WeakValueDictionary[str, asyncio.Lock]()
        self._paths: dict[str, Path] = {}
        """The path of each volume that this agent has mounted, by the volume's directory."""
        self._problems: dict[str, str] = {}
        """The error or warning of each volume's last mount or deletion."""

    async def mount(self, volume: Volume) -> Path:
        self._problems.pop(volume.directory, None)
        try:
            response = await self._call("mount", volume)
            path = await self._verify(volume, response)
        except DriverError as error:
            self._problems[volume.directory] = str(error)
            raise
        if warning := _one_line(str(response.get("warning") or "")):
            self._problems[volume.directory] = f"volume driver {self._name}: {warning}"
        self._paths[volume.directory] = path
        return path

    async def unmount(self, volume: Volume) -> None:
        await self._call("unmount", volume)
        self._paths.pop(volume.directory, None)

    async def delete(self, volume: Volume) -> None:
        try:
            await self.unmount(volume)
            await self._call("delete", volume)
        except DriverError as error:
            self._problems[volume.directory] = str(error)
            raise
        self._problems.pop(volume.directory, None)

    async def measure(self, volume: Volume) -> VolumeUsage | None:
        response = await self._call("measure", volume)
        if response.get("size") is None:
            return None
        try:
            size, capacity = _field(response, "size", 0), _field(response, "capacity", 0)
        except DriverError as error:
            raise self._failure("measure", volume, error) from error
        return VolumeUsage(
            name=volume.spec.name,
            id=volume.id,
            path=str(self._paths.get(volume.directory, self._directory(volume))),
            size=size,
            capacity=capacity,
            problem=self._problems.get(volume.directory, ""),
        )

    async def _call(self, verb: str, volume: Volume) -> Mapping[str, Any]:
        directory = self._directory(volume)
        lock = directory.with_name(f".{directory.name}.lock")
        request = self._request(volume)
        call = transient_units.Program(
            command=("flock", str(lock), str(self._program), verb),
            deadline=self._host.deadline,
            outlives_caller=True,
            environment={
                f"WARREN_VOLUME_{key.upper()}": str(value)
                for key, value in request.items()
                if type(value) in (str, int)  # Options may be secret, and children inherit this.
            },
        )
        async with self._turns.setdefault(volume.directory, asyncio.Lock()):
            try:
                self._create(lock, Path(request["data_directory"]))
                if not self._mounts_in(directory):  # Accessing a mount point could hang.
                    self._create(directory)
                response = await _exchange(call, json.dumps(request).encode() + b"\n")
            except DriverError as error:
                raise self._failure(verb, volume, error) from error
            if not self._mounts_in(directory):
                with suppress(OSError):
                    lock.rmdir()
                    directory.rmdir()
            return response

    def _request(self, volume: Volume) -> Mapping[str, Any]:
        spec = volume.spec
        is_sized = volume.traits is not None and volume.traits.resizable
        return {
            "name": spec.name,
            "id": volume.id,
            "directory": str(self._directory(volume)),
            "data_directory": str(self._host.volumes_dir / "drivers" / self._name),
            "size": parse_size(spec.options.get(SIZE, ""), SIZE) if is_sized else 0,
            "uid": spec.uid,
            "gid": spec.gid,
            "mode": spec.mode,
            "shared": spec.shared,
            "options": dict(spec.options),
            **({"has_data": 1} if volume.has_held_data else {}),
        }

    def _create(self, *directories: Path) -> None:
        for directory in directories:
            try:
                directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            except OSError as error:
                raise DriverError(f"cannot create {directory}: {error.strerror}") from error

    async def _verify(self, volume: Volume, response: Mapping[str, Any]) -> Path:
        try:
            path = _field(response, "path", "")
            return await threads.run_detached(self._resolve, path, self._directory(volume))
        except DriverError as error:
            raise self._failure("mount", volume, error) from error

    def _resolve(self, text: str, directory: Path) -> Path:
        """Returns the real path if it is on the volume. Blocks if the file system hangs."""
        if not text.startswith("/") or not text.isprintable():
            raise DriverError('its response must have an absolute "path"')
        path = Path(os.path.realpath(text))
        if not path.is_relative_to(directory):
            raise DriverError(f"the path {_one_line(text)} is outside {directory}")
        # Tasks would otherwise write to the node's memory, and lose their data at the next boot.
        if not any(path.is_relative_to(point) for point in self._mounts_in(directory)):
            raise DriverError(f"it reported success, but nothing is mounted at {_one_line(text)}")
        if not os.path.isdir(path):  # noqa: PTH112 - Path.is_dir raises for I/O errors
            raise DriverError(f"the path {_one_line(text)} is not a directory")
        return path

    def _mounts_in(self, directory: Path) -> list[str]:
        points = self._host.mount_points()
        return [point for point in points if f"{point}/".startswith(f"{directory}/")]

    def _directory(self, volume: Volume) -> Path:
        return self._host.mounts_dir.resolve() / "drivers" / self._name / volume.directory

    def _failure(self, verb: str, volume: Volume, error: DriverError) -> DriverError:
        what = f"volume driver {self._name} cannot {verb} volume {volume.spec.name}"
        return type(error)(f"{what}: {error}")


def _check_file(program: Path) -> None:
    """Raises DriverError for the mistakes that the kernel reports with a misleading error."""
    try:
        mode = program.stat().st_mode
        if not stat.S_ISREG(mode):
            raise DriverError(f"{program} is not a regular file")
        with program.open("rb") as file:
            first_line = file.readline(256)
    except OSError as error:
        raise DriverError(f"cannot read {program}: {error.strerror}") from error
    if not mode & stat.S_IXUSR:
        raise DriverError(f"{program} is not executable: run chmod +x")
    if mode & stat.S_IWOTH:
        raise DriverError(f"{program} runs as root, but any user can change it: run chmod o-w")
    if first_line.startswith(b"\x7fELF"):
        return
    if not first_line.startswith(b"#!"):
        raise DriverError(f"{program} must begin with a line such as #!/bin/sh, without a BOM")
    if first_line.endswith(b"\r\n"):
        raise DriverError(f"{program} has Windows line endings: convert it with dos2unix")
    interpreter = os.fsdecode(next(iter(first_line[2:].split()), b""))
    if not interpreter.isprintable() or not os.access(interpreter, os.X_OK):
        raise DriverError(f"{program} needs {_one_line(interpreter)}, which is not installed")


async def _exchange(call: transient_units.Program, request: bytes) -> Mapping[str, Any]:
    """Runs a call and returns its response. No output is the same as `{}`."""
    done = await transient_units.run(call, request)
    if done.code:
        last_line = done.errors.decode(errors="replace").strip().rpartition("\n")[2]
        raise DriverError(_one_line(last_line) or f"it exited with code {done.code}")
    try:
        response = json.loads(done.output.strip() or b"{}")
    except (ValueError, RecursionError):
        response = None
    if not isinstance(response, dict):
        start = _one_line(done.output.decode(errors="replace"))[:60]
        raise DriverError(f"its output is not a JSON object: {start}")
    return response


def _traits(response: Mapping[str, Any]) -> DriverTraits:
    protocol = response.get("protocol")
    if protocol != PROTOCOL or isinstance(protocol, bool):
        raise DriverError(f'its response must have "protocol": {PROTOCOL}')
    if "local" not in response:  # With a wrong default, tasks would run without their data.
        raise DriverError('its response must have "local": true or false')
    options = _field(response, "options", list[object]())
    names = tuple(each for each in options if isinstance(each, str) and each == _one_line(each))
    if len(names) != len(options) or len(names) > _OPTIONS_MAX:
        raise DriverError(f'"options" must be a list of at most {_OPTIONS_MAX} names')
    return DriverTraits(
        local=_field(response, "local", default=False),
        resizable=_field(response, "resizable", default=False),
        options=names,
        exclusive=_field(response, "exclusive", default=False),
    )


def _field(response: Mapping[str, Any], key: str, default: T) -> T:
    """Returns a value of the response, which must have the type of the default."""
    value: T = response.get(key, default)
    if type(value) is not type(default) or (isinstance(value, int) and not 0 <= value < 2**63):
        raise DriverError(f'"{key}" must be {_NOUNS[type(default)]}')
    return value


def _one_line(text: str) -> str:
    """Returns a program's text in a form that is safe to store and to print."""
    printable = "".join(each if each.isprintable() else " " for each in text[:_MESSAGE_MAX])
    return printable.strip()
