"""Reads the conditions of a REST write: `If-None-Match`, `owner`, `take_over` and `foresee`.

The gateway checks none of them against the state. The leader does, in `api/conditional_writes.py`.
"""

from collections.abc import Mapping
from typing import Any

from starlette.requests import Request

from warren.api import methods, warren_pb2
from warren.manager.api import conditional_writes
from warren.manager.authorization import ApiCaller
from warren.manager.gateway import requests
from warren.manager.gateway.endpoints import RestEndpoint
from warren.manager.rpc.router import Router
from warren.model.errors import InvalidInput, Unsupported, upgrade_needed

HEADER = "If-None-Match"
PARAMETERS: Mapping[str, str] = {
    "owner": "records this owner, and fails with 412 if the object has another one",
    "take_over": "allows changing an object that has another owner",
    "create_only": f"the same as the header `{HEADER}: *`",
    "foresee": "makes a dry run report missing dependencies as warnings instead of failing",
}
"""The query parameters, with their descriptions."""


def parameters(endpoint: RestEndpoint) -> tuple[str, ...]:
    """Returns the names of the parameters that the endpoint accepts."""
    if endpoint.method not in conditional_writes.KINDS:
        return ()
    return ("owner", "take_over") if endpoint.verb == "DELETE" else tuple(PARAMETERS)


def read(
    endpoint: RestEndpoint, request: Request, message: Any
) -> warren_pb2.ConditionalWriteRequest | None:
    """Returns the request's conditions, or None if it has none. Sets `foresee` in `message`."""
    known, query = parameters(endpoint), request.query_params
    for name in known:
        if len(query.getlist(name)) > 1:
            raise InvalidInput("is given more than once", path=name)
    if "foresee" in known and requests.flag(request, "foresee"):
        if not message.dry_run:
            raise InvalidInput("requires dry_run=true", path="foresee")
        if "foresee" in message.DESCRIPTOR.fields_by_name:  # The other kinds depend on nothing.
            message.foresee = True
    given = {name: query[name] for name in known if name in query and name != "foresee"}
    if given.get("owner") == "":  # It probably comes from a variable that is not set.
        raise InvalidInput("must not be empty", path="owner")
    if _is_create_only(endpoint, request):
        given["create_only"] = "true"
    if not given:
        return None
    conditions = warren_pb2.ConditionalWriteRequest(method=endpoint.method)
    requests.fill(conditions, given, known)
    return conditions


async def call(
    router: Router,
    conditions: warren_pb2.ConditionalWriteRequest,
    data: bytes,
    caller: ApiCaller,
    timeout: float,
) -> bytes:
    """Calls a method with the serialized request `data`, and returns the method's response."""
    conditions.request = data
    method = methods.control("ConditionalWrite")
    try:
        answer = await router.handle(method, conditions.SerializeToString(), caller, timeout)
    except Unsupported as error:
        raise upgrade_needed(HEADER if conditions.create_only else "owner") from error
    return warren_pb2.ConditionalWriteResponse.FromString(answer).response


def _is_create_only(endpoint: RestEndpoint, request: Request) -> bool:
    """Returns whether a write has the header. A condition that cannot be met is never ignored."""
    values = request.headers.getlist(HEADER)
    if not values or endpoint.verb == "GET":
        return False
    if "create_only" not in parameters(endpoint):
        message = "is only supported by PUT and PATCH of objects that can be created"
        raise InvalidInput(message, path=HEADER)
    if set(values) != {"*"}:
        raise InvalidInput("must be *; to compare versions, use expected_version", path=HEADER)
    return True
