"""Handles ListProblems and TestNotification."""

from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING

from warren.api import convert, warren_pb2
from warren.manager import receivers
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import FailedPrecondition, NotFound

if TYPE_CHECKING:
    from warren.core.problems.problem import Problem

FindProblems = Callable[[], Awaitable[Sequence["Problem"]]]


async def find_nothing() -> Sequence["Problem"]:
    """Stands in for the list of problems where there is no router."""
    return ()


class NotificationsApi:
    """Handles the RPCs for problems and notifications."""

    def __init__(self, context: ManagerContext, find_problems: FindProblems) -> None:
        self._context = context
        self._find_problems = find_problems

    async def list_problems(
        self, request: warren_pb2.ListProblemsRequest, caller: ApiCaller
    ) -> warren_pb2.ListProblemsResponse:
        found = await self._find_problems()
        return warren_pb2.ListProblemsResponse(problems=[convert.to_message(p.view) for p in found])

    async def test_notification(
        self, request: warren_pb2.TestNotificationRequest, caller: ApiCaller
    ) -> warren_pb2.TestNotificationResponse:
        """Sends a message to a channel, or requests the heartbeat URL."""
        from warren.core.notifications import messages

        state, name = await self._context.store.barrier(), request.secret
        settings = state.notifications
        if name not in settings.secrets:
            known = ", ".join(settings.secrets) or "none"
            raise NotFound(f"no channel or heartbeat uses that secret; they use: {known}")
        message = None
        if name != settings.heartbeat_secret:
            body = f"This is a test from manager {self._context.membership.name}."
            message = messages.Message(title=messages.title(state, "test message"), body=body)
        elif state.is_restored_copy:
            raise FailedPrecondition("this cluster is a restored copy, so it sends no heartbeat")
        if error := await receivers.deliver(self._context, state, name, message):
            raise FailedPrecondition(f"cannot deliver to {name}: {error}")
        return warren_pb2.TestNotificationResponse()
