"""Runs the volume drivers that Python packages register as entry points.

Each driver is imported and called in a thread with an event loop of its own. A driver that blocks,
or that uses up its thread pool, therefore delays only its own volumes.
"""

import asyncio
import threading
from collections.abc import Awaitable, Callable, Coroutine
from importlib.metadata import EntryPoint
from pathlib import Path
from typing import Any, TypeVar

from warren.drivers.volumes.protocols import VolumeDriver
from warren.model.errors import DriverError
from warren.model.volumes import Volume, VolumeUsage

GROUP = "warren.volume_drivers"

T = TypeVar("T")


class EntryPointVolumes:
    """Forwards calls to a driver in its thread. `load` must have succeeded first."""

    def __init__(self, point: EntryPoint, directory: Path) -> None:
        self._point = point
        self._directory = directory
        self._driver: VolumeDriver
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._serve, name=f"driver-{point.name}", daemon=True).start()

    async def load(self) -> None:
        """Imports and constructs the driver. Raises whatever that raises."""

        async def construct() -> None:
            self._driver = self._point.load()(self._directory)

        await self._run(construct)

    def close(self) -> None:
        """Ends the thread once the driver no longer blocks it."""
        self._loop.call_soon_threadsafe(self._loop.stop)

    async def mount(self, volume: Volume) -> Path:
        return await self._run(lambda: self._driver.mount(volume))

    async def unmount(self, volume: Volume) -> None:
        await self._run(lambda: self._driver.unmount(volume))

    async def delete(self, volume: Volume) -> None:
        await self._run(lambda: self._driver.delete(volume))

    async def measure(self, volume: Volume) -> VolumeUsage | None:
        return await self._run(lambda: self._driver.measure(volume))

    def _serve(self) -> None:
        try:
            self._loop.run_forever()
        finally:
            self._loop.close()

    async def _run(self, call: Callable[[], Awaitable[T]]) -> T:
        async def guarded() -> T:
            try:
                return await call()
            except SystemExit as error:  # It would stop the loop, and no call would return.
                message = f"volume driver {self._point.name} called sys.exit({error.code!r})"
                raise DriverError(message) from error

        job: Coroutine[Any, Any, T] = guarded()
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(job, self._loop))
