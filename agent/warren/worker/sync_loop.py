"""Keeps one subsystem of this host in its desired state.

A new desired state is applied immediately, and a failed attempt is retried with backoff. The state
is also reapplied every few seconds, because another program may have changed it; the drivers detect
such drift themselves. A desired state that is equivalent to the last one waits for that periodic
resync. Changes in quick succession are coalesced. An error is logged once instead of at every
retry, and does not block other subsystems.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import timedelta
from typing import Generic, TypeVar

from warren.drivers.host import polling
from warren.model.backoff import Backoff
from warren.model.errors import PartlyApplied, WarrenError
from warren.retrying import RetryBackoff
from warren.worker.conditions import Check, ignore

log = logging.getLogger(__name__)

RESYNC_SECONDS = 5.0
BACKOFF = Backoff(first=timedelta(seconds=0.2))
COOLDOWN_RATIO = 2.0
COOLDOWN_SECONDS_MAX = 0.05
"""The cooldown after an apply is `COOLDOWN_RATIO` times its duration, up to this limit. During
continuous changes, this leaves most of the CPU to the tasks that are starting.
"""

D = TypeVar("D")


class SyncLoop(Generic[D]):
    """Syncs one subsystem with its latest desired state."""

    def __init__(
        self,
        name: str,
        apply: Callable[[D], Awaitable[None]],
        *,
        applied: Callable[[D], None] = lambda _: None,
        same: Callable[[D, D], bool] = lambda _, __: False,
        checked: Check = ignore,
    ) -> None:
        """Creates the loop.

        `applied` is called with each desired state that the subsystem has reached. `same` returns
        True if two desired states are equivalent. `checked` receives the result of each attempt.
        """
        self._name = name
        self._checked = checked
        self._apply = apply
        self._applied = applied
        self._same = same
        self._desired: D | None = None
        self._last_attempted: D | None = None
        """The desired state of the last attempt."""
        self._resync_requested = False
        self._changed = asyncio.Event()
        self._error = ""
        """The error of the last attempt, or "" if it succeeded."""
        self._retrying = RetryBackoff(BACKOFF)

    @property
    def desired(self) -> D | None:
        """The latest desired state."""
        return self._desired

    def set_desired(self, desired: D) -> None:
        """Sets the desired state."""
        self._desired = desired
        self._changed.set()

    def resync(self) -> None:
        """Reapplies the desired state now, because the subsystem may have drifted."""
        if self._desired is not None:
            self._resync_requested = True
            self._changed.set()

    async def run(self) -> None:
        """Syncs the subsystem until canceled."""
        await self._changed.wait()
        loop = asyncio.get_running_loop()
        while True:
            began = loop.time()
            has_changed = self._changed.is_set()
            self._changed.clear()
            await self._sync()
            if self._error:
                await self._retrying.wait(self._wait_change())
                continue
            self._retrying.succeeded()
            if has_changed:
                cooldown = (loop.time() - began) * COOLDOWN_RATIO
                await asyncio.sleep(min(cooldown, COOLDOWN_SECONDS_MAX))
            with suppress(TimeoutError):
                async with asyncio.timeout(polling.until_tick(RESYNC_SECONDS)):
                    await self._wait_change()

    async def _wait_change(self) -> None:
        await self._changed.wait()
        while self._desired is not None and self._is_redundant(self._desired):
            self._changed.clear()
            if not self._error:
                self._applied(self._desired)
            await self._changed.wait()

    def _is_redundant(self, desired: D) -> bool:
        """Returns True if applying the state now would only repeat the last attempt."""
        if self._resync_requested or self._last_attempted is None:
            return False
        return self._same(self._last_attempted, desired) or (
            bool(self._error) and desired is self._last_attempted
        )

    async def _sync(self) -> None:
        desired = self._desired
        assert desired is not None, "the desired state is set before the change is signaled"
        # Drivers apply only the difference, and check for drift only when there is no difference.
        check_drift = self._resync_requested and desired is not self._last_attempted
        self._last_attempted, self._resync_requested = desired, False
        try:
            await self._apply(desired)
            if check_drift:
                await self._apply(desired)
        except PartlyApplied as error:
            # Every node rejects the same item, and that must not stop placement everywhere.
            self._record_error(str(error))
            self._checked("")
        except WarrenError as error:
            self._record_error(str(error))
            self._checked(self._error)
        except Exception as error:
            log.exception("%s: internal error in the driver", self._name)
            self._record_error(f"internal error: {error}")
            self._checked(self._error)
        else:
            if self._error:
                log.info("%s: configured", self._name)
            self._error = ""
            self._checked("")
            self._applied(desired)

    def _record_error(self, error: str) -> None:
        if self._error != error:
            log.warning("%s: cannot be configured, will retry: %s", self._name, error)
        self._error = error
