"""Defines the interface of webhook requests."""

from datetime import timedelta
from typing import Protocol

from warren.model.webhooks import WebhookResponse, WebhookTarget


class WebhookSender(Protocol):
    """Sends requests to validating webhooks from a manager. Failures are returned, never raised."""

    async def post(self, target: WebhookTarget, body: bytes, timeout: timedelta) -> WebhookResponse:
        """Sends the JSON body, without retries. The timeout covers everything, including DNS."""

    def close(self) -> None:
        """Closes idle connections."""
