"""Defines the notification settings of a cluster, and what each receiver has been told."""

from datetime import datetime, timedelta
from typing import Annotated

from warren.model.constraints import DNS_LABEL, STACK, DurationRange, OrNothing
from warren.model.problems import Severity
from warren.model.records import dataclass, replace

DEFAULT_DELAY = timedelta(seconds=30)


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationChannel:
    """A receiver of notifications, and the problems that it gets."""

    secret: Annotated[str, DNS_LABEL]
    """The secret that holds the receiver's Apprise URL. It also identifies the channel."""
    severity: Severity = Severity.WARNING
    """The least urgent severity that is sent. It cannot be `info`."""
    stacks: tuple[Annotated[str, STACK], ...] = ()
    """The stacks whose problems are sent, or empty for all problems of the cluster."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationSettings:
    """The `notifications` key of the cluster settings."""

    channels: tuple[NotificationChannel, ...] = ()
    heartbeat_secret: Annotated[str, OrNothing(DNS_LABEL)] = ""
    """The secret that holds a URL, which the leader requests every minute."""
    delay: Annotated[timedelta, DurationRange(timedelta(seconds=1), timedelta(hours=1))] = (
        timedelta()
    )
    """The time for which a problem must last before it is sent, or 0 for 30 seconds."""

    @property
    def effective_delay(self) -> timedelta:
        return self.delay or DEFAULT_DELAY

    @property
    def secrets(self) -> tuple[str, ...]:
        """The secrets of all receivers. Notifications are off if there is none."""
        names = (*(each.secret for each in self.channels), self.heartbeat_secret)
        return tuple(filter(None, names))

    def with_channel(self, channel: NotificationChannel) -> "NotificationSettings":
        """Returns the settings with the channel, in place of one that has the same secret."""
        channels = {each.secret: each for each in (*self.channels, channel)}
        return replace(self, channels=tuple(channels.values()))

    def without(self, secret: str) -> "NotificationSettings":
        """Returns the settings without the receiver that has this secret."""
        channels = tuple(each for each in self.channels if each.secret != secret)
        heartbeat = "" if secret == self.heartbeat_secret else self.heartbeat_secret
        return replace(self, channels=channels, heartbeat_secret=heartbeat)


@dataclass(frozen=True, slots=True, kw_only=True)
class Alert:
    """An object whose problem a channel has been told about, and has not seen resolved."""

    kind: str
    name: str = ""
    severity: Severity
    since: datetime
    sent_at: datetime
    problems: int = 0
    """The number of problems that the object had at that time."""
    unconfirmed: bool = False
    """True if a message that opens, changes or resolves the alert may or may not have arrived."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReceiverStatus:
    """The status of a channel or of the heartbeat. The leader writes it around a delivery."""

    alerts: tuple[Alert, ...] = ()
    error: str = ""
    """The reason why the latest delivery failed, or empty. It never quotes the URL."""
    failing_since: datetime | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ReceiverView:
    """The status of a channel or of the heartbeat, as the API returns it."""

    secret: str
    open_alerts: int = 0
    error: str = ""
