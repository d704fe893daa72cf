"""Keeps one part of this host as it should be: at once when that changes, and looked after always.

A part that cannot be set up is tried again after ever longer pauses, one that is set up is applied
again every few seconds: another program may have undone it, and drivers find that out by
themselves. A desired state that asks for no more than the last is not applied before that. Of
changes that follow each other without a pause, several are applied together. What goes wrong is
told once, not at every try, and holds up no other part.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import timedelta
from typing import Generic, TypeVar

from warren.model.errors import PartlyApplied, WarrenError
from warren.model.pauses import Pause
from warren.retrying import Retrying
from warren.worker.conditions import Check, ignore

log = logging.getLogger(__name__)

CHECK_SECONDS = 5.0
AGAIN = Pause(first=timedelta(seconds=0.2))
REST_RATIO = 2.0
REST_SECONDS_MAX = 0.05
"""A part rests as many times as long as it took to apply it: while changes come all the time, it
leaves most of the processor to what they are about, the tasks that start."""

D = TypeVar("D")


class Keeper(Generic[D]):
    """One part, with its newest desired state."""

    def __init__(
        self,
        part: str,
        apply: Callable[[D], Awaitable[None]],
        *,
        applied: Callable[[D], None] = lambda _: None,
        same: Callable[[D, D], bool] = lambda _, __: False,
        checked: Check = ignore,
    ) -> None:
        """`applied` is told each desired state that the part has reached; `same`: whether two ask
        for the same. `checked` gets the result of each attempt."""
        self._part = part
        self._checked = checked
        self._apply = apply
        self._applied = applied
        self._same = same
        self._desired: D | None = None
        self._tried: D | None = None
        """What was applied last."""
        self._doubted = False
        self._changed = asyncio.Event()
        self._trouble = ""
        """Why the part is not as it was tried to be."""
        self._retrying = Retrying(AGAIN)

    @property
    def desired(self) -> D | None:
        """The newest."""
        return self._desired

    def want(self, desired: D) -> None:
        """This is how the part should be from now on."""
        self._desired = desired
        self._changed.set()

    def doubt(self) -> None:
        """The part may have been undone: as it should be anyway, it is applied again, now."""
        if self._desired is not None:
            self._doubted = True
            self._changed.set()

    async def run(self) -> None:
        """Until cancelled."""
        await self._changed.wait()
        loop = asyncio.get_running_loop()
        while True:
            began = loop.time()
            self._changed.clear()
            await self._bring()
            if self._trouble:
                await self._retrying.wait(self._wait_different())
                continue
            self._retrying.succeeded()
            await asyncio.sleep(min((loop.time() - began) * REST_RATIO, REST_SECONDS_MAX))
            with suppress(TimeoutError):
                async with asyncio.timeout(CHECK_SECONDS):
                    await self._wait_different()

    async def _wait_different(self) -> None:
        await self._changed.wait()
        while self._desired is not None and self._is_old(self._desired):
            self._changed.clear()
            if not self._trouble:
                self._applied(self._desired)
            await self._changed.wait()

    def _is_old(self, desired: D) -> bool:
        """Applying it now would do no more than the last time."""
        if self._doubted or self._tried is None:
            return False
        return self._same(self._tried, desired) or (bool(self._trouble) and desired is self._tried)

    async def _bring(self) -> None:
        desired = self._desired
        assert desired is not None, "there is one when it changed"
        # Drivers carry out what is new, and look at all that there is when nothing is.
        looks_too = self._doubted and desired is not self._tried
        self._tried, self._doubted = desired, False
        try:
            await self._apply(desired)
            if looks_too:
                await self._apply(desired)
        except PartlyApplied as error:
            # Every node refuses the same item, and that must not stop placement everywhere.
            self._note_trouble(str(error))
            self._checked("")
        except WarrenError as error:
            self._note_trouble(str(error))
            self._checked(self._trouble)
        except Exception as error:
            log.exception("a bug in the driver of the %s", self._part)
            self._note_trouble(f"internal error: {error}")
            self._checked(self._trouble)
        else:
            if self._trouble:
                log.info("%s: set up", self._part)
            self._trouble = ""
            self._checked("")
            self._applied(desired)

    def _note_trouble(self, trouble: str) -> None:
        if self._trouble != trouble:
            log.warning("%s: cannot be set up, will be tried again: %s", self._part, trouble)
        self._trouble = trouble
