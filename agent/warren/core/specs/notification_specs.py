"""Validates the notification settings. Whether a secret holds a usable URL is up to the driver."""

from warren.model.errors import InvalidInput
from warren.model.notifications import NotificationSettings
from warren.model.problems import Severity

CHANNELS_MAX = 20
_PATH = "cluster.notifications"


def check(settings: NotificationSettings) -> None:
    """Raises InvalidInput for the first setting that cannot work."""
    if len(settings.channels) > CHANNELS_MAX:
        raise InvalidInput(f"must have at most {CHANNELS_MAX} items", path=f"{_PATH}.channels")
    for index, channel in enumerate(settings.channels):
        if channel.severity is Severity.INFO:
            message = "must be warning or critical, because changes in progress are never sent"
            raise InvalidInput(message, path=f"{_PATH}.channels[{index}].severity")
    for index, name in enumerate(settings.secrets):
        if name in settings.secrets[:index]:
            raise InvalidInput(f"secret {name} is used more than once", path=_PATH)
