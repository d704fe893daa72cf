"""The base class of the mixins that make up `Client`. It is internal to this package."""

from abc import abstractmethod
from collections.abc import Callable, Iterator, Mapping
from dataclasses import is_dataclass
from datetime import timedelta
from typing import Any, TypeVar

from google.protobuf import duration_pb2, message_factory

from warren.api import convert, warren_pb2
from warren.model.errors import InvalidInput

_T = TypeVar("_T")
_METHODS = warren_pb2.DESCRIPTOR.services_by_name["Control"].methods_by_name

PAGE_SIZE = 1000
"""The number of objects that the client requests at a time."""


class RpcCalls:
    """Builds requests from keyword arguments and converts responses to model classes.

    A field's value can be a dataclass, a list of dataclasses, a `timedelta` or anything that
    protobuf accepts. A field whose value is None stays unset. `Client` provides the transport.
    """

    @abstractmethod
    def _call(
        self, method: str, request: Any, *, timeout: float | None = None, duration: float = 0.0
    ) -> Any: ...

    @abstractmethod
    def _stream(self, method: str, request: Any, timeout: float | None) -> Iterator[Any]: ...

    def _send(self, method: str, /, **fields: object) -> Any:
        """Calls `method` and returns the response message unconverted."""
        return self._call(method, _request(method, fields))

    def _rpc(self, method: str, result: type[_T], /, **fields: object) -> _T:
        """Calls `method` and converts the response to `result`."""
        return convert.from_message(self._send(method, **fields), result)

    def _rpc_list(self, method: str, item: type[_T], /, **fields: object) -> tuple[_T, ...]:
        """Calls a method whose response starts with a repeated field, and converts its items."""
        response = self._send(method, **fields)
        items = getattr(response, response.DESCRIPTOR.fields[0].name)
        return tuple(convert.from_message(each, item) for each in items)

    def _rpc_pages(
        self, method: str, item: type[_T], name_of: Callable[[_T], str], /, **fields: object
    ) -> tuple[_T, ...]:
        """Works like `_rpc_list` for a list that has pages, and returns all items sorted by name.

        A manager of an older release returns the whole list for any page, so items may repeat.
        """
        found: dict[str, _T] = {}
        token = ""
        while True:
            response = self._send(method, page_size=PAGE_SIZE, page_token=token, **fields)
            for message in getattr(response, response.DESCRIPTOR.fields[0].name):
                converted = convert.from_message(message, item)
                found[name_of(converted)] = converted
            if not (token := response.next_page_token):
                return tuple(found[name] for name in sorted(found))

    def _rpc_changed(self, method: str, /, **fields: object) -> bool:
        """Calls `method` and returns the `changed` field of the response."""
        return bool(self._send(method, **fields).changed)

    def _rpc_stream(
        self, method: str, item: type[_T], timeout: float | None, /, **fields: object
    ) -> Iterator[_T]:
        """Calls a server-streaming method and converts each message to `item`."""
        for message in self._stream(method, _request(method, fields), timeout):
            yield convert.from_message(message, item)


def _request(method: str, fields: Mapping[str, object]) -> Any:
    request_class = message_factory.GetMessageClass(_METHODS[method].input_type)
    try:
        return request_class(**{name: _encode(value) for name, value in fields.items()})
    except ValueError:
        for name, number in fields.items():
            if type(number) is int and not _fits(request_class, name, number):
                raise InvalidInput(f"{number} is out of range", path=name) from None
        raise


def _fits(request_class: Any, name: str, number: int) -> bool:
    try:
        request_class(**{name: number})
    except ValueError:
        return False
    return True


def _encode(value: object) -> object:
    if isinstance(value, timedelta):
        duration = duration_pb2.Duration()
        duration.FromTimedelta(value)
        return duration
    if isinstance(value, list):
        return [_encode(each) for each in value]
    return convert.to_message(value) if is_dataclass(value) else value
