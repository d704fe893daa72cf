"""Translates HTTP requests into API calls, and their responses into JSON."""

from collections.abc import AsyncGenerator, Callable, Collection
from contextlib import aclosing
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, TypeVar

from google.protobuf import message_factory
from google.protobuf.message import Message
from starlette.requests import Request
from starlette.responses import Response

from warren.api import convert, methods, warren_pb2
from warren.core.custom_resources import specs as custom_resource_specs
from warren.manager import planning, time_slices
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.gateway import (
    bodies,
    conditions,
    lists,
    manifests,
    requests,
    serialization,
    streams,
)
from warren.manager.gateway.authentication import Authenticator
from warren.manager.gateway.endpoints import CONTROL, RestEndpoint
from warren.manager.gateway.error_responses import error_body, json_response
from warren.manager.rpc.router import Router
from warren.model import containers, exposure
from warren.model.errors import InvalidInput
from warren.model.records import replace
from warren.model.service_graph import MAX_WINDOW
from warren.model.stores import MOVE_TIMEOUT
from warren.model.views import LogLine
from warren.reports import custom_resource_reports, service_reports
from warren.state.cluster import ClusterState

TIMEOUT = 30.0
"""The timeout for a call, in seconds."""
LONG_TIMEOUTS = {
    "Exec": 3600.0,
    "MeasureTraffic": MAX_WINDOW.total_seconds() + TIMEOUT,
    "MoveStore": MOVE_TIMEOUT.total_seconds(),
}
"""The timeouts for the methods that take longer, in seconds."""
INLINE_BYTES_MAX = 8 * 2**10
"""The size above which a request or response is converted in a thread, off the event loop."""

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class RestHandlers:
    """Handles the REST requests of a manager's gateway."""

    context: ManagerContext
    router: Router
    callers: Authenticator
    uploads: bodies.BodyReader = field(default_factory=bodies.BodyReader)

    async def handle(self, endpoint: RestEndpoint, request: Request) -> Response:
        """Handles a request to an endpoint. Raises WarrenError if the API rejects it."""
        caller = await self.callers.of(request)
        if endpoint.method == "ListServices":
            return await self._services(request, caller)
        if endpoint.method == "ListCustomResources":
            return await self._custom_resources(endpoint, request, caller)
        if endpoint.verb not in ("POST", "PUT", "PATCH"):
            return await self._call(endpoint, request, caller, b"")
        await self.router.authorize(endpoint.method_info, caller)
        async with self.uploads.read(request) as body:
            return await self._call(endpoint, request, caller, body)

    async def _call(
        self, endpoint: RestEndpoint, request: Request, caller: ApiCaller, body: bytes
    ) -> Response:
        schema = CONTROL.methods_by_name[endpoint.method]
        known = {each.name for each in endpoint.fields()}
        query = (
            lists.parse_query(request.query_params, known)
            if endpoint.is_list
            else lists.ListQuery()
        )
        message = await self._convert(body, lambda: _message(endpoint, request, body, known))
        required = conditions.read(endpoint, request, message)
        is_manifest = manifests.put_of(endpoint) and requests.flag(request, manifests.PARAMETER)
        response_type = message_factory.GetMessageClass(schema.output_type)
        if not schema.server_streaming:
            timeout = LONG_TIMEOUTS.get(endpoint.method, TIMEOUT)
            if endpoint.method == "Exec":  # An older leader would ignore the container.
                message.task = containers.qualified(message.task, message.container)
                message.ClearField("container")
            data = message.SerializeToString()
            if required is None:
                found = await self.router.handle(_method(endpoint, message), data, caller, timeout)
            else:
                found = await conditions.call(self.router, required, data, caller, timeout)
            if endpoint.is_list:
                response = response_type.FromString(found)
                items = getattr(response, schema.output_type.fields[0].name)
                return json_response(await lists.page_of(items, query, serialization.to_plain))
            write = manifests.of_view if is_manifest else serialization.to_plain
            plain = await self._convert(found, lambda: write(response_type.FromString(found)))
            if getattr(message, "fail_on", ()) and message.dry_run and plain["exposure"]:
                error = error_body(exposure.refusal(plain["exposure"]))
                return json_response(plain | error, status=HTTPStatus.PRECONDITION_FAILED)
            return json_response(plain)
        if endpoint.method == "Logs":
            return await self._logs(message, caller, request)
        if endpoint.method == "WatchCustomResources":
            updates = self.router.handle_stream(
                endpoint.method_info, message.SerializeToString(), caller
            )
            return await streams.items(
                request,
                updates,
                lambda part: serialization.to_plain(response_type.FromString(part)),
            )
        stream = self.router.handle_stream(
            endpoint.method_info, message.SerializeToString(), caller, TIMEOUT
        )
        page = await lists.page_of(
            await lists.read_all(stream),
            query,
            lambda part: serialization.to_plain(response_type.FromString(part)),
        )
        return json_response(page)

    async def _convert(self, data: bytes, convert_data: Callable[[], T]) -> T:
        if len(data) <= INLINE_BYTES_MAX:
            return convert_data()
        return await self.context.plan_executor.run(convert_data, planning.LARGE_PLAN_TASKS)

    async def tasks(self, request: Request) -> Response:
        """Lists the tasks of all services, with the permissions of ListServices."""
        caller = await self.callers.of(request)
        query = lists.parse_query(request.query_params, ("stale",))
        state = await self._state(request, caller)
        return await self._list_response(state, lambda: lists.tasks(state, query))

    async def _services(self, request: Request, caller: ApiCaller) -> Response:
        query = lists.parse_query(request.query_params, ("stale", "short"))
        state = await self._state(request, caller)
        is_short = requests.flag(request, "short")
        return await self._list_response(
            state, lambda: lists.services(state, query, is_short=is_short)
        )

    async def _custom_resources(
        self, endpoint: RestEndpoint, request: Request, caller: ApiCaller
    ) -> Response:
        """Lists objects from this manager's own state, so that only one page is serialized."""
        query = lists.parse_query(request.query_params, ("stale", "kind"))
        stale = requests.flag(request, "stale")
        state = await self.router.read(endpoint.method_info, caller, stale=stale)
        kind = request.path_params.get("kind") or request.query_params.get("kind", "")
        found = custom_resource_specs.resources_of(state, kind)

        def write(key: str) -> dict[str, Any]:
            definition = state.custom_resource_definitions[found[key].spec.kind]
            shown = replace(found[key], controlled=definition.spec.controlled)
            return custom_resource_reports.report(shown)

        return json_response(await lists.page_of(sorted(found), query, write))

    async def _list_response(self, state: ClusterState, make: Callable[[], bytes]) -> Response:
        """Builds a list, in a thread if it is large: 10,000 tasks take 30 to 130 ms."""
        data = await self.context.plan_executor.run(make, len(state.tasks))
        return Response(data, media_type="application/json")

    async def _state(self, request: Request, caller: ApiCaller) -> ClusterState:
        method = methods.control("ListServices")
        state = await self.router.read(method, caller, stale=requests.flag(request, "stale"))
        return time_slices.detached(state)

    async def _logs(self, message: Message, caller: ApiCaller, request: Request) -> Response:
        row = methods.control("Logs")
        stream = self.router.handle_stream(row, message.SerializeToString(), caller)

        def write(line: LogLine) -> dict[str, Any]:
            if line.notice:
                return {"notice": line.notice}
            task = self.context.store.state.tasks.get(line.task_id)
            return service_reports.log_line(line, task.name if task is not None else line.task_id)

        return await streams.items(request, _lines(stream), write)


