"""Defines every error that Warren raises deliberately.

    WarrenError
     ├─ InvalidInput            a user-supplied value is invalid; names the field by its path
     ├─ NotFound                the object does not exist
     ├─ AlreadyExists           an object with that name exists
     ├─ Conflict                expected_version is not the stored version
     ├─ FailedPrecondition      the current state forbids it ("web is being removed")
     │   └─ Unsupported         a component is too old, or does not implement it
     ├─ PermissionDenied        the caller's role does not allow it
     ├─ Unauthenticated         the caller's certificate or token is not accepted
     ├─ Unavailable             no manager responded, or no leader is known   (transient)
     │   └─ LeaderMoved         the manager is no longer the leader           (transient)
     ├─ DeadlineExceeded        the request timed out
     │   └─ OutcomeUnknown      a write got no result, and may still take effect
     ├─ WaitFailed              the object will not reach the awaited state
     └─ DriverError             a system behind a driver failed
         ├─ InternalError       a bug in a manager or in gRPC ended the call
         ├─ PartlyApplied       some items were rejected; the rest was applied
         ├─ DriverTimeout       a volume driver's call was killed             (transient)
         ├─ RuntimeUnavailable  the container runtime does not respond        (transient)
         ├─ ProxyUnreachable    a task's proxy does not run or respond        (transient)
         ├─ AuthorityUnavailable  the ACME CA is down, busy or not done yet   (transient)
         └─ ImageUnavailable    a pull failed: not found, denied, or registry down
             └─ CredentialsRefused  the registry rejected the credentials

`transient` is True if a retry of the same call may succeed. The code that raises the error decides
this by its choice of class.
"""

from datetime import timedelta
from typing import ClassVar


class WarrenError(Exception):
    """The base of all errors that Warren raises deliberately. `str(error)` is one line for
    users.
    """

    transient: ClassVar[bool] = False

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class InvalidInput(WarrenError):
    """A value is invalid. `path` locates it in the user's input, such as `web.ports[0].target`."""

    def __init__(self, message: str, *, path: str = "") -> None:
        super().__init__(f"{path}: {message}" if path else message)
        self.path = path


class NotFound(WarrenError):
    """The object does not exist."""


class AlreadyExists(WarrenError):
    """An object with that name already exists."""


class Conflict(WarrenError):
    """The object changed since the caller read it. The caller should read it again and retry."""


class FailedPrecondition(WarrenError):
    """The request is valid, but the current state does not allow it. The message says why."""


class Unsupported(FailedPrecondition):
    """A manager, node or container runtime involved in the request does not support it."""


def upgrade_needed(path: str = "") -> FailedPrecondition:
    """Returns the error for a change that some manager is too old for. `path` names its key."""
    message = "not all managers have been upgraded yet; run upgrade.yml"
    return FailedPrecondition(f"{path}: {message}" if path else message)


class PermissionDenied(WarrenError):
    """The caller is authenticated, but its role does not allow the request."""


class Unauthenticated(WarrenError):
    """The caller's certificate or token is not accepted."""


class Unavailable(WarrenError):
    """The managers did not respond, or no leader is known."""

    transient: ClassVar[bool] = True


class LeaderMoved(Unavailable):
    """The manager is no longer the leader, and the request was not executed."""


class DeadlineExceeded(WarrenError):
    """The request timed out."""


class OutcomeUnknown(DeadlineExceeded):
    """A write may have taken effect or may still do so. It is safe to retry with the same key."""


class WaitFailed(WarrenError):
    """The awaited condition was not met, or can never be met. The message gives the reason."""


class DriverError(WarrenError):
    """A system behind a driver failed."""


class InternalError(DriverError):
    """A bug in a manager or in gRPC ended the call, possibly after it took effect."""


class PartlyApplied(DriverError):
    """The driver skipped the items that it rejected, such as one peer, and applied everything
    else.
    """


class DriverTimeout(DriverError):
    """A call of a volume driver program missed its deadline and was killed."""

    transient: ClassVar[bool] = True


class RuntimeUnavailable(DriverError):
    """The container runtime does not respond."""

    transient: ClassVar[bool] = True


class ProxyUnreachable(DriverError):
    """A proxy does not run or does not respond."""

    transient: ClassVar[bool] = True


class AuthorityUnavailable(DriverError):
    """The ACME CA is down, busy or not done yet. An order that was placed there remains usable."""

    transient: ClassVar[bool] = True

    def __init__(self, message: str, *, retry_after: timedelta | None = None) -> None:
        super().__init__(message)
        self.retry_after = retry_after


class ImageUnavailable(DriverError):
    """An image cannot be obtained. The message names the image, the source and the cause."""


class CredentialsRefused(ImageUnavailable):
    """The registry rejected the credentials for an image."""
