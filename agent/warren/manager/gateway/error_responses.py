"""Converts errors to HTTP responses: a status, and a body with the class, message and path."""

import json
import logging
from collections.abc import Mapping
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from warren.manager.gateway.endpoints import PREFIX
from warren.model import errors
from warren.model.errors import WarrenError

logger = logging.getLogger(__name__)

STATUSES: tuple[tuple[type[WarrenError], int], ...] = (
    (errors.InvalidInput, 400),
    (errors.Unauthenticated, 401),
    (errors.PermissionDenied, 403),
    (errors.NotFound, 404),
    (errors.AlreadyExists, 409),
    (errors.Conflict, 409),
    (errors.Unsupported, 501),
    (errors.FailedPrecondition, 412),
    (errors.WaitFailed, 412),
    (errors.CredentialsRefused, 412),
    (errors.ImageUnavailable, 412),
    (errors.Unavailable, 503),
    (errors.RuntimeUnavailable, 503),
    (errors.DeadlineExceeded, 504),
)
"""The HTTP status for each error. The first match wins, so subclasses come before their bases."""

_ENCODER = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":"))
"""Reports have no cycles, and looking for them would slow down long lists."""
_INTERNAL_ERROR = "internal error in the manager; see the warren-manager log"
_ROUTING_MESSAGES: Mapping[int, str] = {
    404: f"no such endpoint; see {PREFIX}/openapi.json",
    405: f"method not allowed for this endpoint; see {PREFIX}/openapi.json",
}
_ERROR_NAMES: Mapping[int, str] = {
    404: "NotFound",
    408: "DeadlineExceeded",
    429: "Unavailable",
    503: "Unavailable",
}


def error_body(error: WarrenError) -> dict[str, Any]:
    """Returns the response body for an error. Only invalid input has a path."""
    path = {"path": error.path} if isinstance(error, errors.InvalidInput) and error.path else {}
    return {"error": type(error).__name__, "message": str(error), **path}


def warren_error_response(_: Request, error: Exception) -> Response:
    """Returns the response for a Warren error."""
    assert isinstance(error, WarrenError)
    status = next((status for kind, status in STATUSES if isinstance(error, kind)), 500)
    headers = {"www-authenticate": "Bearer"} if status == 401 else None
    return json_response(error_body(error), status=status, headers=headers)


def http_error_response(_: Request, error: Exception) -> Response:
    """Returns the response for an HTTP-level error, such as an unknown URL."""
    assert isinstance(error, HTTPException)
    return json_response(http_error_body(error), status=error.status_code, headers=error.headers)


def http_error_body(error: HTTPException) -> dict[str, Any]:
    """Returns the response body for an error that has no Warren error class."""
    return {
        "error": _ERROR_NAMES.get(error.status_code, "InvalidInput"),
        "message": _ROUTING_MESSAGES.get(error.status_code, error.detail),
    }


def internal_error_response(request: Request, error: Exception) -> Response:
    """Returns the response for an unexpected exception, which points the client to the log."""
    return json_response(
        log_internal_error(f"{request.method} {request.url.path}", error), status=500
    )


def log_internal_error(action: str, error: Exception) -> dict[str, Any]:
    """Logs an unexpected error, and returns the generic body that the client gets instead."""
    logger.error("%s failed with an internal error", action, exc_info=error)
    return error_body(WarrenError(_INTERNAL_ERROR))


def json_response(
    data: Any, *, status: int = 200, headers: Mapping[str, str] | None = None
) -> Response:
    """Returns a complete JSON response."""
    return Response(
        encode_json(data), status_code=status, headers=headers, media_type="application/json"
    )


def encode_json(data: Any) -> bytes:
    """Encodes data as compact JSON on a single line."""
    return _ENCODER.encode(data).encode(errors="replace")
