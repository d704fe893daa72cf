"""Parses the request bodies of a terminal, and describes its endpoints for OpenAPI."""

import base64
from dataclasses import dataclass
from typing import Any

from warren.api import warren_pb2
from warren.manager.gateway import bodies, streams
from warren.model import containers
from warren.model.errors import InvalidInput

BODY = bodies.BodyLimit(bytes_max=64 * 2**10, seconds=10.0)
SIZE_MAX = 1000
"""The maximum number of columns, and of rows."""
SHELL = ("sh", "-c", "if command -v bash >/dev/null; then exec bash; else exec sh; fi")
"""The default command. It prefers bash, because Debian's sh cannot edit a line."""

_COUNT_MAX = 2**53
_TEXT: dict[str, Any] = {"type": "string"}
_SIZE = {"type": "integer", "minimum": 1, "maximum": SIZE_MAX}
_COUNT = {"type": "integer", "minimum": 1, "maximum": _COUNT_MAX}
_START: dict[str, Any] = {
    "command": {"type": "array", "items": _TEXT, "description": "bash or sh by default"},
    "container": {**_TEXT, "description": "the name of a sidecar"},
    "user": _TEXT,
    "columns": {**_SIZE, "default": 80},
    "rows": {**_SIZE, "default": 24},
    "window": {**_COUNT, "description": "pauses output while this many bytes are not `received`"},
}
_INPUT: dict[str, Any] = {
    "sequence": {**_COUNT, "description": "1, and one more for each request with data or a size"},
    "data": {**_TEXT, "contentEncoding": "base64"},
    "columns": _SIZE,
    "rows": _SIZE,
    "received": {**_COUNT, "description": "the total bytes of output that the client has handled"},
}
_LINE: dict[str, Any] = {
    "terminal": {**_TEXT, "description": "the terminal's ID, in the first line"},
    "task": {**_TEXT, "description": "the task's ID, in the first line"},
    "output": {**_TEXT, "contentEncoding": "base64"},
    "exit_code": {"type": "integer", "description": "in the last line, if the command exited"},
    "error": {**_TEXT, "description": "in the last line, if the terminal ended otherwise"},
    "message": _TEXT,
}


@dataclass(frozen=True, slots=True, kw_only=True)
class TerminalStart:
    """The command of a terminal."""

    message: warren_pb2.ExecStart
    window: int
    """The bytes of output that may be unacknowledged."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TerminalInput:
    """What a user has typed, and the new size of the terminal if it has changed."""

    sequence: int
    """The number of the input, or 0 if the request only acknowledges output."""
    data: bytes
    size: warren_pb2.TerminalSize | None
    received: int


def parse_start(task: str, data: bytes) -> TerminalStart:
    """Returns the command in a request's body. Raises InvalidInput."""
    body = {"columns": 80, "rows": 24, "window": _COUNT_MAX, **_object(data, _START)}
    command = body.get("command", [])
    if not isinstance(command, list) or not all(isinstance(word, str) for word in command):
        raise InvalidInput("must be a list of strings", path="command")
    message = warren_pb2.ExecStart(
        task=containers.qualified(task, _text(body, "container")),
        command=command or SHELL,
        user=_text(body, "user"),
        input=True,
        terminal=_size(body),
    )
    return TerminalStart(message=message, window=_number(body, "window"))


def parse_input(data: bytes) -> TerminalInput:
    """Returns the input in a request's body. Raises InvalidInput."""
    body = _object(data, _INPUT)
    try:
        typed = base64.b64decode(_text(body, "data"), validate=True)
    except ValueError as error:
        raise InvalidInput("must be base64", path="data") from error
    return TerminalInput(
        sequence=0 if body.keys() == {"received"} else _number(body, "sequence"),
        data=typed,
        size=_size(body) if "columns" in body or "rows" in body else None,
        received=_number(body, "received") if "received" in body else 0,
    )


def openapi_paths() -> dict[str, Any]:
    """Returns the OpenAPI description of both endpoints."""
    lines = {streams.LINES: {"schema": {"type": "object", "properties": _LINE}}}
    return {
        "/tasks/{task}/terminal": _operation(
            "openTerminal",
            "run a command in a terminal until the response is closed",
            "task",
            _START,
            {"200": {"description": "one object per line", "content": lines}},
        ),
        "/terminals/{terminal}/input": _operation(
            "sendTerminalInput",
            "type into a terminal, or resize it",
            "terminal",
            _INPUT,
            {"204": {"description": "done"}},
        ),
    }


def _operation(
    name: str, summary: str, parameter: str, fields: dict[str, Any], success: dict[str, Any]
) -> dict[str, Any]:
    schema = {"type": "object", "additionalProperties": False, "properties": fields}
    return {
        "post": {
            "operationId": name,
            "summary": f"{summary} (requires the role operator, or deployer limited to stacks)",
            "parameters": [{"name": parameter, "in": "path", "required": True, "schema": _TEXT}],
            "requestBody": {"content": {"application/json": {"schema": schema}}},
            "responses": {**success, "default": {"$ref": "#/components/responses/Refused"}},
        }
    }


def _object(data: bytes, known: dict[str, Any]) -> dict[str, Any]:
    body = bodies.parse(data) if data else {}
    if not isinstance(body, dict):
        raise InvalidInput("must be an object", path="body")
    if unknown := sorted(body.keys() - known.keys()):
        raise InvalidInput(f"unknown key; use one of {', '.join(known)}", path=unknown[0])
    return body


def _text(body: dict[str, Any], key: str) -> str:
    value = body.get(key, "")
    if not isinstance(value, str):
        raise InvalidInput("must be a string", path=key)
    return value


def _size(body: dict[str, Any]) -> warren_pb2.TerminalSize:
    return warren_pb2.TerminalSize(
        columns=_number(body, "columns", SIZE_MAX), rows=_number(body, "rows", SIZE_MAX)
    )


def _number(body: dict[str, Any], key: str, high: int = _COUNT_MAX) -> int:
    value = body.get(key)
    if type(value) is not int or not 1 <= value <= high:
        raise InvalidInput(f"must be an integer between 1 and {high}", path=key)
    return value
