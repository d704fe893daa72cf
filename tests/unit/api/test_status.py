"""Tests that the caller receives the same error that the manager raised."""

import grpc
import pytest
from warren.api import status
from warren.model import errors

EVERY_KIND = [
    errors.WarrenError("the call failed"),
    errors.InvalidInput("must be a string", path="web.ports[0].name"),
    errors.InvalidInput("is nothing"),
    errors.InvalidInput("must not be empty", path="web.env.GRÜSSE"),
    errors.NotFound("service web not found"),
    errors.AlreadyExists("a node named w1 already exists"),
    errors.Conflict("service web was changed"),
    errors.Unsupported("node w1 runs an older release of Warren"),
    errors.FailedPrecondition("web is being removed"),
    errors.PermissionDenied("Exec is for operator"),
    errors.Unauthenticated("the join token has expired"),
    errors.Unavailable("no leader"),
    errors.LeaderMoved("the leader has changed; try again"),
    errors.OutcomeUnknown("no quorum responded"),
    errors.DeadlineExceeded("no response"),
    errors.WaitFailed("web.1 failed"),
    errors.DriverError("nft failed"),
    errors.InternalError("internal error in the manager"),
    errors.DriverTimeout("it did not finish within 1m, and was killed"),
    errors.PartlyApplied("node w2 claims the subnet of this node"),
    errors.AuthorityUnavailable("the CA did not complete the order within 2 min"),
    errors.RuntimeUnavailable("containerd does not respond"),
    errors.ProxyUnreachable("the proxy does not respond"),
    errors.ImageUnavailable("no such image"),
    errors.CredentialsRefused("registry rejected the credentials"),
]


@pytest.mark.parametrize("error", EVERY_KIND, ids=lambda error: type(error).__name__)
def test_an_error_survives_the_wire(error: errors.WarrenError) -> None:
    code, metadata = status.code_of(error), status.metadata_of(error)

    received = status.error_from_status(code, str(error), metadata)

    assert type(received) is type(error)
    assert (str(received), vars(received)) == (str(error), vars(error))
    assert all(value.isascii() for _, value in metadata)


def test_every_kind_of_error_has_a_code() -> None:
    kinds = {
        kind
        for kind in vars(errors).values()
        if isinstance(kind, type) and issubclass(kind, errors.WarrenError)
    }

    assert kinds == {type(error) for error in EVERY_KIND}


@pytest.mark.parametrize(
    ("code", "kind"),
    [
        (grpc.StatusCode.UNAVAILABLE, errors.Unavailable),
        (grpc.StatusCode.CANCELLED, errors.Unavailable),
        (grpc.StatusCode.DEADLINE_EXCEEDED, errors.DeadlineExceeded),
        (grpc.StatusCode.FAILED_PRECONDITION, errors.FailedPrecondition),
        (grpc.StatusCode.INVALID_ARGUMENT, errors.InvalidInput),
        (grpc.StatusCode.INTERNAL, errors.InternalError),
        (grpc.StatusCode.UNKNOWN, errors.InternalError),
        (grpc.StatusCode.RESOURCE_EXHAUSTED, errors.WarrenError),
    ],
)
def test_a_native_grpc_status_maps_to_the_closest_error(
    code: grpc.StatusCode, kind: type[errors.WarrenError]
) -> None:
    error = status.error_from_status(code, "Socket closed", None)

    assert type(error) is kind
    assert str(error) == "Socket closed"


def test_an_unimplemented_method_is_reported_as_an_older_release() -> None:
    error = status.error_from_status(grpc.StatusCode.UNIMPLEMENTED, "Method not found!", None)

    assert type(error) is errors.Unsupported
    assert str(error) == (
        "the manager runs an older release that does not support this request; upgrade the managers"
    )


def test_a_field_that_an_older_leader_rejects_asks_for_an_upgrade() -> None:
    sent = errors.InvalidInput("unknown field, known are name, image", path="web.proxy")

    error = status.error_from_status(status.code_of(sent), str(sent), status.metadata_of(sent))

    assert type(error) is errors.InvalidInput
    assert str(error) == (
        "web.proxy: unknown field to the leader, because not all managers have been upgraded yet; "
        "run upgrade.yml"
    )


def test_an_error_without_details_gets_a_message() -> None:
    error = status.error_from_status(grpc.StatusCode.CANCELLED, "", ())

    assert str(error) == "the call failed (cancelled)"
