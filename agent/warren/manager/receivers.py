"""Checks the URLs in the secrets of notification receivers, and delivers to them."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from warren.manager.context import ManagerContext, cluster_of
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.notifications import NotificationSettings
from warren.state.cluster import ClusterState
from warren.store.encryption import SecretCipher

if TYPE_CHECKING:
    from warren.core.notifications.messages import Message


def exist(state: ClusterState) -> bool:
    """Returns True if the cluster has a receiver, or the status of a former one."""
    return bool(state.notifications.secrets or state.receivers)


async def deliver(
    context: ManagerContext, state: ClusterState, secret: str, message: "Message | None"
) -> str:
    """Sends the message, or a heartbeat if there is none. Returns why that failed, or ""."""
    try:
        url = url_of(context, state, secret)
    except FailedPrecondition as error:
        return str(error)
    if message is None:
        return await context.notifications.ping(url)
    return await context.notifications.send(url, message.title, message.body, message.severity)


def url_of(context: ManagerContext, state: ClusterState, secret: str) -> bytes:
    """Returns the value of a receiver's secret. Raises FailedPrecondition on a locked manager."""
    stored = state.secrets.get(secret)
    if stored is None or not stored.versions or state.secret_keys is None:
        raise FailedPrecondition(f"secret {secret} not found; create it with the URL")
    cluster_id = cluster_of(state).id
    keys = context.keyring.require_opened(cluster_id, state.secret_keys)
    return SecretCipher(cluster_id, keys).open(secret, stored.newest)


async def check_urls(
    context: ManagerContext, settings: NotificationSettings, urls: Mapping[str, bytes]
) -> None:
    """Raises InvalidInput if the settings use one of these secrets, and could not use its URL."""
    for name in (each for each in settings.secrets if each in urls):
        is_heartbeat = name == settings.heartbeat_secret
        if error := await context.notifications.check(urls[name], is_heartbeat=is_heartbeat):
            raise InvalidInput(error, path=f"{name}.value")
