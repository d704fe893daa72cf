"""Calls the validating webhooks of one API call, all at once.

Only a user's write waits here, and it must hold no lock while it does. No control loop calls a
webhook. `core/webhooks.py` makes the decisions, and a `WebhookSender` sends the requests.
"""

import asyncio
import logging
from collections.abc import Sequence
from random import Random

from warren.core import webhooks
from warren.drivers.ports import WebhookSender
from warren.drivers.webhooks import HttpWebhookSender
from warren.manager.time_slices import map_sliced
from warren.model.errors import FailedPrecondition
from warren.model.webhooks import DEFAULT_TIMEOUT, WebhookCall, WebhookResponse, WebhookVerdict
from warren.state.cluster import ClusterState
from warren.store.store import Store

logger = logging.getLogger(__name__)


class WebhookCaller:
    """Calls webhooks. Tests can replace `sender`."""

    def __init__(self) -> None:
        self.sender: WebhookSender = HttpWebhookSender()
        self._rng = Random()

    async def evaluate(
        self,
        store: Store,  # noqa: ARG002 - failures are not recorded yet
        state: ClusterState,
        calls: Sequence[WebhookCall],
        *,
        user: str,
        owner: str = "",
        dry_run: bool,
    ) -> tuple[WebhookVerdict, ...]:
        """Returns a verdict for each call, in order. A webhook's failure is part of its verdict.

        `state` supplies the tasks and CA configs of the webhooks.
        """
        services = {call.webhook.service for call in calls}

        async def evaluate_one(call: WebhookCall) -> WebhookVerdict:
            if not call.changes:
                return WebhookVerdict(policy=call.policy)
            changes = await map_sliced(webhooks.encode_change, call.changes)
            body = webhooks.encode_request(
                call.policy, changes, user=user, owner=owner, dry_run=dry_run
            )
            return webhooks.verdict_of(call, await self._post(state, call, body))

        filtered = (webhooks.without_services(call, services) for call in calls)
        return tuple(await asyncio.gather(*map(evaluate_one, filtered)))

    async def _post(self, state: ClusterState, call: WebhookCall, body: bytes) -> WebhookResponse:
        try:
            target = webhooks.target_of(state, call.webhook, self._rng)
        except FailedPrecondition as error:
            return WebhookResponse(problem=str(error))
        return await self.sender.post(target, body, call.webhook.timeout or DEFAULT_TIMEOUT)
