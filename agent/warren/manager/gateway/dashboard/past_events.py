"""Serves past events in pages, newest first. The event stream carries only new events."""

from typing import Any

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from warren.api import methods
from warren.manager.context import ManagerContext
from warren.manager.event_log import EventLog
from warren.manager.gateway import lists
from warren.manager.gateway.authentication import Authenticator
from warren.manager.gateway.endpoints import PREFIX
from warren.manager.gateway.error_responses import json_response
from warren.manager.rpc.router import Router
from warren.model.events import Event
from warren.reports import change_reports

PATH = f"{PREFIX}/past-events"


def route(context: ManagerContext, router: Router, events: EventLog) -> Route:
    """Returns the route that lists the events this manager has recorded."""
    authenticator = Authenticator(context)

    async def handle(request: Request) -> Response:
        caller = await authenticator.of(request)
        query = lists.parse_query(request.query_params)
        scope = (await router.authorize(methods.control("Events"), caller)).scope
        found = [e.event for e in events.after(0) if scope is None or scope.owns(e.event.service)]
        return json_response(await lists.page_of(found[::-1], query, _event))

    return Route(PATH, handle, methods=["GET"])


def _event(event: Event) -> dict[str, Any]:
    return {"index": event.index, **change_reports.event(event)}
