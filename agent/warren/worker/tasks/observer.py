"""Polls the runtime for all instances once per second, or less often when idle.

All tasks share the resulting snapshot. Exits are detected by polling, because a runtime's exit
events may be incomplete; an event only brings the next poll forward. A poll that began before a
task's last action finished is stale for that task. Polls are therefore numbered, and after an
action the runner waits for one with a higher number.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import timedelta

from warren.drivers.host import polling
from warren.drivers.runtime.protocols import Runtime
from warren.model.backoff import Backoff
from warren.model.errors import Unsupported, WarrenError
from warren.model.instances import Instance
from warren.retrying import RetryBackoff
from warren.worker.conditions import Check, ignore
from warren.worker.notify import Notifier

log = logging.getLogger(__name__)

POLL_INTERVAL = timedelta(seconds=1)
IDLE_INTERVAL = timedelta(seconds=5)
"""The interval after `IDLE_POLLS` polls without a change, as long as exit events are available."""
IDLE_POLLS = 5
EXIT_POLL_DELAY = timedelta(milliseconds=50)
"""The delay from an exit event to the next poll, so that one poll covers simultaneous exits."""
EXIT_RETRY_SECONDS = (0.1, 0.2, 0.4)
"""The intervals between further polls after an exit event, until one finds a change. containerd
lists an exit only once it has written it to disk, and the task gets connections until then.
"""
BACKOFF = Backoff(first=POLL_INTERVAL, longest=timedelta(seconds=5))
"""The backoff while the runtime is unresponsive. Requests for a poll do not shorten it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RuntimeSnapshot:
    """The instances that one poll found."""

    number: int = 0
    """The sequence number of the poll, counting failed ones. 0 means that there was none yet."""
    instances: Mapping[str, tuple[Instance, ...]] = field(default_factory=dict)
    """The instances by task ID."""


class Observer:
    """Polls the runtime and calls back after each successful poll."""

    def __init__(self, runtime: Runtime, seen: Callable[[], None], checked: Check = ignore) -> None:
        self._checked = checked
        self._runtime = runtime
        self._on_poll = seen
        self._poll_requested = asyncio.Event()
        self._notifier = Notifier()
        self._retrying = RetryBackoff(BACKOFF)
        self._removed: dict[str, int] = {}
        """The removed tasks, each with the number of the last poll that may still list it."""
        self._poll_timer: asyncio.TimerHandle | None = None
        self._has_exit_events = True
        """True while the runtime delivers exit events."""
        self._idle_polls = 0
        """The number of consecutive unrequested polls that found no change."""
        self._exit_retries: Iterator[float] = iter(())
        """The remaining intervals of `EXIT_RETRY_SECONDS`."""
        self.last = RuntimeSnapshot()
        """The snapshot from the last successful poll."""
        self.last_started = 0
        """The number of the last poll that was started."""

    def request_poll(self) -> None:
        """Requests an immediate poll."""
        self._idle_polls = 0
        self._poll_requested.set()

    def forget(self, task_id: str) -> None:
        """Marks the task as removed, so that polls already in progress do not bring it back."""
        self._removed[task_id] = self.last_started
        remaining = {key: value for key, value in self.last.instances.items() if key != task_id}
        self.last = RuntimeSnapshot(number=self.last.number, instances=remaining)

    async def wait_poll(self, number: int) -> None:
        """Waits until a poll with a higher number has succeeded."""
        while self.last.number <= number:
            await self._notifier.wait()

    async def run(self) -> None:
        """Polls the runtime until canceled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._watch_exits())
            await self._poll_loop()

    async def _watch_exits(self) -> None:
        """Follows exit events. Without them, exits are detected up to a second later."""
        retrying = RetryBackoff(BACKOFF)
        while True:
            try:
                await self._runtime.wait_end()
            except Unsupported:
                self._on_exit_events_lost()
                return
            except WarrenError as error:
                log.debug("%s", error)
            except Exception:
                log.exception("cannot watch the container runtime for container exits")
            else:
                retrying.succeeded()
                self._exit_retries = iter(EXIT_RETRY_SECONDS)
                self._poll_soon()
                continue
            self._on_exit_events_lost()
            await retrying.wait()
            self._has_exit_events, self._idle_polls = (
                True,
                0,
            )  # This holds unless the next call also fails.

    def _on_exit_events_lost(self) -> None:
        self._has_exit_events = False
        if self._idle_polls >= IDLE_POLLS:
            self.request_poll()

    def _poll_soon(self) -> None:
        if self._poll_timer is None:
            self._poll_timer = asyncio.get_running_loop().call_later(
                EXIT_POLL_DELAY.total_seconds(), self._poll_now
            )

    def _poll_now(self) -> None:
        self._poll_timer = None
        self.request_poll()

    async def _poll_loop(self) -> None:
        while True:
            self._poll_requested.clear()
            if not await self._poll():
                await self._retrying.wait()
                continue
            self._retrying.succeeded()
            is_idle = self._has_exit_events and self._idle_polls >= IDLE_POLLS
            idle = polling.until_tick(IDLE_INTERVAL.total_seconds())
            seconds = idle if is_idle else POLL_INTERVAL.total_seconds()
            retry = next(self._exit_retries, None)
            try:
                async with asyncio.timeout(retry or seconds):
                    await self._poll_requested.wait()
            except TimeoutError:
                self._idle_polls += retry is None

    async def _poll(self) -> bool:
        """Polls the runtime once, and returns True if it responded."""
        self.last_started += 1
        number = self.last_started
        try:
            instances = await self._runtime.instances()
        except WarrenError as error:
            if not self._retrying.failing:
                log.warning("the container runtime is not responding, waiting for it: %s", error)
            self._checked(str(error))
            return False
        except Exception as error:
            # A bug in the driver must not stop the tasks.
            log.exception("cannot list the containers of the container runtime")
            self._checked(f"internal error: {error}")
            return False
        self._checked("")
        if self._retrying.failing:
            log.info("the container runtime is responding again")
        seen = [i for i in instances if self._removed.get(i.task_id, 0) < number]
        self._removed = {key: last for key, last in self._removed.items() if last >= number}
        before, self.last = self.last, RuntimeSnapshot(number=number, instances=_by_task(seen))
        if self.last.instances != before.instances:
            self._idle_polls, self._exit_retries = 0, iter(())
        self._notifier.notify_all()
        self._on_poll()
        return True


def _by_task(instances: Iterable[Instance]) -> Mapping[str, tuple[Instance, ...]]:
    found = defaultdict(list)
    for instance in instances:
        found[instance.task_id].append(instance)
    return {task_id: tuple(group) for task_id, group in found.items()}
