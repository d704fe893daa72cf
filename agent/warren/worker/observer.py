"""One look per second at all instances on the host, shared by all tasks; fewer at rest.

Exits are found by looking: a runtime that tells of them may leave some out, so what it says only
brings the next look forward. A look tells a task nothing if it began before the task's own last
action ended: looks are numbered, and whoever acts asks for one with a higher number.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta

from warren.drivers.ports import Runtime
from warren.model.errors import Unsupported, WarrenError
from warren.model.instances import Instance
from warren.model.pauses import Pause
from warren.retrying import Retrying
from warren.worker.conditions import Check, ignore
from warren.worker.news import News

log = logging.getLogger(__name__)

INTERVAL = timedelta(seconds=1)
AT_REST = timedelta(seconds=5)
"""While the runtime tells of ends, after `CALM_LOOKS` that found nothing new."""
CALM_LOOKS = 5
SOON = timedelta(milliseconds=50)
"""From an end that the runtime tells to the look that finds it, and the others of that moment."""
AGAIN = Pause(first=INTERVAL, longest=timedelta(seconds=5))
"""While the runtime does not answer; nobody can ask for a look then."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Look:
    """What was there."""

    number: int = 0
    """Grows with each look begun, failed ones too; 0: none yet."""
    instances: Mapping[str, tuple[Instance, ...]] = field(default_factory=dict)
    """By task id."""


class Observer:
    """Looks at the runtime, and tells when it has seen something."""

    def __init__(self, runtime: Runtime, seen: Callable[[], None], checked: Check = ignore) -> None:
        self._checked = checked
        self._runtime = runtime
        self._seen = seen
        self._asked = asyncio.Event()
        self._news = News()
        self._retrying = Retrying(AGAIN)
        self._gone: dict[str, int] = {}
        """Tasks of which nothing is left, with the look that may still have seen something."""
        self._soon: asyncio.TimerHandle | None = None
        self._is_told = True
        """The runtime would tell of an end now."""
        self._calm = 0
        """Looks in a row that nobody asked for, and that found nothing new."""
        self.last = Look()
        """The last look that succeeded."""
        self.begun = 0
        """Number of the last look that was begun."""

    def ask(self) -> None:
        """Look now rather than when it is due."""
        self._calm = 0
        self._asked.set()

    def forget(self, task_id: str) -> None:
        """Nothing is left of the task: looks begun before now do not count for it."""
        self._gone[task_id] = self.begun
        remaining = {key: value for key, value in self.last.instances.items() if key != task_id}
        self.last = Look(number=self.last.number, instances=remaining)

    async def wait_look(self, number: int) -> None:
        """Until a look after that number has succeeded."""
        while self.last.number <= number:
            await self._news.wait()

    async def run(self) -> None:
        """Look, for ever."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._follow_ends())
            await self._keep_looking()

    async def _follow_ends(self) -> None:
        """Without them everything goes on, up to a second later."""
        retrying = Retrying(AGAIN)
        while True:
            try:
                await self._runtime.wait_end()
            except Unsupported:
                self._note_untold()
                return
            except WarrenError as error:
                log.debug("%s", error)
            except Exception:
                log.exception("the container runtime cannot be asked for ends of containers")
            else:
                retrying.succeeded()
                self._look_soon()
                continue
            self._note_untold()
            await retrying.wait()
            self._is_told, self._calm = True, 0  # unless the next question fails, too

    def _note_untold(self) -> None:
        self._is_told = False
        if self._calm >= CALM_LOOKS:
            self.ask()

    def _look_soon(self) -> None:
        if self._soon is None:
            self._soon = asyncio.get_running_loop().call_later(SOON.total_seconds(), self._look_now)

    def _look_now(self) -> None:
        self._soon = None
        self.ask()

    async def _keep_looking(self) -> None:
        while True:
            self._asked.clear()
            if not await self._look():
                await self._retrying.wait()
                continue
            self._retrying.succeeded()
            rests = self._is_told and self._calm >= CALM_LOOKS
            try:
                async with asyncio.timeout((AT_REST if rests else INTERVAL).total_seconds()):
                    await self._asked.wait()
            except TimeoutError:
                self._calm += 1

    async def _look(self) -> bool:
        """Whether the runtime answered."""
        self.begun += 1
        number = self.begun
        try:
            instances = await self._runtime.instances()
        except WarrenError as error:
            if not self._retrying.failing:
                log.warning("the container runtime does not answer, waiting for it: %s", error)
            self._checked(str(error))
            return False
        except Exception as error:
            # A bug in the driver must not end the tasks.
            log.exception("the container runtime cannot be looked at")
            self._checked(f"internal error: {error}")
            return False
        self._checked("")
        if self._retrying.failing:
            log.info("the container runtime answers again")
        seen = [i for i in instances if self._gone.get(i.task_id, 0) < number]
        self._gone = {key: last for key, last in self._gone.items() if last >= number}
        before, self.last = self.last, Look(number=number, instances=_by_task(seen))
        if self.last.instances != before.instances:
            self._calm = 0
        self._news.tell()
        self._seen()
        return True


def _by_task(instances: Iterable[Instance]) -> Mapping[str, tuple[Instance, ...]]:
    found = defaultdict(list)
    for instance in instances:
        found[instance.task_id].append(instance)
    return {task_id: tuple(group) for task_id, group in found.items()}
