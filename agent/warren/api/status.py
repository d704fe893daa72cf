"""Converts `model.errors` to gRPC statuses and back, for both clients and managers.

The status code is the closest one in gRPC, and the details are the message for the user. Trailing
metadata carries the rest: `warren-error` is the error class, `warren-path` is the field of an
InvalidInput, and `warren-leader` is the leader's API address if a follower redirected or forwarded
the call. This module also defines the keys of request metadata.
"""

from collections.abc import Iterable
from urllib.parse import quote, unquote

import grpc

from warren.model import errors

ERROR_KEY = "warren-error"
PATH_KEY = "warren-path"
LEADER_KEY = "warren-leader"
SESSION_KEY = "warren-session"
"""Initial metadata that confirms that a bidirectional stream, such as a session, was accepted."""
CALL_KEY = "warren-call"
"""The idempotency key of a request. It is the same for all attempts of a call."""
ATTEMPT_KEY = "warren-attempt"
"""The attempt number of a request, starting at 1."""
ORIGIN_KEY = "warren-origin"
"""The URL-encoded job that a request belongs to, as reported by the client."""
STREAM_KEY = "warren-stream"
"""The ID of the exec stream that a worker was asked to open."""

Metadata = tuple[tuple[str, str], ...]

_CODES: tuple[tuple[type[errors.WarrenError], grpc.StatusCode], ...] = (
    (errors.InvalidInput, grpc.StatusCode.INVALID_ARGUMENT),
    (errors.NotFound, grpc.StatusCode.NOT_FOUND),
    (errors.AlreadyExists, grpc.StatusCode.ALREADY_EXISTS),
    (errors.Conflict, grpc.StatusCode.ABORTED),
    (errors.Unsupported, grpc.StatusCode.UNIMPLEMENTED),
    (errors.FailedPrecondition, grpc.StatusCode.FAILED_PRECONDITION),
    (errors.PermissionDenied, grpc.StatusCode.PERMISSION_DENIED),
    (errors.Unauthenticated, grpc.StatusCode.UNAUTHENTICATED),
    (errors.LeaderMoved, grpc.StatusCode.UNAVAILABLE),
    (errors.Unavailable, grpc.StatusCode.UNAVAILABLE),
    (errors.OutcomeUnknown, grpc.StatusCode.DEADLINE_EXCEEDED),
    (errors.DeadlineExceeded, grpc.StatusCode.DEADLINE_EXCEEDED),
    (errors.WaitFailed, grpc.StatusCode.FAILED_PRECONDITION),
    (errors.RuntimeUnavailable, grpc.StatusCode.UNAVAILABLE),
    (errors.CredentialsRefused, grpc.StatusCode.FAILED_PRECONDITION),
    (errors.ImageUnavailable, grpc.StatusCode.FAILED_PRECONDITION),
    (errors.AuthorityUnavailable, grpc.StatusCode.UNAVAILABLE),
    (errors.InternalError, grpc.StatusCode.INTERNAL),
    (errors.PartlyApplied, grpc.StatusCode.INTERNAL),
    (errors.ProxyUnreachable, grpc.StatusCode.INTERNAL),
    (errors.DriverTimeout, grpc.StatusCode.INTERNAL),
    (errors.DriverError, grpc.StatusCode.INTERNAL),
    (errors.WarrenError, grpc.StatusCode.UNKNOWN),
)
"""The first match wins, so a subclass must come before its base class."""

_MANAGER_ONLY = (errors.OutcomeUnknown, errors.LeaderMoved)
"""The errors that only managers report. A bare gRPC code is not enough evidence for them."""

_UNKNOWN_TO_OLDER_RELEASE = "unknown field, known are "
"""The start of the error with which 0.1.0 and 0.2.0 reject a newer field."""

INTERNAL_ERROR = "internal error in the manager; see the warren-manager log"
_INTERNAL_ERRORS = (INTERNAL_ERROR, "the manager failed to answer: see the log of warren-manager")
"""The messages of all releases. A follower up to 0.3.0 forwards them under another error class."""

_KINDS = {kind.__name__: kind for kind, _ in _CODES}
_KIND_OF_CODE = {code: kind for kind, code in reversed(_CODES) if kind not in _MANAGER_ONLY}
# A server that shuts down cancels the calls in progress.
_KIND_OF_CODE[grpc.StatusCode.CANCELLED] = errors.Unavailable
_KIND_OF_CODE[grpc.StatusCode.UNKNOWN] = errors.InternalError


def code_of(error: errors.WarrenError) -> grpc.StatusCode:
    """Returns the gRPC status code for a Warren error."""
    return next(code for kind, code in _CODES if isinstance(error, kind))


def metadata_of(error: errors.WarrenError) -> Metadata:
    """Returns the trailing metadata from which `error_from_status` rebuilds the error."""
    metadata: Metadata = ((ERROR_KEY, type(error).__name__),)
    if isinstance(error, errors.InvalidInput) and error.path:
        metadata += ((PATH_KEY, quote(error.path)),)
    return metadata


def error_from_rpc(error: grpc.RpcError) -> errors.WarrenError:
    """Converts a failed call to a Warren error, whether a manager or gRPC reported the failure."""
    assert isinstance(error, grpc.Call | grpc.aio.AioRpcError)
    return error_from_status(error.code(), error.details(), error.trailing_metadata())


def error_from_status(
    code: grpc.StatusCode, details: str | None, metadata: Iterable[object] | None
) -> errors.WarrenError:
    """Inverts `code_of` and `metadata_of`. Without Warren's metadata, it uses only the code."""
    message = details or f"the call failed ({code.name.lower()})"
    if message in _INTERNAL_ERRORS:
        return errors.InternalError(message)
    values = _texts(metadata)
    if code is grpc.StatusCode.UNIMPLEMENTED and ERROR_KEY not in values:
        message = (
            "the manager runs an older release that does not support this request; upgrade the "
            "managers"
        )
    kind = _KINDS.get(values.get(ERROR_KEY, "")) or _KIND_OF_CODE.get(code, errors.WarrenError)
    if kind is not errors.InvalidInput:
        return kind(message)
    path = unquote(values.get(PATH_KEY, ""))
    message = message.removeprefix(f"{path}: ") if path else message
    if message.startswith(_UNKNOWN_TO_OLDER_RELEASE):
        message = (
            "unknown field to the leader, because not all managers have been upgraded yet; run "
            "upgrade.yml"
        )
    return errors.InvalidInput(message, path=path)


def is_from_manager(error: grpc.RpcError) -> bool:
    """Returns True if a manager sent the error, and False if gRPC generated it locally."""
    assert isinstance(error, grpc.Call | grpc.aio.AioRpcError)
    return ERROR_KEY in _texts(error.trailing_metadata())


def error_named(name: str, message: str) -> errors.WarrenError:
    """Builds the error whose class name is in `Rejected.reason` or `warren-error`."""
    kind = _KINDS.get(name, errors.WarrenError)
    return kind(message)


def _texts(metadata: Iterable[object] | None) -> dict[str, str]:
    texts = {}
    for entry in metadata or ():
        match entry:
            case (str(key), str(value)):
                texts[key] = value
    return texts
