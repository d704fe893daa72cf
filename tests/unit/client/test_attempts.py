"""Tests when a call is retried, and which error it finally raises."""

from typing import Any

import grpc
import pytest
from warren.api import status
from warren.api.methods import METHODS
from warren.client.calls.attempts import Attempts
from warren.model.errors import (
    Conflict,
    DeadlineExceeded,
    DriverError,
    InternalError,
    OutcomeUnknown,
    Unavailable,
    WarrenError,
)


class FakeRpcError(grpc.RpcError, grpc.Call):
    """A minimal fake of a failed gRPC call."""

    def __init__(self, code: grpc.StatusCode, details: str, error: str = "") -> None:
        self._code, self._details = code, details
        self._metadata = ((status.ERROR_KEY, error),) if error else ()

    def code(self) -> grpc.StatusCode:
        return self._code

    def details(self) -> str:
        return self._details

    def trailing_metadata(self) -> Any:
        return self._metadata

    def initial_metadata(self) -> Any:
        return ()

    def is_active(self) -> bool:
        return False

    def time_remaining(self) -> float:
        return 0.0

    def cancel(self) -> None:
        return None

    def add_callback(self, callback: object) -> bool:
        return False


NOT_SENT = FakeRpcError(grpc.StatusCode.UNAVAILABLE, "failed to connect to all addresses")
BROKEN = FakeRpcError(grpc.StatusCode.UNAVAILABLE, "Socket closed")
SILENT = FakeRpcError(grpc.StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded")
NO_LEADER = FakeRpcError(grpc.StatusCode.UNAVAILABLE, "no leader is known", "Unavailable")
UNKNOWN = FakeRpcError(grpc.StatusCode.DEADLINE_EXCEEDED, "the leader changed", "OutcomeUnknown")
CONFLICT = FakeRpcError(grpc.StatusCode.ABORTED, "web was changed", "Conflict")
INTERNAL = FakeRpcError(grpc.StatusCode.INTERNAL, "internal error in the manager")
FORWARDED = FakeRpcError(grpc.StatusCode.INTERNAL, "internal error in the manager", "InternalError")
REMOVED = FakeRpcError(grpc.StatusCode.UNKNOWN, "Stream removed")
DRIVER = FakeRpcError(grpc.StatusCode.INTERNAL, "the volume driver failed", "DriverError")

CHANGES = [each.name for each in METHODS if each.changes and each.service == "Control"]


def a_call(method: str = "ApplyNode") -> Attempts:
    return Attempts(method, 10.0)


def is_retried(error: FakeRpcError, method: str = "ApplyNode") -> bool:
    attempts = a_call(method)
    return attempts.goes_on(error, attempts.note(error), 0.2)


def final_error(method: str, *errors: FakeRpcError) -> WarrenError:
    attempts = a_call(method)
    failures = [attempts.note(error) for error in errors]
    return attempts.told(failures[-1])


@pytest.mark.parametrize("error", [NOT_SENT, BROKEN, SILENT, NO_LEADER, UNKNOWN])
def test_transient_errors_are_retried(error: FakeRpcError) -> None:
    assert is_retried(error)


def test_a_rejection_is_not_retried() -> None:
    assert not is_retried(CONFLICT)


def test_a_non_idempotent_call_is_retried_only_if_it_was_never_sent() -> None:
    assert is_retried(NOT_SENT, "Exec")
    assert not is_retried(BROKEN, "Exec")
    assert not is_retried(NO_LEADER, "Exec")


def test_attempts_share_a_request_id_and_are_counted() -> None:
    attempts = a_call()

    first, second = dict(attempts.next_metadata()), dict(attempts.next_metadata())

    assert first[status.CALL_KEY] == second[status.CALL_KEY]
    assert (first[status.ATTEMPT_KEY], second[status.ATTEMPT_KEY]) == ("1", "2")
    assert dict(a_call().next_metadata())[status.CALL_KEY] != first[status.CALL_KEY]


def test_a_hung_manager_does_not_use_up_the_timeout() -> None:
    attempts = a_call()

    first = attempts.patience()
    attempts.note(SILENT)

    assert (first, attempts.patience()) == (1.0, 2.0)


@pytest.mark.parametrize(
    ("method", "errors", "kind"),
    [
        ("ApplyNode", (NOT_SENT,), Unavailable),
        ("ApplyNode", (NO_LEADER,), Unavailable),
        ("ApplyNode", (BROKEN, NO_LEADER), OutcomeUnknown),
        ("ApplyNode", (SILENT,), OutcomeUnknown),
        ("ApplyNode", (UNKNOWN,), OutcomeUnknown),
        ("ApplyNode", (SILENT, INTERNAL), OutcomeUnknown),
        ("ApplyNode", (FORWARDED,), OutcomeUnknown),
        ("ApplyNode", (REMOVED,), OutcomeUnknown),
        ("ApplyNode", (SILENT, CONFLICT), Conflict),
        ("ApplyNode", (DRIVER,), DriverError),
        ("GetNode", (INTERNAL,), InternalError),
        ("GetNode", (SILENT,), DeadlineExceeded),
        ("GetNode", (BROKEN, NO_LEADER), Unavailable),
    ],
)
def test_a_write_that_may_have_been_applied_has_an_unknown_outcome(
    method: str, errors: tuple[FakeRpcError, ...], kind: type[WarrenError]
) -> None:
    assert type(final_error(method, *errors)) is kind


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("DriverError", "the manager failed to answer: see the log of warren-manager"),
        ("PartlyApplied", "internal error in the manager; see the warren-manager log"),
    ],
)
def test_an_internal_error_from_an_older_follower_has_an_unknown_outcome(name, message):
    forwarded = FakeRpcError(grpc.StatusCode.INTERNAL, message, name)

    assert type(final_error("ApplyNode", forwarded)) is OutcomeUnknown


@pytest.mark.parametrize("method", CHANGES)
def test_every_write_method_can_have_an_unknown_outcome(method: str) -> None:
    assert type(final_error(method, BROKEN)) is OutcomeUnknown


def test_the_error_message_says_what_is_unknown() -> None:
    assert str(final_error("ApplyNode", BROKEN, NO_LEADER)) == (
        "no leader is known: whether the change was made is unknown"
    )
    assert str(final_error("Exec", BROKEN)) == (
        "Socket closed: whether the operation was performed is unknown"
    )
