"""Sends the changes of the list of problems to the notification channels, and the heartbeat.

The leader marks the alerts of a message as unconfirmed before a delivery, and records the result
after it, so its successor repeats at most one message and loses none. A manager without a leader
cannot write, so it reports only that it has none, and records that in a file. `core/notifications/`
makes the decisions.
"""

import asyncio
import json
import logging
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path

from google.protobuf.json_format import MessageToDict, ParseDict, ParseError

from warren.api import convert, warren_pb2
from warren.core.notifications import messages, sightings
from warren.core.notifications.messages import Message
from warren.core.notifications.sightings import Sightings, Timing
from warren.core.problems.problem import Kind, Problem, Subject
from warren.drivers.host import fallbacks
from warren.files import write_atomic
from warren.manager import receivers
from warren.manager.api.notifications import FindProblems
from warren.manager.context import ManagerContext
from warren.model.backoff import Backoff
from warren.model.errors import WarrenError
from warren.model.notifications import NotificationChannel, ReceiverStatus
from warren.state.cluster import ClusterState
from warren.state.commands import SetReceiverStatus
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

HEARTBEAT_INTERVAL = timedelta(minutes=1)
_NO_STATUS = ReceiverStatus()


class Notifier:
    """Watches the problems. A slow receiver delays neither this loop nor the other receivers."""

    def __init__(self, context: ManagerContext, find_problems: FindProblems | None) -> None:
        """Takes the source of the leader's problems, or None to watch for a missing leader."""
        self._context = context
        self._find_problems = find_problems
        self._sightings = Sightings(started_at=context.now())
        self._file = context.config.state_dir / "notified.json"
        self._saved = {} if find_problems else _load(self._file)
        self._told = dict(self._saved)
        """The statuses that are newer than the stored ones, so a failed write repeats nothing."""
        self._deliveries: dict[str, asyncio.Task[None]] = {}
        self._backoffs: dict[str, Backoff] = {}
        self._not_before: dict[str, datetime] = {}

    async def run(self) -> None:
        """Runs until canceled."""
        store = self._context.store
        async with asyncio.TaskGroup() as group:
            while True:
                await wait_until(lambda: receivers.exist(store.state), store.changes)
                try:
                    await self.check(group)
                except WarrenError as error:
                    logger.warning("cannot check for notifications: %s", error)
                except Exception:  # This must not stop the manager. The heartbeat stops instead.
                    logger.exception("cannot check for notifications")
                timing = Timing(store.state.notifications.effective_delay)
                await asyncio.sleep(timing.interval.total_seconds())

    async def check(self, group: asyncio.TaskGroup) -> None:
        """Looks at the problems once, and starts the deliveries that are due."""
        now, problems = self._context.now(), await self._problems()
        state = self._context.store.state
        settings, is_leader = state.notifications, self._find_problems is not None
        timing = Timing(settings.effective_delay)
        self._sightings = sightings.observe(self._sightings, problems, timing, now)
        for channel in (each for each in settings.channels if self._is_idle(each.secret, now)):
            name = channel.secret
            if found := messages.due(state, channel, self._status(name), self._sightings, now):
                self._deliveries[name] = group.create_task(self._notify(state, channel, found))
        name = settings.heartbeat_secret
        # The heartbeat of a restored copy would hide an outage of the original.
        if is_leader and name and not state.is_restored_copy and self._is_idle(name, now):
            self._not_before[name] = now + HEARTBEAT_INTERVAL - timing.interval / 2
            self._deliveries[name] = group.create_task(self._deliver(state, name, None))
        for name in {*self._told, *state.receivers}:
            if name not in settings.secrets:
                self._told[name] = _NO_STATUS
            await self._record(name)

    async def _problems(self) -> Sequence[Problem]:
        context = self._context
        if self._find_problems is not None:
            state = await context.store.barrier()  # A leader without a quorum must stay silent.
            return await self._find_problems() if state.notifications.channels else ()
        if context.has_leader():
            return ()
        message = f"changes are not possible: {context.no_leader_reason()}"
        return (Subject(Kind.MANAGER, context.membership.name).critical(message),)

    def _status(self, secret: str) -> ReceiverStatus:
        stored = self._context.store.state.receivers if self._find_problems else {}
        return self._told.get(secret) or stored.get(secret, _NO_STATUS)

    def _is_idle(self, secret: str, now: datetime) -> bool:
        delivery, at = self._deliveries.get(secret), self._not_before.get(secret, now)
        # A longer wait means that the clock was set back.
        return (delivery is None or delivery.done()) and not now < at < now + 2 * HEARTBEAT_INTERVAL

    async def _notify(
        self, state: ClusterState, channel: NotificationChannel, message: Message
    ) -> None:
        """Sends the message, but takes back no alert that a successor would believe to be open."""
        secret, before = channel.secret, self._status(channel.secret)
        self._told[secret] = messages.while_sending(before, message)
        if await self._record(secret):
            await self._deliver(state, secret, message)
        elif problems := messages.due(
            state, channel, before, self._sightings, self._context.now(), may_end=False
        ):
            await self._deliver(state, secret, problems)

    async def _deliver(self, state: ClusterState, secret: str, message: Message | None) -> None:
        """Sends the message, or the heartbeat if there is none."""
        error = await receivers.deliver(self._context, state, secret, message)
        before, now = self._status(secret), self._context.now()
        interval = Timing(state.notifications.effective_delay).interval
        backoff = self._backoffs.pop(secret, Backoff(first=interval / 2, longest=5 * interval))
        if error:
            logger.warning("cannot deliver to the receiver in secret %s: %s", secret, error)
            since = before.failing_since or now
            self._told[secret] = replace(before, error=error, failing_since=since)
            self._backoffs[secret] = backoff.failed()
            self._not_before[secret] = now + backoff.failed().length
        else:
            self._told[secret] = ReceiverStatus(alerts=message.alerts if message else ())
        await self._record(secret)

    async def _record(self, secret: str) -> bool:
        """Stores the receiver's status, and returns False if the log has rejected it."""
        store, status = self._context.store, self._status(secret)
        if self._find_problems and status != store.state.receivers.get(secret, _NO_STATUS):
            try:
                await store.commit(SetReceiverStatus(secret=secret, status=status))
            except WarrenError as error:
                logger.warning("cannot record what was sent to %s: %s", secret, error)
                return False
        elif not self._find_problems and self._told != self._saved:
            self._saved = dict(self._told)
            stored = {name: MessageToDict(convert.to_message(s)) for name, s in self._told.items()}
            with fallbacks.on_os_error("a restart may lose the resolution of an alert"):
                write_atomic(self._file, json.dumps(stored).encode())
        return True


def _load(path: Path) -> dict[str, ReceiverStatus]:
    """Returns what this manager has told the channels before it restarted."""
    try:
        stored = json.loads(path.read_text())
        found = {name: ParseDict(s, warren_pb2.ReceiverStatus()) for name, s in stored.items()}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, AttributeError, ParseError) as error:
        logger.warning("cannot read %s: %s", path, error)
        return {}
    return {name: convert.from_message(each, ReceiverStatus) for name, each in found.items()}