async def _lines(stream: AsyncGenerator[bytes, None]) -> AsyncGenerator[LogLine, None]:
    async with aclosing(stream) as parts:
        async for part in parts:
            yield convert.from_message(warren_pb2.LogLine.FromString(part), LogLine)


def _message(endpoint: RestEndpoint, request: Request, data: bytes, known: Collection[str]) -> Any:
    """Builds the request message from the body, query and path, in rising order of precedence.

    `known` holds the fields that the body and the query may set.
    """
    message: Any = message_factory.GetMessageClass(endpoint.schema)()
    body = bodies.parse(data)
    name = request.path_params.get("name", "")
    if endpoint.method == "ApplyDeclaration":
        message = requests.declaration(body)
    elif endpoint.method == "SetCustomResourceStatus":
        requests.set_status(message, body)
    elif endpoint.noun and not endpoint.fixed:
        if kind := request.path_params.get("kind"):
            body = requests.with_kind(body, kind)
        requests.declare(message, endpoint, name, body)
    else:
        if not isinstance(body, dict | None):
            raise InvalidInput("must be an object", path="body")
        requests.fill(message, body or {}, known)
        if endpoint.fixed:
            requests.declare(message, endpoint, name, dict(endpoint.fixed))
    params: dict[str, list[str]] = {}
    own = (manifests.PARAMETER,) if manifests.put_of(endpoint) else conditions.parameters(endpoint)
    for key, value in request.query_params.multi_items():
        if key not in own and (key in known or not endpoint.is_list):
            params.setdefault(key, []).append(value)
    values = {key: each if len(each) > 1 else each[0] for key, each in params.items()}
    requests.fill(message, values, (*known, *own))
    in_path = [k for k in endpoint.path_fields() if k in message.DESCRIPTOR.fields_by_name]
    requests.fill(message, {k: request.path_params[k] for k in in_path}, in_path)
    return message


def _method(endpoint: RestEndpoint, message: Any) -> methods.Method:
    """Returns the method to call. An older leader would ignore the user of a plain Exec."""
    if endpoint.method == "Exec" and message.user:
        return methods.control("ExecAsUser")
    return endpoint.method_info
