"""Serves past events in pages, newest first. The event stream carries only new events."""

from typing import Any

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from warren.api import convert, methods, warren_pb2
from warren.client import reports
from warren.manager.context import ManagerContext
from warren.manager.gateway import lists
from warren.manager.gateway.authentication import Authenticator
from warren.manager.gateway.endpoints import PREFIX
from warren.manager.gateway.error_responses import json_response
from warren.manager.rpc.router import Router
from warren.model.events import Event

PATH = f"{PREFIX}/past-events"
TIMEOUT = 10.0
_ALL = max(warren_pb2.EventKind.values())


def route(context: ManagerContext, router: Router) -> Route:
    """Returns the route that lists the events this manager has recorded."""
    authenticator = Authenticator(context)

    async def handle(request: Request) -> Response:
        caller = await authenticator.of(request)
        query = lists.parse_query(request.query_params)
        data = warren_pb2.EventsRequest(kinds=_ALL).SerializeToString()
        stream = router.handle_stream(methods.control("Events"), data, caller, TIMEOUT)
        found = await lists.read_all(stream)
        return json_response(await lists.page_of(found[::-1], query, _event))

    return Route(PATH, handle, methods=["GET"])


def _event(data: bytes) -> dict[str, Any]:
    event = convert.from_message(warren_pb2.Event.FromString(data), Event)
    return {"index": event.index, **reports.event(event)}
