"""Streams the events that this manager has recorded, and optionally follows new ones."""

from collections.abc import AsyncGenerator
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.event_log import EventLog
from warren.manager.time_slices import TimeSlicer
from warren.model.events import Event

_LEGACY_MAX_KIND = warren_pb2.EVENT_KIND_ROLLOUT_ENDED
"""The highest event kind sent to clients that specify none. A later kind would break them."""


class EventsApi:
    """Handles the Events RPC."""

    def __init__(self, context: ManagerContext, log: EventLog) -> None:
        self._context = context
        self._log = log

    async def events(
        self, request: warren_pb2.EventsRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.Event, None]:
        """Streams events. A client that falls behind misses those that are no longer retained."""
        since = request.since.ToTimedelta()
        earliest = self._context.now() - since if since > timedelta() else None
        number, known = 0, request.kinds or _LEGACY_MAX_KIND
        while True:
            count, slicer = self._log.newest.count, TimeSlicer()
            for entry in self._log.after(number):
                number = entry.number
                await slicer.checkpoint()
                is_recent = earliest is None or entry.event.at >= earliest
                if not (is_recent and _matches(request, entry.event)):
                    continue
                message: warren_pb2.Event = convert.to_message(entry.event)
                if message.kind <= known:
                    yield message
            if not request.follow:
                return
            await self._log.newest.wait_newer(count)


def _matches(request: warren_pb2.EventsRequest, event: Event) -> bool:
    if event.index <= request.after:
        return False
    return not request.service or event.service == request.service
