"""A stub for the Control API that creates each method on first use.

The generated stub creates all methods up front, and its module also contains the server code. Both
would slow down a short-lived client such as the CLI.
"""

from typing import Any

import grpc
from google.protobuf import message_factory

from warren.api import methods, warren_pb2

_SERVICE = warren_pb2.DESCRIPTOR.services_by_name["Control"]


class ControlStub:
    """Exposes each RPC as an attribute, like the generated stub."""

    def __init__(self, channel: grpc.Channel) -> None:
        self._channel = channel

    def __getattr__(self, name: str) -> Any:
        """Creates the method and caches it as an attribute, so this runs once per method."""
        schema = _SERVICE.methods_by_name.get(name)
        if schema is None:
            raise AttributeError(name)
        request_kind = "stream" if schema.client_streaming else "unary"
        response_kind = "stream" if schema.server_streaming else "unary"
        make = getattr(self._channel, f"{request_kind}_{response_kind}")
        call = make(
            methods.control(name).path,
            request_serializer=message_factory.GetMessageClass(schema.input_type).SerializeToString,
            response_deserializer=message_factory.GetMessageClass(schema.output_type).FromString,
        )
        setattr(self, name, call)
        return call
