"""The `Client` methods for problems and notifications."""

from warren.api import warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.model.problems import ProblemView

_DELIVERY_SECONDS = 95.0


class NotificationCalls(RpcCalls):
    """Lists problems, and tests the receivers of notifications."""

    def list_problems(self) -> tuple[ProblemView, ...]:
        """Returns everything that needs attention, most urgent first. It needs no quorum."""
        return self._rpc_list("ListProblems", ProblemView)

    def test_notification(self, secret: str) -> None:
        """Sends a test to the receiver in a secret. Raises FailedPrecondition if that fails."""
        request = warren_pb2.TestNotificationRequest(secret=secret)
        self._call("TestNotification", request, duration=_DELIVERY_SECONDS)
