"""Implements `CustomVolumeDrivers`: finds a host's custom drivers, and follows changes.

Programs are found by polling their directory, and entry points once. Each driver is loaded by a
task of its own, so neither the worker's start nor another driver waits for it. The drivers that
exist at the start count as available until their first result, so that restarting the agent does
not make the node lose them.
"""

import asyncio
import logging
from collections.abc import Callable, Iterable
from contextlib import closing
from datetime import timedelta
from importlib.metadata import EntryPoint, entry_points
from pathlib import Path

from warren.drivers.host import fallbacks, polling
from warren.drivers.volumes.custom import programs
from warren.drivers.volumes.custom.entry_points import GROUP, EntryPointVolumes
from warren.drivers.volumes.protocols import VolumeDriver
from warren.model.backoff import Backoff
from warren.model.constraints import DNS_LABEL
from warren.model.errors import DriverError
from warren.model.units import format_duration
from warren.model.volume_drivers import DriverStatus
from warren.model.volumes import LOCAL, NFS, Volume
from warren.retrying import RetryBackoff

log = logging.getLogger(__name__)

POLL_INTERVAL = timedelta(seconds=2)
_BACKOFF = Backoff(first=timedelta(seconds=2))
"""The backoff after `describe` has failed. What the program needs may be installed later."""

_Signature = tuple[int, ...]
"""The file metadata that changes when a program is replaced or its mode changes."""


class DriverRegistry:
    """The custom volume drivers of one host."""

    def __init__(
        self,
        directory: Path,
        host: programs.ProgramHost,
        points: Iterable[EntryPoint] | None = None,
    ) -> None:
        self._directory = directory
        self._host = host
        found = _installed_entry_points() if points is None else points
        self._points = {each.name: each for each in found if each.name not in (LOCAL, NFS)}
        self._drivers: dict[str, VolumeDriver] = {}
        self._statuses = {
            name: DriverStatus(name=name, pending=True) for name in (*self._points, *self._scan())
        }
        self._settled = {name: asyncio.Event() for name in self._statuses}
        self._changed: Callable[[], None] = lambda: None

    @property
    def statuses(self) -> tuple[DriverStatus, ...]:
        return tuple(status for _, status in sorted(self._statuses.items()))

    async def driver_for(self, volume: Volume) -> VolumeDriver:
        name = volume.spec.driver
        if name in self._settled:
            await self._settled[name].wait()
        status = self._statuses.get(name)
        if status is None or status.problem:
            raise DriverError(status.problem if status is not None else "it is not installed")
        has, needs = (each.local if each else None for each in (status.traits, volume.traits))
        if has is not needs:
            raise DriverError(
                f"it is {_kind(has)}, but volume {volume.spec.name} was created for {_kind(needs)}"
            )
        return self._drivers[name]

    async def run(self, changed: Callable[[], None]) -> None:
        self._changed = changed
        async with asyncio.TaskGroup() as group:
            for point in self._points.values():
                group.create_task(self._serve_entry_point(point))
            with polling.FileWatch() as watch:
                await self._follow_programs(group, watch)

    async def _follow_programs(self, group: asyncio.TaskGroup, watch: polling.FileWatch) -> None:
        known: dict[str, _Signature] = {}
        loading: dict[str, asyncio.Task[None]] = {}
        while True:
            watch.add(self._directory, *(self._directory / name for name in known))
            found = self._scan()
            for name in (self._statuses.keys() | known.keys()) - {*found, *self._points}:
                if name in loading:
                    loading.pop(name).cancel()
                self._set(name, None)
            for name in (name for name in found if found[name] != known.get(name)):
                if name in loading:
                    loading[name].cancel()
                loading[name] = group.create_task(self._load_program(name))
            is_watched, known = found.keys() <= known.keys(), found
            if is_watched:  # A new program may be a link, whose target needs its own watch.
                await watch.wait(POLL_INTERVAL.total_seconds())

    def _scan(self) -> dict[str, _Signature]:
        """Returns the programs by name. Hidden files are those that are still being written."""
        found: dict[str, _Signature] = {}
        with fallbacks.on_os_error(f"the programs in {self._directory} are ignored"):
            for path in self._directory.iterdir():
                if not path.name.startswith(".") and path.name.isprintable():
                    found[path.name] = _signature(path)
        return found

    async def _load_program(self, name: str) -> None:
        program, retrying = self._directory / name, RetryBackoff(_BACKOFF)
        if name in self._points:
            log.warning("%s is ignored, because a Python package has a driver of its name", program)
            return
        if problem := name_problem(name):
            self._set(name, DriverStatus(name=name, problem=f"rename {program}: {problem}"))
            return
        while True:
            try:
                traits = await programs.describe(program, self._host)
            except DriverError as error:
                self._set(name, DriverStatus(name=name, problem=str(error)))
                await retrying.wait()
                continue
            self._drivers.setdefault(name, programs.ProgramVolumes(name, program, self._host))
            self._set(name, DriverStatus(name=name, traits=traits))
            return

    async def _serve_entry_point(self, point: EntryPoint) -> None:
        name, deadline = point.name, self._host.deadline
        with closing(EntryPointVolumes(point, self._host.mounts_dir / name)) as driver:
            try:
                async with asyncio.timeout(deadline.total_seconds()) as timeout:
                    await driver.load()
            except Exception as error:  # noqa: BLE001 - the package's code can raise anything
                late = f"it did not finish within {format_duration(deadline)}"
                reason = late if timeout.expired() else ascii(error)[:300]
                problem = f"cannot load {point.value}: {reason}"
                self._set(name, DriverStatus(name=name, problem=problem))
                return
            self._drivers[name] = driver
            self._set(name, DriverStatus(name=name))
            await asyncio.Event().wait()

    def _set(self, name: str, status: DriverStatus | None) -> None:
        if status == self._statuses.get(name):
            return
        if status is None:
            del self._statuses[name]
            log.info("volume driver %s was removed", name)
        elif status.problem:
            self._statuses[name] = status
            log.warning("volume driver %s is unavailable: %s", name, status.problem)
        else:
            self._statuses[name] = status
            log.info("volume driver %s is available", name)
        if name in self._settled:
            self._settled.pop(name).set()
        self._changed()


def name_problem(name: str) -> str:
    """Returns why a program cannot have this name, or "" if it can."""
    if name in (LOCAL, NFS):
        return f"{name} is the name of a built-in driver"
    return DNS_LABEL.check(name) or ""


def _installed_entry_points() -> Iterable[EntryPoint]:
    try:
        return entry_points(group=GROUP)
    except Exception:  # The metadata of any installed package may be malformed.
        log.exception("cannot list the volume drivers of Python packages")
        return ()


def _signature(path: Path) -> _Signature:
    try:
        found = path.stat()
    except OSError:
        return ()
    return found.st_ino, found.st_size, found.st_mode, found.st_ctime_ns


def _kind(local: bool | None) -> str:
    if local is None:
        return "a Python driver"
    return f'a program with "local": {str(local).lower()}'
