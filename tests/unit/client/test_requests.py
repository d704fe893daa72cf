"""Checks that every call of the client builds a request that the schema accepts.

The mixins pass fields by name to `RpcCalls`, so the type checker cannot find a misspelled one.
"""

import inspect
from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import pytest
from warren.api import warren_pb2
from warren.client import Client
from warren.client.connection import Connection
from warren.model.accesses import AccessRole
from warren.model.nodes import NodeRole
from warren.model.services import ServiceSpec

METHODS = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods_by_name
CALLS = [
    name
    for name, function in inspect.getmembers(Client, inspect.isfunction)
    if not name.startswith("_")
    and any(helper in inspect.getsource(function) for helper in ("self._rpc", "self._send"))
]
ARGUMENTS: dict[type, object] = {
    str: "web",
    bytes: b"key",
    float: 1.0,
    timedelta: timedelta(seconds=1),
    AccessRole: AccessRole.OPERATOR,
    NodeRole: NodeRole.WORKER,
    ServiceSpec: ServiceSpec(name="web", image="web:1"),
}


class RequestSent(Exception):
    """Ends a call at the point where it would use the network."""


def send(method: str, request: Any, *_: object) -> None:
    assert request.DESCRIPTOR is METHODS[method].input_type
    raise RequestSent


@pytest.mark.parametrize("name", CALLS)
def test_a_call_builds_a_valid_request(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    client = Client(Connection(endpoints=(), credentials=None, source="test"))
    monkeypatch.setattr(client, "_call", send)
    monkeypatch.setattr(client, "_stream", send)
    call = getattr(client, name)
    required = {
        parameter.name: ARGUMENTS.get(parameter.annotation)
        for parameter in inspect.signature(call).parameters.values()
        if parameter.default is parameter.empty
    }

    def run() -> None:
        result = call(**required)
        assert isinstance(result, Iterator)
        next(result)

    with pytest.raises(RequestSent):
        run()
